package define

import (
	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// Proposed decodes a text that shall replace the definition of the view, and gives it the safe defaults.
func Proposed(view *state.State, onAIX bool, file, text string) (*cluster.Definition, error) {
	d, err := Decode(view.Upgraded(), file, text)
	if err != nil {
		return nil, err
	}
	return d, complete(view, onAIX, d, text)
}

// complete gives the definition of a text the safe defaults. A snapshot is a stored definition, and stays as it is.
func complete(view *state.State, onAIX bool, d *cluster.Definition, text string) error {
	if _, err := config.DecodeSnapshot("", []byte(text)); err == nil {
		return nil
	}
	stored := []*cluster.Definition{view.Definition}
	if view.Staged != nil {
		stored = append(stored, view.Staged.Definition)
	}
	if _, problems := d.SafeDefaults(onAIX, stored...); len(problems) > 0 {
		return verify.ProblemsError(problems)
	}
	return nil
}

// proposals is like Proposed, but keeps the newest text.
type proposals struct {
	view  func() *state.State
	onAIX bool
	last  lastDecoded
}

// of returns a definition that the caller may change.
func (p *proposals) of(file, text string) (*cluster.Definition, error) {
	d, err := p.last.of(p.view().Upgraded(), file, text)
	if err != nil {
		return nil, err
	}
	return d, complete(p.view(), p.onAIX, d, text)
}
