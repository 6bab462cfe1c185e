package executor

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/opens"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// markerVariable is set in the environment of every process that the runner starts, and is inherited by its
// descendants. It identifies them if they have no cgroup of their own.
const markerVariable = "HOLDFAST_ACTION"

// RunnerOptions configure a runner. Only Dir is required.
type RunnerOptions struct {
	// Dir is this node's state directory for actions: records below Dir/actions.
	Dir string
	// OutputDir is where applications' output goes, Dir/output by default. It should not be next to the cluster's log.
	OutputDir string
	// Node tells several agents on one machine apart. It is also this node's name, until SetNode.
	Node string
	// BootID identifies this boot of the machine. It defaults to the kernel's boot ID combined with the PID namespace.
	BootID string
	// CgroupRoot is the cgroup v2 directory under which actions get their own cgroups. It defaults to "holdfast" at the
	// root of the mounted hierarchy, if that is writable. "none" disables cgroups, leaving only process groups and
	// markers.
	CgroupRoot string
	// OutputLimit, WarnAfter, WarnEvery and KillWait default to the constants of the same name.
	OutputLimit          int
	WarnAfter, WarnEvery time.Duration
	KillWait             time.Duration
	// TooLong is called when a command has run for WarnAfter, and again every WarnEvery (config_too_long). It must not block.
	TooLong func(c Command, elapsed time.Duration)
	Logger  *slog.Logger
	// CopyOf is the directory that Dir was copied from, if any. The runner then finds the processes of that one's.
	CopyOf string
	// Opens, if set, records which files the start of each application opens.
	Opens *opens.Watcher
}

// A Runner runs all of a daemon's commands: by argument vector, in their own session and (given a writable cgroup v2
// hierarchy) their own cgroup, with normal scheduling, a clean environment, bounded output and a guaranteed end. It
// records actions before it executes them, and finds and kills processes that an earlier daemon left behind.
//
// It does not promise to find a process that has left its cgroup and cleared its environment. It is safe for concurrent
// use.
type Runner struct {
	stuck sync.Map // the lines of the commands with Once that could not be killed

	o        RunnerOptions
	instance string
	groups   *cgroups // nil without cgroups
	actions  *ActionLog
	log      *slog.Logger
	adopted  adoptions
	presumed adoptions // see heirs.go
	vigils   vigils
	slacks   assignedSlacks
	census   census
	cutting  syncs.Reading[int]      // see openOutput
	starts   *Holdings[opens.Record] // by scope

	warnAfter atomic.Int64 // a time.Duration; if 0, the option applies
	node      atomic.Pointer[string]
	censor    atomic.Pointer[Censor]
	held      atomic.Pointer[context.Context] // see HoldUntil

	mu      sync.Mutex
	blocked map[Scope]error // orphans that Recover could not kill
}

// SetWarnAfter sets the delay before config_too_long is raised for commands without their own delay. It applies to
// commands that start later. 0 restores the option's value.
func (r *Runner) SetWarnAfter(d time.Duration) { r.warnAfter.Store(int64(d)) }

// NewRunner creates a runner. It ignores an earlier daemon's leftovers, so call Recover before the first action.
func NewRunner(o RunnerOptions) (*Runner, error) {
	if !filepath.IsAbs(o.Dir) {
		return nil, fmt.Errorf("the runner's directory %q must be an absolute path", o.Dir)
	}
	o.OutputLimit = cmp.Or(o.OutputLimit, DefaultOutputLimit)
	o.WarnAfter = cmp.Or(o.WarnAfter, DefaultWarnAfter)
	o.WarnEvery = cmp.Or(o.WarnEvery, DefaultWarnEvery)
	o.KillWait = cmp.Or(o.KillWait, DefaultKillWait)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.OutputDir = cmp.Or(o.OutputDir, filepath.Join(o.Dir, "output"))
	if err := os.MkdirAll(o.OutputDir, 0o700); err != nil {
		o.Logger.Warn("the output of applications cannot be kept because its directory cannot be created", "error", err)
	}
	if o.BootID == "" {
		boot, err := on().boot()
		if err != nil {
			return nil, fmt.Errorf("read the id of this boot: %w", err)
		}
		o.BootID = boot
	}
	actions, err := OpenActionLog(filepath.Join(o.Dir, "actions"), o.BootID)
	if err != nil {
		return nil, err
	}
	instance, err := instanceName(cmp.Or(o.CopyOf, o.Dir), o.Node)
	if err != nil {
		return nil, err
	}
	r := &Runner{o: o, instance: instance, actions: actions, log: o.Logger.With("component", "runner"),
		blocked: map[Scope]error{}}
	r.starts = NewHoldings[opens.Record](r, "opened", r.log)
	r.SetNode(o.Node)
	if r.groups, err = on().cgroups(o.CgroupRoot, instance); err != nil {
		r.log.Info("actions run without their own cgroups; Holdfast finds their processes by process group and environment",
			"cause", err.Error())
	}
	return r, nil
}

