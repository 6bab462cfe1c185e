package groups

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// A move of a group whose database hung turned the check to OK, although the stop did not end.
func TestMoveOfFailedApplicationIsAnOutage(t *testing.T) {
	g := &Group{}
	g.Known.Started = 1
	gs := &Groups{Member: membertest.New(t, "n1").Member("n1"), groups: map[string]*Group{"db": g}}
	view := &state.State{Groups: map[string]*state.Group{"db": {Instances: map[string]*state.Instance{
		"n1": {State: state.Releasing, Held: true, Cause: state.CauseMove}}}}}
	g.Heard(monitor.Event{App: "doubted", Kind: monitor.Failed})
	if list := gs.outages(view); len(list) != 0 {
		t.Errorf("a planned move: %+v", list)
	}
	g.Heard(monitor.Event{App: "server", Kind: monitor.Hung})
	if list := gs.outages(view); len(list) != 1 || !list[0].Critical || list[0].Object != "server" {
		t.Errorf("%+v", list)
	}
}
