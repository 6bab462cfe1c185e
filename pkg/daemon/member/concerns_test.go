package member_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

var overdue = []concern.Concern{{Code: "backup_overdue", Object: "conf", What: "backup conf is overdue"}}

// withConcerns runs a test on two nodes. pass makes both send their concerns.
func withConcerns(t *testing.T, test func(t *testing.T, c *membertest.Cluster, pass func())) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		c.Lead("n1")
		c.Found(membertest.Definition("n1", "n2"))
		test(t, c, func() {
			for _, name := range []string{"n1", "n2"} {
				m := c.Member(name)
				c.Loop(name, func() { m.Concerns.Send(m.View(), m.Now()) })
				time.Sleep(time.Second)
			}
		})
	})
}

func wantShown(t *testing.T, c *membertest.Cluster, node string, want ...string) {
	t.Helper()
	var got []string
	for _, r := range c.Member(node).Concerns.All(c.Member(node).View()) {
		got = append(got, r.Node+"/"+r.Code)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s shows %q, want %q", node, got, want)
	}
}

func TestConcernReachesAllNodesAndClears(t *testing.T) {
	withConcerns(t, func(t *testing.T, c *membertest.Cluster, pass func()) {
		long := strings.Repeat("ä", 2000) + "\xff: permission denied"
		c.Member("n2").Concerns.Raise("readiness", []concern.Concern{{Code: "not_ready", What: "not ready", Why: long}})
		wantShown(t, c, "n2", "n2/not_ready")
		pass()
		wantShown(t, c, "n1", "n2/not_ready")
		view := c.Member("n1").View()
		if why := view.Concerns[0].Why; len(why) > 600 || !strings.HasSuffix(why, "permission denied") {
			t.Errorf("the cause was stored as %q", why)
		}
		if pass(); c.Member("n1").View().Index != view.Index {
			t.Error("an unchanged list was sent again")
		}
		c.Member("n2").Concerns.Raise("readiness", nil)
		pass()
		wantShown(t, c, "n1")
		var events []string
		for _, e := range c.Member("n1").View().Events(view.LastEvent()) {
			events = append(events, e.Name)
		}
		if !slices.Equal(events, []string{state.EventProblemFound, state.EventProblemSolved}) {
			t.Errorf("the events are %q", events)
		}
	})
}

func TestOnlyLeaderRaisesClusterConcerns(t *testing.T) {
	withConcerns(t, func(t *testing.T, c *membertest.Cluster, pass func()) {
		c.Member("n2").Concerns.RaiseForCluster("backup", overdue)
		pass()
		wantShown(t, c, "n1")
		wantShown(t, c, "n2")
		c.Lead("n2")
		pass()
		wantShown(t, c, "n1", "/backup_overdue")
	})
}

func TestInheritedConcernsEndUnlessRaisedAgain(t *testing.T) {
	withConcerns(t, func(t *testing.T, c *membertest.Cluster, pass func()) {
		c.Member("n1").Concerns.RaiseForCluster("backup", overdue)
		pass()
		c.Lead("n2")
		pass()
		wantShown(t, c, "n2", "/backup_overdue")
		time.Sleep(time.Minute)
		pass()
		wantShown(t, c, "n2")
	})
}

func TestConcernsFromEarlierBootAreRefused(t *testing.T) {
	withConcerns(t, func(t *testing.T, c *membertest.Cluster, _ func()) {
		late := &state.Command{Concerns: &concern.Report{Node: "n2", Incarnation: 7, Source: "backup", List: overdue}}
		if r, err := c.Member("n1").Commit(t.Context(), late); err != nil || r.Refused == "" {
			t.Errorf("got %+v, %v", r, err)
		}
	})
}
