package api

import (
	"time"
	"unicode/utf8"
)

// maxOwner is the most bytes in the name of a turn's owner.
const maxOwner = 200

// A Turn lets one owner take one machine out for maintenance. A cluster has at most one.
type Turn struct {
	Node  string    `json:"node"`
	Owner string    `json:"owner"`
	Since time.Time `json:"since"`
}

// A TurnClaim says whose turn a request is about.
type TurnClaim struct {
	// Owner is any name that tells this job from others. Without it, OpStartTurn uses the caller's name, and OpStopTurn
	// ends anybody's turn.
	Owner string `json:"owner,omitempty"`
	// Replaces is for OpStartTurn: an owner who is gone. If the turn is still that one's, it passes on without a gap.
	Replaces string `json:"replaces,omitempty"`
}

// Check rejects names that could not be shown as they are.
func (c TurnClaim) Check() error {
	for _, name := range []string{c.Owner, c.Replaces} {
		if len(name) > maxOwner || !utf8.ValidString(name) || Printable(name) != name {
			return Errorf(CodeInvalid, "the owner of a turn is one line of at most %d bytes, which %q is not", maxOwner, bounded(name, 40))
		}
	}
	return nil
}