// Cgroup returns the parent directory of this runner's action cgroups, or "" if there are none.
func (r *Runner) Cgroup() string {
	if r.groups == nil {
		return ""
	}
	return r.groups.dir
}

// SetNode sets this node's name. Most node files have none, so it is known only once the node has joined a cluster.
func (r *Runner) SetNode(name string) { r.node.Store(&name) }

// Node returns this node's name, for HOLDFAST_NODE.
func (r *Runner) Node() string { return *r.node.Load() }

// BootID identifies this boot.
func (r *Runner) BootID() string { return r.o.BootID }

// Dir returns the runner's state directory.
func (r *Runner) Dir() string { return r.o.Dir }

func (c Command) place() string {
	switch {
	case c.Detached:
		return detachedPlace
	case c.Keep:
		return keptPlace
	}
	return transientPlace
}

// An action is one command in progress.
type action struct {
	Record
	c      Command
	cgroup *cgroup // nil if there is none
	out    *headTail
	file   *os.File // the application's output, for Keep
	offset int64    // where this action's output begins in it
}

// Run runs the command and returns once it has exited, along with all its descendants unless Keep is set, or once they
// prove unkillable (ErrStuck). The command is killed when the context is done.
func (r *Runner) Run(ctx context.Context, c Command) Outcome {
	if held := r.held.Load(); held != nil && (*held).Err() == nil {
		select {
		case <-(*held).Done():
		case <-ctx.Done():
			return Outcome{Exit: -1, Err: fmt.Errorf("%s was not started: %w", c.Path, context.Cause(ctx))}
		}
	}
	if c.Once {
		if _, hangs := r.stuck.Load(c.line()); hangs {
			return Outcome{Exit: -1, Err: fmt.Errorf("%s was not started, because its last run %w and %w", c.Path, ErrTimeout, ErrStuck)}
		}
	}
	began := time.Now()
	out := r.run(ctx, c)
	out.Duration = time.Since(began)
	r.logEnd(c, out)
	return out
}

func (r *Runner) run(ctx context.Context, c Command) Outcome {
	if c.Background {
		c.Keep = true
	}
	if err := r.admit(ctx, c); err != nil {
		return Outcome{Exit: -1, Err: err}
	}
	if c.Looks {
		if out, hasView := r.runInView(ctx, c); hasView {
			return out
		}
	}
	a, err := r.begin(ctx, c)
	if err != nil {
		return Outcome{Exit: -1, Err: err}
	}
	if c.Background {
		ctx = context.WithoutCancel(ctx) // nothing would kill it, so wait until it has been executed
	} else if c.Timeout > 0 { // loading the program counts too
		var cancel context.CancelFunc
		ctx, cancel = iostall.WithTimeoutCause(ctx, c.Timeout, ErrTimeout)
		defer cancel()
	}
	defer r.watchStart(c)()
	p, err := r.start(ctx, a, c.Path, c.Args)
	if c.Detached && errors.Is(err, syscall.ENOEXEC) {
		p, err = r.start(ctx, a, "/bin/sh", slices.Concat([]string{c.Path}, c.Args))
	}
	if err != nil {
		r.discard(a)
		return Outcome{Exit: -1, Err: err}
	}
	if r.watches(c) {
		r.o.Opens.Forked(scopePath(c.Scope), p.cmd.Process.Pid)
	}
	if c.Background {
		go r.awaitBackground(a, p)
		r.end(a)
		return Outcome{Executed: true}
	}
	out := r.await(ctx, a, p)
	out.Executed = true
	return out
}

