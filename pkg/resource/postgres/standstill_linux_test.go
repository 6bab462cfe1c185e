package postgres

import (
	"os"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The process that replays the WAL hangs. Its standby is restarted while a primary serves, and before a promotion.
func TestHungReplayIsRestarted(t *testing.T) {
	a, _ := realStandby(t)
	ctx := t.Context()
	now, err := a.server().Reception(ctx)
	if err != nil || len(now.Replayers) != 2 || now.Waits {
		t.Fatalf("%+v, %v", now, err)
	}
	a.dir.Signal(now.Replayers[0], syscall.SIGSTOP)
	for !proc.System.Stat(now.Replayers[0]).Stopped && sleep.For(ctx, replayPoll) == nil {
	}
	if _, measured := proc.System.Effort(now.Replayers[0]); measured {
		now.Received, now.Replayed = now.Replayed+1<<20, a.dir.LastCheckpoint() // that record is complete
		for name, change := range map[string]func(*pgserver.Reception){
			"":                   func(*pgserver.Reception) {},
			"a query holds it":   func(r *pgserver.Reception) { r.Waits = true },
			"it is paused":       func(r *pgserver.Reception) { r.Paused = true },
			"it has no work":     func(r *pgserver.Reception) { r.Received = r.Replayed },
			"a record is halved": func(r *pgserver.Reception) { r.Replayed = r.Received - 1<<20 },
			"it reads much":      func(r *pgserver.Reception) { r.Replayers = append(slices.Clone(r.Replayers), os.Getpid()) },
		} {
			f, r, hangs := &follower{app: a}, now, false
			change(&r)
			for i := range 60 {
				_, _ = os.ReadFile(string(a.dir) + "/base/1/1255")
				hangs = hangs || f.replayHangs(r, time.Unix(int64(i), 0))
			}
			if hangs != (name == "") {
				t.Errorf("it hangs: %v, if %q", hangs, name)
			}
		}
	} else {
		t.Log("this system hides the effort of processes")
	}
	if res := a.Start(ctx, a.r); res.Status != executor.Running {
		t.Errorf("%+v", res)
	}
}
