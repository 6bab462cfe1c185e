package api

import (
	"net/http"
	"time"
)

// Paths of the record's reports.
const (
	PathAvailability = "/v1/availability"
	PathOutage       = "/v1/outage"
)

// The reports from the record of when each group served.
var (
	CallAvailability = declare[AvailabilityQuery, Availability](Call{Method: http.MethodGet, Path: PathAvailability, Heavy: true, Role: RoleView,
		Summary: "How long each group served its clients in a period", Notes: "The record reaches back 400 days."})
	CallOutage = declare[OutageQuery, Outage](Call{Method: http.MethodGet, Path: PathOutage, Heavy: true, Role: RoleView,
		Summary: "One outage of a group: its cause, its steps, and what came before it", Notes: "Only operators and administrators see the commands."})
)

// An AvailabilityQuery asks for the availability in a period.
type AvailabilityQuery struct {
	Groups string    `query:"groups"` // names with commas between them; empty: all
	Since  time.Time `query:"since"`  // default: 30 days before until
	Until  time.Time `query:"until"`  // default: now
}

// Availability says how long the groups served in a period.
type Availability struct {
	Since  time.Time           `json:"since"`
	Until  time.Time           `json:"until"`
	Groups []GroupAvailability `json:"groups"`
}

// GroupAvailability divides a group's part of the period into four kinds of time.
type GroupAvailability struct {
	Group string `json:"group"`
	// Since is later than that of the report if the group was first started later, or its record begins later.
	Since time.Time `json:"since"`
	// Percent is the share of the served time. It is null if the record has no time of the group.
	Percent *float64 `json:"percent"`
	// PercentWithoutPlanned leaves the planned time out of the whole.
	PercentWithoutPlanned *float64 `json:"percent_without_planned"`
	ServedSeconds         float64  `json:"served_seconds"`
	UnplannedSeconds      float64  `json:"unplanned_seconds"`
	PlannedSeconds        float64  `json:"planned_seconds"` // moved, restarted or stopped without a failure
	UnknownSeconds        float64  `json:"unknown_seconds"`
	Outages               int      `json:"outages"` // unplanned ones
	LongestSeconds        float64  `json:"longest_seconds"`
	// LongestAt is when the longest outage began.
	LongestAt *time.Time `json:"longest_at,omitempty"`
	// MeanRecoverySeconds is the mean of the outages that have ended. Like the longest, it counts only their time in the period.
	MeanRecoverySeconds float64 `json:"mean_recovery_seconds"`
	Deleted             bool    `json:"deleted,omitempty"`
}

// An OutageQuery asks for one outage.
type OutageQuery struct {
	Group string    `query:"group,required"` // the resource group
	At    time.Time `query:"at"`             // the interruption that is nearest to this time; default: the newest outage
}

// An Outage is one time in which a group did not serve.
type Outage struct {
	Group string `json:"group"`
	// State is outage, planned or stopped. It is unknown while the answering node hears no leader.
	State   SpanState `json:"state,omitempty"`
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Seconds float64   `json:"seconds"`
	Ongoing bool      `json:"ongoing,omitempty"`
	// Before and After are the nodes on which it served before and afterwards.
	Before []string `json:"before,omitempty"`
	After  []string `json:"after,omitempty"`
	// Later is the newest time after it in which the group was not known to serve.
	Later     *Span `json:"later,omitempty"`
	FirstSign Event `json:"first_sign"`
	// Causes has what is known of the cause, the most direct first.
	Causes []string `json:"causes"`
	// Events are the other warnings and errors about the group and its nodes at that time.
	Events []Event `json:"events,omitempty"`
	// Changes and Commands are from the half hour before it, and from its own time.
	Changes  []Event       `json:"changes,omitempty"`
	Commands []AuditRecord `json:"commands,omitempty"`
	// Steps follow each other without a gap.
	Steps []OutageStep `json:"steps"`
	// Shorter says what would have shortened the longest steps.
	Shorter []string          `json:"shorter,omitempty"`
	Silent  map[string]string `json:"silent,omitempty"` // nodes that could not be asked
}

// An OutageStep is a part of an outage.
type OutageStep struct {
	// Name is noticing, election, proof, commit, stop, start, answer, restart, failed, no-node, parent, no-quorum or off.
	Name    PhaseName `json:"name"`
	Group   string    `json:"group"` // another one while the group waited for that parent
	Node    string    `json:"node,omitempty"`
	From    time.Time `json:"from"`
	Seconds float64   `json:"seconds"`
	What    string    `json:"what"`
}

// The steps of an outage that are no phases of a takeover.
const (
	PhaseStop     PhaseName = "stop"      // a node stopped its resources
	PhaseAnswer   PhaseName = "answer"    // it was started, and its monitors had not passed yet
	PhaseRestart  PhaseName = "restart"   // an application was started again on its node
	PhaseFailed   PhaseName = "failed"    // it did not serve, and nothing was being done about that
	PhaseNoNode   PhaseName = "no-node"   // no node could run it
	PhaseParent   PhaseName = "parent"    // its parent did not serve
	PhaseNoQuorum PhaseName = "no-quorum" // the running nodes had no leader
	PhaseOff      PhaseName = "off"       // no daemon was running
)
