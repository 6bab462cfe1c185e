package heartbeat

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/gossip"
)

func TestOnlyUnexplainedLackOfPacketsIsReported(t *testing.T) {
	cut := concern.Board{{Node: "n2", Concern: concern.Of(problem.NoDirectPath.About("n1"))}}
	for name, c := range map[string]struct {
		each func(*state.State, *gossip.Status)
		want int // the first look with a concern
	}{
		"blocked":      {func(*state.State, *gossip.Status) {}, 5},
		"open":         {func(_ *state.State, s *gossip.Status) { s.Packets++ }, 0},
		"silent node":  {func(v *state.State, _ *gossip.Status) { v.Nodes["n2"].Lost = &state.Loss{} }, 0},
		"lost network": {func(v *state.State, _ *gossip.Status) { v.Nodes["n2"].NetworksDown = []string{"net1"} }, 0},
		"cut path":     {func(v *state.State, _ *gossip.Status) { v.Concerns = cut }, 0},
	} {
		view, s, w, first := state.New(), gossip.Status{Network: "net1", Node: "n2"}, blockWatch{own: "n1"}, 0
		view.Definition = membertest.Definition("n1", "n2")
		view.Nodes = map[string]*state.Node{"n1": {Incarnation: 1}, "n2": {Incarnation: 1}}
		for look := 1; look < 20 && first == 0; look++ {
			if c.each(view, &s); len(w.look(view, []gossip.Status{s})) > 0 {
				first = look
			}
		}
		if s.Packets++; first != c.want || len(w.look(view, []gossip.Status{s})) > 0 {
			t.Errorf("%s: reported at look %d, want %d, and no longer after a packet", name, first, c.want)
		}
	}
}
