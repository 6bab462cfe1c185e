package health

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestAdviceFollowsWhatIsPossible(t *testing.T) {
	const resume = "clmgr resume resource_group app_rg"
	offered := func(o api.Offer) func(*api.Status) {
		return func(st *api.Status) {
			o.Command = resume
			st.Groups[0].Suspended, st.Offers = true, []api.Offer{o}
		}
	}
	alone := func(s api.Standstill) func(*api.Status) {
		return func(st *api.Status) {
			st.Cluster.AgeSeconds, st.Nodes[2].Witness = nil, true
			st.Cluster.Quorum = api.Quorum{Voters: 2, Needed: 2, Unheard: []string{"node4"}, Standstill: &s}
			st.Groups[0].Instances[0].State, st.Groups[0].Instances[0].Was = api.GroupOffline, api.GroupOnline
		}
	}
	for _, c := range []struct {
		happens       func(*api.Status)
		says, command string
	}{
		{offered(api.Offer{Stops: []string{"db_rg"}}), "this interrupts db_rg", resume},
		{offered(api.Offer{Refused: "no", First: "clmgr online node node1"}), "Begin with this", "clmgr online node node1"},
		{offered(api.Offer{Refused: "a disk hangs"}), "not possible yet: a disk hangs", explainApp},
		{alone(api.Standstill{}), "known: node1 has stopped app_rg", "clmgr confirm quorum_lost DEAD=node4"},
		{alone(api.Standstill{Answering: []string{"node2", "node3"}, Lost: []string{"repo"}}), "resets node2,", "clmgr confirm quorum_lost DEAD=node4 LOST=repo"},
		{alone(api.Standstill{Refused: "it is armed"}), "it is armed", "clmgr status"},
		{alone(api.Standstill{Led: "node2"}), "run on node2", "clmgr status"},
		{alone(api.Standstill{Ahead: "node2"}), "run on node2", "clmgr status"},
		{alone(api.Standstill{Ahead: "node3"}), "DEAD=node4,node3", "systemctl stop holdfast-witness@c1"},
		{func(st *api.Status) {
			behind(st, api.CopyStale, api.StandbyRunning, api.GroupAcquiring).Copies.Nodes[1].Stalled = true
		}, "Read the log of the standby on node2", explainApp},
		{func(st *api.Status) {
			a := &st.Groups[0].Applications[0]
			a.State, a.Restarting, a.Since = api.AppFailed, true, new(noon.Add(-2*time.Minute))
		}, "no restart has brought it back", explainApp},
		{func(st *api.Status) {
			st.Concerns = []api.Problem{ProblemOf(problem.ServiceUnreachable.About("app_rg").On("node2"))}
		}, "Problem: node2 no longer reaches", "clmgr clear resource_group app_rg"},
	} {
		st := well()
		c.happens(st)
		v := Judge(st)
		if p := v.Problems[0]; !strings.Contains(v.Headline+p.Advice, c.says) || strings.Contains(p.Advice, "Wait") || p.Command != c.command {
			t.Errorf("want %q and %q, got %s: %+v", c.says, c.command, v.Headline, p)
		}
	}
}
