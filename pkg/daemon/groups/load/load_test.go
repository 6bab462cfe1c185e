package load

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A script's result is reported to the log, and reported again only when it has changed by more than a tenth.
func TestLoadIsReportedOnlyOnSignificantChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		d := membertest.Definition("n1", "n2")
		d.ResourceGroups = []cluster.ResourceGroup{
			{Name: "asks", Nodes: []string{"n1", "n2"}, Fallover: cluster.FalloverUsingDNP, NodePriorityScript: "/free"},
			{Name: "other", Nodes: []string{"n1", "n2"}, NodePriorityScript: "/never"},
			{Name: "away", Nodes: []string{"n2"}, Fallover: cluster.FalloverUsingDNP, NodePriorityScript: "/never"},
		}
		var answer atomic.Pointer[executor.Outcome]
		ran := map[string]bool{}
		New(c.Member("n1"), func(_ context.Context, cmd executor.Command) executor.Outcome {
			ran[cmd.Path] = true
			return *answer.Load()
		}).Start()
		c.Found(d)
		for _, step := range []struct {
			answer executor.Outcome
			known  float64
		}{
			{executor.Outcome{Output: "42.5 GB free"}, 42.5},
			{executor.Outcome{Output: "44"}, 42.5},
			{executor.Outcome{Output: "50"}, 50},
			{executor.Outcome{Output: "none", Exit: 3}, 3},
			{executor.Outcome{Exit: -1, Err: context.DeadlineExceeded}, 3},
		} {
			answer.Store(&step.answer)
			time.Sleep(measureEvery)
			synctest.Wait()
			if got := c.Member("n2").View().Node("n1").Measures.Script["asks"]; got != step.known {
				t.Errorf("after %+v the log knows %v, not %v", step.answer, got, step.known)
			}
		}
		if ran["/never"] {
			t.Error("a script ran whose group does not ask for it here")
		}
	})
}
