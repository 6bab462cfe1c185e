package status

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/reconfig"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// plannedCauses are the reasons for a release that are not a failure.
var plannedCauses = []state.Cause{state.CauseOffline, state.CauseMove, state.CauseStop, state.CauseStopMove,
	state.CauseFallback, state.CauseSameNode, state.CauseDependency, state.CauseReload, state.CauseAnew, state.CauseApart}

// services returns, for each group in a view, whether it serves its clients. The spans have no times yet.
func services(view *state.State, now time.Time) map[string]api.Span {
	queued := sync.OnceValue(func() map[string]scheduler.RehearsedStart { return scheduler.Queued(view, now) })
	out := map[string]api.Span{}
	for i := range view.Definition.ResourceGroups {
		def := &view.Definition.ResourceGroups[i]
		if view.Group(def.Name) == nil {
			continue
		}
		span, ok := running(view, def)
		if !ok {
			span = interrupted(view, def, func() bool {
				_, waits := queued()[def.Name]
				return waits || len(unreported(view, def)) > 0 || view.Group(def.Name).SettleUntil.After(now)
			})
		}
		out[def.Name] = span
	}
	followParents(view.Definition, out)
	return out
}

// followParents makes the stop of a child an outage if one of its ancestors has failed. Otherwise it is planned.
func followParents(def *cluster.Definition, spans map[string]api.Span) {
	decide := func(name string, is api.SpanState) bool {
		s := spans[name]
		if s.State != spanWithParent {
			return false
		}
		s.State = is
		spans[name] = s
		return true
	}
	for changed := true; changed; { // each pass decides a child, or is the last
		changed = false
		for i := range def.Dependencies {
			d := &def.Dependencies[i]
			if is := spans[d.Parent].State; is == api.SpanOutage || is == api.SpanSilent {
				changed = decide(d.Child, api.SpanOutage) || changed
			}
		}
	}
	for name := range spans {
		decide(name, api.SpanPlanned)
	}
}

// running returns the span of a group that the log has online or unmanaged somewhere. Its best instance counts.
func running(view *state.State, def *cluster.ResourceGroup) (span api.Span, ok bool) {
	nodes, why := map[api.SpanState][]string{}, map[api.SpanState]string{}
	for _, node := range def.Nodes {
		i := view.Instance(def.Name, node)
		is, reason := api.SpanOnline, ""
		switch failed, unmet := failedApplication(&i), failedCondition(view, def, node, ofService); {
		case i.State == state.Unmanaged:
			is = api.SpanUnmanaged
		case i.State != state.Online:
			continue
		case view.Group(def.Name).Suspended && view.Shown(def.Name, node).State != state.Unknown:
			is, reason = api.SpanUnmanaged, "it was suspended" // somebody may have stopped the application by hand
		case failed != "":
			is, reason = api.SpanOutage, failed+" failed on "+node
		case view.Shown(def.Name, node).State == state.Unknown:
			is, reason = api.SpanSilent, node+" stopped answering"
		case unmet != "":
			is, reason = api.SpanOutage, unmet
		case i.Restart != nil:
			is, reason = api.SpanPlanned, "restart on "+node+", asked by "+i.Restart.By
		case len(i.FailedApps()) > 0:
			is, reason = api.SpanOutage, "a change failed on "+node
		case changeInterrupts(view, def.Name, node):
			is, reason = api.SpanPlanned, "a change of its resources on "+node
		}
		nodes[is], why[is] = append(nodes[is], node), reason
	}
	for _, is := range []api.SpanState{api.SpanOnline, api.SpanUnmanaged, api.SpanSilent} {
		if nodes[is] != nil {
			return api.Span{State: is, Nodes: nodes[is], Why: why[is]}, true
		}
	}
	for _, is := range []api.SpanState{api.SpanOutage, api.SpanPlanned} {
		if nodes[is] != nil {
			return api.Span{State: is, Why: why[is]}, true
		}
	}
	return span, false
}

// changeInterrupts reports whether the node is restarting an application of the group for a change.
func changeInterrupts(view *state.State, group, node string) bool {
	untried := slices.ContainsFunc(view.Instance(group, node).Changes, func(c state.Change) bool { return c.Failed == "" })
	return untried && !view.Group(group).Suspended && reconfig.Pending(view, group, node).Interrupts()
}

// failedApplication returns the name of an application that does not work, or "" if all do.
func failedApplication(i *state.Instance) string {
	for _, name := range slices.Sorted(maps.Keys(i.Apps)) {
		if i.Apps[name].Trouble != state.TroubleUnwatched {
			return "the application " + name
		}
	}
	if i.Failed {
		return "the application"
	}
	return ""
}

// interrupted returns the span of a group that runs nowhere. startsSoon is called only if nothing is in progress.
func interrupted(view *state.State, def *cluster.ResourceGroup, startsSoon func() bool) api.Span {
	g := view.Group(def.Name)
	if wanted(view, def, g) == api.GroupOffline {
		return api.Span{State: api.SpanStopped}
	}
	if r := recovery(def, g); r != nil {
		return api.Span{State: api.SpanOutage, Why: r.Why}
	}
	var cause state.Cause
	if g.Intent != nil {
		cause = g.Intent.Cause
	}
	busy, acquiring := false, false
	for _, node := range def.Nodes {
		switch shown := view.Shown(def.Name, node); shown.State {
		case state.Offline:
		case state.Acquiring, state.Releasing:
			busy, cause = true, cmp.Or(view.Instance(def.Name, node).Cause, cause)
			acquiring = acquiring || shown.State == state.Acquiring
		default:
			return api.Span{State: api.SpanOutage, Why: shown.Sentence}
		}
	}
	switch {
	case !slices.ContainsFunc(def.Nodes, func(node string) bool { return view.Node(node).Up() }) && !busy:
		return api.Span{State: spanNoNode, Why: cmp.Or(g.Freed, "cluster services ran on none of its nodes")}
	case !busy && !startsSoon():
		var unmet string
		for _, node := range def.Nodes {
			unmet = cmp.Or(unmet, failedCondition(view, def, node, isRequired))
		}
		return api.Span{State: api.SpanOutage, Why: cmp.Or(unmet, g.Freed, "no node could run it")}
	case cause == "" && (g.Generation == 0 || g.Generation == 1 && acquiring):
		return api.Span{State: spanFirstStart, Why: g.LastReason}
	case cause == "":
		return api.Span{State: spanStarting, Why: cmp.Or(g.Freed, g.LastReason)}
	case cause == state.CauseParent:
		return api.Span{State: spanWithParent, Why: g.LastReason}
	case slices.Contains(plannedCauses, cause):
		return api.Span{State: api.SpanPlanned, Why: g.LastReason}
	}
	return api.Span{State: api.SpanOutage, Why: g.LastReason}
}
