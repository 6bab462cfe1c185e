package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	followTick = 500 * time.Millisecond
	// patience is how long a copy may fail to follow a reachable primary for no visible reason, before it is copied anew.
	patience = time.Minute
	// firstRetry doubles with each failure in a row, up to longestRetry.
	firstRetry = time.Second
	maxStretch = 6
	// afterPanic is how long a standby counts as failed before it is looked at again.
	afterPanic = 10 * time.Second

	comparedLater = "its copy is compared once the group is online on another node"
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
	send     func(copies.Standby)
	reported copies.Standby

	circumstances string // a change of them ends the wait after a failure
	retryAt       time.Time
	retry         time.Duration
	stretch       int // how many starts in a row have timed out

	inspected                    pgserver.Reception
	archiving                    sync.Mutex
	lag                          lag
	answered, surveyed, loggedIn time.Time
	judged                       time.Time // when a failed login was last looked into
	restartedInVain              bool

	standstill   standstill
	hungAt       pgserver.LSN // where the replay stood at the last restart for that
	vainRestarts int

	asked      time.Time
	reception  pgserver.Reception
	stuckSince time.Time // since when the copy has not followed a reachable primary; zero while it does
	copiedIn   uint64    // the generation in which it was last copied for no visible reason
	tried      attempts
	obstacle   string // why it does not follow the primary, if that is known
	wasKept    bool
	surplus    string // why the copy may have the only instance of a confirmed write
}

// Follow keeps the standby up until ctx ends. After a panic it returns early, and is called again.
func (x *Applications) Follow(ctx context.Context, r executor.Resource, report func(copies.Standby)) {
	ctx, a := x.enter(ctx, r)
	defer pgserver.CatchPanic(ctx, nil)
	a.fault.Store(nil)
	defer a.fault.Store(nil) // a standby's fault must not fail the primary that follows it
	f := &follower{app: a, send: report, answered: time.Now()}
	defer f.standbyRisks.clear()
	defer f.profile.Store(nil)
	foresee := func(ctx context.Context) { f.foresee(ctx, pgserver.Standby, &f.standbyRisks) }
	if err := together(ctx, foresee, f.keepArchiving, f.auditStandby, f.keepPassing); err != nil {
		report(copies.Standby{State: copies.Failed, Sentence: err.Error(), Partial: f.files().HalfCopied()})
		_ = sleep.For(ctx, afterPanic)
	}
}

func (f *follower) keepPassing(ctx context.Context) {
	for ctx.Err() == nil {
		if err := f.failure(); err != nil { // of a call or a timer beside the tasks
			panic(err)
		}
		v := f.view()
		f.pass(ctx, v)
		select {
		case <-ctx.Done():
		case <-v.Changed:
		case <-sleep.Tick(followTick):
		}
	}
}

func (f *follower) report(state copies.StandbyState, sentence string) {
	if s := f.describeCopy(copies.Standby{State: state, Sentence: sentence}); s != f.reported {
		f.reported = s
		f.send(s)
	}
}

// behind reports whether there is a primary that this node's copy has yet to catch up with.
func behind(v replica.View) bool {
	return served(v) && !v.Copies.IsCurrent(v.Self)
}

// mayBeNext reports whether the group may be about to start on this node's copy. A refusal that is reported by then
// spares it a failed start, whose record would outlast the cause.
func mayBeNext(v replica.View) bool {
	return !slices.Contains(v.Alive, v.Holder) && v.Copies.IsCurrent(v.Self)
}

