package groups

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// Monitor events are turned into the application faults that are reported to the log.
func TestMonitorResultsBecomeReports(t *testing.T) {
	g := &Group{}
	say := func(k monitor.Kind) { g.Heard(monitor.Event{App: "app", Kind: k, Detail: string(k)}) }
	say(monitor.Failed)
	if a := g.Apps["app"]; a.Is != state.TroubleFailed || !a.Deserted {
		t.Errorf("the last process has ended: %+v", a)
	}
	say(monitor.Recovered)
	say(monitor.Died)
	if a := g.Apps["app"]; a.Is != state.TroubleRestarting {
		t.Errorf("%+v", a)
	}
	say(monitor.Failed)
	if a := g.Apps["app"]; a.Is != state.TroubleFailed || a.Deserted {
		t.Errorf("restarts are used up: %+v", a)
	}
	say(monitor.Recovered)
	if len(g.Apps) != 0 {
		t.Errorf("%+v", g.Apps)
	}
}
