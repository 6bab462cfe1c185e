package member_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// Ten minutes of work survive a short disconnection, and stop when the caller is gone. The work never starts twice.
func TestLongWork(t *testing.T) {
	for name, c := range map[string]struct {
		cut, patience, worksAtMost time.Duration
		want                       string
	}{
		"a short cut":         {20 * time.Second, time.Hour, 10 * time.Minute, "done"},
		"a long cut":          {5 * time.Minute, time.Hour, 2 * time.Minute, ""},
		"the caller gives up": {time.Second, 45 * time.Second, 46 * time.Second, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes, start := membertest.New(t, "n1", "n2"), time.Now()
			var begun, worked atomic.Int64
			member.ServeLong(nodes.Member("n2"), "work", func(ctx context.Context, _ string, q question) (string, error) {
				begun.Add(1)
				select {
				case <-ctx.Done():
				case <-time.After(10 * time.Minute):
				}
				worked.Store(int64(time.Since(start)))
				return q.Word, ctx.Err()
			})
			time.AfterFunc(31*time.Second, func() { nodes.Cut("n2", true) })
			time.AfterFunc(31*time.Second+c.cut, func() { nodes.Cut("n2", false) })
			ctx, cancel := context.WithTimeout(t.Context(), c.patience)
			defer cancel()
			got, err := member.AskLong[string](ctx, nodes.Member("n1"), "n2", "work", question{"done"})
			time.Sleep(time.Hour)
			if took := time.Duration(worked.Load()); got != c.want || (err == nil) != (got != "") || begun.Load() != 1 || took > c.worksAtMost {
				t.Errorf("%s: %q, %v; begun %d times, and worked for %v", name, got, err, begun.Load(), took)
			}
		})
	}
}
