package postgres

import (
	"context"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

const (
	// hungAfter is how long a replay may do nothing before its standby is restarted. Clients wait for a promotion, so
	// that has less patience.
	hungAfter, hungBeforePromotion = 20 * time.Second, 8 * time.Second
	// longestGap is the most that the time between two looks counts, because the whole machine may have been paused.
	longestGap = 2 * time.Second
)

// A standstill measures for how long a replay has had work and done none. A long record and a slow disk leave the
// position alone too, so the effort of the processes decides.
type standstill struct {
	at     pgserver.LSN
	looked time.Time
	idle   time.Duration
	meter  proc.Meter
}

// lasts enters a look at a replay that has a complete record before it.
func (s *standstill) lasts(r pgserver.Reception, now time.Time) time.Duration {
	if r.Replayed != s.at {
		*s = standstill{at: r.Replayed, looked: now}
		return 0
	}
	if s.idle, s.looked = s.idle+min(now.Sub(s.looked), longestGap), now; s.meter.Works(r.Replayers) {
		s.idle = 0
		s.meter.Restart()
	}
	return s.idle
}

// replayHangs reports whether the standby should be restarted, because nothing explains why its replay stands still.
func (f *follower) replayHangs(r pgserver.Reception, now time.Time) bool {
	if r.Replayed != f.hungAt {
		f.vainRestarts = 0
	}
	if r.Received.Whole() <= r.Replayed || r.Paused || r.Waits || r.Owned.Obstacle() != "" {
		f.standstill = standstill{}
		return false
	}
	if f.standstill.lasts(r, now) < hungAfter<<f.vainRestarts {
		return false
	}
	f.standstill = standstill{}
	wal, err := f.dir.WAL()
	if err != nil {
		return false
	}
	if next, err := wal.Scan(r.Replayed, func(pgserver.Record) bool { return false }); err != nil || next == r.Replayed {
		return false // the rest of the record has yet to come
	}
	f.hungAt, f.vainRestarts = r.Replayed, min(f.vainRestarts+1, maxStretch)
	return true
}

// haltHung ends a standby without an orderly shutdown, which would wait for the replay.
func (f *follower) haltHung(ctx context.Context, r pgserver.Reception) error {
	release, err := f.take(ctx)
	if err != nil {
		return err
	}
	defer release()
	if s, err := f.sight(ctx); err != nil || s.Role != pgserver.Standby {
		return err
	}
	f.killReplay(r)
	return f.halt(ctx)
}

// killReplay ends the startup process, upon which the postmaster exits by itself. One that is killed leaves lock files.
func (a app) killReplay(r pgserver.Reception) {
	if len(r.Replayers) > 0 {
		a.dir.Signal(r.Replayers[0], syscall.SIGKILL)
	}
}
