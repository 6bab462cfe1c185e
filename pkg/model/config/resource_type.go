package config

import (
	"reflect"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// DecodeResourceType parses the manifest of a resource type; name identifies the file in faults. Errors are of type
// Faults.
func DecodeResourceType(name string, data []byte) (*cluster.ResourceType, error) {
	r := newReport(name)
	root, whole := read(r, data)
	t := &cluster.ResourceType{}
	r.places[""] = place{1, 1}
	if root != nil && root.kind != nullNode {
		r.fill(root, reflect.ValueOf(t).Elem(), "")
	}
	if whole && !r.spoiled[""] {
		r.problems("", t.Validate())
	}
	if err := r.err(); err != nil {
		return nil, err
	}
	return t, nil
}
