package operate

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

const (
	// offersKept bounds the age of an answer, because stalls and timers change while the view stays the same.
	offersKept = time.Second
	// mostForeseen is the number of groups up to which each status can afford to run the planner to its end.
	mostForeseen = 64
	// longestWay is the number of steps by which a command may be prepared.
	longestWay = 3
)

// An offerCache keeps the answers for one view, about which many callers ask.
type offerCache struct {
	mu   sync.Mutex
	view *state.State
	at   time.Time
	all  map[string]api.Offer
}

// offerFor says what the gate would answer to a command that is about to be advised. It asks no other node.
func (o *Operations) offerFor(view *state.State, command string) api.Offer {
	c := &o.offers
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view != view || time.Since(c.at) > offersKept {
		c.view, c.at, c.all = view, time.Now(), map[string]api.Offer{}
	}
	if _, known := c.all[command]; !known {
		c.all[command] = o.offer(view, command, longestWay)
	}
	return c.all[command]
}

func (o *Operations) offer(view *state.State, command string, steps int) api.Offer {
	out := api.Offer{Command: command}
	r, ok := health.AdvisedRequest(command)
	if !ok || view.Definition == nil {
		return out
	}
	r = asClientSends(view, r)
	q := o.inquiry(toAdvise, o.withSpareCopies(view, r), r)
	a := q.ask(o.Context())
	if out.Refused = a.refused; a.refused == "" {
		out.Stops = q.stops()
		return out
	}
	if a.err != nil || steps == 0 || unknownNames(view, r) != nil {
		return out
	}
	if r.Op == api.OpMove && !r.RestartChildren {
		if with := o.offer(view, command+" CHILDREN=restart", 0); with.Refused == "" {
			out.First, out.Stops = with.Command, with.Stops
			return out
		}
	}
	if before := stepBefore(view, r); before != "" {
		first := o.offer(view, before, steps-1)
		if out.First, out.Stops = first.First, first.Stops; first.Refused == "" {
			out.First = before
		}
	}
	return out
}

// asClientSends adds what clmgr takes from the status, or asks its user for.
func asClientSends(view *state.State, r api.Request) api.Request {
	for i := range view.Definition.ResourceGroups {
		if g := &view.Definition.ResourceGroups[i]; len(r.Applications) > 0 && slices.Contains(g.Applications, r.Applications[0]) {
			r.Groups = []string{g.Name}
		}
	}
	if r.Op == api.OpConfirmLoss || r.Op == api.OpDiscardCopy {
		if g := view.Group(r.Groups[0]); g != nil && g.Copies != nil {
			r.Confirm, r.CopiesVersion = r.Node, g.Copies.Version
		}
	}
	return r
}

// stops lists the running groups that a request would interrupt.
func (q *inquiry) stops() (groups []string) {
	runs := func(group string) bool { return len(api.Online(places(q.view, group))) > 0 }
	if len(q.view.Groups) > mostForeseen {
		if q.Op == api.OpMove || q.Op == api.OpOffline || q.Op == api.OpRestart {
			groups = slices.Clone(among(q.view, q.Request, q.now))
		}
	} else if slices.ContainsFunc(q.view.GroupNames(), runs) {
		for _, step := range stepsOf(q.view, q.Request, q.now) {
			groups = append(groups, step.Group)
		}
	}
	groups = slices.DeleteFunc(slices.Compact(groups), func(group string) bool { return !runs(group) })
	for _, name := range q.Groups { // one that could not be stopped may still serve, and its stop is tried again
		if _, i := q.view.Group(name).Holder(); i != nil && i.State == state.Error && q.Op != api.OpResume && q.Op != api.OpUnsetPriority {
			groups = append(groups, name)
		}
	}
	return groups
}

// stepBefore returns a command that removes what an operator has put in the way of a request, or "".
func stepBefore(view *state.State, r api.Request) string {
	nodes := r.Nodes
	for _, name := range r.Groups {
		holder, i := view.Group(name).Holder()
		switch unmanaged := i != nil && i.State == state.Unmanaged; {
		case view.Group(name).Suspended && r.Op != api.OpResume:
			return "clmgr resume resource_group " + name
		case unmanaged && !view.Node(holder).Up():
			return "clmgr online node " + holder
		case unmanaged && r.Op != api.OpManage:
			return "clmgr manage resource_group " + name
		case r.Op != api.OpOnline && r.Op != api.OpMove:
			continue
		}
		if first := stoppedBefore(view, name); len(first) > 0 {
			return "clmgr online resource_group " + strings.Join(first, ",")
		}
		if nodes = view.Definition.Group(name).Nodes; r.Node != "" {
			nodes = []string{r.Node}
		} else if r.Site != "" {
			nodes = view.Definition.NodesIn(r.Site, nodes)
		}
	}
	for _, name := range nodes {
		switch n := view.Node(name); {
		case !n.Alive():
		case n.Quarantined != "":
			return "clmgr clear node " + name
		case !n.Up() && r.Op != api.OpStart:
			return "clmgr online node " + name
		}
	}
	return ""
}

// stoppedBefore lists the groups that must run before this one, and that an operator has stopped.
func stoppedBefore(view *state.State, group string) (first []string) {
	for i := range view.Definition.Dependencies {
		d := &view.Definition.Dependencies[i]
		if needed := cmp.Or(d.Parent, d.After); (d.Child == group || d.Start == group) && view.Group(needed).Offline {
			first = append(first, needed)
		}
	}
	return first
}
