package api

import "time"

// A RebuildNode lets the rescue system of a dead node restore the node's newest image.
type RebuildNode struct {
	Node  string `json:"node"`
	Code  string `json:"code"`            // that the rescue system shows
	Image string `json:"image,omitempty"` // JOB/NODE/NUMBER; empty: the newest good one
	Disk  string `json:"disk,omitempty"`  // the serial number or WWN of a new disk; empty: the disk where the system was
	// Unsigned allows an image from a version that did not sign images. Anyone who can write to the store could have
	// created it.
	Unsigned bool `json:"unsigned,omitempty"`
	// Force allows the rebuild of a node that has replicated data which no other node has.
	Force bool `json:"force,omitempty"`
}

// Record describes the request for the audit log.
func (r *RebuildNode) Record() string {
	what := "rebuild node " + r.Node
	if r.Force {
		what += " force"
	}
	if r.Unsigned {
		what += " UNSIGNED=yes"
	}
	return bounded(what+" "+r.Image+" "+r.Disk, 500)
}

// Check rejects an incomplete request.
func (r *RebuildNode) Check() error {
	if r.Node == "" {
		return Errorf(CodeMissing, "a rebuild needs a node")
	}
	return nil
}

// A RebuildList has the newest rebuild of each node.
type RebuildList struct {
	Rebuilds []NodeRebuild `json:"rebuilds"`
}

// A NodeRebuild is the progress of a node's rebuild.
type NodeRebuild struct {
	Node     string    `json:"node"`
	Step     string    `json:"step"` // admitted, restoring, restored, joined or failed
	Image    string    `json:"image"`
	Disk     string    `json:"disk,omitempty"`
	Sentence string    `json:"sentence,omitempty"` // why it failed
	By       string    `json:"by,omitempty"`
	Begun    time.Time `json:"begun"`
	Changed  time.Time `json:"changed"`
}

// A NewRescueISO asks a node to create its rescue ISO.
type NewRescueISO struct {
	Node  string `json:"node"`
	Store string `json:"store,omitempty"` // if empty, the store of the node's images
}

// Record describes the request for the audit log.
func (n *NewRescueISO) Record() string { return bounded("rescue ISO of "+n.Node+" "+n.Store, 300) }

// Check rejects an incomplete request.
func (n *NewRescueISO) Check() error {
	if n.Node == "" {
		return Errorf(CodeMissing, "a rescue ISO needs a node")
	}
	return nil
}

// A NetworkBoot lets a dead node boot its rescue system over the network.
type NetworkBoot struct {
	Node  string `json:"node"`
	Store string `json:"store,omitempty"` // holds its rescue ISO; if empty, the store of the node's images
}

// Record describes the request for the audit log.
func (n *NetworkBoot) Record() string { return bounded("network boot of "+n.Node, 300) }

// Check rejects an incomplete request.
func (n *NetworkBoot) Check() error {
	if n.Node == "" {
		return Errorf(CodeMissing, "a network boot needs a node")
	}
	return nil
}

// A RescueISO describes a newly created rescue ISO.
type RescueISO struct {
	Node    string  `json:"node"`
	Path    string  `json:"path"`
	Size    int64   `json:"size"`
	Seconds float64 `json:"seconds"` // how long it took
}
