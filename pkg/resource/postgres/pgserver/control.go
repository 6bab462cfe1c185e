package pgserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// runuser applies the user's limits.conf.
	runuser = "/sbin/runuser"
	poll    = 10 * time.Millisecond
)

var errExited = errors.New("the server has exited")

func (l Layout) pgctl() string { return cmp.Or(l.Params["pgctl"], filepath.Join(l.Bin, "pg_ctl")) }

// Start starts a secured server as a standby, and waits until it accepts connections.
func (s Server) Start(ctx context.Context, limit time.Duration) error {
	if signal, target := s.Dir().file("recovery.signal"), s.Settings.target(); target != "" && exists(signal) {
		return fmt.Errorf("a restore up to %s is unfinished, and a standby would replay past that; complete it by hand, or: rm %s", target, signal)
	}
	if err := s.configureCommands(ctx); err != nil {
		return err
	}
	configDir := s.Data // where pg_hba.conf is looked for
	if !s.Pgsql {
		configDir = cmp.Or(s.Params["pgdata"], agentData)
	}
	start := []string{"/bin/sh", "-c", `exec "$0" ` + s.Params["ctl_opt"] + ` "$@"`, s.pgctl(), "start", "--wait", "--timeout=1000000", "--silent",
		"-D", configDir, "-l", s.Log, "-o", s.startOptions() + s.raisingOptions(ctx)}
	c, err := s.asUser(executor.Command{Scope: s.Scope, Op: "start", Path: start[0], Args: start[1:], Env: []string{"PGPORT=" + s.Port},
		Timeout: limit, Keep: true})
	if err != nil {
		return err
	}
	c.Env = slices.DeleteFunc(c.Env, func(v string) bool { return v == connectTimeout })
	if s.Pgsql && exists(runuser) {
		c.Path, c.Args = runuser, slices.Concat([]string{"-u", s.User, "--"}, s.withLibraries(start[0]), start[1:])
	}
	defer s.allowAbsentAddresses(ctx)()
	if o := s.Runner.Run(ctx, c); o.Exit > 0 {
		if s.LastError() == "" {
			return fmt.Errorf("%w: %q", errExited, strings.Join(strings.Fields(o.Output), " "))
		}
		if s.minimalWAL() { // the server blames max_wal_senders, which the cluster may have raised itself
			return s.withLastError(fmt.Errorf("%s, so set it to replica: %w", noStandbyRuns, errExited))
		}
		return s.withLastError(errExited)
	} else if o.Err != nil {
		return s.withLastError(o.Err)
	}
	return nil
}

// Resume starts a primary that was shut down as a primary again. The caller must hold the group.
func (s Server) Resume(ctx context.Context, limit time.Duration) error {
	if err := s.edit(ctx, "remove", s.Dir().file("standby.signal")); err != nil {
		return err
	}
	return s.Start(ctx, limit)
}

func (s Server) configureCommands(ctx context.Context) error {
	var env []string
	given := false
	for _, name := range []string{"restore_command", "recovery_end_command", "archive_cleanup_command"} {
		command := s.Params[name]
		if name == "restore_command" && command != "" {
			command = interruptible + noHistoryAtStart + command
		}
		env, given = append(env, name+"="+command), given || command != ""
	}
	if !given {
		return nil
	}
	return s.editWith(ctx, env, "commands")
}

func (l Layout) withLastError(err error) error {
	if last := l.LastError(); last != "" {
		return fmt.Errorf("%w; the last error in %s is %q", err, l.Log, last)
	}
	return err
}

// Promote makes the running standby a primary, and waits until it takes writes.
func (s Server) Promote(ctx context.Context) error {
	if s.savedAt().At != 0 {
		_ = s.edit(ctx, "drop_wal") // otherwise it can only have this copy kept
	}
	if len(s.Unarchived()) > 0 {
		_ = s.edit(ctx, "disown") // otherwise they are only shown for too long
	}
	if _, err := s.run(ctx, executor.Command{Op: "promote", Path: s.pgctl(), Args: []string{"promote", "--no-wait", "-D", s.Data}}); err != nil {
		return err
	}
	for {
		switch sight, err := s.Dir().Look(); {
		case err != nil:
			return err
		case sight.PID == 0:
			return s.withLastError(errExited)
		case sight.Role == Primary && s.Dir().state() == inProduction:
			// pg_control changes a moment before the sessions do.
			if recovers, _ := s.query(ctx, queryLimit, "select pg_is_in_recovery()"); recovers != "t" {
				return nil
			}
		}
		if err := sleep.For(ctx, poll); err != nil {
			return fmt.Errorf("the promotion has not ended: %w", err)
		}
	}
}

// Signal sends a signal to a process, if that belongs to the server.
func (d Directory) Signal(pid int, signal syscall.Signal) {
	if d.Runs(pid) {
		_ = syscall.Kill(pid, signal) // it may just have ended
	}
}

// Reload makes a running server read its configuration again.
func (d Directory) Reload() {
	s, _ := d.Look()
	d.Signal(s.PID, syscall.SIGHUP)
}

// A Shutdown says how long a fast shutdown may wait for what.
type Shutdown struct {
	// Standbys are the senders that must get the last WAL. Consumers are the others.
	Standbys, Consumers []int
	// Grace is the time for consumers and the archiver, who can catch up later.
	Grace time.Duration
	// Stuck is the time for standbys, and for sessions that do not end.
	Stuck time.Duration
}

// ShutDown stops the server in order, as far as the limits and ctx allow. Then it orders an immediate shutdown, after
// which Halt waits for the processes. The last checkpoint may take its time, because a recovery would take longer.
func (d Directory) ShutDown(ctx context.Context, how Shutdown) {
	s, _ := d.Look()
	d.Signal(s.PID, syscall.SIGINT)
	defer d.Signal(s.PID, syscall.SIGQUIT)
	began, left := time.Now(), 0
	progressed, counted := began, began
	for d.Runs(s.PID) && sleep.For(ctx, poll) == nil {
		if time.Since(began) >= how.Grace { // a logical one holds up even the checkpoint
			for _, pid := range how.Consumers {
				d.Signal(pid, syscall.SIGTERM)
			}
			how.Consumers = nil
		}
		switch state := d.state(); {
		case state == shuttingDown, state == archiveRecovery:
			progressed = time.Now()
		case state == shutDown && time.Since(progressed) >= how.Grace && !slices.ContainsFunc(how.Standbys, d.Runs),
			time.Since(progressed) >= how.Stuck:
			return
		case state != shutDown && time.Since(counted) >= how.Stuck/8:
			counted = time.Now()
			if n := len(d.Processes()); left == 0 || n < left {
				left, progressed = n, counted
			}
		}
	}
}

// LastCommit returns a point up to which a stopped primary's WAL has all its commits. It reads from a known boundary
// between records, or from the last checkpoint if from is 0 or no longer there.
func (d Directory) LastCommit(from LSN) (Point, error) {
	wal, err := d.WAL()
	if err != nil {
		return Point{}, err
	}
	checkpoint := d.LastCheckpoint()
	last := cmp.Or(from, checkpoint)
	end, err := wal.Scan(last, func(r Record) bool {
		if r.Commits {
			last = r.End
		}
		return true
	})
	if err == nil && from != 0 && end < checkpoint {
		return d.LastCommit(0)
	}
	return Point{wal.Timeline(), last}, err
}
