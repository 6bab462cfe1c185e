package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A plan is a forecast too, so it belongs to question 5. It must come true, unless something else happens meanwhile.

// A plan is what a cluster at rest has said about a command.
type plan struct {
	api.Preview
	what   string
	desk   *daemon.Agent
	before api.Status
	event  uint64 // the newest one then
}

// plannedEvents are those that a command causes when nothing fails.
var plannedEvents = []string{"node_up", "node_up_complete", "node_down", "node_down_complete", "node_armed", "node_disarmed", "node_cleared",
	"rg_move", "rg_move_acquire", "rg_move_release", "rg_move_complete", "external_resource_state_change", "verification", "route_set", "problem_solved",
	"reconfig_configuration_complete"} // no change of the storm moves a group

// atRest is false during a restart too, because no plan can know whether that succeeds.
func atRest(st *api.Status) bool {
	return !slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Code == problem.ApplicationRestarting.Code }) &&
		st.Cluster.Quorum.Have && len(st.Pending) == 0 && slices.Contains([]string{api.ClusterStable, api.ClusterError, api.ClusterOffline}, st.Cluster.State)
}

// planOf asks what a request would do. It returns nil if there is no plan, or none that could be held to.
func planOf(a *daemon.Agent, q api.Request) *plan {
	p, question := &plan{what: fmt.Sprint(q.Op, " ", q.Groups, q.Nodes, " ", q.Node, " ", q.Manage), desk: a, before: a.Status()}, q.Preview()
	newest, err := a.Events(0, 1)
	if err != nil || question.Check() != nil || !atRest(&p.before) || q.Force || !q.At.IsZero() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	if p.Preview, err = ask(ctx, a, api.CallPreview, operator, question); err != nil {
		return nil
	}
	p.event = newest.Next
	return p
}

// undisturbed reports whether the cluster has learned of nothing since the plan that the command has not caused.
func (p *plan) undisturbed(st *api.Status) bool {
	since, err := p.desk.Events(p.event, 1000)
	return err == nil && st.Cluster.Term == p.before.Cluster.Term && !slices.ContainsFunc(since.Events, func(e api.Event) bool { return !slices.Contains(plannedEvents, e.Kind) }) &&
		slices.EqualFunc(st.Concerns, p.before.Concerns, func(a, b api.Problem) bool { return a.Code == b.Code && a.Node == b.Node })
}

// answered compares a plan with the answer to its command. Only the real command has the nodes look for hidden faults.
func (s *storm) answered(p *plan, refused bool) {
	if s.plan = nil; p == nil {
		return
	}
	st := p.desk.Status()
	switch hidden := s.facts.anywhere(opStart, opMonitor, fullDisk, hungDisk, cutOff, lossy, staysOff, noRepository, apiAway, unmanaged); {
	case !p.undisturbed(&st):
	case p.Refused != "" && !refused:
		s.find(falseForecast, "", "the plan of %s was a refusal (%s), but it was accepted", p.what, p.Refused)
	case p.Refused == "" && refused && !hidden && s.db == nil:
		s.find(falseForecast, "", "%s had a plan, but was refused", p.what)
	case !refused:
		s.plan = p
	}
}

// askPlan compares the newest plan with where the groups are, once the cluster is at rest again.
func (s *storm) askPlan() {
	p := s.plan
	if p == nil || !slices.ContainsFunc(s.names, func(n string) bool { return s.machines[n].agent() == p.desk }) {
		return
	}
	st := p.desk.Status()
	if !p.undisturbed(&st) {
		s.plan = nil
	}
	if s.plan == nil || !atRest(&st) {
		return
	}
	s.plan = nil
	s.plansHeld++
	for i := range st.Groups {
		g := &st.Groups[i]
		want := placesOf(p.before.Group(g.Name))
		if at := slices.IndexFunc(p.Groups, func(x api.PreviewGroup) bool { return x.Group == g.Name }); at >= 0 {
			want = p.Groups[at].After
		}
		if got := placesOf(g); !slices.Equal(got, want) {
			s.find(falseForecast, g.Name, "by the plan of %s, %s would be %v, but it is %v", p.what, g.Name, want, got)
		}
	}
}

func placesOf(g *api.Group) (places []api.PreviewPlace) {
	for _, in := range g.Instances {
		if in.State != api.GroupOffline {
			places = append(places, api.PreviewPlace{Node: in.Node, State: in.State})
		}
	}
	return places
}
