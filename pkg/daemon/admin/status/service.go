package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// plannedCauses are the reasons for a release that are not a failure.
var plannedCauses = []state.Cause{state.CauseOffline, state.CauseMove, state.CauseStop, state.CauseStopMove,
	state.CauseFallback, state.CauseSameNode, state.CauseDependency, state.CauseReload, state.CauseAnew, state.CauseApart}

// A Served says whether one group serves its clients, for the record.
type Served struct {
	availability.Fact
	// Here means that this node still runs the group, and knows of nothing that keeps clients from it.
	Here bool
	// Left means that this node has stopped the group without a leader, so that the log still has it online here.
	Left bool
}

// Served returns what each group's own resources give its clients. The record adds what follows from its parents.
func (bd *Board) Served(view *state.State) map[string]Served {
	now := bd.Wall()
	bd.missing.of(view, now) // so that the first caller of Status does not start the wait
	st := bd.described(view, bd.local.Load(), bd.leads(), now, func(*api.Status) {})
	if !st.Cluster.Stale() {
		st.Concerns = problems(bd.Concerns.All(view), bd.Name())
	}
	return served(view, &st, bd.Name(), now)
}

func served(view *state.State, st *api.Status, self string, now time.Time) map[string]Served {
	queued := sync.OnceValue(func() map[string]scheduler.RehearsedStart { return scheduler.Queued(view, now) })
	outlook := sync.OnceValue(func() *scheduler.Outlook { return scheduler.NewOutlook(view, now) })
	services, parents, out := health.Services(st), map[string][]string{}, map[string]Served{}
	for i := range view.Definition.Dependencies {
		if d := &view.Definition.Dependencies[i]; d.Parent != "" {
			parents[d.Child] = append(parents[d.Child], d.Parent)
		}
	}
	for i := range view.Definition.ResourceGroups {
		def, g := &view.Definition.ResourceGroups[i], &st.Groups[i]
		if view.Group(def.Name) == nil {
			continue
		}
		var s Served
		var ok bool
		if s.Fact, ok = running(view, def); !ok {
			awaitsParent := slices.ContainsFunc(parents[def.Name], func(parent string) bool { return services[parent].Is.Down() })
			s.Fact = interrupted(view, def, awaitsParent, func() bool {
				_, waits := queued()[def.Name]
				return waits || len(unreported(view, def)) > 0 || view.Group(def.Name).SettleUntil.After(now)
			})
			if s.Why == "" && s.Step == api.PhaseNoNode {
				s.Why = whyNowhere(outlook().Verdicts(def.Name))
			}
		}
		own := services[def.Name]
		if own.Parent == "" && own.Is.Down() && (s.State == api.SpanOnline || s.State == api.SpanUnknown && s.Step != api.PhaseFailed) {
			s.State, s.Step = api.SpanOutage, api.PhaseFailed
			if s.Why, s.Late = health.ShutOutBy(st, g); own.Is == api.ServiceStarting {
				s.State, s.Step = availability.Starting, api.PhaseAnswer
			}
		}
		if own == (health.Service{Is: api.ServiceUnknown}) && s.State == api.SpanOnline && !st.Cluster.Stale() {
			s.State, s.Why = api.SpanUnknown, "its node could not tell whether it ran"
		}
		if i := g.On(self); i != nil && i.Was == api.GroupOnline && !def.Concurrent() {
			s.Left = i.State == api.GroupReleasing || i.State == api.GroupOffline
		}
		s.Trust, s.Parents = availability.Led, strings.Join(parents[def.Name], ",")
		s.Here = slices.Contains(g.OnlineOn(), self) && !own.Is.Down()
		out[def.Name] = s
	}
	return out
}

// bestFirst orders the states of a group's instances.
var bestFirst = []api.SpanState{api.SpanOnline, api.SpanUnknown, api.SpanUnmanaged, api.SpanSilent, api.SpanOutage, api.SpanPlanned, availability.Starting}

// running returns the fact of a group that the log has online or unmanaged somewhere. Its best instances count.
func running(view *state.State, def *cluster.ResourceGroup) (best availability.Fact, ok bool) {
	for _, node := range def.Nodes {
		if i := view.Instance(def.Name, node); i.State == state.Online || i.State == state.Unmanaged {
			f := runningOn(view, def, node, &i)
			if f.Nodes = node; f.State == best.State {
				best.Nodes += "," + node
			} else if !ok || slices.Index(bestFirst, f.State) < slices.Index(bestFirst, best.State) {
				best, ok = f, true
			}
		}
	}
	return best, ok
}

func runningOn(view *state.State, def *cluster.ResourceGroup, node string, i *state.Instance) availability.Fact {
	g := view.Group(def.Name)
	fact := func(is api.SpanState, step api.PhaseName, why string) availability.Fact {
		return availability.Fact{State: is, Step: step, Why: why}
	}
	switch failed, unmet := failedApplication(i, node), failedCondition(view, def, node, ofService); {
	case i.State == state.Unmanaged:
		return fact(api.SpanUnmanaged, "", "")
	case view.Shown(def.Name, node).State == state.Unknown:
		return Silence(node)
	case g.Suspended:
		return fact(api.SpanUnmanaged, "", "it was suspended") // somebody may have stopped the application by hand
	case failed != "" && g.Service(i) == state.ServiceRestarting:
		return fact(api.SpanOutage, api.PhaseRestart, failed)
	case failed != "", unmet != "":
		return fact(api.SpanOutage, api.PhaseFailed, cmp.Or(failed, unmet))
	case i.Restart != nil:
		return fact(api.SpanPlanned, api.PhaseRestart, "restart on "+node+", asked by "+i.Restart.By)
	case changeInterrupts(view, def.Name, node):
		return fact(api.SpanPlanned, api.PhaseRestart, "a change of its resources on "+node)
	case g.Service(i) == state.ServiceStarting:
		return fact(availability.Starting, api.PhaseAnswer, "its application was started on "+node)
	case g.Service(i) == state.ServiceUnknown:
		return fact(api.SpanUnknown, "", "its monitor could not tell")
	}
	return fact(api.SpanOnline, "", "")
}

