// Package protocol has what a rescue system and the cluster say to each other. An ISO may be much older than the
// cluster that it asks, so the JSON keys and the code never change.
package protocol

import (
	"encoding/hex"

	"github.com/holdfast-ha/holdfast/pkg/identity"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A Question is what a rescue system sends. Members that are older take it for a join, and refuse it.
type Question struct {
	Node   string `json:"node"`
	Rescue string `json:"rescue"` // the hash of its secret, which is its key in the log
	// Secret comes only with a step, when the cluster has admitted the key.
	Secret   []byte            `json:"rescue_secret,omitempty"`
	Step     state.RebuildStep `json:"step,omitempty"`
	Sentence string            `json:"sentence,omitempty"`
	// From is the address of the rescue system. The member that it asks fills this in.
	From string `json:"from,omitempty"`
}

// An Answer is the cluster's reply to a Question.
type Answer struct {
	Leader   string            `json:"leader,omitempty"` // ask again: another node leads
	Error    string            `json:"error,omitempty"`
	Step     state.RebuildStep `json:"step,omitempty"` // empty: nobody has admitted it yet
	Image    string            `json:"image,omitempty"`
	Disk     string            `json:"disk,omitempty"`
	Members  []string          `json:"members,omitempty"` // addresses
	CA       string            `json:"ca,omitempty"`      // that signs now, for the join token
	Sentence string            `json:"sentence,omitempty"`
}

// KeyOf is the key by which the cluster's log knows the rescue system with this secret.
func KeyOf(secret []byte) string {
	h := identity.HashSecret(secret)
	return hex.EncodeToString(h[:])
}

// TokenFile is the file in the state directory with which a restored node joins at its first boot.
const TokenFile = "join-token"
