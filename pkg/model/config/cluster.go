package config

import (
	"bytes"
	"reflect"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// DecodeCluster parses a cluster file; name identifies the file in faults. The returned definition has passed
// cluster.Validate and has its defaults filled in. Errors are of type Faults.
func DecodeCluster(name string, data []byte) (*cluster.Definition, error) {
	return decodeCluster(name, data, bytes.HasPrefix(data, []byte(snapshotMark+"\n")))
}

// DecodeStored is like DecodeCluster, for a text that a program has written. Only the last release leaves policies out
// there, so they keep the meaning that they had in it.
func DecodeStored(name string, data []byte) (*cluster.Definition, error) {
	return decodeCluster(name, data, true)
}

func decodeCluster(name string, data []byte, stored bool) (*cluster.Definition, error) {
	r := newReport(name)
	root, whole := read(r, data)
	if root == nil {
		return nil, r.err()
	}
	if root.kind == nullNode && whole {
		r.add(place{1, 1}, "", "the file is empty; a cluster file has at least name: and nodes:")
		return nil, r.err()
	}
	d := &cluster.Definition{}
	r.places[""] = place{1, 1}
	r.fill(root, reflect.ValueOf(d).Elem(), "")
	if stored {
		d.PowerHADefaults()
	}
	// If part of the file could not be read, reports of missing or unknown objects elsewhere would be meaningless.
	if whole && !r.spoiled[""] {
		r.problems("", d.Validate())
	}
	if err := r.err(); err != nil {
		return nil, err
	}
	d.Defaults()
	return d, nil
}