// Silence returns the fact of a group whose node does not answer.
func Silence(node string) availability.Fact {
	return availability.Fact{State: api.SpanSilent, Step: api.PhaseProof, Trust: availability.Led, Nodes: node, Why: node + " stopped answering"}
}

// changeInterrupts reports whether the node is restarting an application of the group for a change.
func changeInterrupts(view *state.State, group, node string) bool {
	untried := slices.ContainsFunc(view.Instance(group, node).Changes, func(c state.Change) bool { return c.Failed == "" })
	return untried && !view.Group(group).Suspended && reconfig.Pending(view, group, node).Interrupts()
}

// failedApplication says which application does not work, or returns "" if all do.
func failedApplication(i *state.Instance, node string) string {
	for _, name := range slices.Sorted(maps.Keys(i.Apps)) {
		if a := i.Apps[name]; a.Trouble != state.TroubleUnwatched {
			return strings.TrimSuffix("the application "+name+" failed on "+node+": "+a.Sentence, ": ")
		}
	}
	if i.Failed {
		return "the application failed on " + node
	}
	return ""
}

// interrupted returns the fact of a group that runs nowhere. startsSoon is called only if nothing is in progress.
func interrupted(view *state.State, def *cluster.ResourceGroup, awaitsParent bool, startsSoon func() bool) availability.Fact {
	g := view.Group(def.Name)
	f, cause := availability.Fact{State: api.SpanOutage, Step: api.PhaseCommit, Why: g.LastReason}, state.Cause("")
	if g.Intent != nil {
		cause = g.Intent.Cause
	}
	var broken string
	for _, node := range def.Nodes {
		switch shown, i := view.Shown(def.Name, node), view.Instance(def.Name, node); {
		case shown.State == state.Offline:
		case shown.State == state.Acquiring:
			f.Step, f.Nodes = api.PhaseStart, node
		case shown.State == state.Releasing:
			f.Step, f.Nodes, cause = api.PhaseStop, node, cmp.Or(i.Cause, cause)
		case shown.State == state.Unknown && !g.Offline:
			return Silence(node)
		case i.Held:
			f.Step, f.Nodes, f.Why = api.PhaseFailed, node, "its stop failed on "+node+": "+shown.Sentence
		default:
			broken = shown.Sentence
		}
	}
	// After a restore, a node may still serve a group that the log does not give it. A boot ends that, and its check is quiet.
	unconfirmed := slices.IndexFunc(view.Concerns, func(c concern.Raised) bool {
		return c.Code == problem.StopUnconfirmed.Code && c.Group == def.Name && !c.Quiet && !view.Instance(def.Name, c.Node).Held
	})
	idle, r := f.Step == api.PhaseCommit, recovery(def, g)
	switch {
	case wanted(view, def, g) == api.GroupOffline, g.Phase == state.PhaseParked && r == nil:
		f.State = api.SpanStopped
	case f.Step == api.PhaseFailed && !slices.ContainsFunc(def.Nodes, func(node string) bool { return view.Instance(def.Name, node).Down }):
		f.State = api.SpanUnknown // its clients may still be served
	case f.Step == api.PhaseFailed:
	case unconfirmed >= 0:
		f.State, f.Step, f.Why = api.SpanUnknown, api.PhaseFailed, view.Concerns[unconfirmed].Sentence()
	case idle && !slices.ContainsFunc(def.Nodes, func(node string) bool { return view.Node(node).Up() }):
		f.State, f.Step, f.Why = availability.NoNode, api.PhaseNoNode, cmp.Or(g.Freed, "cluster services ran on none of its nodes")
	case r == nil && (cause == state.CauseParent || idle && awaitsParent):
		if f.State = availability.WithParent; idle {
			f.Step = api.PhaseParent
		}
	case idle && !startsSoon():
		var unmet string
		for _, node := range def.Nodes {
			unmet = cmp.Or(unmet, failedCondition(view, def, node, isRequired))
		}
		f.Step, f.Why = api.PhaseNoNode, cmp.Or(unmet, broken)
	case r != nil:
		f.Why = r.Why
	case cause == "" && (g.Generation == 0 || g.Generation == 1 && f.Step == api.PhaseStart):
		f.State = availability.FirstStart
	case cause == "":
		f.State, f.Why = availability.Starting, cmp.Or(g.Freed, g.LastReason)
	case slices.Contains(plannedCauses, cause):
		f.State = api.SpanPlanned
	}
	return f
}

// whyNowhere says what keeps a group from each of its nodes.
func whyNowhere(nodes []scheduler.NodeVerdict) string {
	why := []string{"no node could run it"}
	for _, n := range nodes {
		if !n.Can {
			why = append(why, n.Node+": "+n.Reason)
		}
	}
	return strings.Join(why, "; ")
}
