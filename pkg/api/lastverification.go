package api

import (
	"net/http"
	"time"
)

// CallLastVerification reads the result of the newest verification, without running one.
var CallLastVerification = declare[Nothing, LastVerification](Call{Method: http.MethodGet, Path: PathVerify, Heavy: true, Role: RoleView,
	Summary: "The result of the newest verification of the active definition",
	Notes:   "The findings need the role operate."})

// LastVerification is the newest verification that a running node remembers, whether the cluster or an operator ran it.
type LastVerification struct {
	Time              time.Time `json:"time,omitzero"` // zero: no node remembers one
	DefinitionVersion uint64    `json:"definition_version,omitempty"`
	Checks            int       `json:"checks"`
	// Errors and Warnings count the findings that are not waived.
	Errors   int `json:"errors"`
	Warnings int `json:"warnings"`
	// Findings are those errors and warnings, and NotChecked lists the skipped checks. The role view gets neither.
	Findings   []Finding `json:"findings,omitempty"`
	NotChecked []string  `json:"not_checked,omitempty"`
}
