package state

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// A cluster file that does not know the setting changes nothing, in a new cluster or in an upgraded one.
func TestOnlyNewClustersLeaveBadLinksByDefault(t *testing.T) {
	for _, founded := range []int{0, Format} {
		d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}}}
		create := &Command{Create: &Create{ClusterID: "id", Definition: d, Founded: founded}}
		s, _ := Apply(New(), Entry{Index: 1, Term: 1, Command: create})
		s, r := Apply(s, Entry{Index: 2, Term: 1, Command: &Command{SetDefinition: &SetDefinition{Base: s.DefinitionVersion, Definition: d.Clone()}}})
		stored, err := s.Encode()
		if err == nil {
			s, err = Decode(stored)
		}
		if err != nil || r.Refused != "" {
			t.Fatal(err, r.Refused)
		}
		if isNew := founded != 0; LeavesBadLinks(s) != isNew || create.Needs() >= 12 != isNew || s.needs() >= 12 != isNew {
			t.Errorf("founded in %d: moves %v, in formats %d and %d", founded, LeavesBadLinks(s), create.Needs(), s.needs())
		}
	}
}