// admit rejects commands that must not run at all.
func (r *Runner) admit(ctx context.Context, c Command) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("%s was not started: %w", c.Path, context.Cause(ctx))
	}
	if !filepath.IsAbs(c.Path) {
		return fmt.Errorf("%w: %q is not an absolute path", ErrUnsafe, c.Path)
	}
	if err := r.Blocked(c.Scope); err != nil {
		return err
	}
	if c.Trusted {
		return nil
	}
	if err := CheckScript(c.Path); err != nil {
		return err
	}
	if c.Detached {
		return CheckWrapped(r.Node(), c.Path, c.Args)
	}
	return CheckWrappedOwners(r.Node(), c.Path, c.Args)
}

// begin prepares the cgroup, the output and the durable record, in this order, so that everything the record refers to
// exists.
func (r *Runner) begin(ctx context.Context, c Command) (*action, error) {
	id, err := newID(c.Op)
	if err != nil {
		return nil, err
	}
	a := &action{c: c, out: newHeadTail(cmp.Or(c.OutputLimit, r.o.OutputLimit))}
	a.Record = Record{ID: id, Group: c.Scope.Group, Kind: c.Scope.Kind, Resource: c.Scope.Name, Op: c.Op,
		Generation: Generation(ctx), Marker: r.markerPrefix(c.Scope, c.place()) + id}
	if c.Keep {
		if err := r.openOutput(a); err != nil {
			return nil, err
		}
	}
	if r.groups != nil {
		cgroupFor := r.groups.create
		if c.Unrecorded && !c.Keep {
			cgroupFor = r.groups.reuse
		}
		if a.cgroup, err = cgroupFor(filepath.Join(scopePath(c.Scope), c.place()), id); err != nil {
			r.log.Warn("the action runs without its own cgroup", "scope", c.Scope.String(), "op", c.Op, "cause", err.Error())
		} else {
			a.Cgroup = a.cgroup.dir
		}
	}
	if c.Unrecorded {
		return a, nil
	}
	if err := r.actions.Begin(a.Record); err != nil {
		a.close()
		return nil, err
	}
	return a, nil
}

// discard undoes begin for an action whose program was never executed.
func (r *Runner) discard(a *action) {
	a.close()
	if a.cgroup != nil {
		_ = a.cgroup.remove()
	}
	r.end(a)
}

// end removes the action's record.
func (r *Runner) end(a *action) {
	if a.c.Unrecorded {
		return
	}
	if err := r.actions.End(a.ID); err != nil {
		r.log.Error("the record of an ended action cannot be removed; the next daemon will look for its processes",
			"action", a.ID, "cause", err.Error())
	}
}

func (a *action) close() {
	if a.file != nil {
		_ = a.file.Close()
	}
}

// A process is a started program and its output.
type process struct {
	cmd  *exec.Cmd
	pipe *outputPipe // nil for Keep
}

func (r *Runner) start(ctx context.Context, a *action, path string, args []string) (*process, error) {
	cmd := exec.Command(path, args...)
	cmd.Env = r.environment(a)
	cmd.Dir = a.c.Dir
	cmd.Dir = cmp.Or(cmd.Dir, "/")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	p := &process{cmd: cmd}
	stdin, err := stdinFile(a.c.Stdin)
	if err != nil {
		return nil, fmt.Errorf("prepare the input of %s: %w", a.c.Path, err)
	}
	if stdin != nil {
		defer stdin.Close()
		cmd.Stdin = stdin
	}
	out := a.file
	if out == nil {
		if p.pipe, out, err = newOutputPipe(a.out); err != nil {
			return nil, fmt.Errorf("make a pipe for the output of %s: %w", a.c.Path, err)
		}
		defer out.Close()
	}
	cmd.Stdout, cmd.Stderr = out, out
	if err := on().start(ctx, cmd, a); err != nil {
		if p.pipe != nil {
			p.pipe.close()
		}
		return nil, fmt.Errorf("execute %s: %w", a.c.Path, err)
	}
	on().unprotect(cmd.Process.Pid, a.cgroup)
	if !a.c.Unrecorded {
		r.actions.Executed(a.ID, cmd.Process.Pid, on().startTime(cmd.Process.Pid))
	}
	return p, nil
}

