// Package copies records which copies of a group's replicated resource are current, and which must be kept. Package
// state stores one Set for each such group, and gives the group only to a node whose copy is current.
package copies

import (
	"slices"
	"time"
)

// A Set is the log's record of one group's copies. It is immutable. The nil Set knows no current copy.
type Set struct {
	// Of is the cluster.Replicated.Key of the data.
	Of string `json:"of"`
	// Current lists the nodes whose copy has every confirmed write, sorted.
	Current []string `json:"current,omitempty"`
	// Version rises whenever a copy may have fallen behind. It is 0 until an operator has named the first source.
	Version uint64 `json:"version,omitempty"`
	// Kept lists the nodes whose copy may have writes that no other has, sorted. Nothing overwrites these.
	Kept []string `json:"kept,omitempty"`
	// Partial lists the nodes whose copy is being overwritten, or was left half copied, sorted.
	Partial []string `json:"partial,omitempty"`
	// Left says when and why each node left Current.
	Left map[string]Departure `json:"left,omitempty"`
	// Primary is the node on which the group was online last, and Until is when that ended; zero while it lasts.
	Primary string    `json:"primary,omitempty"`
	Until   time.Time `json:"until,omitzero"`
	// Chosen is the node that an operator has named as the source, until the group has been online there.
	Chosen string `json:"chosen,omitempty"`
	// Standbys has the last report of each node's current incarnation.
	Standbys map[string]Standby `json:"standbys,omitempty"`
	// Attributes are the values that a promotable agent stores, by node and name.
	Attributes map[string]map[string]Value `json:"attributes,omitempty"`
}

// IsCurrent reports whether the node's copy has every confirmed write.
func (s *Set) IsCurrent(node string) bool { return s != nil && slices.Contains(s.Current, node) }

// IsKept reports whether the node's copy must not be overwritten.
func (s *Set) IsKept(node string) bool { return s != nil && slices.Contains(s.Kept, node) }

// IsPartial reports whether the node's copy is half copied.
func (s *Set) IsPartial(node string) bool { return s != nil && slices.Contains(s.Partial, node) }

// A Departure says since when a copy lacks writes.
type Departure struct {
	At       time.Time `json:"at"`
	Sentence string    `json:"sentence,omitempty"`
}

// StandbyState is the state of a replicated resource on a node that does not hold its group.
type StandbyState string

// The states of a standby.
const (
	Starting StandbyState = "starting" // it is being started, recovered or copied anew
	Running  StandbyState = "running"  // it follows the primary, or waits for one
	Stopped  StandbyState = "stopped"  // on purpose
	Failed   StandbyState = "failed"
)

// A Standby is what a node reports of its standby.
type Standby struct {
	State    StandbyState `json:"state"`
	Sentence string       `json:"sentence,omitempty"`
	// Partial means that the node has seen that its copy is half copied.
	Partial bool `json:"partial,omitempty"`
}

// A Value is an attribute's value.
type Value struct {
	Text string `json:"text"`
	// Reboot means that the value ends with its node's incarnation.
	Reboot bool `json:"reboot,omitempty"`
}
