package api

import "net/http"

// CallSyncNode is clmgr sync node.
var CallSyncNode = declare[NodeSync, NodeSynced](Call{Method: http.MethodPost, Path: "/v1/node-syncs", Role: RoleAdmin, MaxBody: MaxBody,
	Audited: true, Limit: NoLimit, Summary: "Give a node the files that its groups use on their holders, or say what that would do"})

// A NodeSync changes nothing unless Apply is set.
type NodeSync struct {
	Node  string `json:"node"`
	Apply bool   `json:"apply,omitempty"`
	// Replace lists the paths that may be changed although they exist.
	Replace []string `json:"replace,omitempty"`
	// Overwrite also plans to replace a file with an accepted difference.
	Overwrite bool `json:"overwrite,omitempty"`
}

// Check rejects a request without a node.
func (q *NodeSync) Check() error {
	if q.Node == "" {
		return Errorf(CodeMissing, "sync node needs a node")
	}
	return nil
}

// Record names the node.
func (q *NodeSync) Record() string {
	if q.Apply {
		return "sync node " + bounded(q.Node, 64)
	}
	return "plan to sync node " + bounded(q.Node, 64)
}

// NodeSynced lists what was done, or would be. A file's state is created, replaced, failed, or refused for what is left to
// the administrator. The Path of those may also be words, such as "user mysql".
type NodeSynced struct {
	Files []FileResult `json:"files"`
}