// environment builds a clean environment, because variables from the daemon's service manager must not reach an
// application.
func (r *Runner) environment(a *action) []string {
	env := []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/", "SHELL=/bin/sh"}
	if a.c.Detached {
		env = []string{"PATH=" + servicePath} // without HOME, programs look up the user's own
	}
	for _, name := range []string{"TZ", "ODMDIR"} {
		if v, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+v)
		}
	}
	return slices.Concat(env, a.c.Env, a.c.locale(), []string{markerVariable + "=" + a.Marker})
}

// await waits for the program to exit, and kills it on timeout.
func (r *Runner) await(ctx context.Context, a *action, p *process) Outcome {
	stopWarnings := r.warn(a)
	defer stopWarnings()

	exited := on().exit(p.cmd.Process.Pid)
	ended := exited.within(ctx, soon)
	if !ended {
		if p.pipe != nil {
			p.pipe.read()
		}
		ended = exited.within(ctx, 0)
	}
	if !ended && a.c.Spare != nil && errors.Is(context.Cause(ctx), ErrTimeout) {
		spared := a.c.Spare()
		if ended = exited.within(ctx, 0); spared && !ended {
			go func() {
				exited.within(context.Background(), 0)
				exited.close()
				r.awaitBackground(a, p)
			}()
			r.end(a)
			return Outcome{Spared: true}
		}
	}
	if ended {
		exited.close()
		return r.finish(a, p, nil)
	}
	cause := context.Cause(ctx)
	if sig := syscall.Signal(a.c.KillSignal); sig != 0 && sig != syscall.SIGKILL {
		_ = signalGroup(p.cmd.Process.Pid, sig)
		exited.within(context.Background(), cmp.Or(a.c.KillGrace, defaultKillGrace))
	}
	r.kill(a, p)
	dying, cancel := iostall.WithTimeout(context.Background(), r.o.KillWait)
	defer cancel()
	if !exited.within(dying, 0) {
		if a.c.Once {
			r.stuck.Store(a.c.line(), true)
		}
		go r.awaitStuck(a, p, exited)
		return Outcome{Exit: -1, Output: r.output(a), Err: fmt.Errorf("%s %w and %w: process %d does not end",
			a.c.Path, describeEnd(cause), ErrStuck, p.cmd.Process.Pid)}
	}
	exited.close()
	return r.finish(a, p, cause)
}

// finish reaps an exited program and kills its leftover processes, unless they are an application to be kept.
func (r *Runner) finish(a *action, p *process, cause error) Outcome {
	if a.c.Detached {
		return r.finishDetached(a, p, cause)
	}
	leftovers := a.c.FindLeftovers && cause == nil && r.hasLeftovers(a, p)
	// A program that exits on its own nearly always leaves nothing behind. The kernel confirms that at once, because it
	// refuses to release a cgroup with a live process, and then no search is needed. This matters because hundreds of
	// monitors run every second.
	alone := a.cgroup != nil && !a.c.Keep && cause == nil
	switch { // before the program is reaped, while its process group ID is still ours
	case alone:
		_ = signalGroup(p.cmd.Process.Pid, syscall.SIGKILL)
	case !a.c.Keep || cause != nil:
		r.kill(a, p)
	}
	waitErr := p.cmd.Wait()
	keep := a.c.Keep && cause == nil && waitErr == nil
	var left error
	gone := a.c.NeverDetaches && a.cgroup == nil && cause == nil && errors.Is(signalGroup(p.cmd.Process.Pid, 0), syscall.ESRCH)
	if !keep && !gone && !(alone && a.cgroup.vacated()) {
		left = r.endAction(a)
	}
	if p.pipe != nil {
		p.pipe.finish(r.o.KillWait)
	}
	out := r.outcome(a, p, cause, waitErr)
	if out.Leftovers = leftovers; left != nil {
		out.Err = errors.Join(out.Err, left)
		go r.awaitLeft(a)
		return out
	}
	a.close()
	r.end(a)
	return out
}

