package fencing

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestSystemThatCannotTakeDisksWarnsOfTheSetting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "w")
		for _, name := range []string{"n1", "w"} {
			fe := New(c.Member(name), Needs{})
			fe.Go(fe.watchDisks)
		}
		for _, set := range []bool{true, false} {
			view := state.New()
			view.Definition = membertest.Definition("n1", "w")
			view.Definition.Nodes[1].Witness, view.Definition.Settings.TakeDisks = true, set
			c.Show(view)
			time.Sleep(2 * disksGlance)
			got := c.Member("n1").Concerns.All(view)
			if warns := len(got) == 1 && got[0].Code == problem.DisksUnsupported.Code; warns != set {
				t.Errorf("take_disks is %v, and the node reports %+v", set, got)
			}
			if got := c.Member("w").Concerns.All(view); len(got) > 0 {
				t.Errorf("the witness reports %+v", got)
			}
		}
	})
}
