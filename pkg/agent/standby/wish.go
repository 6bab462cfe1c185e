package standby

import (
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A role is what this node does with a replicated resource.
type role int

const (
	leave  role = iota // touch nothing
	follow             // keep the standby up
	linger             // keep a standby up that already runs, until the holder has released the group
	rest               // stop the standby
	lead               // watch the other copies
)

// A wish is the role that the log gives to this node.
type wish struct {
	role       role
	resource   *executor.Resource // as defined now; nil if the definition has none for this node
	generation uint64             // for lead
}

// self is this node, with its incarnation or 0.
type self struct {
	node        string
	incarnation uint64
}

// holds returns the group's instance on this node, and whether it belongs to this incarnation.
func (s self) holds(view *state.State, group string) (state.Instance, bool) {
	i := view.Instance(group, s.node)
	return i, i.Held && i.Incarnation == s.incarnation && view.Current(s.node, s.incarnation)
}

func (s self) wish(view *state.State, group string) wish {
	n, logged := view.Node(s.node), view.Group(group)
	w := wish{resource: replica.Of(view.Definition, group, s.node)}
	switch i, mine := s.holds(view, group); {
	case mine: // also while suspended or unmanaged, because the death of a standby would hold all writes otherwise
		w.role, w.generation = lead, i.Generation
	case i.Held:
	case w.resource == nil:
		w.role = rest
	case !view.Current(s.node, s.incarnation) || n.Services == state.ServicesUnmanaged || handsOff(logged):
	case n.Services == state.ServicesOn || n.Services == state.ServicesManual:
		w.role = follow
	case goesDown(view, logged):
		w.role = linger
	default:
		w.role = rest
	}
	return w
}

// handsOff reports whether the operator has suspended the group, or left it running unmanaged.
func handsOff(g *state.Group) bool {
	_, i := g.Holder()
	return g.Suspended || i != nil && i.State == state.Unmanaged
}

// goesDown reports whether the primary is about to stop. A standby that stopped first would lose its place among the
// current copies, and the cluster could then start only on the last holder.
func goesDown(view *state.State, g *state.Group) bool {
	holder, i := g.Holder()
	if i == nil || !view.Node(holder).Alive() || i.State == state.Error {
		return false
	}
	return i.State == state.Releasing || view.Node(holder).Services == state.ServicesStopping
}

// next returns the task that a wish calls for: leave, follow, rest or lead, and its resource.
func (g *group) next(w wish) (role, *executor.Resource) {
	replaced := func(by *executor.Resource) bool { return g.Up != nil && (by == nil || key(*by) != key(*g.Up)) }
	switch {
	case w.role == lead && g.promoting != nil && replaced(g.promoting):
		return rest, g.Up
	case w.role == lead && replaced(w.resource): // the group's change has not reached the primary yet
		return lead, g.Up
	case w.role == lead && w.resource != nil:
		return lead, w.resource
	case w.role == leave || g.Unsettled: // the group's release settles it
		return leave, nil
	case w.role == follow && !replaced(w.resource):
		return follow, w.resource
	case g.Up == nil:
		return leave, nil
	case w.role == linger:
		return follow, g.Up
	}
	return rest, g.Up
}

// key identifies a running resource. With another key it must be stopped and started; other changes apply in place.
func key(r executor.Resource) string {
	if r.Mirror != nil {
		return r.Mirror.Key()
	}
	return cluster.ApplicationKey(r.App)
}
