package scheduler

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// This file describes the steps of a plan, and turns them into commands for the log.

// Op is the kind of a decision.
type Op string

const (
	OpAcquire Op = "acquire" // start the group on the node
	OpRelease Op = "release" // stop it there
	OpGiveUp  Op = "give-up" // no node can take it after a failure: ERROR on the node
	OpReset   Op = "reset"   // the node gives up its lease, because a group could not be released there
	OpTimer   Op = "timer"   // a fallback timer has fired and all its moves are under way
)

// A Decision is one step that can be committed now. Decisions of one plan are in the order in which they are to be proposed.
type Decision struct {
	Op          Op     `json:"op"`
	Group       string `json:"group,omitempty"`
	Node        string `json:"node,omitempty"`
	Incarnation uint64 `json:"incarnation,omitempty"`
	// Generation is the generation that an acquire is based on, or that a release ends.
	Generation uint64      `json:"generation,omitempty"`
	Cause      state.Cause `json:"cause,omitempty"`
	To         string      `json:"to,omitempty"` // for a release, where the group should start next
	DueTo      state.DueTo `json:"due_to,omitempty"`
	ForNetwork bool        `json:"for_network,omitempty"`
	// Retry says when a group that is given up is retried.
	Retry   *state.Retry `json:"retry,omitempty"`
	Dynamic bool         `json:"dynamic,omitempty"` // the node was chosen by dynamic node priority
	Timer   string       `json:"timer,omitempty"`
	Due     time.Time    `json:"due,omitzero"`
	// Reason is one sentence without a full stop.
	Reason string `json:"reason"`
	// Requires lists the facts in the log that the decision is based on, for display.
	Requires []string `json:"requires,omitempty"`
}

// Command returns the decision as a command for the log. The proposer adds ID, At and By.
func (d Decision) Command() state.Command {
	switch d.Op {
	case OpAcquire:
		return state.Command{Acquire: &state.Acquire{Group: d.Group, Node: d.Node, Incarnation: d.Incarnation, Based: d.Generation,
			Dynamic: d.Dynamic, Reason: d.Reason}}
	case OpRelease:
		return state.Command{Release: &state.Release{Group: d.Group, Node: d.Node, Incarnation: d.Incarnation, Generation: d.Generation,
			Cause: d.Cause, To: d.To, DueTo: d.DueTo, Reason: d.Reason}}
	case OpGiveUp:
		return state.Command{GiveUp: &state.GiveUp{Group: d.Group, Node: d.Node, Based: d.Generation, ForNetwork: d.ForNetwork, Retry: d.Retry,
			Reason: d.Reason}}
	case OpReset:
		return state.Command{ResetNode: &state.ResetNode{Node: d.Node, Incarnation: d.Incarnation, Reason: d.Reason}}
	case OpTimer:
		return state.Command{TimerFired: &state.TimerFired{Timer: d.Timer, Due: d.Due}}
	}
	panic("scheduler: a decision of kind " + string(d.Op))
}

// A Note says why a group is not where a policy wants it. Node is empty when it is about the whole group.
type Note struct {
	Group    string `json:"group"`
	Node     string `json:"node,omitempty"`
	Sentence string `json:"sentence"`
}
