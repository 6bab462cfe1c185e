package promotable

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
	"github.com/holdfast-ha/holdfast/pkg/executor/replica"
	"github.com/holdfast-ha/holdfast/pkg/state/copies"
)

const (
	followTick = 500 * time.Millisecond
	// patience is how long a copy may fail to follow a reachable primary for no visible reason, before it is copied anew.
	patience = time.Minute
	// firstRetry doubles with each failure in a row, up to longestRetry.
	firstRetry = time.Second
	maxStretch = 6
)

// longestRetry is short while the group may be waiting for this copy, so that a repair takes effect soon.
func longestRetry(v replica.View) time.Duration {
	if v.Holder == "" && v.Copies.IsCurrent(v.Self) {
		return 4 * time.Second
	}
	return time.Minute
}

// A follower keeps one standby up, and repairs its copy.
type follower struct {
	app
	tell     func(copies.Standby)
	reported copies.Standby

	circumstances string // a change of them ends the wait after a failure
	retryAt       time.Time
	retry         time.Duration
	stretch       int // how many starts in a row have timed out

	asked      time.Time
	reception  postgres.Reception
	stuckSince time.Time // since when the copy has not followed a reachable primary; zero while it does
	copiedIn   uint64    // the generation in which it was last copied for no visible reason
	wasKept    bool
}

// Follow keeps the standby up until ctx ends.
func (x *Applications) Follow(ctx context.Context, r executor.Resource, report func(copies.Standby)) {
	f := &follower{app: x.app(r), tell: report}
	ticker := time.NewTicker(followTick)
	defer ticker.Stop()
	for ctx.Err() == nil {
		v := f.view()
		f.pass(ctx, v)
		select {
		case <-ctx.Done():
		case <-v.Changed:
		case <-ticker.C:
		}
	}
}

func (f *follower) report(state copies.StandbyState, sentence string) {
	if s := (copies.Standby{State: state, Sentence: sentence}); s != f.reported {
		f.reported = s
		s.Partial = state != copies.Running && postgres.Layout{Data: string(f.dir)}.HalfCopied()
		f.tell(s)
	}
}

// behind reports whether there is a primary that this node's copy has yet to catch up with.
func behind(v replica.View) bool {
	return v.Online && v.Holder != "" && v.Holder != v.Self && !v.Copies.IsCurrent(v.Self)
}

func (f *follower) pass(ctx context.Context, v replica.View) {
	kept, chosen := v.Copies.IsKept(v.Self), v.Copies != nil && v.Copies.Chosen == v.Self
	f.wasKept = (f.wasKept || kept) && !v.Copies.IsCurrent(v.Self)
	if now := fmt.Sprint(v.Generation, v.Online, v.Copies.IsCurrent(v.Self), kept, chosen); now != f.circumstances {
		f.circumstances, f.retryAt, f.retry, f.stuckSince = now, time.Time{}, 0, time.Time{}
	}
	s, err := f.look(ctx)
	if err == nil && s.Role != postgres.Primary {
		f.announceCheckpoint(ctx, v)
	}
	switch {
	case err != nil:
	case s.Role == postgres.Primary:
		err = errors.New("it is running as a primary")
	case s.Role == postgres.Standby:
		err = f.tend(ctx, v, s)
	case time.Now().Before(f.retryAt):
	default:
		if err = f.bringUp(ctx, v); err != nil {
			f.retry = min(max(firstRetry, 2*f.retry), longestRetry(v))
			f.retryAt = time.Now().Add(f.retry)
		}
	}
	if err != nil && ctx.Err() == nil {
		f.report(copies.Failed, err.Error())
	}
}

// tend watches a running standby, and stops it if its copy needs a repair.
func (f *follower) tend(ctx context.Context, v replica.View, sight postgres.Sight) error {
	if f.banned.Swap(false) {
		return errors.Join(errors.New("the agent has failed it, because it is ahead of the new primary"), f.Rest(ctx, f.r))
	}
	if err := f.sameCopy(v); err != nil {
		return errors.Join(err, f.Rest(ctx, f.r))
	}
	if !sight.Ready {
		f.report(copies.Starting, "it does not accept connections")
	} else if !behind(v) || f.reported.State != copies.Running {
		f.report(copies.Running, "")
	}
	if since := time.Since(f.asked); since < time.Second || !behind(v) && since < patience {
		return nil
	}
	f.asked = time.Now()
	s := f.server()
	now, err := s.Reception(ctx)
	if lacks := s.Outgrown(ctx, now); len(lacks) > 0 { // it could not be promoted either
		f.report(copies.Starting, "it is restarted, because the primary has "+lacks[0].String())
		return f.Rest(ctx, f.r)
	}
	if !behind(v) {
		return nil
	}
	before := f.reception
	f.reception = now
	// A standby that cannot replay what it receives keeps starting new receivers.
	if follows := now.Replayed != before.Replayed || now.Receiver != 0 && now.Receiver == before.Receiver; err == nil && follows && f.sameLineage(v, s) {
		if now.Receiver != 0 {
			f.stuckSince = time.Time{}
		}
		f.report(copies.Running, "")
		return nil
	}
	d, err := f.diagnose(ctx, v, s, now.Replayed)
	switch {
	case err != nil:
		f.report(f.reported.State, "it cannot follow the primary: "+err.Error())
	case d.Need != postgres.Nothing:
		f.report(copies.Starting, d.Why)
		return f.Rest(ctx, f.r)
	case time.Since(f.stuckSince) > askRarely:
		f.report(f.reported.State, "it does not follow the primary"+lastError(s))
	}
	return nil
}

