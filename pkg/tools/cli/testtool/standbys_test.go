package testtool

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestPrimaryIsNotTakenFromStandbyThatIsBehind(t *testing.T) {
	for secondary, ready := range map[string]bool{api.GroupOnline: true, api.GroupAcquiring: false, api.GroupError: false, "": false} {
		st := &api.Status{Cluster: api.Cluster{AgeSeconds: new(0.0)}, Nodes: []api.Node{{Name: "n1", State: api.NodeNormal}, {Name: "n2", State: api.NodeNormal}},
			Groups: []api.Group{{Name: "db", Nodes: []string{"n1", "n2"}, Copies: &api.Copies{Nodes: []api.Copy{{Node: "n1"}, {Node: "n2"}}},
				Instances: []api.Instance{{Node: "n1", State: api.GroupOnline}, {Node: "n2", State: api.GroupOffline, Secondary: secondary}}}}}
		unfit := strings.Contains(strings.Join(unfitForTests(st), "\n"), "n2 is not ready to take db over")
		if err := mayTakeAway(st, "n1"); err == nil != ready || unfit == ready {
			t.Errorf("%q: %v; unfit: %v", secondary, err, unfit)
		}
	}
}
