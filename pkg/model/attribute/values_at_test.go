package attribute

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestValuesAgreesWithGet(t *testing.T) {
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2", Capacity: 3}},
		ApplicationControllers: []cluster.ApplicationController{{Name: "pg", Agent: "systemd:pg"}, {Name: "web"}},
		ResourceGroups:         []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1"}, Priority: 2}, {Name: "shop", Nodes: []string{"n2", "n1"}}},
		Dependencies:           []cluster.Dependency{{Parent: "db", Child: "shop"}}}
	for _, c := range Classes() {
		for i, name := range c.Names(d) {
			for k, got := range c.Values(d, i, name) {
				if want, err := c.Get(d, name, c.Attributes[k].Name); err != nil || got != want {
					t.Errorf("%s %s: %s is %q, want %q (%v)", c.Name, name, c.Attributes[k].Name, got, want, err)
				}
			}
		}
	}
}