func lastError(s postgres.Server) string {
	if last := s.LastError(); last != "" {
		return ": " + last
	}
	return ""
}

// sameLineage is true unless the primary is known to descend from another choice of an operator.
func (f *follower) sameLineage(v replica.View, s postgres.Server) bool {
	lineage, ok := f.o.Cluster.Attribute(f.r.Group, v.Holder, lineageAttribute)
	return !ok || lineage == "" || lineage == s.Lineage()
}

// diagnose says what a copy that does not follow the primary needs.
func (f *follower) diagnose(ctx context.Context, v replica.View, s postgres.Server, replayed postgres.LSN) (postgres.Diagnosis, error) {
	if !f.sameLineage(v, s) {
		return postgres.Diagnosis{Need: postgres.NewCopy, Why: "an operator has chosen another copy as the source"}, nil
	}
	d, err := s.Diagnose(ctx, replayed)
	if err != nil && s.Reach(ctx) != nil {
		f.stuckSince = time.Time{}
		return d, err
	}
	if f.stuckSince.IsZero() {
		f.stuckSince = time.Now()
	}
	// A new copy may not help, so this is tried once with each primary.
	if d.Need == postgres.Nothing && time.Since(f.stuckSince) > patience<<f.stretch && f.copiedIn != v.Generation &&
		f.r.App.CopyMethod != cluster.NoCopyMethod {
		return postgres.Diagnosis{Need: postgres.NewCopy, Why: unexplained}, nil
	}
	return d, err
}

const unexplained = "it has not followed the primary for a minute"

// bringUp starts a standby that is down, after the repair that its copy needs.
func (f *follower) bringUp(ctx context.Context, v replica.View) error {
	release, err := f.take(ctx)
	if err != nil {
		return err
	}
	defer release()
	if s, err := f.look(ctx); err != nil || s.Role == postgres.Primary || s.Role == postgres.Standby {
		return err // the demotion by pgsqlms has started it meanwhile
	}
	if err := f.dir.Mounted(); err != nil {
		return err
	}
	if f.reported.State != copies.Failed {
		f.report(copies.Starting, "")
	}
	s := f.server()
	bare := f.dir.Empty() || s.HalfCopied()
	switch {
	case bare && !behind(v) && !v.Copies.IsCurrent(v.Self):
		f.report(copies.Starting, "it gets its copy once the group is online on another node")
		return nil
	case bare && behind(v):
		err = f.repair(ctx, v, s, postgres.Diagnosis{Need: postgres.NewCopy, Why: "it has no complete copy"})
	case behind(v):
		err = f.examine(ctx, v, s)
	}
	if err != nil {
		return err
	}
	if err := f.startStandby(ctx, f.stretch); err != nil {
		if timedOut(err) { // it may have much WAL to replay
			f.stretch = min(f.stretch+1, maxStretch)
		}
		return err
	}
	f.stretch, f.reception = 0, postgres.Reception{}
	f.report(copies.Running, "")
	return nil
}

func timedOut(err error) bool { return errors.Is(err, executor.ErrTimeout) }

// examine repairs a stopped copy if it cannot follow the primary as it is.
func (f *follower) examine(ctx context.Context, v replica.View, s postgres.Server) error {
	if err := errors.Join(f.halt(ctx), s.Prepare()); err != nil {
		return err
	}
	recovery := f.recoverPrimary(ctx, s)
	d, err := f.diagnose(ctx, v, s, 0)
	if err != nil || d.Need == postgres.Nothing { // without the primary's answer, it is diagnosed again while it runs
		return recovery
	}
	return f.repair(ctx, v, s, d)
}

func (f *follower) repair(ctx context.Context, v replica.View, s postgres.Server, d postgres.Diagnosis) error {
	switch {
	case f.r.App.CopyMethod == cluster.NoCopyMethod:
		return fmt.Errorf("%s, and the application has no copy method; copy %s from the primary, for example with pg_basebackup", d.Why, s.Data)
	case v.Copies.IsKept(v.Self) && !f.dir.Empty() && !s.HalfCopied():
		return fmt.Errorf("%s; its copy is kept until: clmgr discard copy %s NODE=%s", d.Why, f.r.Group, v.Self)
	case d.Need == postgres.Foreign && !f.wasKept: // nobody has said that it may go
		return fmt.Errorf("%s; if you do not need it, move it away: mv %s %[2]s.old", d.Why, s.Data)
	}
	if err := f.halt(ctx); err != nil {
		return err
	}
	err := f.rejoin(ctx, s, d, func() { f.report(copies.Starting, "it is being copied from the primary, because "+d.Why) })
	if err != nil {
		return fmt.Errorf("%s, and it cannot be copied from the primary: %w", d.Why, err)
	}
	if d.Why == unexplained {
		f.copiedIn = v.Generation
	}
	f.stuckSince = time.Time{}
	return nil
}
