package api

import "net/http"

// CallGroupLog reads what a node has logged of a group.
var CallGroupLog = declare[GroupLogQuery, GroupLog](Call{Method: http.MethodGet, Path: PathGroupLog, Heavy: true, Role: RoleAdmin,
	Summary: "The last steps of a group on one node, and the last output of its applications",
	Notes:   "Known secrets are masked, as in collected logs."})

// A GroupLogQuery names a group and one of its nodes.
type GroupLogQuery struct {
	Group string `query:"group"` // the resource group
	Node  string `query:"node"`  // the node whose logs are read
}

// A GroupLog has the ends of the files that say why a group did not start.
type GroupLog struct {
	Files []LogEnd `json:"files"`
}

// A LogEnd is the last lines of a file.
type LogEnd struct {
	Path  string   `json:"path"`
	Lines []string `json:"lines"`
}
