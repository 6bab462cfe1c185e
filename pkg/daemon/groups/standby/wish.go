package standby

import (
	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// A role is what this node does with a replicated resource.
type role int

const (
	leave  role = iota // touch nothing
	follow             // keep the standby up
	letRun             // touch nothing, until cluster services are started again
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

// wish adds the cases to nodeplan.Standby that need this node's own records: the log knows nothing of a standby that
// the definition has dropped, or that had not reported yet when cluster services stopped.
func (s self) wish(view *state.State, group string) wish {
	w := wish{resource: replica.Of(view.Definition, group, s.node)}
	i, mine := s.holds(view, group)
	if w.resource != nil && !mine {
		w.resource = replica.Following(view.Definition, *w.resource, primaryOf(view.Group(group), s.node))
	}
	duty, n := nodeplan.Standby(view, group, s.node, s.incarnation), view.Node(s.node)
	switch {
	case mine: // also while suspended or unmanaged, because the death of a standby would hold all writes otherwise
		w.role, w.generation = lead, i.Generation
	case i.Held:
	case n != nil && n.Services == state.ServicesUnmanaged:
		w.role = letRun
	case w.resource == nil || duty == nodeplan.RestStandby:
		w.role = rest
	case handsOff(view.Group(group)):
	case duty == nodeplan.RunStandby:
		w.role = follow
	case view.Current(s.node, s.incarnation) && n.Services == state.ServicesOff:
		w.role = rest
	}
	return w
}

// primaryOf returns the node that a standby on self follows. One that runs is not disturbed before the promotion has
// ended, but the former primary must not wait for itself.
func primaryOf(g *state.Group, self string) string {
	if g.RanOn != "" || g.Copies == nil {
		return g.RanOn
	}
	if holder, _ := g.Holder(); holder != "" && (g.Copies.Primary == "" || g.Copies.Primary == self) {
		return holder
	}
	return g.Copies.Primary
}

// handsOff reports whether the operator has suspended the group, or left it running unmanaged.
func handsOff(g *state.Group) bool {
	_, i := g.Holder()
	return g.Suspended || i != nil && i.State == state.Unmanaged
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
	case w.role == leave || w.role == letRun || g.Unsettled: // the group's release settles that
		return leave, nil
	case w.role == follow && !replaced(w.resource) && !redirected(g.Up, *w.resource):
		return follow, w.resource
	case g.Up == nil || g.LetRun && w.role == rest:
		return leave, nil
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

// redirected reports whether a standby that runs would look for its primary at an address that the group has lost.
func redirected(up *executor.Resource, r executor.Resource) bool {
	return up != nil && up.PrimaryAddress != r.PrimaryAddress && r.App.Params["master_ip"] == ""
}
