package status

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestHandedOverGroupCountsOnlyWhileItMayRun(t *testing.T) {
	unmanaged, online := state.Instance{State: state.Unmanaged, Held: true, Incarnation: 1}, state.Instance{State: state.Online, Held: true, Incarnation: 1}
	freed := state.Instance{State: state.Unmanaged, Incarnation: 1}
	up, dead, booted := state.Node{Incarnation: 1}, state.Node{Incarnation: 1, Dead: &state.Death{}}, state.Node{Incarnation: 2}
	for name, c := range map[string]struct {
		instance  state.Instance
		node      state.Node
		suspended bool
		report    *problem.Kind
		want      string
	}{
		"unmanaged":             {unmanaged, up, false, nil, ""},
		"daemon is gone":        {unmanaged, dead, false, nil, api.Unknown},
		"fenced":                {freed, dead, false, nil, api.GroupOffline},
		"booted":                {freed, booted, false, nil, api.GroupOffline},
		"booted without proof":  {unmanaged, booted, false, nil, api.Unknown},
		"unmanaged and stopped": {unmanaged, up, false, problem.ApplicationGone, api.GroupOffline},
		"suspended and stopped": {online, up, true, problem.ApplicationGone, api.GroupOffline},
		"processes have ended":  {online, up, true, problem.ApplicationUnseen, api.Unknown},
		"resumed meanwhile":     {online, up, false, problem.ApplicationGone, ""},
	} {
		view := state.New()
		view.Nodes = map[string]*state.Node{"n1": &c.node}
		view.Groups = map[string]*state.Group{"g": {Instances: map[string]*state.Instance{"n1": &c.instance}}}
		s := api.Status{Groups: []api.Group{{Name: "g", Suspended: c.suspended, Instances: []api.Instance{{Node: "n1", State: string(c.instance.State)}}}}}
		if c.report != nil {
			s.Concerns = []api.Problem{health.ProblemOf(c.report.About("app").In("g").On("n1"))}
		}
		handedOver(&s, view)
		in := s.Groups[0].Instances[0]
		if in.Observed != c.want || in.State != string(c.instance.State) || len(s.Concerns) > 0 || (health.Count(&s).Online == 1) != (c.want == "") {
			t.Errorf("%s: %+v, %+v", name, in, s.Concerns)
		}
	}
}
