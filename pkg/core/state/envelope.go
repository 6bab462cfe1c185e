package state

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// This file is the outer form of the log's entries and snapshots.

// ErrUnknown means that the data was written by a newer version.
var ErrUnknown = errors.New("written by a newer version of Holdfast")

// An envelope starts with the version, so that a reader can tell newer data from corrupt data.
type envelope struct {
	Format  int             `json:"format"`
	Command json.RawMessage `json:"command,omitempty"`
	State   json.RawMessage `json:"state,omitempty"`
}

// openEnvelope reads an envelope of a format up to newest.
func openEnvelope(b []byte, newest int) (envelope, error) {
	var env envelope
	if err := decodeStrictly(b, &env); err != nil {
		return env, err
	}
	if env.Format > newest {
		return env, fmt.Errorf("format %d, this daemon knows up to %d: %w", env.Format, newest, ErrUnknown)
	}
	if env.Format < 1 {
		return env, fmt.Errorf("there is no format %d", env.Format)
	}
	return env, nil
}

// decodeStrictly decodes exactly one JSON value with no unknown keys.
func decodeStrictly(b []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("something follows after the end")
	}
	return nil
}