func (r *Runner) outcome(a *action, p *process, cause, waitErr error) Outcome {
	out := Outcome{Exit: -1, Output: r.output(a)}
	state := p.cmd.ProcessState
	if state != nil {
		out.Exit = state.ExitCode()
		if ws, ok := state.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
			out.Signal = ws.Signal().String()
		}
	}
	switch {
	case cause != nil:
		out.Err = fmt.Errorf("%s %w and was killed", a.c.subject(), describeEnd(cause))
		if errors.Is(cause, ErrTimeout) {
			out.Err = fmt.Errorf("%s %w after %s and was killed with its descendants", a.c.subject(), ErrTimeout, a.c.Timeout)
		}
	case waitErr == nil:
	case out.Signal != "":
		out.Err = fmt.Errorf("%s was ended by a signal (%s)", a.c.subject(), out.Signal)
	case out.Exit >= 0:
		if last := out.wholeLastLine(); !a.c.Trusted { // before the line is shortened, because half a line is not recognised
			if clean := r.Censored(last, !a.c.Unrecorded); clean != last {
				out.censored = clean
			}
		}
		out.Err = fmt.Errorf("%s ended with exit status %d%s", a.c.subject(), out.Exit, quoteLast(out))
	default:
		out.Err = fmt.Errorf("wait for %s: %w", a.c.Path, waitErr)
	}
	return out
}

func quoteLast(o Outcome) string {
	if last := o.LastLine(); last != "" {
		return fmt.Sprintf(": %q", last)
	}
	return ""
}

// describeEnd turns package context's bare error into "was cancelled".
func describeEnd(cause error) error {
	switch {
	case errors.Is(cause, ErrTimeout):
		return cause
	case errors.Is(cause, context.DeadlineExceeded):
		return fmt.Errorf("ran out of time (%w)", cause)
	case errors.Is(cause, context.Canceled):
		return fmt.Errorf("was cancelled (%w)", cause)
	}
	return fmt.Errorf("was cancelled: %w", cause)
}

// kill kills the program's process group and its cgroup, without waiting.
func (r *Runner) kill(a *action, p *process) {
	_ = p.cmd.Process.Kill() // a newly forked process has no group of its own yet
	_ = signalGroup(p.cmd.Process.Pid, syscall.SIGKILL)
	if a.cgroup != nil && !a.c.Detached {
		_ = a.cgroup.kill()
	}
}

// endAction kills all processes of one action and waits for them.
func (r *Runner) endAction(a *action) error {
	if a.cgroup == nil {
		return r.endMembers(context.Background(), a.Scope(), a.Marker, nil, r.o.KillWait)
	}
	marker := a.Marker
	if !a.c.Keep { // only an application would leave its cgroup, and scanning all processes is slow
		marker = ""
	}
	return r.endMembers(context.Background(), a.Scope(), marker, []string{a.cgroup.dir}, r.o.KillWait)
}

// awaitStuck waits indefinitely for a program that could not be killed, and then removes its record.
func (r *Runner) awaitStuck(a *action, p *process, exited exit) {
	exited.within(context.Background(), 0)
	r.stuck.Delete(a.c.line())
	exited.close()
	if a.c.Detached {
		r.finishDetached(a, p, nil)
		return
	}
	_ = p.cmd.Wait()
	if p.pipe != nil {
		p.pipe.close()
	}
	r.awaitLeft(a)
}

// awaitLeft waits for descendants that could not be killed.
func (r *Runner) awaitLeft(a *action) {
	for r.endAction(a) != nil {
		r.log.Warn("processes of an action cannot be killed", "scope", a.c.Scope.String(), "op", a.c.Op, "action", a.ID)
		time.Sleep(time.Second)
	}
	a.close()
	r.end(a)
}

