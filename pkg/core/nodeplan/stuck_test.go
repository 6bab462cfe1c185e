package nodeplan

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// stuckOnN1 is a state in which the release of db has failed on n1; db may stop only after web.
func stuckOnN1() *state.State {
	v := state.New()
	v.Definition = &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}}, Dependencies: []cluster.Dependency{{Stop: "db", After: "web"}},
		ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1"}}, {Name: "web", Nodes: []string{"n1"}}}}
	v.Nodes = map[string]*state.Node{"n1": {Name: "n1", BootID: "b", Incarnation: 1, Services: state.ServicesOn}}
	v.Groups = map[string]*state.Group{"web": {Name: "web"},
		"db": {Name: "db", Instances: map[string]*state.Instance{"n1": {State: state.Error, Held: true, Incarnation: 1, Generation: 7, Since: 3}}}}
	return v
}

// Only a group that the node has seen stopped gets a tombstone, and with it the report that frees the group.
func TestFailedReleaseIsRetriedWithoutFreeingGroup(t *testing.T) {
	tries := ReleaseTries{}.Failed(1)
	for _, c := range []struct {
		what string
		edit func(*state.State, *LocalView, *LocalGroup)
		want LocalKind
	}{
		{"it is time", func(*state.State, *LocalView, *LocalGroup) {}, DoStop},
		{"nothing can be seen", func(_ *state.State, _ *LocalView, g *LocalGroup) { g.Seen = SeenUnclear }, DoStop},
		{"it is stopped", func(_ *state.State, _ *LocalView, g *LocalGroup) { g.Seen = SeenStopped }, DoTombstone},
		{"too early", func(_ *state.State, l *LocalView, _ *LocalGroup) { l.Now-- }, DoProbe},
		{"an old state", func(_ *state.State, l *LocalView, _ *LocalGroup) { l.CaughtUp = false }, DoProbe},
		{"suspended", func(v *state.State, _ *LocalView, _ *LocalGroup) { v.Groups["db"].Suspended = true }, DoProbe},
		{"another group must stop first", func(v *state.State, _ *LocalView, _ *LocalGroup) {
			v.Groups["web"].Instances = map[string]*state.Instance{"n1": {State: state.Online, Held: true, Incarnation: 1, Generation: 8}}
		}, DoProbe},
	} {
		v, l := stuckOnN1(), LocalView{BootID: "b", Incarnation: 1, CaughtUp: true, Now: tries.Next}
		g := LocalGroup{Seen: SeenPartly, StopFailed: true, Releases: tries}
		c.edit(v, &l, &g)
		l.Groups = map[string]LocalGroup{"db": g}
		var got []LocalKind
		for _, a := range Local(v, "n1", nil, l) {
			if a.Group == "db" {
				got = append(got, a.Kind)
			}
		}
		if len(got) != 1 || got[0] != c.want {
			t.Errorf("%s: %v, want %s", c.what, got, c.want)
		}
	}
}

func TestReleaseRetriesBackOff(t *testing.T) {
	var tries ReleaseTries
	for i := range 100 {
		want := time.Minute
		if i < 4 {
			want = 5 * time.Second << i
		}
		if tries = tries.Failed(0); tries.Next.Sub(lease.Instant(0)) != want {
			t.Fatalf("after failure %d: %v", i+1, tries.Next)
		}
	}
}
