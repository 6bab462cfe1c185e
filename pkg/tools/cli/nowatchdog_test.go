package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestNewFenceDeviceGetsTimeForItsAgent(t *testing.T) {
	agent := executortest.Script(t, executortest.ScriptDir(t), "fence_standin", `echo '<resource-agent name="fence_standin"><parameters>
<parameter name="power_timeout"><content type="second" default="150"/></parameter></parameters></resource-agent>'`)
	for _, c := range []struct{ words, timeout, says string }{
		{"AGENT=" + agent, "300", "NOTICE: fence_device cloud gets TIMEOUT=300"},
		{"AGENT=" + agent + " PARAMS=power_timeout:15", "20", ""},
		{"AGENT=/elsewhere/fence_x PARAMS=power_timeout:60", "120", "gets TIMEOUT=120"},
		{"AGENT=" + agent + " TIMEOUT=200", "200", ""},
		{"AGENT=" + agent + " timeout=20", "20", "Run: clmgr modify fence_device cloud TIMEOUT=300"},
	} {
		l := newLab(t)
		got := l.succeeds(t, "add fence_device cloud NODES=node1,node2 "+c.words)
		if !strings.Contains(got, c.says) || c.says == "" && strings.Contains(got, "TIMEOUT") {
			t.Errorf("%s: %q", c.words, got)
		}
		if got := l.succeeds(t, "modify resource_group rg1 PRIORITY=7"); strings.Contains(got, "TIMEOUT") {
			t.Errorf("%s: another change says %q", c.words, got)
		}
		if got := l.succeeds(t, "-cS -a TIMEOUT query fence_device cloud"); strings.TrimSpace(got) != c.timeout {
			t.Errorf("%s: TIMEOUT is %q", c.words, got)
		}
	}
	l := newLab(t)
	file := twoGroups + "fence_devices: [{name: cloud, agent: " + agent + ", nodes: [node1]}]\n"
	if got := l.call(t.Context(), session.Env{Stdin: strings.NewReader(file)}, "apply", "-f", "-"); got.status != 0 || !strings.Contains(got.errors, "TIMEOUT=300") {
		t.Errorf("a file: %+v", got)
	}
}

// A person is asked, and a script needs --yes.
func TestSharedStorageWithAssumeDead(t *testing.T) {
	const warning = "run group rg2 a second time. That can damage the data"
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	text := strings.Replace(twoGroups, "startup: OFAN", "startup: OFAN, volume_groups: [vg1]", 1) + "volume_groups: [{name: vg1}]\nsettings: {waive_time_proof: true}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"modify resource_group rg2 VOLUME_GROUP=vg1", "apply -f " + file} {
		for _, c := range []struct {
			option, answer string
			terminal, done bool
		}{{"", "", false, false}, {"--yes", "", false, true}, {"", "no\n", true, false}, {"", "yes\n", true, true}, {"--force", "", true, true}} {
			l := newLab(t)
			l.succeeds(t, "add volume_group vg1")
			if got := l.succeeds(t, "modify cluster LOST_SERVER=assume_dead"); !strings.Contains(got, "group rg1") || strings.Contains(got, "rg2") {
				t.Errorf("the setting: %q", got)
			}
			_, before := l.backend.YAML()
			got := l.call(t.Context(), session.Env{Terminal: c.terminal, Stdin: strings.NewReader(c.answer)}, strings.Fields(c.option+" "+line)...)
			_, after := l.backend.YAML()
			said := strings.Join(strings.Fields(got.errors), " ")
			if (got.status == 0) != c.done || (after != before) != c.done || strings.Count(said, warning) != 1 || strings.Contains(said, "group rg1") {
				t.Errorf("%s with %+v: %+v", line, c, got)
			}
		}
	}
}

func TestAddClusterNamesChoicesWithoutWatchdog(t *testing.T) {
	for class, warns := range map[string]bool{"process": true, "independent": false, "": false} {
		l := newLab(t)
		l.backend.Change(func(st *api.Status) { st.Nodes[0].Lease.Class = class })
		l.backend.OnCreate = func(api.CreateCluster) (api.CreateClusterReply, error) {
			return api.CreateClusterReply{Tokens: []api.JoinToken{{Node: "node2", Token: "T"}}}, nil
		}
		got := l.succeeds(t, "add cluster shop NODES=node1,node2,node3 ADDRESSES=node1:10.0.0.1/24,node2:10.0.0.2/24,node3:10.0.0.3/24")
		if strings.Contains(got, "LOST_SERVER=assume_dead") != warns {
			t.Errorf("class %q: %q", class, got)
		}
	}
}
