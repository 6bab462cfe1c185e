package api

import (
	"slices"
	"time"
)

// OrderLateness is how long after its time an order may still begin.
const OrderLateness = 15 * time.Minute

// An Order is a request that the cluster carries out later; see Request.At.
type Order struct {
	Number uint64    `json:"number"`
	Due    time.Time `json:"due"`
	What   string    `json:"what"` // as "move db to node2"
	By     string    `json:"by"`   // its owner, with the ticket and the reason
	Op     Op        `json:"op"`
	Groups []string  `json:"groups,omitempty"`
	Nodes  []string  `json:"nodes,omitempty"`
	// Begun means that it is being carried out, so it cannot be cancelled any more.
	Begun bool `json:"begun,omitempty"`
	// Dropped says why it will never run. It is listed until it is cancelled.
	Dropped string `json:"dropped,omitempty"`
}

// A Work says who has put a group or a node into a state, and why. It lasts as long as that state. A command of root
// without a person, a reason or a time leaves none.
type Work struct {
	Kind  string    `json:"kind"`            // suspended, unmanaged, offline, moved or stopped
	Group string    `json:"group,omitempty"` // empty for the cluster services of Node
	Node  string    `json:"node,omitempty"`
	By    string    `json:"by"` // the person, with the ticket and the reason
	Since time.Time `json:"since"`
	Until time.Time `json:"until,omitzero"` // when it should be over
}

// checkTimes rejects At and Until where they mean nothing.
func (r *Request) checkTimes() error {
	switch {
	case !r.At.IsZero() && !slices.Contains([]Op{OpMove, OpRestart, OpUpdate, OpOnline, OpOffline, OpStart, OpStop}, r.Op):
		return Errorf(CodeInvalid, "%s cannot be ordered for later", bounded(string(r.Op), 40))
	case !r.At.IsZero() && r.Update != nil && r.Update.DryRun:
		return Errorf(CodeInvalid, "a dry run cannot be ordered for later; leave out AT or DRY_RUN")
	case !r.Until.IsZero() && !slices.Contains([]Op{OpSuspend, OpUnmanage, OpStop, OpOffline}, r.Op):
		return Errorf(CodeInvalid, "%s has no end, so it takes no UNTIL", bounded(string(r.Op), 40))
	case !r.Until.IsZero() && !r.Until.After(r.At):
		return Errorf(CodeInvalid, "UNTIL must be later than AT")
	}
	return nil
}
