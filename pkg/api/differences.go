package api

import (
	"net/http"
	"strings"
	"time"
)

// The differences between a group's nodes.
var (
	CallDifferences = declare[DifferencesQuery, Differences](Call{Method: http.MethodGet, Path: PathDifferences, Heavy: true, Role: RoleView,
		Limit: 30 * time.Second, Summary: "How each standby of a group differs from its holder, after a new comparison",
		Notes: "Only administrators get the contents of files, and those of a file that not every user may read only with lines=all."})
	CallAccept = declare[Acceptance, Accepted](Call{Method: http.MethodPost, Path: PathDifferences, Role: RoleAdmin, MaxBody: MaxBody, Audited: true,
		Limit: 30 * time.Second, Summary: "Accept differences of a group, until one node's file changes again"})
)

// A DifferencesQuery names a resource group.
type DifferencesQuery struct {
	Group string `query:"group"` // the resource group
	Lines Lines  `query:"lines"` // all: also the lines of files that not every user may read; none: no lines; default: public
}

// Lines says of which files an administrator gets the lines.
type Lines string

// The choices. Public files are those that every user of both nodes may read.
const (
	LinesPublic Lines = "public"
	LinesAll    Lines = "all"
	LinesNone   Lines = "none"
)

// Check rejects a query without a group.
func (q *DifferencesQuery) Check() error {
	if q.Group == "" {
		return Errorf(CodeMissing, "the resource group is missing")
	}
	if q.Lines != "" && q.Lines != LinesPublic && q.Lines != LinesAll && q.Lines != LinesNone {
		return Errorf(CodeInvalid, "lines must be public, all or none")
	}
	return nil
}

// Differences lists what the nodes of a group have found.
type Differences struct {
	Group  string            `json:"group"`
	Holder string            `json:"holder,omitempty"` // empty unless the group is on one node
	Nodes  []NodeDifferences `json:"nodes"`            // in the group's order
}

// NodeDifferences are those of one node. The holder has some only while the node that ran the group before is away.
type NodeDifferences struct {
	Node string `json:"node"`
	// LastStart is when the group last came online there, if the node has recorded that.
	LastStart   time.Time    `json:"last_start,omitzero"`
	Differences []Difference `json:"differences,omitempty"`
	// Compared lists, for the holder, the files whose content counts.
	Compared  []string `json:"compared,omitempty"`
	Unchecked []string `json:"unchecked,omitempty"`
	// Unknown says why there is no comparison.
	Unknown string `json:"unknown,omitempty"`
}

// A DifferenceState says how a difference is shown.
type DifferenceState string

// The states of differences.
const (
	DifferenceWarns       DifferenceState = "warning"
	DifferenceNotReviewed DifferenceState = "not_reviewed"
	DifferenceAccepted    DifferenceState = "accepted"
	DifferenceNote        DifferenceState = "note"
)

// A Difference is one way in which a standby is not like the holder.
type Difference struct {
	Subject string          `json:"subject"` // a path, or words such as "user shop"
	Fault   string          `json:"fault"`
	State   DifferenceState `json:"state"`
	// File means that the nodes have different versions of a file, and Copies that the cluster can copy it.
	File   bool `json:"file,omitempty"`
	Copies bool `json:"copies,omitempty"`
	// Texts are both versions, for an administrator. Withheld says why they are not shown.
	Texts    *Texts `json:"texts,omitempty"`
	Withheld string `json:"withheld,omitempty"`
	// Numbers stand in place of Texts if not every user may read the file.
	Numbers *LineNumbers `json:"line_numbers,omitempty"`
	// OpenOn is the node on which a secret file is more open than on the other.
	OpenOn string `json:"open_on,omitempty"`
	// PartlyAccepted means that an earlier difference of the file was accepted, which a copy would undo.
	PartlyAccepted bool `json:"partly_accepted,omitempty"`
}

// LineNumbers are those of the lines that differ, in each node's version. They begin with 1.
type LineNumbers struct {
	Holder  []int `json:"holder,omitempty"`
	Standby []int `json:"standby,omitempty"`
}

// Texts are two versions of a file. One that is missing is empty.
type Texts struct {
	Holder  string `json:"holder"`
	Standby string `json:"standby"`
}

// An Acceptance names differences of a group by their subjects. Without any it means all.
type Acceptance struct {
	Group    string   `json:"group"`
	Subjects []string `json:"subjects,omitempty"`
}

// Check rejects an acceptance without a group.
func (a *Acceptance) Check() error { return (&DifferencesQuery{Group: a.Group}).Check() }

// Record names the group and the subjects.
func (a *Acceptance) Record() string {
	return strings.TrimSpace("accept differences " + Printable(bounded(a.Group, 64)) + " " + Printable(bounded(strings.Join(a.Subjects, ","), 400)))
}

// Accepted lists the subjects that were accepted. Silent says, by node, why a running node has not answered.
type Accepted struct {
	Subjects []string          `json:"subjects"`
	Silent   map[string]string `json:"silent,omitempty"`
}
