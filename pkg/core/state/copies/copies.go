package copies

import (
	"maps"
	"slices"
	"time"
)

// A Set is the log's record of one group's copies. It is immutable. The nil Set knows no current copy.
type Set struct {
	// Of is the cluster.Replicated.Key of the data.
	Of string `json:"of"`
	// Current lists the nodes whose copy has every confirmed write, sorted.
	Current []string `json:"current,omitempty"`
	// Version rises whenever a copy may have fallen behind, and with each holder. It is 0 until an operator has named
	// the first source.
	Version uint64 `json:"version,omitempty"`
	// Kept lists the nodes whose copy may have writes that no other has, sorted. Nothing overwrites these.
	Kept []string `json:"kept,omitempty"`
	// Partial lists the nodes whose copy is being overwritten, or was left half copied, sorted. A node stays in it
	// until it is made current, or reports a whole copy. A database whose standby runs has one.
	Partial []string `json:"partial,omitempty"`
	// Unheard lists the nodes that may know of a newer copy, sorted; see Await.
	Unheard []string `json:"unheard,omitempty"`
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
	// Reported says when each entry of Standbys was made.
	Reported map[string]Stamp `json:"reported,omitempty"`
	// Written has, by sender, the index of its last Attribute.
	Written map[string]uint64 `json:"written,omitempty"`
}

// A Stamp is the place and time of an entry in the log.
type Stamp struct {
	Index uint64    `json:"index"`
	At    time.Time `json:"at"`
}

// edit returns a copy that may be changed. Its lists and the inner maps of Attributes are still shared.
func (s *Set) edit() *Set {
	w := *s
	w.Left, w.Standbys, w.Attributes = maps.Clone(s.Left), maps.Clone(s.Standbys), maps.Clone(s.Attributes)
	w.Reported, w.Written = maps.Clone(s.Reported), maps.Clone(s.Written)
	return &w
}

// IsUsable reports whether the group may start on the node's copy.
func (s *Set) IsUsable(node string) bool {
	return s.IsCurrent(node) && !s.IsPartial(node) && len(s.Unheard) == 0
}

// IsActive reports whether the node's standby runs or is being started.
func (s *Set) IsActive(node string) bool {
	return s != nil && (s.Standbys[node].State == Running || s.Standbys[node].State == Starting)
}

// IsNew reports whether the group has never been given to a node, so that an operator can name the source without
// giving up any write.
func (s *Set) IsNew() bool { return s == nil || s.Version == 0 || s.Version == 1 && s.Chosen != "" }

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
	Cause    Cause     `json:"cause,omitempty"`
}

// A Cause is why a copy is no longer current. Only with Behind and Unmanaged does the copy end at Departure.At.
type Cause string

// The causes.
const (
	Behind    Cause = "behind"    // the holder went on without it
	Unmanaged Cause = "unmanaged" // the group was left running without supervision
	Replaced  Cause = "replaced"  // its node has joined anew or is rebuilt, so its disks may be others
	Forced    Cause = "forced"    // the configuration was forced, so the log may be old
	Forgotten Cause = "forgotten" // it was not current in a history that the log has forgotten
	Restored  Cause = "restored"  // its node was restored from a snapshot, perhaps with the data
	Overruled Cause = "overruled" // an operator has named another source
)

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
	// Whole means that the node has seen that it is not. It counts only while the group is not online.
	Whole bool `json:"whole,omitempty"`
}

// StoppedAttribute is set by a former primary that stays down until the group has a holder again. Its standby counts as
// Running, because it can take the group, and the report's sentence says why no server runs.
const StoppedAttribute = "holdfast-stopped"

// Rests reports whether the node's standby counts as Running although it stays down on purpose.
func (s *Set) Rests(node string) bool {
	_, stopped := s.Attributes[node][StoppedAttribute]
	return stopped && s.IsCurrent(node) && s.Standbys[node].State == Running && s.Standbys[node].Sentence != ""
}

// A Value is an attribute's value.
type Value struct {
	Text string `json:"text"`
	// Reboot means that the value ends with its node's incarnation.
	Reboot bool `json:"reboot,omitempty"`
}
