package nodeplan

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

func TestUnclaimedGroupIsLeftAlone(t *testing.T) {
	w := newLocalWorld(t)
	w.do(state.Command{NodeServices: &state.NodeServices{Stop: state.StopOffline}})
	w.granted()
	for _, seen := range []Seen{SeenRunning, SeenPartly, SeenUnclear} {
		w.set(LocalGroup{Seen: seen})
		w.want()
	}
	w.set(LocalGroup{Seen: SeenPartly, Unwanted: true})
	w.want("stop a", "arm")

	w.set(LocalGroup{Seen: SeenRunning})
	w.do(state.Command{Proof: &state.Proof{Node: "n1", Incarnation: 1, Kind: state.ProofNeverArmed}})
	w.want("new-life")
}

// The state may be from before the previous daemon started the group.
func TestArmedNodeWithOldStateStopsGroupWhenLeaseEnds(t *testing.T) {
	w := newLocalWorld(t)
	w.do(state.Command{NodeServices: &state.NodeServices{Stop: state.StopOffline}})
	w.armed()
	w.view.CaughtUp, w.view.Soft = false, true
	w.set(LocalGroup{Seen: SeenRunning})
	w.want("stop a")
}
