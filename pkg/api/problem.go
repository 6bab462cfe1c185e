package api

import (
	"fmt"
	"time"
)

// The severities of a status as a whole, in addition to SeverityWarning (services run, but something must be repaired
// or finished) and SeverityError (a service is lost or at risk, and an operator must act).
const (
	SeverityOK      Severity = "OK"      // nothing is wrong
	SeverityUnknown Severity = "UNKNOWN" // this node does not know
)

// A Problem is one thing that is wrong, with what to do about it.
type Problem struct {
	Code     string   `json:"code"` // names the kind of problem, for programs: node_down, group_error
	Severity Severity `json:"severity"`
	Class    string   `json:"class"` // what it is about, in the words of clmgr: resource_group, node, cluster, ...
	Object   string   `json:"object,omitempty"`
	Group    string   `json:"group,omitempty"`   // the resource group that it concerns
	Node     string   `json:"node,omitempty"`    // where it is
	What     string   `json:"what"`              // one sentence
	Why      string   `json:"why,omitempty"`     // the cause, as the cluster knows it
	Advice   string   `json:"advice,omitempty"`  // what to do, one sentence
	Command  string   `json:"command,omitempty"` // the command that does it, or that shows more
	// Risky means that the command can destroy data if the condition in Advice is not true. Never show it without the
	// advice.
	Risky bool `json:"risky,omitempty"`
	// Since is when it began, or nil if unknown.
	Since *time.Time `json:"since,omitempty"`
	// IfFails is the node whose crash would not be survived, for a problem that stands for several groups.
	IfFails string `json:"if_fails,omitempty"`
	// Interrupts means that the command would stop a running group. Advice names it.
	Interrupts bool `json:"interrupts,omitempty"`
}

// Warning returns the status warning for a device that does not answer, or "" for any other.
func (f *FenceDevice) Warning() string {
	if f.State != FenceDown {
		return ""
	}
	if f.OffFailed {
		return fmt.Sprintf("fence device %s does not work: %s", f.Name, f.Sentence)
	}
	return fmt.Sprintf("fence device %s has not answered since %s: %s", f.Name, f.Since.UTC().Format("2006-01-02 15:04"), f.Sentence)
}

// Warning returns the status warning for a backup that cannot be used, or "" for any other.
func (b *Backup) Warning() string {
	if b.State != BackupUnusable {
		return ""
	}
	return fmt.Sprintf("spare repository volume %s (%s) cannot be used: %s", b.Name, b.Device, b.Sentence)
}

// Warning returns the status warning if the next failure would stop the cluster. It returns "" otherwise, or if there
// is only one node.
func (q *Quorum) Warning() string {
	switch {
	case q.Risk != "":
		return q.Risk
	case q.Spare() == 0 && q.Voters > 1:
		return fmt.Sprintf("the next failure stops the cluster: %d of %d votes answer, and %d are needed", q.Alive, q.Voters, q.Needed)
	}
	return ""
}
