package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/discover"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
)

// needAgents skips a test unless the real agents that it names are there. Other packages may add agents and units with
// the same or a similar name, so the tests describe agents by their full names, and expect no list to be complete.
func needAgents(t *testing.T) {
	t.Helper()
	const ocf = "/usr/lib/ocf/resource.d/heartbeat/"
	for _, path := range []string{ocf + "Dummy", ocf + "Filesystem", ocf + "galera", ocf + "pgsql", ocf + "postfix", ocf + "symlink",
		"/usr/sbin/fence_ipmilan", "/usr/sbin/fence_virsh"} {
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
		"list agents pgsql":                          "ocf:heartbeat:pgsql ",
		"-cS -a AGENT,USABLE query agent galera":     "ocf\\:heartbeat\\:galera:false\n",
		"-o json -a AGENT query fence_agent ipmi":    `"AGENT": "/usr/sbin/fence_ipmilan"`,
		"describe agent ocf:heartbeat:pgsql":         "start 120 s",
		"-c describe agent ocf:heartbeat:Filesystem": "\ndevice:true:string:",
		"-x describe agent ocf:heartbeat:Filesystem": "<NAME>fstype</NAME>",
		"describe fence_agent ipmilan":               "onoff|cycle",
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
	if got := l.run("--connect", "127.0.0.1", "describe", "agent", "ocf:heartbeat:Dummy"); !strings.Contains(got.errors, "not those of the cluster's nodes") {
		t.Errorf("a workstation does not say whose agents it shows: %+v", got)
	}
}

func TestAgentExampleDefinesAGroup(t *testing.T) {
	needAgents(t)
	l := newLab(t)
	l.backend.SetYAML(threeNodes)
	var d discover.Description
	if err := json.Unmarshal([]byte(l.run("-o", "json", "describe", "agent", "ocf:heartbeat:symlink").out), &d); err != nil {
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
		"describe agent postfi":               "postfix",
		"describe fence_agent fence_virs":     "fence_virsh",
		"add rg x AGENT=ocf:heartbeat:postf":  "AGENT=ocf:heartbeat:postfix",
		"add fd x AGENT=/usr/sbin/fence_virs": "AGENT=/usr/sbin/fence_virsh",
	} {
		words := strings.Fields(line)
		got := c.Words(words)
		if !slices.Contains(got, want) || slices.ContainsFunc(got, func(w string) bool { return !strings.HasPrefix(w, words[len(words)-1]) }) {
			t.Errorf("%s: %q; want %q, and only words that begin as typed", line, got, want)
		}
	}
	for line, want := range map[string]string{
		"add rg x AGENT=ocf:heartbeat:pgsql PARAMS=pgda":              "PARAMS=pgdata:",
		"modify ac db PARAMS+=pgda":                                   "PARAMS+=pgdata:",
		"modify ac db PARAMS-=pgda":                                   "PARAMS-=pgdata",
		"modify rg x NODES+=node3":                                    "NODES+=node3",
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
