package status

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestGroupThatWasMeantToMoveIsStillWanted(t *testing.T) {
	for _, c := range []struct {
		phase state.Phase
		other state.Services
		want  string
	}{
		{state.PhaseRecover, state.ServicesOn, api.GroupOnline},
		{state.PhaseError, state.ServicesOn, api.GroupOnline},
		{state.PhaseParked, state.ServicesOn, api.GroupOffline},
		{state.PhaseError, state.ServicesOff, api.GroupOffline},
	} {
		view := &state.State{Definition: &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}}},
			Nodes: map[string]*state.Node{"n1": {Incarnation: 1, Services: state.ServicesOff}, "n2": {Incarnation: 1, Services: c.other}}}
		if got := wanted(view, &cluster.ResourceGroup{Nodes: []string{"n1"}}, &state.Group{Phase: c.phase}); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
