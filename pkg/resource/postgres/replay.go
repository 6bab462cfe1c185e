package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	replayPoll = 20 * time.Millisecond
	// nudgeAfter is how long a replay may stand still before a promotion removes what may hold it up.
	nudgeAfter = 200 * time.Millisecond
	// lagLimit is how old the WAL may be that a standby has yet to replay. A move would hold writes for as long.
	lagLimit = 4 * time.Second
	// compareLimit bounds the wait for the other standbys, which a promotion can do without.
	compareLimit = time.Second
)

// errReplayHeld means that only a restart can make the replay go on.
var errReplayHeld = errors.New("its replay has stopped")

// completeReplay returns once the standby has applied all that it has received, and all that was promised. A promotion
// by itself ends the replay wherever a setting has stopped it, and drops the rest. The caller has the turn.
func (a app) completeReplay(ctx context.Context, v replica.View) (pgserver.Point, error) {
	end, err := a.awaitReplay(ctx, v, a.server())
	if sight, _ := a.sight(ctx); ctx.Err() == nil && err != nil && (errors.Is(err, errReplayHeld) || sight.Role == pgserver.Down) {
		if err := a.startStandby(ctx, 0); err != nil {
			return end, err
		}
		end, err = a.awaitReplay(ctx, v, a.server())
	}
	if err != nil {
		return end, err
	}
	return end, errors.Join(a.canServe(v, end.At), a.isForemost(ctx, v, end))
}

func (a app) awaitReplay(ctx context.Context, v replica.View, s pgserver.Server) (end pgserver.Point, _ error) {
	moved, nudge := time.Now(), nudgeAfter
	var standstill standstill
	for {
		now, err := s.Reception(ctx)
		if err != nil {
			return end, fmt.Errorf("its position is unknown: %w", err)
		}
		wal, err := a.dir.WAL()
		if err != nil {
			return end, err
		}
		if now.Replayed != end.At {
			moved, nudge = time.Now(), nudgeAfter
		}
		end = pgserver.Point{Timeline: wal.Timeline(), At: now.Replayed}
		next, err := wal.Scan(end.At, func(pgserver.Record) bool { return false })
		switch still := time.Since(moved); {
		case err != nil:
			return end, err
		case now.Frozen(): // it would not act on the order either
			a.killReplay(now)
			return end, fmt.Errorf("%w, because a signal has stopped process %d", errReplayHeld, now.Replayers[0])
		case next == end.At && (now.Received.Whole() <= end.At || v.Copies != nil && v.Copies.Chosen == v.Self):
			return end, nil
		case next == end.At && still >= lagLimit:
			return end, fmt.Errorf("it has received WAL up to %s, but its files end at %s", now.Received, end.At)
		case now.Received.Whole() == end.At && still >= lagLimit: // it has confirmed no more, and rejects the next record
			return end, nil
		case !now.Waits && standstill.lasts(now, time.Now()) >= hungBeforePromotion:
			a.killReplay(now)
			return end, fmt.Errorf("%w at %s, and its process does nothing", errReplayHeld, end.At)
		case still >= nudge:
			nudge *= 4
			a.log.Info("the promotion waits for the replay", "application", a.r.Name, "replayed", end, "received", now.Received, "next", next)
			if err := a.freeReplay(ctx, s, now); err != nil {
				return end, err
			}
		}
		if err := sleep.For(ctx, replayPoll); err != nil {
			return end, fmt.Errorf("its replay has not got past %s: %w", end.At, err)
		}
	}
}

// freeReplay removes what may hold up the replay of a standby that is about to be promoted.
func (a app) freeReplay(ctx context.Context, s pgserver.Server, now pgserver.Reception) error {
	if why := now.Owned.Obstacle(); why != "" {
		return fmt.Errorf("%w at %s, before the end of its WAL, because it runs with %s", errReplayHeld, now.Replayed, why)
	}
	if lacks := s.Outgrown(ctx, now); len(lacks) > 0 {
		return fmt.Errorf("%w, because the primary had %s", errReplayHeld, lacks[0])
	}
	if now.Paused {
		return s.ResumeReplay(ctx)
	}
	a.dir.Reload() // this ends a sleep of wal_retrieve_retry_interval
	return s.EndQueries(ctx)
}

// isForemost returns an error if another current standby has more. The last primary does not count, because its promise
// stands for it, and what it has beyond that was never confirmed.
func (a app) isForemost(ctx context.Context, v replica.View, end pgserver.Point) error {
	ctx, cancel := context.WithTimeout(ctx, compareLimit)
	defer cancel()
	for _, node := range others(v) {
		if !runs(v, node) || !v.Copies.IsCurrent(node) || node == v.Copies.Primary {
			continue
		}
		if d, err := a.descriptionOf(ctx, node); err == nil && max(d.Replayed, d.Received.Whole()) > end.At {
			return fmt.Errorf("its copy ends at %s, and that on %s has more; to use that one: clmgr online resource_group %s NODE=%[2]s", end.At, node, a.r.Group)
		}
	}
	return nil
}

// A lag measures for how long a standby has had WAL that it has not replayed.
type lag struct {
	goal  pgserver.LSN
	since time.Time
	late  bool // the last goal took too long
}

// exceeded enters the standby's positions, and reports whether it is further behind than lagLimit.
func (l *lag) exceeded(r pgserver.Reception, now time.Time) bool {
	overdue := now.Sub(l.since) >= lagLimit
	if r.Replayed >= l.goal || r.Received < l.goal {
		*l = lag{r.Received.Whole(), now, overdue && l.goal != 0 && r.Replayed < r.Received.Whole()}
		return l.late
	}
	return overdue || l.late
}

func lagRisk(r pgserver.Reception) replica.Risk {
	c := problem.ReplayLags.New()
	if option := r.Owned.Obstacle(); option != "" {
		c = problem.ReplayHeldByOption.New().With("option", option)
	} else if r.Paused {
		c = problem.ReplayPaused.New()
	}
	return replica.RiskOf(c)
}
