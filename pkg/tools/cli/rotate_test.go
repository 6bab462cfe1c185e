package cli

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// The advice must not be to start a node that needs to join again.
func TestRotateCAAdvisesRejoinOrStart(t *testing.T) {
	st := &api.Status{Nodes: []api.Node{{Name: "n2", State: api.NodeDead}, {Name: "n3", State: api.NodeDead}}}
	st.Cluster.CA = api.Authority{Step: api.AuthorityTrust, Waits: []string{"n2", "n3"}, Left: []string{"n3"}}
	got := caMissing(st, "")
	if len(got) != 2 || !strings.Contains(got[0], "node n2 is down. Start it") || !strings.Contains(got[1], "clmgr add token n3") || strings.Contains(got[1], "Start "+
		"it") {
		t.Errorf("%q", got)
	}
}
