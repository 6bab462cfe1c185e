package events

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// settled is how long no group may start or stop on a node before it has finished starting its cluster services. The leader gives a node
// its groups within a fraction of that.
const settled = time.Second

// reconcileNodeUp records node_up_complete when this node's cluster services have started and its groups are in place. Call
// it only from the loop goroutine.
func (d *Scripts) reconcileNodeUp(view *state.State) {
	if !d.rising {
		return
	}
	if !view.Node(d.node).Up() {
		d.rising = false
		return
	}
	now := d.now()
	var online []string
	for _, name := range view.GroupNames() {
		switch i := view.Group(name).Instances[d.node]; {
		case i == nil:
		case i.State == state.Acquiring, i.State == state.Releasing:
			d.quiet = now
			return
		case i.State == state.Online:
			online = append(online, name)
		}
	}
	if now.Sub(d.quiet) < settled {
		return
	}
	d.rising = false
	d.Note(state.Note{Event: state.EventNodeUpComplete, Node: d.node,
		Sentence: "node " + d.node + " has finished starting its cluster services; groups online here: " + phrase.ListOr(online, "none")})
}

// risen reports whether a node has recently started its cluster services and has not yet recorded completion.
func (d *Scripts) risen(view *state.State) bool {
	rising := false
	for _, e := range view.Events(0) {
		if e.Node == d.node && (e.Name == state.EventNodeUp || e.Name == state.EventNodeUpComplete) {
			rising = e.Name == state.EventNodeUp && d.now().Sub(e.At) <= oldestEvent
		}
	}
	return rising
}
