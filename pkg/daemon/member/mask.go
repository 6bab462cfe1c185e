package member

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// encodeMasked encodes a command for the log, masking secrets in its messages, from which events, the status and
// notifications are built. This happens before the log instead of in Apply, so that old and new daemons store the same
// data.
func encodeMasked(c *state.Command) ([]byte, error) {
	b, err := c.Encode()
	if c.Create != nil || c.SetDefinition != nil || c.Stage != nil { // an agent's parameter may be called "message"
		return b, err
	}
	return redact.JSON(b), err
}

// maskedNote returns a note as the log will store it.
func maskedNote(n state.Note) *state.Note {
	n.Sentence = redact.Sentence(n.Sentence)
	return &n
}

// maskedConcerns returns a list as the log will store it. If the two differed, the node would report the list for ever.
// The second pass catches text that looks like a secret only after it has been truncated.
func maskedConcerns(list []concern.Concern) []concern.Concern {
	list = slices.Clone(list)
	for range 2 {
		for i := range list {
			list[i].What, list[i].Why = redact.Sentence(list[i].What), redact.Sentence(list[i].Why)
		}
		list = concern.Tidy(list)
	}
	return list
}
