package webconsole

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

// proxyShop has two nodes, the witness node3, and a group whose condition fails on the standby.
func proxyShop() api.Status {
	st := shop()
	st.Nodes[2].Witness, st.Nodes[2].Lease = true, nil
	st.Groups = st.Groups[:1]
	st.Groups[0].Conditions = []string{"proxy"}
	st.Conditions = []api.Condition{{Name: "proxy", Kind: api.ConditionProcess, Checks: []string{"haproxy"}, Groups: []string{"db_rg"},
		Nodes: []api.ConditionResult{{Node: "node1", State: api.ConditionPasses}, {Node: "node2", State: api.ConditionFails, Reason: "<haproxy> has ended"}}}}
	return st
}

func TestWitnessIsShownAsVoteWithoutOperations(t *testing.T) {
	br := open(t, proxyShop(), func(*servertest.Backend) {})
	br.shows("1/", "2 of 2 nodes up, the witness answers", "node3 witness, votes")
	if page := br.shows("1/node?n=node3", "a witness only votes"); strings.Contains(page, "cluster services") || strings.Contains(page, "deadman") {
		t.Errorf("the page of a witness speaks of services or a deadman:\n%s", page)
	}
}

func TestFailedConditionIsShown(t *testing.T) {
	br := open(t, proxyShop(), func(*servertest.Backend) {})
	br.shows("1/", "node2 up, condition proxy fails", "Start haproxy on node2")
	br.shows("1/node?n=node2", "proxy fails here")
	br.shows("1/group?n=db_rg", "proxy passes on node1", "proxy fails on node2 &lt;haproxy&gt; has ended")
}

func TestWhatIfWarnsOfTakeoverByNodeThatFailsCondition(t *testing.T) {
	br := open(t, proxyShop(), func(b *servertest.Backend) {
		answers(b, api.CallWhatIf, api.WhatIf{Losses: []api.Loss{{Node: "node1", Group: "db_rg", To: []string{"node2"}, Failing: []string{"condition proxy fails on node2"}}}}, nil)
	})
	br.shows("1/what-if", "! db_rg runs on node2, but may not serve there")
}
