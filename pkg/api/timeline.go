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
	Notes:   "A time without a span is not known."})

// A Timeline is the recent past of all groups.
type Timeline struct {
	// Until is where the timeline ends: now, or a moment ago, by the answering node's clock.
	Until time.Time `json:"until"`
	// Groups has the spans of each group, oldest first. They do not overlap.
	Groups map[string][]Span `json:"groups"`
	// Takeovers are the last ones from nodes that failed, oldest first.
	Takeovers []Takeover `json:"takeovers,omitempty"`
}

// A Takeover is the way of a failed node's groups to other nodes.
type Takeover struct {
	Node   string    `json:"node"`
	At     time.Time `json:"at"`     // its last sign of life
	Leader string    `json:"leader"` // whose clock gave the times
	// Proof is the kind of the proof of death, as in the event node_dead, or released.
	Proof  string   `json:"proof"`
	Groups []string `json:"groups,omitempty"` // that came online again
	Left   []string `json:"left,omitempty"`   // that did not
	// Waiting are the groups that are still on their way. It is empty once the takeover is over.
	Waiting []string `json:"waiting,omitempty"`
	// Phases follow each other without a gap. They end with the proof if no group came online.
	Phases []Phase `json:"phases"`
	// UnsteadySeconds is how long before At the node was first missed. The outage may
	// have begun then.
	UnsteadySeconds float64 `json:"unsteady_seconds,omitempty"`
	// Unseen means that no running daemon saw the node fall silent, so that may have been before At.
	Unseen bool `json:"unseen,omitempty"`
}

// ProofReleased means that a node which was cut off has stopped its groups, and said so through the repository volume.
const ProofReleased = "released"

// A Phase is a part of a takeover.
type Phase struct {
	Name    PhaseName `json:"name"` // noticing, election, proof, commit or start
	Seconds float64   `json:"seconds"`
}

// A PhaseName says what a takeover waited for.
type PhaseName string

// The phases, in their order.
const (
	PhaseNoticing PhaseName = "noticing" // until the node was missed
	PhaseElection PhaseName = "election" // until there was a new leader; 0 if none was needed
	PhaseProof    PhaseName = "proof"    // until its groups were known to be stopped
	PhaseCommit   PhaseName = "commit"   // until the log had given the first group to a node
	PhaseStart    PhaseName = "start"    // until the last group served
)

// A Span is a period during which a group was in one state.
type Span struct {
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	State SpanState `json:"state"`           // online, outage, planned, stopped, silent, unmanaged or unknown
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
	SpanUnknown   SpanState = "unknown"   // its monitor could not tell, or its stop had failed
)
