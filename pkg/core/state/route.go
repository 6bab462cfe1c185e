package state

import (
	"maps"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Events of routed addresses.
const (
	EventRouteSet    = "route_set"
	EventRouteFailed = "route_failed"
)

// Routed is a holder's report on the agents of its group's ROUTED_BY: all have succeeded, or one has kept failing.
type Routed struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Group       string `json:"group"`
	Generation  uint64 `json:"generation"`
	Failure     string `json:"failure,omitempty"`
}

// A Route says what is known of where a platform leads a group's addresses. Its methods accept nil.
type Route struct {
	// Node is where the agents have succeeded last, and Generation is the group's generation then. A group that gets its
	// first agent or other parameters while it runs is taken to be reachable where it is, with the generation 0.
	Node       string `json:"node,omitempty"`
	Generation uint64 `json:"generation,omitempty"`
	// Failed is the last generation whose holder has kept failing, unless there was a success since.
	Failed uint64 `json:"failed,omitempty"`
}

// IsSet reports whether the agents have succeeded for the holder of that generation.
func (r *Route) IsSet(generation uint64) bool {
	return r != nil && generation != 0 && r.Generation == generation
}

// HasFailed reports whether that holder has kept failing.
func (r *Route) HasFailed(generation uint64) bool {
	return r != nil && generation != 0 && r.Failed == generation
}

// applyRouted changes only the group's Route, its marks and its placement. No lease, proof or Acquire reads the first,
// and the others only guide the planner, so it cannot give a group two holders.
func applyRouted(t *tx, c *Routed) {
	if t.subject(c.Node, c.Incarnation, "the route of group "+c.Group) == nil {
		return
	}
	i := t.s.Instance(c.Group, c.Node)
	if !i.Held || i.Generation != c.Generation || t.s.Groups[c.Group].Route == nil {
		t.refuse("node %s does not hold a routed group %s at generation %d", c.Node, c.Group, c.Generation)
		return
	}
	was := *t.s.Groups[c.Group].Route
	switch {
	case was.IsSet(c.Generation), c.Failure != "" && was.HasFailed(c.Generation):
	case c.Failure == "":
		if m := t.s.Groups[c.Group].Marks[c.Node]; m != nil && m.Kind == MarkAcquisition {
			t.unmark(c.Group, c.Node)
		}
		t.group(c.Group).Route = &Route{Node: c.Node, Generation: c.Generation}
		t.event(EventRouteSet, c.Node, c.Group, "the platform leads the addresses of group %s to node %s", c.Group, c.Node)
	default:
		was.Failed = c.Generation
		t.group(c.Group).Route = &was
		t.event(EventRouteFailed, c.Node, c.Group, "group %s runs on node %s, but %s", c.Group, c.Node, bounded(c.Failure))
		if was.Node != c.Node { // otherwise no node is more likely to be reached
			t.marks(c.Group)[c.Node] = &Mark{Kind: MarkAcquisition, At: t.at(), Sentence: bounded(c.Failure)}
			forgetPlacement(t, c.Group, func(node string) bool { return node == c.Node })
		}
	}
}

// fitRoute gives a Route to exactly those groups that have an address with ROUTED_BY. A success with another agent or
// other parameters no longer counts.
func fitRoute(t *tx, old *cluster.Definition, group string) {
	d, g := t.s.Definition, t.s.Groups[group]
	routed, changed := false, false
	for _, label := range d.Group(group).ServiceIPs {
		if s := d.ServiceIP(label); s != nil && s.RoutedBy != "" {
			routed = true
			if old != nil {
				was := old.ServiceIP(label)
				changed = changed || was != nil && (was.RoutedBy != s.RoutedBy || !maps.Equal(was.Params, s.Params))
			}
		}
	}
	switch holder, _ := g.Holder(); {
	case routed && g.Route == nil:
		t.group(group).Route = &Route{Node: holder}
	case !routed && g.Route != nil:
		t.group(group).Route = nil
	case changed && t.s.Upgraded(): // the former release would keep it
		t.group(group).Route = &Route{Node: g.Route.Node}
	}
}
