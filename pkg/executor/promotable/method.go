package promotable

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor/promotable/postgres"
)

// callMethod runs the administrator's copy method, with the agent's variables. A copy may take any time.
func (a app) callMethod(ctx context.Context, args ...string) error {
	c, err := a.command(ctx, a.server().Params, "monitor")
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
func (a app) recoverPrimary(ctx context.Context, s postgres.Server) error {
	var err error
	switch {
	case !s.NeedsRecovery(), a.r.App.CopyMethod == cluster.NoCopyMethod: // the agent's start says what is wrong
		return nil
	case a.ownMethod():
		err = a.callMethod(ctx, "recover")
	default:
		err = s.Recover(ctx)
	}
	if err := errors.Join(err, a.dir.Secure()); err != nil {
		return fmt.Errorf("recover the former primary: %w", err)
	}
	return nil
}

// startStandby starts a server that is down. stretch doubles the time limit so many times. The caller has the turn.
func (a app) startStandby(ctx context.Context, stretch int) error {
	s := a.server()
	switch {
	case s.HalfCopied():
		return fmt.Errorf("%s is half copied", s.Data)
	case a.dir.Empty():
		return fmt.Errorf("%s has no data", s.Data)
	}
	if err := errors.Join(s.Check(), a.dir.Mounted(), a.sameCopy(a.view()), a.halt(ctx)); err != nil {
		return err
	}
	if err := errors.Join(s.Prepare(), a.dir.Secure()); err != nil {
		return err
	}
	if err := a.recoverPrimary(ctx, s); err != nil {
		return err
	}
	if self := []string{a.view().Self}; !a.isPgsql() && a.dir.CrashedStandby() { // its start refuses that, but this starts it
		c := &action{app: a, name: "notify", phase: "pre", operation: "stop", stretch: stretch,
			lists: map[string][]string{"slave": self, "stop": self, "start": self}}
		if _, err := c.run(ctx); err != nil {
			return err
		}
	}
	_, err := (&action{app: a, name: "start", stretch: stretch}).run(ctx)
	if errors.Is(err, errServerExited) {
		err = errServerExited
	}
	if last := s.LastError(); err != nil && last != "" && (errors.Is(err, errServerExited) || timedOut(err)) {
		err = fmt.Errorf("%w; the last error in %s is %q", err, s.Log, last)
	}
	return err
}

// rejoin overwrites this node's copy from the primary, once the log has allowed it. It calls asking before it
// asks the log. The caller has the turn.
func (a app) rejoin(ctx context.Context, s postgres.Server, d postgres.Diagnosis, asking func()) error {
	if err := errors.Join(s.Check(), s.Prepare()); err != nil {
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
		return s.Overwriting(ctx, func() error { return a.callMethod(ctx, "rejoin", primary) })
	}
	return s.Rejoin(ctx, d.Need == postgres.Rewind)
}
