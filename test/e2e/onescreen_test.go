//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// addressGroups defines groups g0, g1 and so on, each with an address. They begin on node1 and node2 in turn.
func addressGroups(count int) string {
	ips, groups := "service_ips:\n", "resource_groups:\n"
	for i := range count {
		ips += fmt.Sprintf("  - {name: ip%d, address: 10.77.1.%d, network: net1}\n", i, 30+i)
		groups += fmt.Sprintf("  - {name: g%d, nodes: [node%d, node3], fallback: NFB, service_ips: [ip%[1]d]}\n", i, i%2+1)
	}
	return ips + groups
}

func TestChainOfGroups(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{fence: true, body: addressGroups(3) + "dependencies: [{parent: g0, child: g1}, {parent: g1, child: g2}]\n"})
	w.onlineOn("g2", "node1")
	w.await("no warning", func() string { return w.missing("node2", api.SeverityOK, "") })
	says := func(want string, args ...string) {
		t.Helper()
		if out := w.clmgr("node2", args...); !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("%v does not say %q:\n%s", args, want, out)
		}
	}
	says("g2 ONLINE node1 node3 10.77.1.32", "status")
	says("if it fails, g0 and g2 would run on node3 if it fails, g1 would restart", "explain", "node1")
	w.refused("node2", 1, []string{"CHILDREN=restart"}, "move", "g0", "node3")
	says("g0 is ONLINE on node3; g1 is ONLINE on node2; g2 is ONLINE on node1", "move", "g0", "node3", "CHILDREN=restart")
	says("The reason for that start was: its parent g0 stops; it restarts where it ran", "explain", "g1")
	says(`"state": "planned", "why": "its parent g0 stops"`, "-o", "json", "query", "timeline", "g1")
	if r := w.run("node2", "clmgr", "add", "rg", "all", "ADDRESS=10.77.1.255/255.255.255.0"); !strings.Contains(r.Stderr, "first or last address") {
		t.Errorf("a broadcast address: %+v", r)
	}
}

// Each command that waits returns only when none of 200 groups starts or stops any more, and says so in a few lines.
func TestDoneMeansDoneWith200Groups(t *testing.T) {
	long(t)
	w := begin(t, setup{fence: true, body: addressGroups(200)})
	var names []string
	for i := range 200 {
		names = append(names, fmt.Sprint("g", i))
	}
	all := strings.Join(names, ",")
	for _, step := range []struct {
		command string
		online  int
	}{
		{"online cluster", 200}, {"offline cluster", 0}, {"online cluster", 200}, {"offline node node1 MANAGE=move", 200},
		{"online node node1", 200}, {"move rg " + all + " NODE=node3", 200}, {"unset priority " + all, 200}, {"offline rg " + all, 0},
		{"online rg " + all, 200}, {"suspend rg " + all, 200}, {"resume rg " + all, 200}, {"clear rg " + all, 200},
		{"add rg more ADDRESS=10.77.1.240", 201},
	} {
		r := w.run("node2", strings.Fields("clmgr "+step.command)...)
		st, err := w.status("node2")
		check(t, err)
		online := 0
		for i := range st.Groups {
			online += len(st.Groups[i].OnlineOn())
		}
		if r.Code != 0 || online != step.online || len(st.Pending) > 0 || len(strings.Fields(r.Stderr)) > 400 {
			t.Fatalf("%.40s: exit status %d, %d groups online, %d at work\n%s", step.command, r.Code, online, len(st.Pending), r.Stderr)
		}
	}
}
