package copies

// A Command changes a group's Set. Exactly one of the pointers is set.
type Command struct {
	Group string `json:"group"`
	// From is the node that proposes the command. Operators' requests leave it empty.
	From Sender `json:"from,omitzero"`

	Stale     *Stale     `json:"stale,omitempty"`
	Current   *Current   `json:"current,omitempty"`
	Overwrite *Overwrite `json:"overwrite,omitempty"`
	Standby   *Report    `json:"standby,omitempty"`
	Attribute *Attribute `json:"attribute,omitempty"`
	Source    *Source    `json:"source,omitempty"`
	Discard   *Discard   `json:"discard,omitempty"`
	Keep      *Keep      `json:"keep,omitempty"`
}

// A Sender is the node that proposes a Command.
type Sender struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	// Generation is that under which the node holds the group. Only Stale and Current need it.
	Generation uint64 `json:"generation,omitempty"`
	// Applied is the index up to which the node knew the log, so that a report or attribute that was overtaken by the
	// sender's next one is refused. 0 skips that check.
	Applied uint64 `json:"applied,omitempty"`
}

// Stale takes a node out of Set.Current. The holder commits it before it confirms a write that the node lacks. It
// always raises the version, so that no Current that was proposed earlier can follow it.
type Stale struct {
	Node     string `json:"node"`
	Sentence string `json:"sentence,omitempty"`
}

// Current puts a node into Set.Current. The holder reads Version before it looks at the node's copy. It is
// refused unless the node has reported that its standby runs.
type Current struct {
	Node    string `json:"node"`
	Version uint64 `json:"version"`
}

// Overwrite asks for permission to overwrite the sender's own copy from the primary. It is granted only while the
// group is online on another node, and the copy is neither current nor kept. It raises the version. The standby is
// stopped first, and counts as Starting afterwards.
type Overwrite struct {
	// Empty means that the node has no data at all, so that there is nothing to keep.
	Empty bool `json:"empty,omitempty"`
}

// Keep puts the sender's own copy into Set.Kept, because it may have confirmed writes that the primary lacks. It is
// refused for a current copy. It can only make a later Overwrite fail.
type Keep struct {
	Sentence string `json:"sentence,omitempty"`
}

// Report is the state of the sender's standby.
type Report = Standby

// Attribute sets or deletes an attribute of a node.
type Attribute struct {
	Node  string `json:"node"`
	Name  string `json:"name"`
	Value *Value `json:"value,omitempty"` // nil deletes it
}

// Source is an operator's decision that one node's copy is the only current one. It is refused while the group is held,
// except that the holder can be named while no copy is current.
type Source struct {
	Node string `json:"node"`
	// Version is the Set.Version that the operator was shown.
	Version uint64 `json:"version"`
	// Formatted means that the other copies were erased at the operator's request, so none is kept.
	Formatted bool `json:"formatted,omitempty"`
}

// Discard is an operator's decision that a kept copy may be overwritten.
type Discard struct {
	Node string `json:"node"`
}
