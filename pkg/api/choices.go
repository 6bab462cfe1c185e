package api

import "net/http"

// PathChoices is the path of CallChoices.
const PathChoices = "/v1/choices"

// CallChoices reads what can be done with a group or a node.
var CallChoices = declare[ChoicesQuery, Choices](Call{Method: http.MethodGet, Path: PathChoices, Heavy: true, Role: RoleView,
	Summary: "The operations on a group or a node that the caller could run now, and those that would be refused",
	Notes:   "An operation that would change nothing is left out. No other node is asked, so the request itself can still be refused."})

// A ChoicesQuery names a group or a node.
type ChoicesQuery struct {
	Group string `query:"group"` // the resource group
	Node  string `query:"node"`  // without a group: the node
}

// Choices are the operations on one object.
type Choices struct {
	// Possible also has the operations on other objects that a refused one must wait for.
	Possible []Choice        `json:"possible"`
	Refused  []RefusedChoice `json:"refused,omitempty"`
}

// A Choice is an operation, in the form in which its plan can be asked for.
type Choice PreviewRequest

// A RefusedChoice is an operation that is not possible now.
type RefusedChoice struct {
	Request Choice `json:"request"`
	Why     string `json:"why"`
}
