package fencing

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// If a node is silent and its death cannot be proven, its groups cannot start elsewhere until the operator confirms
// that it is down. Once for each such silence, the history records that the cluster is waiting for this confirmation.

// confirmationPatience returns how long a proof may take before the operator is asked. It is longer than a lease takes
// to run out.
func confirmationPatience(n *state.Node) time.Duration {
	if n.Armed == nil {
		return time.Minute
	}
	return max(time.Minute, (n.Armed.Expiry() + 20*time.Second).Round(10*time.Second))
}

// unconfirmed records, for the leader's term, since when each incarnation has been silent and whether that has been
// reported.
type unconfirmed map[lease.Subject]*silence

type silence struct {
	since lease.Instant
	told  bool
	tried bool // a fencing has failed
}

// AskForConfirmation reports nodes whose groups are waiting for the operator's confirmation. Call it only from the
// leader's loop goroutine.
func (fe *Fencing) AskForConfirmation(led *Lead, view *state.State, now lease.Instant) {
	for _, note := range led.unconfirmed.due(view, now) {
		fe.Log().Warn(note.Sentence, "event", note.Event)
		fe.Submit(&state.Command{Note: &note})
	}
}

// due returns the notes that are due now.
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
			w[s] = &silence{since: now}
		}
		if f := n.Fencing; f != nil && f.Index > n.Lost.Index {
			w[s].tried = w[s].tried || !f.Running
			if f.Running && !w[s].tried {
				continue // a cloud may need minutes, and the device's timeout ends this wait
			}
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

// heldBy lists the groups of which the node may hold resources.
func heldBy(view *state.State, node string) []string {
	var out []string
	for _, name := range view.GroupNames() {
		if i := view.Groups[name].Instances[node]; i != nil && i.Held {
			out = append(out, name)
		}
	}
	return out
}
