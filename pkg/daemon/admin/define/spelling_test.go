package define

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func databaseOnN1(t *testing.T, held bool) *Definitions {
	t.Helper()
	c, d := membertest.New(t, "n1", "n2", "n3"), membertest.Definition("n1", "n2", "n3")
	d.Networks = append(d.Networks, cluster.Network{Name: "six"})
	for i, address := range []string{"fd00::1/64", "fd00::2/64", "fd00::3/64"} {
		d.Nodes[i].Addresses["six"] = address
	}
	d.ServiceIPs = []cluster.ServiceIP{{Name: "ip", Address: "fd00::a", Network: "six"}}
	d.FileSystems = []cluster.FileSystem{{Name: "fs", Device: "/dev/vg/lv", MountPoint: "/data"}}
	d.NFSExports = []cluster.NFSExport{{Name: "nfs", Directory: "/data", Clients: []string{"a", "b"}}}
	d.ApplicationControllers = []cluster.ApplicationController{{Name: "app", Agent: "systemd:pg@main.service"}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}, ServiceIPs: []string{"ip"}, FileSystems: []string{"fs"},
		NFSExports: []string{"nfs"}, Applications: []string{"app"}}}
	d.Defaults()
	c.Found(d)
	s := *c.Member("n1").View()
	s.Groups = map[string]*state.Group{"db": {Name: "db", Phase: state.PhaseActive, Generation: 1,
		Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: held, Incarnation: 1, Generation: 1}}}}
	c.Show(&s)
	return New(c.Member("n1"), Needs{ClusterName: "c", SnapshotDir: t.TempDir(), KeepVolumeIDs: func(_, _ *cluster.Definition) error { return nil }})
}

func TestNewSpellingLeavesRunningGroupAlone(t *testing.T) {
	admin := api.Caller{Role: api.RoleAdmin}
	running, stopped := databaseOnN1(t, true), databaseOnN1(t, false)
	plan := func(defs *Definitions, edit func(*cluster.Definition)) api.Diff {
		t.Helper()
		diff, err := defs.Diff(t.Context(), admin, api.DefinitionText{YAML: defs.edited(t, edit)})
		if err != nil {
			t.Fatal(err)
		}
		return diff
	}
	for name, edit := range map[string]func(*cluster.Definition){
		"unit":    func(d *cluster.Definition) { d.ApplicationControllers[0].Agent = "systemd:pg@main" },
		"address": func(d *cluster.Definition) { d.ServiceIPs[0].Address = "FD00:0::A" },
		"clients": func(d *cluster.Definition) { d.NFSExports[0].Clients = []string{"b", "a"} },
	} {
		if diff := plan(running, edit); !diff.Same || len(diff.Disruptive) > 0 {
			t.Errorf("%s: the plan is %+v", name, diff)
		}
		change := api.DefinitionChange{ID: name, YAML: running.edited(t, edit), BaseVersion: running.View().DefinitionVersion}
		if reply, err := running.Change(t.Context(), admin, change); err != nil || !reply.Already {
			t.Errorf("%s: the change gave %+v, %v", name, reply, err)
		}
		if plan(stopped, edit).Same {
			t.Errorf("%s: a group that does not run did not take the new spelling", name)
		}
	}
	for name, edit := range map[string]func(*cluster.Definition){
		"unit":    func(d *cluster.Definition) { d.ApplicationControllers[0].Agent = "systemd:pg@main.socket" },
		"address": func(d *cluster.Definition) { d.ServiceIPs[0].Address = "fd00::b" },
		"clients": func(d *cluster.Definition) { d.NFSExports[0].Clients = []string{"b", "c"} },
	} {
		if plan(running, edit).Same {
			t.Errorf("another %s was taken for the same", name)
		}
	}
}
