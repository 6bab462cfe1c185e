package cluster

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestGroupThatCouldNotMoveIsCriticalUntilItsNodeReturns(t *testing.T) {
	inBubble(t, options{nodes: 3, groups: []string{"g1 n1"}}, func(r *rig) {
		r.do(api.Request{Op: api.OpStop, Nodes: []string{"n1"}, Manage: api.ManageMove})
		time.Sleep(30 * time.Second)
		r.awaitFirstProblem("group_nowhere", api.SeverityError)
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n1"}})
		r.await(time.Minute, "g1 runs again", func() bool { return r.holder("g1") == "n1" })
	})
}
