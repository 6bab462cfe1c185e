package fencing

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A node that is silent, holds groups, and whose death nothing proves, keeps them from starting elsewhere until
// the operator confirms that the node is down. The history tells once for each silence that the cluster waits for this.

// confirmationPatience is how long a proof may take before somebody is asked: longer than a lease that runs out by itself.
func confirmationPatience(n *state.Node) time.Duration {
	if n.Armed == nil {
		return time.Minute
	}
	return max(time.Minute, (n.Armed.Expiry() + 20*time.Second).Round(10*time.Second))
}

// unconfirmed is what the leader has seen in its term: since when a node's incarnation is silent, and whether that was
// told.
type unconfirmed map[lease.Subject]*struct {
	since lease.Instant
	told  bool
}

// AskForConfirmation tells of nodes whose groups wait for the operator's word. Of the leader's loop.
func (fe *Fencing) AskForConfirmation(led *Lead, view *state.State, now lease.Instant) {
	for _, note := range led.unconfirmed.due(view, now) {
		fe.Log().Warn(note.Sentence, "event", note.Event)
		fe.Submit(&state.Command{Note: &note})
	}
}

// due finds what has to be told now.
func (w unconfirmed) due(view *state.State, now lease.Instant) []state.Note {
	var out []state.Note
	silent := map[lease.Subject]bool{}
	for _, name := range view.NodeNames() {
		n := view.Node(name)
		if n == nil || n.Lost == nil || n.Dead != nil {
			continue
		}
		held := heldBy(view, name)
		if len(held) == 0 {
			continue
		}
		s := lease.Subject{Node: name, Incarnation: n.Incarnation}
		silent[s] = true
		if w[s] == nil {
			w[s] = &struct {
				since lease.Instant
				told  bool
			}{since: now}
		}
		if w[s].told || now.Sub(w[s].since) < confirmationPatience(n) {
			continue
		}
		w[s].told = true
		out = append(out, state.Note{Event: state.EventNotify, Node: name, Sentence: fmt.Sprintf("node %s is silent and holds %s. "+
			"For %v nothing has confirmed that it is dead, so its groups do not start elsewhere. If you are sure that its power is off, run: clmgr confirm node_down %s", name, strings.Join(held, ", "), confirmationPatience(n), name)})
	}
	for s := range w {
		if !silent[s] {
			delete(w, s)
		}
	}
	return out
}

// heldBy lists the groups of which the node may have something.
func heldBy(view *state.State, node string) []string {
	var out []string
	for _, name := range view.GroupNames() {
		if i := view.Groups[name].Instances[node]; i != nil && i.Held {
			out = append(out, name)
		}
	}
	return out
}
