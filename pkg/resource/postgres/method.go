package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
)

// callMethod runs the administrator's copy method, with the agent's variables. A copy may take any time.
func (a app) callMethod(ctx context.Context, args ...string) error {
	r, with := a.r, *a.r.App
	with.Params, r.App = a.server().ParamsForRoot(), &with
	c, err := a.agents.Command(ctx, r, "monitor")
	if err != nil {
		return err
	}
	c.Op, c.Path, c.Args = args[0], a.r.App.CopyMethod, args
	if c.Unrecorded = args[0] == "caught-up"; !c.Unrecorded {
		c.Timeout = 0
	}
	if o := a.o.Runner.Run(ctx, c); o.Err != nil {
		return fmt.Errorf("the copy method's %s failed: %w", args[0], o.Err)
	}
	return nil
}

// recoverPrimary makes a former primary fit to start as a standby. It discards nothing. The caller has the turn.
func (a app) recoverPrimary(ctx context.Context, s pgserver.Server) error {
	var err error
	switch {
	case !s.NeedsRecovery():
	case a.r.App.CopyMethod == cluster.NoCopyMethod:
		err = fmt.Errorf("it has crashed, and the application has no copy method; recover %s by hand, or copy it from the primary", s.Data)
	case a.ownMethod():
		err = a.callMethod(ctx, "recover")
	default:
		err = s.Recover(ctx)
	}
	if err := errors.Join(err, s.Secure(ctx), s.NoteUnarchived(ctx)); err != nil {
		return fmt.Errorf("recover the former primary: %w", err)
	}
	return nil
}

// startStandby starts the server anew. stretch doubles the time limit so many times. The caller has the turn.
func (a app) startStandby(ctx context.Context, stretch int) error {
	s, v := a.server(), a.view()
	switch {
	case s.Incomplete:
		return s.CheckSettings()
	case s.HalfCopied():
		return fmt.Errorf("%s is half copied", s.Data)
	case a.dir.Empty():
		return errors.Join(fmt.Errorf("%s has no data", s.Data), a.halt(ctx)) // a server may still confirm what it writes to deleted files
	}
	if err := a.checkFirstStart(); err != nil {
		return err
	}
	if err := errors.Join(s.Check(), a.dir.Mounted(), a.sameCopy(v), a.halt(ctx), a.promotedByHand(v)); err != nil {
		return err
	}
	if err := a.admit(ctx, v, s); err != nil {
		return err
	}
	if v.Copies != nil && !v.Copies.IsCurrent(v.Self) && !a.descends(s.Layout, v.Copies.Primary) { // it would follow unexamined
		return errors.New(comparedLater)
	}
	if err := errors.Join(s.Prepare(ctx), s.Secure(ctx)); err != nil {
		return err
	}
	if v.Copies != nil && v.Copies.Chosen == v.Self {
		if err := s.RestoreSavedWAL(ctx); err != nil {
			return err
		}
	}
	if err := a.recoverPrimary(ctx, s); err != nil {
		return err
	}
	// Each promotion makes the other copies stale, so a current one has a later timeline only from a stranger's archive.
	if v.Copies != nil && (v.Copies.Chosen == v.Self || v.Copies.IsCurrent(v.Self) && s.Params["restore_command"] != "") {
		if err := s.ForgetLaterTimelines(ctx); err != nil {
			return err
		}
	}
	if err := s.Start(ctx, a.limitOf(ctx, "start")<<stretch); err != nil {
		return err
	}
	a.storeSettings()
	sight, err := a.sight(ctx)
	a.started.Store(int64(sight.PID))
	_ = s.FitSlots(ctx, a.view().Nodes) // the holder names a slot that is left
	return err
}

// rejoin overwrites this node's copy from the primary, once the log has allowed it. It calls asking before it
// asks the log, and leaves any other copy than the examined one alone. The caller has the turn.
func (a app) rejoin(ctx context.Context, s pgserver.Server, d pgserver.Diagnosis, examined pgserver.Stamp, asking func()) error {
	if err := errors.Join(s.Check(), s.Prepare(ctx)); err != nil {
		return err
	}
	if err := s.Reach(ctx); err != nil {
		return fmt.Errorf("the primary cannot be reached: %w", err)
	}
	asking()
	primary, err := a.o.Cluster.Overwrite(ctx, a.r.Group, a.dir.Empty() || s.HalfCopied())
	if err != nil {
		return err
	}
	a.log.Warn("overwriting this node's copy from the primary", "application", a.r.Name, "primary", primary, "why", d.Why)
	if a.ownMethod() {
		return s.Overwriting(ctx, examined, func() error { return a.callMethod(ctx, "rejoin", primary) })
	}
	return s.Rejoin(ctx, examined, d.Need == pgserver.Rewind)
}
