package define

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// stoppedMirror returns n1 of a cluster whose offline group db has current copies on some of n1 and n2.
func stoppedMirror(t *testing.T, current ...string) *Definitions {
	c, d := membertest.New(t, "n1", "n2", "n3"), membertest.Definition("n1", "n2", "n3")
	d.MirroredDisks = []cluster.MirroredDisk{{Name: "shop", Disk: "/dev/vg0/shop"}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}, MirroredDisks: []string{"shop"}}}
	d.Defaults()
	c.Found(d)
	s := *c.Member("n1").View()
	s.Groups = map[string]*state.Group{"db": {Name: "db", Offline: true, Phase: state.PhaseParked,
		Copies: &copies.Set{Of: d.MirroredDisks[0].Key(), Version: 3, Current: current}}}
	c.Show(&s)
	return New(c.Member("n1"), Needs{ClusterName: "c", SnapshotDir: t.TempDir(), KeepVolumeIDs: func(_, _ *cluster.Definition) error { return nil }})
}

func TestChangeThatForgetsCopiesNeedsForce(t *testing.T) {
	remove := func(d *cluster.Definition) { d.ResourceGroups, d.MirroredDisks = nil, nil }
	for name, c := range map[string]struct {
		current          []string
		edit             func(*cluster.Definition)
		forgets, refused bool
	}{
		"another disk":     {[]string{"n1", "n2"}, func(d *cluster.Definition) { d.MirroredDisks[0].Disk = "/dev/vg0/new" }, true, true},
		"deleted, unequal": {[]string{"n1"}, remove, true, true},
		"deleted, equal":   {[]string{"n1", "n2"}, remove, true, false},
		"renamed":          {[]string{"n1"}, func(d *cluster.Definition) { d.ResourceGroups[0].Name = "store" }, false, false},
		"another port":     {[]string{"n1"}, func(d *cluster.Definition) { d.MirroredDisks[0].Port = 7799 }, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			defs := stoppedMirror(t, c.current...)
			text := defs.edited(t, c.edit)
			plan, err := defs.Diff(t.Context(), boss, api.DefinitionText{YAML: text})
			if err != nil || strings.Contains(strings.Join(plan.Effects, "\n"), "forgets") != c.forgets {
				t.Errorf("the plan: %+v, %v", plan, err)
			}
			change := api.DefinitionChange{YAML: text, BaseVersion: defs.View().DefinitionVersion}
			if _, err := defs.Change(t.Context(), boss, change); api.CodeOf(err) == api.CodeRefused != c.refused {
				t.Fatalf("the change: %v", err)
			}
			if change.Force = true; c.refused {
				if _, err := defs.Change(t.Context(), boss, change); err != nil {
					t.Errorf("with force: %v", err)
				}
			}
		})
	}
}
