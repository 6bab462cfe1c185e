package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cli/discover"
	"github.com/holdfast-ha/holdfast/pkg/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/cli/manual"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

func needAgents(t *testing.T) {
	t.Helper()
	for _, path := range []string{"/usr/lib/ocf/resource.d/heartbeat/pgsql", "/usr/sbin/fence_ipmilan"} {
		if _, err := os.Stat(path); err != nil {
			t.Skip("resource-agents and fence-agents are not installed")
		}
	}
}

func TestAgentsAreShownWithoutDaemon(t *testing.T) {
	needAgents(t)
	l := newLab(t)
	l.socket = filepath.Join(t.TempDir(), "nobody")
	for line, want := range map[string]string{
		"list agents pgsql":                       "ocf:heartbeat:pgsql ",
		"-cS -a AGENT,USABLE query agent galera":  "ocf\\:heartbeat\\:galera:false\n",
		"-o json -a AGENT query fence_agent ipmi": `"AGENT": "/usr/sbin/fence_ipmilan"`,
		"describe agent pgsql":                    "start 120 s",
		"-c describe agent Filesystem":            "\ndevice:true:string:",
		"-x describe agent Filesystem":            "<NAME>fstype</NAME>",
		"describe fence_agent ipmilan":            "onoff|cycle",
	} {
		if got := l.run(strings.Fields(line)...); got.status != 0 || got.errors != "" || !strings.Contains(got.out, want) {
			t.Errorf("%s: %+v; want %q", line, got, want)
		}
	}
	for _, line := range []string{"query agent nosuchagent", "describe agent nosuchagent", "describe fence_agent /bin/true"} {
		if got := l.run(strings.Fields(line)...); got.status != exit.NotFound {
			t.Errorf("%s: %+v", line, got)
		}
	}
	if got := l.run("--connect", "127.0.0.1", "describe", "agent", "Dummy"); !strings.Contains(got.errors, "not those of the cluster's nodes") {
		t.Errorf("a workstation does not say whose agents it shows: %+v", got)
	}
}

func TestAgentExampleDefinesAGroup(t *testing.T) {
	needAgents(t)
	l := newLab(t)
	l.backend.SetYAML(threeNodes)
	var d discover.Description
	if err := json.Unmarshal([]byte(l.run("-o", "json", "describe", "agent", "symlink").out), &d); err != nil {
		t.Fatal(err)
	}
	if got := l.run("--stage", "-M", strings.TrimPrefix(d.Example, "clmgr ")); got.status != 0 {
		t.Errorf("%s: %+v", d.Example, got)
	}
}

func TestCompletionOfAgentsAndParameters(t *testing.T) {
	needAgents(t)
	l := newLab(t)
	l.backend.SetYAML(threeNodes + "application_controllers: [{name: db, agent: 'ocf:heartbeat:pgsql'}]\n")
	daemon := client.Open(client.Where{Socket: l.socket, Getenv: func(string) string { return "" }})
	defer daemon.Close()
	c := &manual.Completion{Ctx: t.Context(), Client: daemon}
	for line, want := range map[string]string{
		"describe agent postfi":                                       "postfix",
		"describe fence_agent fence_virs":                             "fence_virsh",
		"add rg x AGENT=ocf:heartbeat:postf":                          "AGENT=ocf:heartbeat:postfix",
		"add rg x AGENT=ocf:heartbeat:pgsql PARAMS=pgda":              "PARAMS=pgdata:",
		"modify ac db PARAMS+=pgda":                                   "PARAMS+=pgdata:",
		"modify ac db PARAMS-=pgda":                                   "PARAMS-=pgdata",
		"modify rg x NODES+=node3":                                    "NODES+=node3",
		"add fd x AGENT=/usr/sbin/fence_virs":                         "AGENT=/usr/sbin/fence_virsh",
		"add fd x AGENT=/srv/":                                        manual.FileMark,
		"add fd x AGENT=/usr/sbin/fence_ipmilan PARAMS=ip:bmc,ipp":    "PARAMS=ip:bmc,ipport:",
		"add fd x AGENT=/usr/sbin/fence_ipmilan PARAMS=cipher:3,ciph": "",
		"add fd x AGENT=/bin/true PARAMS=":                            "",
	} {
		if got := strings.Join(c.Words(strings.Fields(line)), " "); got != want {
			t.Errorf("%s: %q; want %q", line, got, want)
		}
	}
}
