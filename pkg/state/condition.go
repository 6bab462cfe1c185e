package state

import "time"

// ConditionState is a node's report that a condition has begun to pass or to fail there.
type ConditionState struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Condition   string `json:"condition"`
	Passing     bool   `json:"passing"`
	Sentence    string `json:"sentence,omitempty"` // why it fails
}

// A ConditionResult is the last report of one condition on one node.
type ConditionResult struct {
	Passing  bool      `json:"passing"`
	Index    uint64    `json:"index"`
	Since    time.Time `json:"since"`
	Sentence string    `json:"sentence,omitempty"`
}
