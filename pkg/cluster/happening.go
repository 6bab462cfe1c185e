package cluster

import "github.com/holdfast-ha/holdfast/pkg/cluster/happening"

// Severity says how bad an event is.
type Severity = happening.Severity

// The severities, in ascending order.
const (
	SeverityInfo    = happening.SeverityInfo
	SeverityWarning = happening.SeverityWarning
	SeverityError   = happening.SeverityError
)

// Severities lists the severities in ascending order.
var Severities = happening.Severities

// A Happening describes a named event of the history.
type Happening = happening.Happening

// NeedsFormat10 reports whether only daemons of that format know the event.
func NeedsFormat10(event string) bool { return happening.NeedsFormat10(event) }

// NeedsFormat13 reports whether only daemons of that format know the event.
func NeedsFormat13(event string) bool { return happening.NeedsFormat13(event) }

// NeedsFormat12 reports whether only daemons of that format know the event.
func NeedsFormat12(event string) bool { return happening.NeedsFormat12(event) }

// FindHappening finds an event of the history by name. It returns nil if there is none.
func FindHappening(name string) *Happening { return happening.Find(name) }