func (f *follower) pass(ctx context.Context, v replica.View) {
	kept, chosen := v.Copies.IsKept(v.Self), v.Copies != nil && v.Copies.Chosen == v.Self
	f.wasKept = (f.wasKept || kept) && !v.Copies.IsCurrent(v.Self)
	losses, pending := f.holderLosses(v)
	if now := fmt.Sprint(v.Generation, v.Online, v.Copies.IsCurrent(v.Self), kept, chosen, losses, pending); now != f.circumstances {
		f.circumstances, f.retryAt, f.retry, f.stuckSince = now, time.Time{}, 0, time.Time{}
		f.tried, f.obstacle = attempts{}, ""
	}
	s, err := f.sight(ctx)
	if err == nil && s.Role != pgserver.Primary {
		f.announceCheckpoint(ctx, v)
	}
	if s.Role != pgserver.Standby || !s.Ready {
		f.forgetServer()
	}
	if err == nil {
		f.showKept(ctx, v)
		f.announceApart(v, s.Role)
	}
	switch {
	case err != nil:
	case s.Role == pgserver.Primary:
		err = errors.New("it is running as a primary")
	case s.Role == pgserver.Standby:
		err = f.tend(ctx, v, s)
	case s.Role == pgserver.Down && f.mayResume(v):
		f.report(copies.Running, "its server stays stopped until the group is online, so that its unlogged tables keep their rows")
	case time.Now().Before(f.retryAt):
	default:
		if err = f.checkFirstStart(); err != nil {
			f.retryAt = time.Now().Add(firstRetry)
			break
		}
		if err = f.bringUp(ctx, v); err != nil {
			f.retry = min(max(firstRetry, 2*f.retry), longestRetry(v))
			f.retryAt = time.Now().Add(f.retry)
			if due := f.stuckSince.Add(patience); time.Now().Before(due) && due.Before(f.retryAt) { // a new copy may help then
				f.retryAt = due
			}
		}
	}
	if errors.Is(err, errAwaitsHolder) {
		f.report(copies.Starting, err.Error())
	} else if err != nil && ctx.Err() == nil {
		f.report(copies.Failed, err.Error())
	}
}

// tend watches a running standby, and stops it if its copy needs a repair.
func (f *follower) tend(ctx context.Context, v replica.View, sight pgserver.Sight) error {
	if err := f.sameCopy(v); err != nil {
		return errors.Join(err, f.Rest(ctx, f.r))
	}
	if awaitsComparison(v) {
		f.report(copies.Starting, comparedLater)
		return f.Rest(ctx, f.r)
	}
	if why := f.unfit(v, sight); why != "" {
		f.report(copies.Starting, why)
		return f.Rest(ctx, f.r)
	}
	s := f.server()
	if s.Incomplete && sight.Ready { // it could take over, but could be neither judged nor started again
		f.report(copies.Running, "")
		return nil
	}
	now, err := pgserver.Reception{}, errors.New("it does not accept connections")
	if sight.Ready {
		now, err = f.inspect(ctx, v, s)
	}
	if why := f.brokenStandby(ctx, s); why != "" {
		f.report(copies.Starting, "it is restarted, because "+why)
		return f.Rest(ctx, f.r)
	}
	if why := f.needsRestart(ctx, s, sight, now); err == nil && why != "" {
		f.report(copies.Starting, "it is restarted, because "+why)
		return f.Rest(ctx, f.r)
	}
	if err == nil && served(v) && !mayBeNext(v) && f.replayHangs(now, time.Now()) {
		f.log.Warn("the standby is restarted, because its replay hangs", "application", f.r.Name, "replayed", now.Replayed)
		f.report(copies.Starting, "it is restarted, because its replay hangs")
		return f.haltHung(ctx, now)
	}
	if err == nil && mayBeNext(v) {
		if err := f.canServe(v, now.Replayed); err != nil {
			return err
		}
	}
	if !sight.Ready {
		f.report(copies.Starting, cmp.Or(f.obstacle, err.Error()))
	} else if !behind(v) || f.reported.State != copies.Running {
		f.report(copies.Running, "")
	}
	if !behind(v) || time.Since(f.asked) < time.Second {
		return nil
	}
	f.asked = time.Now()
	if sight.Ready && err != nil { // a new copy would keep the rules that refuse the login
		f.stuckSince = time.Time{}
	}
	before := f.reception
	f.reception = now
	// A standby that cannot replay what it receives keeps starting new receivers.
	if follows := now.Replayed != before.Replayed || now.Receiver != 0 && now.Receiver == before.Receiver; err == nil && follows && f.sameLineage(v, s) {
		if now.Receiver != 0 {
			f.stuckSince = time.Time{}
		}
		if now.Receiver != 0 && now.Receiver == before.Receiver {
			f.tried = attempts{}
		}
		f.obstacle = ""
		f.report(copies.Running, "")
		return nil
	}
	d, err := f.diagnose(ctx, v, s, now.Replayed)
	switch {
	case err != nil:
		f.obstacle = "it cannot follow the primary: " + err.Error()
	case d.Need != pgserver.Nothing:
		f.report(copies.Starting, d.Why)
		return f.Rest(ctx, f.r)
	case f.tried.refusal != nil:
		f.obstacle = "it cannot follow the primary: " + f.tried.refusal.Error()
	case time.Since(f.stuckSince) > patience/6:
		f.obstacle = "it does not follow the primary" + lastError(s)
	default:
		f.obstacle = ""
	}
	if sight.Ready || f.obstacle != "" {
		f.report(f.reported.State, f.obstacle)
	}
	return nil
}

