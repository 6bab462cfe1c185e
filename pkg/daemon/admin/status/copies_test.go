package status

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// mirrored returns the status of a group that runs on n1 and has a current standby on n2, after a change.
func mirrored(change func(n2 *state.Node, g *state.Group)) *api.Status {
	view := checked(cluster.Condition{})
	view.Definition.MirroredDisks = []cluster.MirroredDisk{{Name: "shop"}}
	def, g := view.Definition.Group("g"), view.Groups["g"]
	def.MirroredDisks = []string{"shop"}
	g.Instances = map[string]*state.Instance{"n1": {State: state.Online, Held: true, Incarnation: 1}}
	g.Copies = &copies.Set{Version: 2, Current: []string{"n1", "n2"}, Standbys: map[string]copies.Standby{"n2": {State: copies.Running}}}
	change(view.Nodes["n2"], g)
	s := &api.Status{Groups: []api.Group{{Name: "g", Nodes: def.Nodes, Wanted: api.GroupOnline, Suspended: g.Suspended}}}
	for _, node := range def.Nodes {
		shown, _, _ := nodeState(view, view.Nodes[node])
		s.Nodes = append(s.Nodes, api.Node{Name: node, State: shown})
		s.Groups[0].Instances = append(s.Groups[0].Instances, api.Instance{Node: node, State: string(view.Shown("g", node).State)})
	}
	putCopies(view, def, &member.Shared{}, &s.Groups[0])
	return s
}

func reports(g *state.Group, s copies.StandbyState) {
	g.Copies.Standbys["n2"] = copies.Standby{State: s}
}

func TestStandbyIsShownInPowerHAWords(t *testing.T) {
	stale := func(g *state.Group) { g.Copies.Current = []string{"n1"} }
	for name, c := range map[string]struct {
		change              func(*state.Node, *state.Group)
		text, copy, standby string
	}{
		"current":     {func(*state.Node, *state.Group) {}, "ONLINE SECONDARY", "current", "running"},
		"starting":    {func(_ *state.Node, g *state.Group) { reports(g, copies.Starting) }, "ACQUIRING SECONDARY", "current", "starting"},
		"catching up": {func(_ *state.Node, g *state.Group) { stale(g) }, "ACQUIRING SECONDARY", "stale", "running"},
		"half copied": {func(_ *state.Node, g *state.Group) { g.Copies.Partial = []string{"n2"} }, "ACQUIRING SECONDARY", "stale", "running"},
		"no primary":  {func(_ *state.Node, g *state.Group) { stale(g); g.Instances = nil }, "OFFLINE", "stale", "running"},
		"failed":      {func(_ *state.Node, g *state.Group) { reports(g, copies.Failed) }, "ERROR SECONDARY", "current", "failed"},
		"kept":        {func(_ *state.Node, g *state.Group) { stale(g); g.Copies.Kept = []string{"n2"} }, "ERROR SECONDARY", "kept", "running"},
		"kept, but empty": {func(_ *state.Node, g *state.Group) {
			stale(g)
			g.Copies.Kept = []string{"n2"}
			reports(g, copies.Starting)
		},
			"ACQUIRING SECONDARY", "kept", "starting"},
		"silent":    {func(n *state.Node, _ *state.Group) { n.Lost = &state.Loss{} }, "OFFLINE", "current", "unknown"},
		"unmanaged": {func(n *state.Node, _ *state.Group) { n.Services = state.ServicesUnmanaged }, "OFFLINE", "current", "unknown"},
		"suspended": {func(_ *state.Node, g *state.Group) { g.Suspended = true }, "OFFLINE", "current", "unknown"},
		"no source": {func(_ *state.Node, g *state.Group) { g.Copies, g.Instances = nil, nil }, "OFFLINE", "none", "unknown"},
	} {
		g := &mirrored(c.change).Groups[0]
		// Older clients take every state but OFFLINE for a holder.
		if in, got := g.On("n2"), g.Copies.On("n2"); in.Text() != c.text || in.State != api.GroupOffline || got.State != c.copy || got.Standby != c.standby {
			t.Errorf("%s: %s, %+v", name, in.Text(), got)
		}
	}
}

func TestRefusedStandbyIsNotCatchingUp(t *testing.T) {
	for refusal, want := range map[string]string{"": "its copy is catching up", "no entry": "its copy does not catch up (no entry)"} {
		s := mirrored(func(_ *state.Node, g *state.Group) {
			g.Copies.Current, g.Copies.Standbys["n2"] = []string{"n1"}, copies.Standby{State: copies.Running, Sentence: refusal}
		})
		if got := health.CopyIs(s, &s.Groups[0], "n2"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestNodeWithoutLeaderKnowsNoCopy(t *testing.T) {
	g := &mirrored(func(*state.Node, *state.Group) {}).Groups[0]
	board(t, "n2").forgetGroup(g, api.GroupOffline, "at noon", nil)
	if len(g.Copies.Where(api.CopyUnknown)) != 2 || g.On("n2").Text() != api.GroupOffline {
		t.Errorf("%+v, %+v", g.Copies, g.Instances)
	}
}

func TestGroupIsQueuedWhileCurrentStandbyStarts(t *testing.T) {
	for standby, want := range map[copies.StandbyState]bool{copies.Starting: true, "": true, copies.Running: false, copies.Failed: false} {
		s := mirrored(func(_ *state.Node, g *state.Group) {
			g.Instances, g.Copies.Current = nil, []string{"n2"}
			reports(g, standby)
		})
		if got := awaitStandbys(s); got != want || s.Groups[0].Queued != nil != want {
			t.Errorf("%q: %v, %+v", standby, got, s.Groups[0].Queued)
		}
		if got := awaitStandbys(s); got != want { // the planner may have queued it first
			t.Errorf("%q, queued already: %v", standby, got)
		}
	}
}
