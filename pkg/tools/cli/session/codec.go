package session

import (
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// Decode parses a cluster file and lists all its faults. If there are none, the definition is valid and complete.
func Decode(file string, text []byte) (*cluster.Definition, []api.Fault) {
	return decode(config.DecodeCluster, file, text)
}

// DecodeStored is like Decode, for a text that a daemon has written.
func DecodeStored(file string, text []byte) (*cluster.Definition, []api.Fault) {
	return decode(config.DecodeStored, file, text)
}

func decode(how func(string, []byte) (*cluster.Definition, error), file string, text []byte) (*cluster.Definition, []api.Fault) {
	d, err := how(file, text)
	if err == nil {
		return d, nil
	}
	var faults config.Faults
	if !errors.As(err, &faults) {
		return nil, []api.Fault{{File: file, Message: err.Error()}}
	}
	out := make([]api.Fault, 0, len(faults))
	for _, f := range faults {
		out = append(out, api.Fault{File: f.File, Line: f.Line, Column: f.Column, Key: f.Key, Message: f.Text})
	}
	return nil, out
}

// Encode writes a definition for a daemon.
func Encode(d *cluster.Definition) ([]byte, error) { return config.EncodeChange(d) }
