package api

// WhatIf is the result of a simulation in which each living node fails in turn.
type WhatIf struct {
	Losses []Loss `json:"losses"`
	// Restarts has the groups that would stop and start again where they run, such as the children of one that moves.
	Restarts []Loss `json:"restarts,omitempty"`
}

// A Loss describes what would happen to a running group if a node failed now.
type Loss struct {
	Node  string   `json:"node"`
	Group string   `json:"group"`
	To    []string `json:"to,omitempty"` // where the group would run; empty for nowhere
	Why   string   `json:"why,omitempty"`
	// Failing has a sentence for each of the group's conditions that fails where it would go, and for an address that may not follow.
	Failing []string `json:"failing,omitempty"`
}
