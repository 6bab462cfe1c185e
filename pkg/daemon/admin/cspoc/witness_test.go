package cspoc

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestOperationsLeaveWitnessOut(t *testing.T) {
	w := newTestNodes(t, "a", "b", "wit")
	w.def.Nodes[2].Witness = true
	w.def.FileCollections = []cluster.FileCollection{{Name: "etc", Source: "a", Files: []string{"/etc/hosts"}}}
	for name, r := range map[string]api.RemoteRequest{
		"command":    {Command: &api.FreeCommand{}},
		"account":    {Account: &api.AccountChange{Op: api.AccountQuery}},
		"disks":      {Disks: &api.DiskQuery{}},
		"collection": {Collection: &api.CollectionSync{Names: []string{"etc"}}},
	} {
		if _, nodes, _, err := w.all["a"].plan(w.def, boss, r); err != nil || !slices.Equal(nodes, []string{"a", "b"}) {
			t.Errorf("%s on all nodes: %v, %v", name, nodes, err)
		}
		r.Nodes = []string{"a", "wit"}
		if _, _, _, err := w.all["a"].plan(w.def, boss, r); err == nil || !strings.Contains(err.Error(), "wit is a witness") {
			t.Errorf("%s on the witness: %v", name, err)
		}
	}
}
