package quality

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// heirs takes the node to which the lead is handed.
type heirs chan string

func (h heirs) HandOverTo(fit func(node string) bool) bool {
	nodes := []string{"n1", "n2", "n3"}
	h <- nodes[slices.IndexFunc(nodes, fit)]
	return true
}

// A group that had left a bad link was restarted, because its leases still came from behind that link.
func TestLeadFollowsTheGroupsAwayFromBadLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		members, handed := membertest.New(t, "n1", "n2", "n3"), make(heirs, 1)
		w, link := New(members.Member("n1"), Needs{Voters: handed}), NewLink("n1", "net1")
		w.links["net1"] = link
		for _, c := range []struct {
			name, holder, want string
			percent            int
			third              uint64
		}{
			{"it holds the group", "n1", "", 50, 1},
			{"n2 would need its vote", "n2", "", 50, 0},
			{"the group has left", "n2", "n2", 50, 1},
			{"the loss has ended", "n2", "", 0, 1},
		} {
			members.Show(&state.State{Definition: membertest.Definition("n1", "n2", "n3"), DefinitionVersion: 1,
				Nodes:  map[string]*state.Node{"n1": {Incarnation: 1}, "n2": {Incarnation: 1}, "n3": {Incarnation: c.third}},
				Groups: map[string]*state.Group{"db": {Instances: map[string]*state.Instance{c.holder: {Held: true, State: state.Online, Incarnation: 1}}}}})
			link.verdict = verdict{percent: c.percent, other: "n2"}
			w.yield()
			got := ""
			select {
			case got = <-handed:
			case <-time.After(time.Second):
			}
			if yields := c.want != ""; got != c.want || (w.Shared.YieldsTo.Load() != nil) != yields || w.HoldsBack() != yields {
				t.Errorf("%s: the lead went to %q, want %q", c.name, got, c.want)
			}
			time.Sleep(holdBackFor)
		}
	})
}
