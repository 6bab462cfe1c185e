package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Service is what clients get from a group.
type Service struct {
	Is     api.Service
	Parent string // the parent that makes it worse than its own instances are, or ""
}

// bestFirst orders the services.
var bestFirst = []api.Service{api.ServiceServing, api.ServiceUnknown, api.ServiceStarting, api.ServiceRestarting, api.ServiceFailed, api.ServiceStopped}

func worse(a, b api.Service) bool { return slices.Index(bestFirst, a) > slices.Index(bestFirst, b) }

// Services is the one definition of "serves": a group's monitors have passed since its start, nothing is known to keep
// clients from it, and its parents serve.
func Services(st *api.Status) map[string]Service {
	out, parents, cutOff := make(map[string]Service, len(st.Groups)), map[string][]string{}, map[string]bool{}
	unseenOn := map[string][]string{}
	for i := range st.Concerns {
		if p := &st.Concerns[i]; shutsOut(st, p) {
			cutOff[p.Group] = true
		} else if p.Code == problem.GroupUnseen.Code {
			unseenOn[p.Group] = append(unseenOn[p.Group], p.Node)
		}
	}
	for i := range st.Groups {
		g := &st.Groups[i]
		is := ownService(g, unseenOn[g.Name])
		switch {
		case is.Down():
		case cutOff[g.Name], Unreachable(st, g), g.Route != nil && g.Route.State == api.RouteFailed && !g.Suspended:
			is = api.ServiceFailed
		case g.Route != nil && g.Route.State == api.RoutePending && !g.Suspended:
			is = api.ServiceStarting
		}
		out[g.Name] = Service{Is: is}
	}
	for _, d := range st.Dependencies {
		if d.Kind == api.DependsOnParent && len(d.Groups) == 2 {
			parents[d.Groups[1]] = append(parents[d.Groups[1]], d.Groups[0])
		}
	}
	var inherit func(child string) api.Service
	inherit = func(child string) api.Service {
		list := parents[child]
		delete(parents, child) // each is visited once
		for _, parent := range list {
			is := inherit(parent)
			if is == api.ServiceStopped { // the child itself is not
				is = api.ServiceFailed
			}
			if own := out[child].Is; !own.Down() && worse(is, own) {
				out[child] = Service{Is: is, Parent: parent}
			}
		}
		return out[child].Is
	}
	for i := range st.Groups {
		inherit(st.Groups[i].Name)
	}
	return out
}

// ownService returns the service of a group's best instance. The nodes in unseenOn cannot tell whether it runs there.
func ownService(g *api.Group, unseenOn []string) api.Service {
	best := api.ServiceStopped
	for k := range g.Instances {
		i, is := &g.Instances[k], api.ServiceStopped
		switch {
		case i.Observed == api.GroupOffline:
		case i.State == api.Unknown, i.State == api.GroupUnmanaged, i.State == api.GroupOnline && (g.Suspended || slices.Contains(unseenOn, i.Node)):
			is = api.ServiceUnknown
		case i.State == api.GroupOnline:
			is = cmp.Or(i.Service, api.ServiceServing)
		}
		if worse(best, is) {
			best = is
		}
	}
	return best
}

// shutsOut reports whether a concern says that clients do not get through to a group.
func shutsOut(st *api.Status, p *api.Problem) bool {
	switch p.Code {
	case problem.ServiceUnreachable.Code, problem.ServiceSilent.Code, problem.PortBlockedOnHolder.Code:
		return true
	case problem.PortClosed.Code:
		return p.Severity == api.SeverityError
	case problem.ClientsRefused.Code: // a standby serves nobody
		g := st.Group(p.Group)
		return g != nil && slices.Contains(g.OnlineOn(), p.Node)
	}
	return false
}

// serviceAwaited reports the groups that are ONLINE, but have not answered yet.
func serviceAwaited(j *judge) {
	for i := range j.st.Pending {
		if step := &j.st.Pending[i]; step.Op == api.StepServe && !j.reported(aGroup, step.Group) && j.services[step.Group].Is.Down() {
			j.add(problem.ServiceAwaited.About(step.Group).On(step.Node))
		}
	}
}

