package rebuild

import (
	"encoding/hex"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// The code in protocol*.go defines the messages between a rescue system and the cluster. An ISO may be much older than the
// cluster that it contacts, so the JSON keys and the code never change.

// A Question is a request from a rescue system.
type Question struct {
	Node   string `json:"node"`
	Rescue string `json:"rescue"` // the hash of its secret, which is its key in the log
	// Secret is sent only with a step, after the cluster has admitted the key.
	Secret   []byte            `json:"rescue_secret,omitempty"`
	Step     state.RebuildStep `json:"step,omitempty"`
	Sentence string            `json:"sentence,omitempty"`
	// From is the address of the rescue system. The receiving member fills it in.
	From string `json:"from,omitempty"`
}

// An Answer is the cluster's reply to a Question.
type Answer struct {
	Leader   string            `json:"leader,omitempty"` // if set, retry: another node leads
	Error    string            `json:"error,omitempty"`
	Step     state.RebuildStep `json:"step,omitempty"` // empty until it is admitted
	Image    string            `json:"image,omitempty"`
	Disk     string            `json:"disk,omitempty"`
	Members  []string          `json:"members,omitempty"` // addresses
	CA       string            `json:"ca,omitempty"`      // the current signing CA, for the join token
	Sentence string            `json:"sentence,omitempty"`
}

// KeyOf returns the key that identifies the rescue system with this secret in the cluster's log.
func KeyOf(secret []byte) string {
	h := identity.HashSecret(secret)
	return hex.EncodeToString(h[:])
}

// TokenFile is the file in the state directory with which a restored node joins at its first boot.
const TokenFile = "join-token"
