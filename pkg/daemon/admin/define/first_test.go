package define

import (
	"errors"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// The founding definition is validated as a whole, because there is no cluster yet in which to correct it.
func TestFirstDefinitionIsValidated(t *testing.T) {
	at := func(name, address string) api.Seed {
		return api.Seed{Name: name, Addresses: map[string]string{"net1": address}}
	}
	three := []api.Seed{at("n1", "10.1.0.1/24"), at("n2", "10.1.0.2/24"), at("n3", "10.1.0.3/24")}
	for _, tc := range []struct {
		name string
		c    api.CreateCluster
		want string // part of the error; empty if valid
	}{
		{"one node without an address", api.CreateCluster{Name: "c"}, ""},
		{"three nodes", api.CreateCluster{Name: "c", Nodes: three}, ""},
		{"a file", api.CreateCluster{YAML: "name: c\nnodes: [{name: n1}]\n"}, ""},
		{"a file of another cluster", api.CreateCluster{Name: "d", YAML: "name: c\nnodes: [{name: n1}]\n"}, "belongs to cluster c, not d"},
		{"a file that cannot be read", api.CreateCluster{YAML: "name: ["}, "cannot be used"},
		{"a name that cannot be one", api.CreateCluster{Name: "a b"}, "cannot be used"},
		{"without this node", api.CreateCluster{Name: "c", Nodes: three[1:2]}, "/etc/node.yaml"},
		{"two nodes without a third vote", api.CreateCluster{Name: "c", Nodes: three[:2]}, cluster.TwoNodeSentence},
		{"a node that nobody would find", api.CreateCluster{Name: "c", Nodes: []api.Seed{three[0], three[1], {Name: "n3"}}}, "node n3 has no address"},
		{"the last one standing", api.CreateCluster{YAML: "name: c\nnodes: [{name: n1}]\nsettings: {last_standing: true}\n"}, "LAST_STANDING"},
		{"an id of a volume", api.CreateCluster{Name: "c", Nodes: three}, "no ids"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			d, err := First(tc.c, "n1", "/etc/node.yaml", false, func(old, _ *cluster.Definition) error {
				if old != nil {
					t.Error("a new cluster has no older definition")
				}
				if tc.want == "no ids" {
					return errors.New(tc.want)
				}
				return nil
			})
			if tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)) {
				t.Fatalf("the error is %v, want one with %q", err, tc.want)
			}
			if tc.want == "" && (err != nil || d.Name != "c" || d.Node("n1") == nil || len(d.Validate()) > 0) {
				t.Errorf("the definition is %+v, %v", d, err)
			}
		})
	}
}
