package cluster

import "github.com/holdfast-ha/holdfast/pkg/model/cluster/happening"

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

// FindHappening finds an event of the history by name. It returns nil if there is none.
func FindHappening(name string) *Happening { return happening.Find(name) }
