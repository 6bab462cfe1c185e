package adoption

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestGroupOfAnotherManagerIsAddedOnlyWhileServicesAreStopped(t *testing.T) {
	d := &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "web", Nodes: []string{"n1", "new"}}}}
	claims := []Claim{{Manager: Pacemaker, Group: "web", Runs: true, Idle: true}}
	for services, refused := range map[state.Services]bool{state.ServicesOn: true, state.ServicesUnmanaged: false, state.ServicesOff: false} {
		view := &state.State{Nodes: map[string]*state.Node{"n1": {Incarnation: 1, Services: services}}}
		if err := addsClaimed(view, d, claims); (err != nil) != refused {
			t.Errorf("services %s: %v", services, err)
		}
		view.Groups = map[string]*state.Group{"web": {}}
		if err := addsClaimed(view, d, claims); err != nil {
			t.Errorf("another change is refused: %v", err)
		}
	}
}

func TestManagerThatActsOnHeldGroupIsCritical(t *testing.T) {
	view := &state.State{Groups: map[string]*state.Group{"web": {Generation: 1}}}
	for c, want := range map[Claim][2]bool{ // shown, critical
		{Group: "web"}:                         {false, false},
		{Group: "web", Enabled: true}:          {true, false},
		{Group: "web", Runs: true, Idle: true}: {true, false},
		{Group: "web", Runs: true}:             {true, true},
	} {
		list := concerns(view, "n1", []Claim{c}, nil)
		if got := [2]bool{len(list) > 0, len(list) > 0 && list[0].Critical}; got != want {
			t.Errorf("%+v: %+v", c, list)
		}
	}
}