func (r *Runner) awaitBackground(a *action, p *process) {
	err := p.cmd.Wait()
	a.close()
	if a.c.Detached {
		a.leave()
	}
	if a.c.Ended != nil {
		a.c.Ended()
	}
	r.log.Info("a background script ended", "op", a.c.Op, "scope", a.c.Scope.String(), "script", a.c.Path, "end", endText(err))
}

func endText(err error) string {
	if err == nil {
		return "exit status 0"
	}
	return err.Error()
}

// warn raises config_too_long after a delay, and repeats it until the returned function is called.
func (r *Runner) warn(a *action) (stop func()) {
	hook := a.c.Warn
	if hook == nil {
		hook = r.o.TooLong
	}
	after := cmp.Or(a.c.WarnAfter, time.Duration(r.warnAfter.Load()), r.o.WarnAfter)
	every := cmp.Or(a.c.WarnEvery, r.o.WarnEvery)
	began := time.Now()
	done := make(chan struct{})
	first := time.AfterFunc(after, func() {
		t := time.NewTicker(every)
		defer t.Stop()
		for {
			select {
			case <-done:
				return
			default:
			}
			elapsed := time.Since(began)
			r.log.Warn("config_too_long: an action takes long", "scope", a.c.Scope.String(), "op", a.c.Op,
				"command", a.c.Path, "elapsed", elapsed.Round(time.Second).String())
			if hook != nil {
				hook(a.c, elapsed)
			}
			select {
			case <-done:
				return
			case <-t.C:
			}
		}
	})
	return func() { first.Stop(); close(done) }
}

func (r *Runner) output(a *action) string {
	text := a.out.String()
	if a.file != nil {
		text = readBounded(a.file, a.offset, r.o.OutputLimit)
	}
	for _, secret := range a.c.Redact {
		text = strings.ReplaceAll(text, secret, "***")
	}
	return text
}

func (r *Runner) logEnd(c Command, out Outcome) {
	level := slog.LevelInfo
	if c.Unrecorded {
		level = slog.LevelDebug
	}
	if c.Expected != 0 && out.Exit == c.Expected {
		out.Err = nil
	}
	if out.Err != nil && !c.Unrecorded {
		level = slog.LevelWarn
	}
	if !r.log.Enabled(context.Background(), level) {
		return
	}
	attrs := []any{"scope", c.Scope.String(), "op", c.Op, "command", c.Path, "exit", out.Exit,
		"duration", out.Duration.Round(time.Microsecond).String()}
	if out.Err != nil && !c.Private { // it quotes the output
		attrs = append(attrs, "cause", out.Err.Error())
	}
	if s := strings.TrimSpace(out.Output); s != "" && !c.Private {
		attrs = append(attrs, "output", redact.Line(s))
	}
	r.log.Log(context.Background(), level, "command ended", attrs...)
}

func newID(op string) (string, error) {
	var b [8]byte
	if _, err := rand.Read(b[:]); err != nil {
		return "", fmt.Errorf("create an action id: %w", err)
	}
	op = cmp.Or(op, "run")
	return escape(op) + "-" + hex.EncodeToString(b[:]), nil
}

// waitFor waits for the channel to be closed, for at most d.
func waitFor(c <-chan struct{}, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-c:
		return true
	case <-t.C:
		return false
	}
}

// stdinFile returns a pipe from which data can be read, so that no secret touches a disk.
func stdinFile(data []byte) (*os.File, error) {
	if len(data) == 0 {
		return nil, nil
	}
	rd, wr, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	if len(data) > 4<<10 { // more than a pipe is guaranteed to hold
		go func() {
			defer wr.Close()
			_, _ = wr.Write(data) // fails if the program exits without reading it all
		}()
		return rd, nil
	}
	_, err = wr.Write(data)
	if err := errors.Join(err, wr.Close()); err != nil {
		_ = rd.Close()
		return nil, err
	}
	return rd, nil
}