// parentDown reports the groups that would serve if their parents did.
func parentDown(j *judge) {
	planned := map[string]bool{}
	for _, p := range j.found {
		if p.Code == problem.GroupStarting.Code || p.Code == problem.ServiceAwaited.Code {
			planned[p.Group] = !j.followsFailure(p.Group)
		}
	}
	var awaitsPlan func(group string) bool
	awaitsPlan = func(group string) bool {
		if _, known := planned[group]; !known {
			parent := j.services[group].Parent
			planned[group] = parent != "" && awaitsPlan(parent)
		}
		return planned[group]
	}
	for i := range j.st.Groups {
		g := &j.st.Groups[i]
		if s := j.services[g.Name]; s.Parent != "" && s.Is.Down() && g.Wanted != api.GroupOffline {
			p := ProblemOf(problem.ParentDown.About(g.Name).With("parent", s.Parent))
			if !awaitsPlan(s.Parent) {
				p.Severity = api.SeverityError
			}
			j.found = append(j.found, p)
		}
	}
}

// isPlannedWork reports whether a problem only says that a service waits for a step that follows no failure.
func isPlannedWork(p api.Problem) bool {
	return p.Code == problem.GroupStarting.Code ||
		p.Severity == api.SeverityWarning && (p.Code == problem.ServiceAwaited.Code || p.Code == problem.ParentDown.Code)
}

// weighOutage raises a problem that keeps clients from their service. A step that an operator has asked for is a warning,
// and all else is an error.
func (j *judge) weighOutage(p *api.Problem) {
	if p.Severity != api.SeverityInfo && p.Severity != api.SeverityWarning {
		return
	}
	down := func(group string) bool {
		return j.services[group].Is.Down() && j.st.Group(group).Wanted != api.GroupOffline
	}
	switch p.Code {
	case problem.GroupStarting.Code, problem.ServiceAwaited.Code:
		if down(p.Group) {
			p.Severity = api.SeverityWarning
			if j.followsFailure(p.Group) {
				p.Severity = api.SeverityError
			}
		}
	case problem.NetworkDown.Code:
		if slices.ContainsFunc(cutOffBy(j.st, p.Object, p.Node), down) {
			p.Severity = api.SeverityError
		}
	case problem.RouteAwaited.Code, problem.GroupSlow.Code, problem.GroupNowhere.Code, problem.GroupRecovering.Code:
		if down(p.Group) {
			p.Severity = api.SeverityError
		}
	default:
		if shutsOut(j.st, p) && down(p.Group) {
			p.Severity = api.SeverityError
		}
	}
}

// followsFailure reports whether a group, one of its parents, or one of theirs, is down because of a failure.
func (j *judge) followsFailure(group string) bool {
	if j.behindFailure == nil {
		var failed []string
		for i := range j.st.Groups {
			if g := &j.st.Groups[i]; g.Recovery != nil && j.services[g.Name].Is.Down() {
				failed = append(failed, g.Name)
			}
		}
		j.behindFailure = map[string]bool{}
		for _, name := range slices.Concat(failed, j.st.StoppedWith(failed...)) {
			j.behindFailure[name] = true
		}
	}
	return j.behindFailure[group]
}

// ShutOutBy says what keeps clients from a group whose monitors pass. tolerated means that the fault had lasted for a
// while before it was reported.
func ShutOutBy(st *api.Status, g *api.Group) (why string, tolerated bool) {
	for i := range st.Concerns {
		if p := &st.Concerns[i]; p.Group == g.Name && shutsOut(st, p) {
			return strings.TrimSuffix(p.What+": "+p.Why, ": "), p.Code != problem.ClientsRefused.Code
		}
	}
	if Unreachable(st, g) {
		return "the network of its address was down on " + phrase.And(g.OnlineOn()), false
	}
	return "the route to its address was not set", false
}
