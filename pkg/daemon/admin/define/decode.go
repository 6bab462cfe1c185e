package define

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// Decode decodes and validates a definition's text. The error lists every fault with its position. Until the cluster is
// upgraded, the defaults are those of the last release, because its clmgr leaves them out of each change.
func Decode(upgraded bool, file, text string) (*cluster.Definition, error) {
	decode := config.DecodeStored
	if upgraded {
		decode = config.DecodeCluster
	}
	d, err := decode(cmp.Or(file, "definition"), []byte(text))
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
	upgraded   bool
	definition *cluster.Definition
}

// of is like Decode. The caller may change the result.
func (l *lastDecoded) of(upgraded bool, file, text string) (*cluster.Definition, error) {
	last := l.last.Load()
	if last == nil || last.text != text || last.upgraded != upgraded {
		d, err := Decode(upgraded, file, text)
		if err != nil {
			return nil, err
		}
		last = &decodedText{text, upgraded, d}
		l.last.Store(last)
	}
	return last.definition.Clone(), nil
}
