package status

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestOnlineGroupWithFailedApplicationIsAnOutage(t *testing.T) {
	app := func(trouble state.Trouble) *state.Instance {
		return &state.Instance{State: state.Online, Apps: map[string]*state.AppState{"sql": {Trouble: trouble}}}
	}
	def := &cluster.ResourceGroup{Name: "g", Nodes: []string{"n1", "n2"}}
	for name, tc := range map[string]struct {
		instances map[string]*state.Instance
		want      api.SpanState
	}{
		"failed":                {map[string]*state.Instance{"n1": app(state.TroubleFailed)}, api.SpanOutage},
		"being restarted":       {map[string]*state.Instance{"n1": app(state.TroubleRestarting)}, api.SpanOutage},
		"its monitor is broken": {map[string]*state.Instance{"n1": app(state.TroubleUnwatched)}, api.SpanUnknown},
		"another node serves":   {map[string]*state.Instance{"n1": app(state.TroubleFailed), "n2": {State: state.Online}}, api.SpanOnline},
		"it has yet to answer":  {map[string]*state.Instance{"n1": {State: state.Online, Starting: true}}, availability.Starting},
		"unmanaged":             {map[string]*state.Instance{"n1": {State: state.Unmanaged}}, api.SpanUnmanaged},
	} {
		view := &state.State{Groups: map[string]*state.Group{"g": {Instances: tc.instances}}}
		if span, ok := running(view, def); !ok || span.State != tc.want {
			t.Errorf("%s: %+v, want %s", name, span, tc.want)
		}
	}
}

func TestSuspendedGroupIsNotKnownToServe(t *testing.T) {
	view := &state.State{Groups: map[string]*state.Group{"g": {Suspended: true, Instances: map[string]*state.Instance{"n1": {State: state.Online}}}}}
	if span, ok := running(view, &cluster.ResourceGroup{Name: "g", Nodes: []string{"n1"}}); !ok || span.State != api.SpanUnmanaged {
		t.Errorf("%+v", span)
	}
}

func TestWaitAfterAFailureIsARecoveryOnOneNodeAndOnAll(t *testing.T) {
	for _, def := range []*cluster.ResourceGroup{{Nodes: []string{"n1"}, Startup: "OFAN"}, {Nodes: []string{"n1"}, Startup: "OAAN"}} {
		for _, failed := range []bool{false, true} {
			g := &state.Group{Instances: map[string]*state.Instance{"n1": {State: state.Online, Held: true, Starting: true, AfterFailure: failed}}}
			if got := recovery(def, g); (got != nil) != failed {
				t.Errorf("%s, after a failure %v: %+v", def.Startup, failed, got)
			}
		}
	}
}
