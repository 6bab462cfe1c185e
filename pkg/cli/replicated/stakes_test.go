package replicated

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
