package api

import "time"

// A Severity is how serious a finding, a problem or an event is.
type Severity string

// The severities. Only an error makes a verification fail.
const (
	SeverityError   Severity = "ERROR"
	SeverityWarning Severity = "WARNING"
	SeverityInfo    Severity = "INFO"
)

// A VerifyRequest asks for a verification on all nodes. Verifying changes nothing unless Fix is set, but it runs the
// administrator's own methods and asks the fence devices for the nodes' power state, so it needs the role operate. A
// definition supplied by the caller needs the role admin because it makes every node inspect paths of the caller's
// choice; so does Fix, because it writes.
type VerifyRequest struct {
	// YAML is a definition to verify instead of the cluster's; File is its name for the messages.
	YAML string `json:"yaml,omitempty"`
	File string `json:"file,omitempty"`
	// Active asks for the active definition even when a staged one waits.
	Active bool `json:"active,omitempty"`
	// Fix repairs what can be repaired safely, then verifies again.
	Fix bool `json:"fix,omitempty"`
	// NoDefaultChecks skips the built-in checks. Methods names the custom methods to run; none: all of them.
	NoDefaultChecks bool     `json:"no_default_checks,omitempty"`
	Methods         []string `json:"methods,omitempty"`
	// Quick skips fence devices and custom methods, which take long or have effects elsewhere.
	Quick bool `json:"quick,omitempty"`
}

// A VerifyReport is the result.
type VerifyReport struct {
	Time              time.Time `json:"time"` // the asked node's clock
	TookSeconds       float64   `json:"took_seconds"`
	Subject           string    `json:"subject"` // "the active definition", "the staged definition", or a file's name
	DefinitionVersion uint64    `json:"definition_version,omitempty"`
	// Checks is how many checks were made, Passed how many of them found nothing.
	Checks int `json:"checks"`
	Passed int `json:"passed"`
	// Nodes were checked. Silent could not be checked, with the reason.
	Nodes    []string          `json:"nodes,omitempty"`
	Silent   map[string]string `json:"silent,omitempty"`
	Findings []Finding         `json:"findings"`
	// NotChecked lists what was not checked, with the reason.
	NotChecked []string `json:"not_checked,omitempty"`
	// Fixed lists what FIX=yes repaired, one sentence each.
	Fixed []string `json:"fixed,omitempty"`
}

// A Finding is one result of a check.
type Finding struct {
	Check    string   `json:"check"` // its number, as V0408
	Title    string   `json:"title"`
	Severity Severity `json:"severity"`
	Node     string   `json:"node,omitempty"`   // where it was seen; empty: of the cluster as a whole
	Object   string   `json:"object,omitempty"` // as "file_system app_fs"
	Saw      string   `json:"saw"`              // what was seen
	Why      string   `json:"why"`              // why it matters
	Fix      string   `json:"fix"`              // what to do
	// Fixable means that FIX=yes can repair it.
	Fixable bool `json:"fixable,omitempty"`
	// Waived is the reason given in the waiver that covers it. WaivedUntil is the waiver's last day, or empty if it
	// never expires.
	Waived      string `json:"waived,omitempty"`
	WaivedUntil string `json:"waived_until,omitempty"`
}

// Key identifies the subject of a finding, whatever its wording. Reports are compared by it.
func (f *Finding) Key() string {
	return f.Check + "|" + string(f.Severity) + "|" + f.Node + "|" + f.Object
}

// Count returns the number of findings of the severity that are not waived.
func (r *VerifyReport) Count(s Severity) int {
	n := 0
	for i := range r.Findings {
		if f := &r.Findings[i]; f.Severity == s && f.Waived == "" {
			n++
		}
	}
	return n
}

// Failed reports whether an error was found that nobody has waived.
func (r *VerifyReport) Failed() bool { return r.Count(SeverityError) > 0 }
