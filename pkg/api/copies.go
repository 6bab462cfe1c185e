package api

import "time"

// Copies describes a group's replicated data, of which each of its nodes has a copy.
type Copies struct {
	Class    string `json:"class"`    // of the replicated resource: application_controller or mirrored_disk
	Resource string `json:"resource"` // its name
	// Synchronous means that a current copy has every confirmed write. Otherwise it only followed at the last check.
	Synchronous bool `json:"synchronous"`
	// Version rises whenever a copy may have fallen behind, and with each holder. It is 0 until the first source is named.
	Version uint64 `json:"version"`
	// New means that the group has never been given to a node, so its source can be named without giving up a write.
	New bool `json:"new,omitempty"`
	// Primary is the node on which the group was online last. Until is when that ended; nil while it lasts.
	Primary string     `json:"primary,omitempty"`
	Until   *time.Time `json:"until,omitempty"`
	// Nodes has one entry for each node of the group, in that order.
	Nodes []Copy `json:"nodes"`
	// Unheard lists the nodes that may have newer data than the cluster knows of, because a member was restored from a
	// snapshot and they have not answered since. No copy counts as current meanwhile.
	Unheard []string `json:"unheard,omitempty"`
	// Dispute is set while a copy that was made a primary outside the cluster keeps the group from starting.
	Dispute *Dispute `json:"dispute,omitempty"`
}

// A Dispute is a copy that runs, or has run, as a primary outside the cluster.
type Dispute struct {
	Node string `json:"node"`
	What string `json:"what"`
	// Advice names the ways out, and leads to Command.
	Advice  string `json:"advice"`
	Command string `json:"command"`
}

// A Copy is a group's data on one node.
type Copy struct {
	Node  string `json:"node"`
	State string `json:"state"` // current, stale, kept, none or unknown
	// Partial means that the copy is being overwritten, or was left half copied.
	Partial bool `json:"partial,omitempty"`
	// Since is when the copy stopped counting as current; nil if it is current, or never was. Reason says why.
	Since  *time.Time `json:"since,omitempty"`
	Reason string     `json:"reason,omitempty"`
	// Ends means that the copy has the writes up to Since, and lacks the later ones. Otherwise its content is not known.
	Ends bool `json:"ends,omitempty"`
	// Standby is starting, running, stopped, failed or unknown. It is empty on the node that holds the group.
	Standby string `json:"standby,omitempty"`
	// StandbySince is when the standby entered that state, or nil if unknown.
	StandbySince *time.Time `json:"standby_since,omitempty"`
	// Detail says how far the standby is, or why it has failed.
	Detail string `json:"detail,omitempty"`
	// Stalled means that the copy should be catching up, but has not been seen to advance for its usual time.
	Stalled bool `json:"stalled,omitempty"`
}

// The values of Copy.State.
const (
	CopyCurrent = "current" // the group may start here
	CopyStale   = "stale"   // it may lack confirmed writes
	CopyKept    = "kept"    // it is stale, but may have writes that no other copy has, so nothing overwrites it
	CopyNone    = "none"    // no source has been named yet
	CopyUnknown = "unknown" // the answering node does not hear the cluster
)

// The values of Copy.Standby.
const (
	StandbyStarting = "starting" // it is being started, recovered or copied anew
	StandbyRunning  = "running"  // it follows the primary, or waits for one
	StandbyStopped  = "stopped"
	StandbyFailed   = "failed"
	StandbyUnknown  = "unknown" // the node has not reported yet, or does not answer
)

// On returns the copy on a node, or nil if there is none. c may be nil.
func (c *Copies) On(node string) *Copy {
	if c == nil {
		return nil
	}
	for i := range c.Nodes {
		if c.Nodes[i].Node == node {
			return &c.Nodes[i]
		}
	}
	return nil
}

// Where lists the nodes whose copy is in a state. c may be nil.
func (c *Copies) Where(state string) []string {
	if c == nil {
		return nil
	}
	var out []string
	for i := range c.Nodes {
		if c.Nodes[i].State == state {
			out = append(out, c.Nodes[i].Node)
		}
	}
	return out
}

// LacksSource reports whether an operator has yet to say which node's data the others copy. c may be nil.
func (c *Copies) LacksSource() bool { return len(c.Where(CopyNone)) > 0 }

// checkCopy checks a request that gives up data. Force does not replace the second name.
func (r *Request) checkCopy() error {
	switch {
	case len(r.Groups) != 1 || r.Node == "":
		return Errorf(CodeMissing, "%s needs one group and a node", r.Op)
	case r.Confirm != r.Node:
		return Errorf(CodeMissing, "%s gives up data, so confirm must repeat the name of the node", r.Op)
	case r.CopiesVersion == 0:
		return Errorf(CodeMissing, "%s needs copies_version, the version of the group's copies in the status", r.Op)
	}
	return nil
}
