package webconsole

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

// replicatedShop gives db_rg, which runs on node1, a standby on node2.
func replicatedShop(secondary string, standby api.Copy) api.Status {
	st := shop()
	standby.Node, st.Groups[0].Instances[1].Secondary = "node2", secondary
	st.Groups[0].Copies = &api.Copies{Nodes: []api.Copy{{Node: "node1", State: api.CopyCurrent}, standby}}
	return st
}

func TestCurrentStandbyIsShown(t *testing.T) {
	br := open(t, replicatedShop(api.GroupOnline, api.Copy{State: api.CopyCurrent, Standby: api.StandbyRunning}), func(*servertest.Backend) {})
	br.shows("1/", "online on node1", "standby on node2")
	br.shows("1/node?n=node2", "db_rg online secondary")
	br.shows("1/group?n=db_rg", "node1 primary", "node2 online secondary Its copy is current", "The replication is asynchronous")
}

func TestFailedStandbyIsShown(t *testing.T) {
	failed := api.Copy{State: api.CopyStale, Standby: api.StandbyFailed, Detail: "<pg> has ended"}
	br := open(t, replicatedShop(api.GroupError, failed), func(*servertest.Backend) {})
	br.shows("1/", "The standby of db_rg has failed on node2", "no standby is ready")
	br.shows("1/group?n=db_rg", "node2 error secondary Its standby has failed (&lt;pg&gt; has ended)")
}
