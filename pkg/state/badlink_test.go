package state

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// A cluster file that does not know the setting changes nothing, in a new cluster or in an upgraded one. Neither
// needs a new format, so a released daemon can join both.
func TestOnlyNewClustersLeaveBadLinksByDefault(t *testing.T) {
	for id, isNew := range map[string]bool{"8d77b026-a569-4b09-ba63-92ab85dedd4b": false, "8d77b026-a569-8b09-ba63-92ab85dedd4b": true} {
		d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}}}
		create := &Command{Create: &Create{ClusterID: id, Definition: d}}
		s, _ := Apply(New(), Entry{Index: 1, Term: 1, Command: create})
		s, r := Apply(s, Entry{Index: 2, Term: 1, Command: &Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: d.Clone()}}})
		stored, err := s.Encode()
		if err == nil {
			s, err = Decode(stored)
		}
		if err != nil || r.Refused != "" {
			t.Fatal(err, r.Refused)
		}
		if LeavesBadLinks(s) != isNew || create.Needs() >= 12 || s.needs() >= 12 {
			t.Errorf("cluster %s: moves %v, in formats %d and %d", id, LeavesBadLinks(s), create.Needs(), s.needs())
		}
	}
}
