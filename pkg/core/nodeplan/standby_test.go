package nodeplan

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestStandbyStopsLastOnlyIfPrimaryStopsToo(t *testing.T) {
	type facts struct {
		own, holders state.Services
		primary      state.InstanceState
		suspended    bool
		silent       bool
		rested       bool
	}
	on, stopping := state.ServicesOn, state.ServicesStopping
	for name, c := range map[string]struct {
		facts
		want StandbyDuty
	}{
		"all is well":              {facts{own: on, holders: on, primary: state.Online}, RunStandby},
		"services are off":         {facts{own: state.ServicesOff, holders: on, primary: state.Online}, LeaveStandby},
		"services are unmanaged":   {facts{own: state.ServicesUnmanaged, holders: on, primary: state.Online}, LeaveStandby},
		"suspended":                {facts{own: on, holders: on, primary: state.Online, suspended: true}, LeaveStandby},
		"only this node stops":     {facts{own: stopping, holders: on, primary: state.Online}, RestStandby},
		"both stop":                {facts{own: stopping, holders: stopping, primary: state.Online}, RunStandby},
		"the primary is released":  {facts{own: stopping, holders: on, primary: state.Releasing}, RunStandby},
		"the primary has stopped":  {facts{own: stopping, holders: stopping, primary: state.Offline}, RestStandby},
		"the primary cannot stop":  {facts{own: stopping, holders: stopping, primary: state.Error}, RestStandby},
		"the primary is suspended": {facts{own: stopping, holders: stopping, primary: state.Online, suspended: true}, RestStandby},
		"the primary is silent":    {facts{own: stopping, holders: stopping, primary: state.Online, silent: true}, RestStandby},
		"it has stopped already":   {facts{own: stopping, holders: stopping, primary: state.Online, rested: true}, RestStandby},
	} {
		set := &copies.Set{Standbys: map[string]copies.Standby{"b": {State: copies.Running}}}
		v := &state.State{Definition: &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "db", Nodes: []string{"a", "b"}}}},
			Nodes: map[string]*state.Node{"a": {Incarnation: 1, Services: c.holders}, "b": {Incarnation: 1, Services: c.own}},
			Groups: map[string]*state.Group{"db": {Copies: set, Suspended: c.suspended,
				Instances: map[string]*state.Instance{"a": {State: c.primary, Held: c.primary != state.Offline, Incarnation: 1}}}}}
		if c.silent {
			v.Nodes["a"].Lost = &state.Loss{}
		}
		if c.rested {
			set.Standbys = nil
		}
		if got := Standby(v, "db", "b", 1); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
		if Standby(v, "db", "b", 2) != LeaveStandby || c.primary != state.Offline && Standby(v, "db", "a", 1) != LeaveStandby {
			t.Errorf("%s: the holder or an unknown incarnation has a duty", name)
		}
	}
}
