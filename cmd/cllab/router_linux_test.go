package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

const routedAddress = "10.77.1.100"

func leadsTo(t *testing.T, l *lab.Lab, nodes ...string) func() bool {
	return func() bool {
		st, err := l.Status(t.Context())
		check(t, err)
		return slices.Equal(st.Cloud.Routes[routedAddress], nodes)
	}
}

// Both nodes have the address and announce it, but only the router's table decides who answers.
func TestRouterForwardsOnlyByItsTable(t *testing.T) {
	sites := []lab.Site{{Name: "a", Nodes: []string{"node1"}}, {Name: "b", Nodes: []string{"node2"}}}
	for name, o := range map[string]lab.Options{"one subnet": {}, "host prefix": {HostPrefix: true}, "two subnets": {Sites: sites, SiteSubnets: true}} {
		t.Run(name, func(t *testing.T) {
			if _, err := os.Stat("/dev/net/tun"); err != nil && o.SiteSubnets {
				t.Skip("not installed: the kernel's module tun")
			}
			o.Cloud, o.NoDaemons, o.Nodes = true, true, 2
			l := startLab(t, o)
			for _, n := range []string{"node1", "node2"} {
				must(t, l, n, helper("addr-add", routedAddress+"/32", "eth0")...)
				must(t, l, n, "cllab", "app", "start", "--data", "/run/data", "--listen", ":8080")
				must(t, l, n, helper("announce", routedAddress, "eth0")...)
			}
			r, err := l.Run(t.Context(), lab.ClientNode, program, "probe", "--here", "--for=500ms", "-o", "json", routedAddress+":8080")
			var report lab.ProbeReport
			if check(t, errors.Join(err, json.Unmarshal([]byte(r.Stdout), &report))); report.Attempts == 0 || report.Answers > 0 {
				t.Fatalf("without a route: %+v", report)
			}
			p, err := l.StartProbe(routedAddress+":8080", lab.ProbeOptions{})
			check(t, err)
			defer p.Stop()
			for _, n := range []string{"node2", "node1"} {
				check(t, l.Route(t.Context(), routedAddress, n))
				check(t, p.AwaitAnswer(t.Context(), n))
			}
			for _, wrong := range [][2]string{{"nowhere", "node1"}, {routedAddress, "node9"}} {
				if l.Route(t.Context(), wrong[0], wrong[1]) == nil || !leadsTo(t, l, "node1")() {
					t.Errorf("the route %v was not refused", wrong)
				}
			}
			check(t, l.Balance(t.Context(), routedAddress, lab.Balancer{Port: 8080}))
			eventually(t, "the balancer uses both nodes", leadsTo(t, l, "node1", "node2"))
			check(t, l.Crash(t.Context(), "node1"))
			eventually(t, "the balancer drops the dead node", leadsTo(t, l, "node2"))
			check(t, p.AwaitAnswer(t.Context(), "node2"))
		})
	}
}

func TestRouteAgentsAreAsUnforgivingAsTheirModels(t *testing.T) {
	if _, err := os.Stat(agentsPoint); err != nil {
		t.Skip("not installed: resource-agents")
	}
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("not installed: iproute2")
	}
	l := startLab(t, lab.Options{Cloud: true, NoDaemons: true, Nodes: 2})
	agent := func(node, call, interval string, want int) {
		t.Helper()
		argv := []string{"env", "OCF_RESKEY_ip=" + routedAddress, "OCF_RESKEY_api_delay=0", "OCF_RESKEY_CRM_meta_interval=" + interval}
		r, err := l.Run(t.Context(), node, append(argv, strings.Fields(agentsPoint+"/cllab/"+call)...)...)
		if err != nil || r.Code != want {
			t.Fatalf("%s on %s: %+v, %v; want exit status %d", call, node, r, err, want)
		}
	}
	agent("node1", "move-ip start", "0", 0)
	agent("node2", "vip start", "0", 0)
	agent("node1", "move-ip monitor", "60000", 0)
	agent("node1", "move-ip monitor", "0", 7)
	check(t, l.SetAPI(t.Context(), lab.APIAway, 0))
	agent("node2", "vip monitor", "60000", 7)
	agent("node1", "vip start", "0", 7)
	agent("node1", "move-ip start", "0", 1)

	check(t, l.SetAPI(t.Context(), lab.APILate, 3*time.Second))
	must(t, l, "node1", "sh", "-c", "OCF_RESKEY_ip="+routedAddress+" "+agentsPoint+"/cllab/vip start >/dev/null 2>&1 &")
	eventually(t, "the API has the call", func() bool {
		asked := slices.DeleteFunc(events(t, l, "node1"), func(e lab.Event) bool { return e.Kind != lab.EventRouteAsked })
		return len(asked) == 2
	})
	check(t, l.Crash(t.Context(), "node1"))
	eventually(t, "the dead node's call takes effect", leadsTo(t, l, "node1"))
}
