package define

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// Decode decodes and validates a definition's text. The error lists every fault with its position.
func Decode(file, text string) (*cluster.Definition, error) {
	file = cmp.Or(file, "definition")
	d, err := config.DecodeCluster(file, []byte(text))
	if err == nil {
		return d, nil
	}
	e := api.Errorf(api.CodeInvalid, "the definition cannot be used; nothing was changed")
	var faults config.Faults
	if !errors.As(err, &faults) {
		return nil, api.Errorf(api.CodeInvalid, "%v", err)
	}
	for _, f := range faults {
		e.Faults = append(e.Faults, api.Fault{File: f.File, Line: f.Line, Column: f.Column, Key: f.Key, Message: f.Text})
	}
	return nil, e
}

// Decoded returns the definition that a change carries. The caller may change the result.
func (defs *Definitions) Decoded(c api.DefinitionChange) (*cluster.Definition, error) {
	return defs.decoded.of(c.File, c.YAML)
}

// lastDecoded keeps the newest valid text, because one command sends it for the plan, for the checks and for the change.
type lastDecoded struct{ last atomic.Pointer[decodedText] }

type decodedText struct {
	text       string
	definition *cluster.Definition
}

// of is like Decode. The caller may change the result.
func (l *lastDecoded) of(file, text string) (*cluster.Definition, error) {
	last := l.last.Load()
	if last == nil || last.text != text {
		d, err := Decode(file, text)
		if err != nil {
			return nil, err
		}
		last = &decodedText{text, d}
		l.last.Store(last)
	}
	return last.definition.Clone(), nil
}
