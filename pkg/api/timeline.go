package api

import (
	"net/http"
	"time"
)

// PathTimeline is the path of CallTimeline.
const PathTimeline = "/v1/timeline"

// CallTimeline reads where the groups ran.
var CallTimeline = declare[Nothing, Timeline](Call{Method: http.MethodGet, Path: PathTimeline, Heavy: true, Role: RoleView,
	Summary: "Where each group ran in the last week, and its outages",
	Notes:   "Each node keeps a record and fills its gaps from the other nodes. A time without a span is not known."})

// A Timeline is the recent past of all groups.
type Timeline struct {
	// Until is where the timeline ends: now, or a moment ago, by the answering node's clock.
	Until time.Time `json:"until"`
	// Groups has the spans of each group, oldest first. They do not overlap.
	Groups map[string][]Span `json:"groups"`
}

// A Span is a period during which a group was in one state.
type Span struct {
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	State SpanState `json:"state"`           // online, outage, planned, stopped, silent or unmanaged
	Nodes []string  `json:"nodes,omitempty"` // where it was online, silent or unmanaged
	Why   string    `json:"why,omitempty"`   // of an outage or a planned interruption
}

// A SpanState says whether a group served its clients.
type SpanState string

// The states of a span.
const (
	SpanOnline  SpanState = "online"
	SpanOutage  SpanState = "outage"  // it should have served, and did not
	SpanPlanned SpanState = "planned" // it was moved or restarted without a failure
	SpanStopped SpanState = "stopped" // an operator had stopped it
	// SpanSilent means that the state is unknown because the group's node did not answer. It becomes an outage if the
	// group was lost.
	SpanSilent    SpanState = "silent"
	SpanUnmanaged SpanState = "unmanaged" // not known, because the cluster did not watch the group
)