// needsRestart says why a running standby could not be promoted, if a start by the cluster would mend that.
func (f *follower) needsRestart(ctx context.Context, s pgserver.Server, sight pgserver.Sight, now pgserver.Reception) string {
	if lacks := s.Outgrown(ctx, now); len(lacks) > 0 {
		return "the primary has " + lacks[0].String()
	}
	if setting := s.Deviation(now); setting != "" && f.started.Load() != int64(sight.PID) {
		return "it runs with " + setting
	}
	deaf := slices.ContainsFunc(f.standbyRisks.all(), func(r replica.Risk) bool { return r.Code == problem.NotListening.Code && r.Blocks })
	if p := f.profile.Load(); deaf && p != nil && p.Fault == "" && f.started.Load() != int64(sight.PID) &&
		s.WouldMiss(ctx, s.Settings["listen_addresses"]) == "" && s.NextStart() == nil {
		return "it does not listen on the group's address"
	}
	return ""
}

func lastError(s pgserver.Server) string {
	if last := s.LastError(); last != "" {
		return fmt.Sprintf(": %q", last)
	}
	return ""
}

// bringUp starts a standby that is down, after the repair that its copy needs.
func (f *follower) bringUp(ctx context.Context, v replica.View) error {
	release, err := f.take(ctx)
	if err != nil {
		return err
	}
	defer release()
	if s, err := f.sight(ctx); err != nil || s.Role == pgserver.Primary || s.Role == pgserver.Standby {
		return err // somebody has started it meanwhile
	}
	if err := f.dir.Mounted(); err != nil {
		return err
	}
	if f.reported.State != copies.Failed || f.retry == 0 && v.Copies != nil && v.Copies.Chosen == v.Self {
		f.report(copies.Starting, "")
	}
	s := f.server()
	if err := s.CheckSettings(); err != nil {
		return err
	}
	bare := f.dir.Empty() || s.HalfCopied()
	switch {
	case bare && !behind(v) && !v.Copies.IsCurrent(v.Self):
		f.report(copies.Starting, "it gets its copy once the group is online on another node")
		return nil
	case bare && behind(v):
		err = f.repair(ctx, v, s, pgserver.Diagnosis{Need: pgserver.NewCopy, Why: "it has no complete copy"})
	case behind(v):
		err = f.examine(ctx, v, s)
	case served(v) && s.Unsound() != "":
		return fmt.Errorf("%s; %w to go on without it", s.Unsound(), errAwaitsHolder)
	case !v.Copies.IsCurrent(v.Self) && f.wroteApart(v), v.Copies.IsKept(v.Self):
		f.report(copies.Starting, comparedLater)
		return nil
	}
	if err != nil {
		return err
	}
	if v.Copies.IsCurrent(v.Self) { // the service may be waiting for this start
		defer f.limitRestores(ctx)()
	}
	if err := f.startStandby(ctx, f.stretch); err != nil {
		if timedOut(err) { // it may have much WAL to replay
			f.stretch = min(f.stretch+1, maxStretch)
		}
		return err
	}
	f.stretch, f.reception, f.obstacle = 0, pgserver.Reception{}, ""
	f.forgetServer()
	if now, err := s.Reception(ctx); err == nil && mayBeNext(v) {
		if err := f.canServe(v, now.Replayed); err != nil {
			return err
		}
	}
	f.report(copies.Running, "")
	return nil
}

func timedOut(err error) bool { return errors.Is(err, executor.ErrTimeout) }
