package api

// A PreflightRequest asks what must be done on the nodes before a new group can be added.
type PreflightRequest struct {
	YAML  string `json:"yaml"` // the whole definition, with the group
	Group string `json:"group"`
	// Stage says that the change will be staged, so that the group does not start yet.
	Stage bool `json:"stage,omitempty"`
}

// Record names the group.
func (r *PreflightRequest) Record() string {
	return "check the nodes for group " + bounded(r.Group, 64)
}

// A Preflight holds the findings of a new group's nodes.
type Preflight struct {
	// Steps are in the order in which to do them on each node.
	Steps []PreflightStep `json:"steps,omitempty"`
	// Unchecked has the nodes that could not be checked, with the reason.
	Unchecked map[string]string `json:"unchecked,omitempty"`
}

// A PreflightStep is one thing to do.
type PreflightStep struct {
	Node    string `json:"node,omitempty"` // empty: the group's definition must change
	Problem string `json:"problem"`
	// Command is for a root shell on the node. Without a node, it is the attribute to use.
	Command string `json:"command,omitempty"`
	// Blocks says that the group should not be added before this is done. Otherwise the step is advice.
	Blocks bool `json:"blocks,omitempty"`
	// Unsafe says that adding the group could destroy data.
	Unsafe bool `json:"unsafe,omitempty"`
}
