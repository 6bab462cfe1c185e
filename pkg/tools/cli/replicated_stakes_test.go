package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestCurrentCopyCanBeNamedOnlyAfterItsStandbyHasFailed(t *testing.T) {
	st := &api.Status{Nodes: []api.Node{{Name: "a", State: api.NodeNormal}}, Groups: []api.Group{{Name: "db", Nodes: []string{"a"},
		Copies: &api.Copies{Nodes: []api.Copy{{Node: "a", State: api.CopyCurrent}}}}}}
	g := &st.Groups[0]
	if at := weighLoss(st, g, "a"); at.needless == "" {
		t.Errorf("a working copy: %+v", at)
	}
	g.Copies.Nodes[0].Standby = api.StandbyFailed
	if at := weighLoss(st, g, "a"); !strings.Contains(at.cost, "whatever a holds now") || strings.Contains(at.cost, "nothing is lost") {
		t.Errorf("a failed copy: %+v", at)
	}
}

// The standby on b was promoted by hand while the group was offline. Either copy can be chosen.
func TestEitherCopyOfADisputeCanBeNamed(t *testing.T) {
	st := &api.Status{Nodes: []api.Node{{Name: "a", State: api.NodeNormal}, {Name: "b", State: api.NodeNormal}},
		Groups: []api.Group{{Name: "db", Nodes: []string{"a", "b"}, Wanted: api.GroupOnline, Copies: &api.Copies{Dispute: &api.Dispute{Node: "b"},
			Nodes: []api.Copy{{Node: "a", State: api.CopyCurrent}, {Node: "b", State: api.CopyCurrent, Standby: api.StandbyFailed}}}}}}
	for node, want := range map[string]string{"a": "written on b outside the cluster is given up", "b": "whatever b holds now"} {
		if at := weighLoss(st, &st.Groups[0], node); !strings.Contains(at.cost, want) {
			t.Errorf("%s: %+v", node, at)
		}
	}
}
