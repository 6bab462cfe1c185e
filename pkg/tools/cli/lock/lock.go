package lock

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

// Locks: `clmgr lock run` as people use flock(1), `clmgr query lock`, `clmgr release lock`.

// Exit statuses of `clmgr lock run`, in addition to the command's own.
const (
	ExitLockLost = 123 // the lock was lost while the command ran
	ExitLockBusy = 124 // the lock is held by others (--try), or was not free in time (-w)
	ExitLockFail = 125 // clmgr itself failed: no daemon, no cluster, no permission, or wrong usage
	ExitLockExec = 126 // the command cannot be run
	ExitLockNone = 127 // the command is not found
)

// Environment variables passed to the command.
const (
	LockNameEnv    = "HOLDFAST_LOCK_NAME"
	LockTokenEnv   = "HOLDFAST_LOCK_TOKEN"
	LockSessionEnv = "HOLDFAST_LOCK_SESSION"
)

const lockUsage = "clmgr lock run NAME [-s|--shared] [-w SECONDS|--try] [-E STATUS] [--ttl SECONDS] [--lost=term|kill|ignore] [--] COMMAND [ARGUMENT ...]"

var lockHelp = "Example: clmgr lock run nightly -- /usr/local/bin/report\n\nusage: " +
	strings.Join(console.Wrap(lockUsage, console.PageWidth-len("usage: ")), "\n       ") + "\n"

// lockGrace is the time between SIGTERM and SIGKILL when a command's lock is lost or about to be released.
const lockGrace = time.Second

// A Run holds the arguments of `clmgr lock run`.
type Run struct {
	Name    string
	Shared  bool
	Try     bool
	Wait    float64 // seconds; 0: without a limit
	Busy    int     // exit status when it is not free
	TTL     float64
	Lost    string
	socket  string
	Command []string
}

// ParseRun parses the arguments of "lock run". Its options precede the command, whose own options are left alone.
func ParseRun(args []string) (*Run, error) {
	r := &Run{Busy: ExitLockBusy, Lost: "term"}
	value := func(option string, rest []string) (string, []string, error) {
		if len(rest) == 0 {
			return "", nil, fmt.Errorf("option %s needs a value; usage: %s", option, lockUsage)
		}
		return rest[0], rest[1:], nil
	}
	for len(args) > 0 {
		arg := args[0]
		rest := args[1:]
		word, inline, hasInline := strings.Cut(arg, "=")
		if hasInline && strings.HasPrefix(arg, "--") {
			rest = append([]string{inline}, rest...)
		} else {
			word = arg
		}
		var v string
		var err error
		switch {
		case arg == "--":
			r.Command, args = rest, nil
		case word == "-s" || word == "--shared":
			r.Shared = true
		case word == "-x" || word == "--exclusive":
			r.Shared = false
		case word == "--try" || word == "-n" || word == "--nonblock":
			r.Try = true
		case word == "-w" || word == "--wait" || word == "--timeout":
			if v, rest, err = value(word, rest); err == nil {
				r.Wait, err = strconv.ParseFloat(v, 64)
				if err != nil || !(r.Wait > 0 && r.Wait < 1e8) {
					return nil, fmt.Errorf("%s %s: use a number of seconds above 0", word, v)
				}
			}
		case word == "-E" || word == "--conflict-exit-code":
			if v, rest, err = value(word, rest); err == nil {
				r.Busy, err = strconv.Atoi(v)
				if err != nil || r.Busy < 0 || r.Busy > 255 {
					return nil, fmt.Errorf("%s %s: use a status from 0 to 255", word, v)
				}
			}
		case word == "--ttl":
			if v, rest, err = value(word, rest); err == nil {
				r.TTL, err = strconv.ParseFloat(v, 64)
				if err != nil || !(r.TTL >= 5 && r.TTL <= 600) {
					return nil, fmt.Errorf("--ttl %s: use 5 to 600 seconds", v)
				}
			}
		case word == "--lost":
			if v, rest, err = value(word, rest); err == nil && v != "term" && v != "kill" && v != "ignore" {
				return nil, fmt.Errorf("--lost %s: use term, kill or ignore", v)
			}
			r.Lost = v
		case word == "--socket":
			r.socket, rest, err = value(word, rest)
		case strings.HasPrefix(arg, "-") && arg != "-":
			return nil, fmt.Errorf("there is no option %s; usage: %s", arg, lockUsage)
		case r.Name == "":
			r.Name = arg
		default:
			r.Command, rest = args, nil
		}
		if err != nil {
			return nil, err
		}
		if args == nil || r.Command != nil {
			break
		}
		args = rest
	}
	switch {
	case r.Name == "":
		return nil, fmt.Errorf("the lock's name is missing; usage: %s", lockUsage)
	case len(r.Command) == 0:
		return nil, fmt.Errorf("the command is missing; usage: %s", lockUsage)
	case r.Try && r.Wait > 0:
		return nil, fmt.Errorf("--try and -w cannot be used together")
	}
	return r, nil
}

// Main runs `clmgr lock ...`, which does not use the usual grammar, because the words after the name belong to another
// command.
func Main(ctx context.Context, env session.Env, args []string) int {
	stdout, stderr := env.Screens() // the command under the lock gets the outputs unchanged
	say := func(format string, a ...any) {
		for line := range strings.SplitSeq(fmt.Sprintf(format, a...), "\n") {
			fmt.Fprintf(stderr, "ERROR: %s\n", line)
		}
	}
	if len(args) == 0 || args[0] != "run" {
		if len(args) > 0 && (grammar.IsHelp(args[0]) || args[0] == "-h" || args[0] == "--help") {
			fmt.Fprint(stdout, lockHelp)
			return exit.OK
		}
		say("usage: %s", lockUsage)
		return ExitLockFail
	}
	if len(args) > 1 && (args[1] == "-h" || args[1] == "--help") {
		fmt.Fprint(stdout, lockHelp)
		return exit.OK
	}
	r, err := ParseRun(args[1:])
	if err != nil {
		say("%v", err)
		return ExitLockFail
	}
	path, err := exec.LookPath(r.Command[0])
	if err != nil {
		say("could not run the command: %v", err)
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, exec.ErrNotFound) {
			return ExitLockNone
		}
		return ExitLockExec
	}
	s := session.New(env, &session.Command{Socket: r.socket})
	defer s.Client.Close()
	h := &Hold{Run: r, Client: s.Client, Say: say, Path: path, Env: env, quit: make(chan os.Signal, 4)}
	signal.Notify(h.quit, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer signal.Stop(h.quit)
	defer interrupt.Protect()() // the command gets the signal, and keeps the lock until it has ended
	return h.main(ctx)
}

// A Hold is one lock from its request to its release.
type Hold struct {
	Run    *Run
	Client *client.Client
	Say    func(format string, a ...any)
	Path   string
	Env    session.Env
	quit   chan os.Signal

	Session string
	TTL     time.Duration
	Token   uint64
	Lost    chan string // gets one sentence
}

func (h *Hold) main(ctx context.Context) int {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	open, err := h.Client.OpenLocks(ctx, api.LockOpen{TTLSeconds: h.Run.TTL})
	if err != nil {
		h.Say("lock %s: %v", h.Run.Name, err)
		return ExitLockFail
	}
	h.Session, h.TTL, h.Lost = open.Session, time.Duration(open.TTLSeconds*float64(time.Second)), make(chan string, 1)
	defer h.Close()
	go h.Keep(ctx, began)
	status, ok := h.Take(ctx)
	if !ok {
		return status
	}
	return h.Execute()
}

// Close ends the session and waits briefly for that, so that the next waiter is served sooner.
func (h *Hold) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Second)
	defer cancel()
	if _, err := h.Client.CloseLocks(ctx, api.LockClose{Session: h.Session}); err != nil && api.CodeOf(err) != api.CodeNotFound {
		fmt.Fprintf(h.Env.Stderr, "WARNING: could not release lock %s now; it ends with its session within %s: %v\n", h.Run.Name, h.TTL, err)
	}
}

// Take waits for the lock.
func (h *Hold) Take(ctx context.Context) (status int, ok bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		taken api.LockTaken
		err   error
	}
	got := make(chan answer, 1)
	go func() {
		end := time.Now().Add(time.Duration(h.Run.Wait * float64(time.Second)))
		req := api.LockTake{Session: h.Session, Seq: 1, Name: h.Run.Name, Shared: h.Run.Shared, Wait: !h.Run.Try, WaitSeconds: h.Run.Wait}
		for {
			t, err := h.Client.TakeLock(ctx, req)
			// The daemon is briefly unavailable: Keep resumes the session, and the request is retried. It needs a new
			// sequence number, because the daemon withdraws the old request under a number of its own.
			if unreachable(err) || api.CodeOf(err) == api.CodeNotFound {
				req.Seq++
				if h.Run.Wait > 0 {
					req.WaitSeconds = max(time.Until(end).Seconds(), 0.001)
				}
				select {
				case <-ctx.Done():
				case <-time.After(300 * time.Millisecond):
					continue
				}
			}
			got <- answer{t, err}
			return
		}
	}()
	select {
	case a := <-got:
		switch {
		case a.err != nil:
			h.Say("lock %s: %v", h.Run.Name, a.err)
			return ExitLockFail, false
		case a.taken.Busy != "":
			h.Say("%s", a.taken.Busy)
			return h.Run.Busy, false
		case !a.taken.Held:
			h.Say("lock %s: %s", h.Run.Name, a.taken.Refused)
			return ExitLockFail, false
		}
		h.Token = a.taken.Token
		return 0, true
	case why := <-h.Lost:
		h.Say("did not get lock %s: %s", h.Run.Name, why)
		return ExitLockFail, false
	case sig := <-h.quit:
		return 128 + int(sig.(syscall.Signal)), false
	}
}

func unreachable(err error) bool {
	_, ok := errors.AsType[*client.UnreachableError](err)
	return ok
}

// Keep keeps the session alive until the context ends or the session is lost. An answer counts from the time of its
// request, because the daemon knew of us at that time.
func (h *Hold) Keep(ctx context.Context, known time.Time) {
	wait := h.TTL / 3
	for ctx.Err() == nil {
		// The command's grace period must end before the TTL does.
		left := time.Until(known.Add(h.TTL - lockGrace))
		if left <= 0 {
			h.Lost <- fmt.Sprintf("the daemon of this node has not answered for %s", h.TTL-lockGrace)
			return
		}
		asked := time.Now()
		kept, ok, err := h.keepOnce(ctx, wait, left)
		if !ok {
			continue
		}
		switch {
		case err == nil && kept.Lost != "":
			h.Lost <- kept.Lost
			return
		case err == nil && len(kept.Gone) > 0:
			h.Lost <- "an operator has released it"
			return
		case err == nil:
			known = asked
			continue
		case api.CodeOf(err) == api.CodeNotFound: // a new daemon: try to resume our session
			one, cancel := context.WithTimeout(ctx, min(left, 8*time.Second))
			_, err = h.Client.OpenLocks(one, api.LockOpen{Session: h.Session, Again: true})
			cancel()
			if err == nil {
				known = asked
				continue
			}
			if api.CodeOf(err) == api.CodeNotFound {
				h.Lost <- err.Error()
				return
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// keepOnce waits for an answer for as long as the session is certainly valid. After that the call stays open until the
// command has exited, because hanging up releases the locks.
func (h *Hold) keepOnce(ctx context.Context, wait, left time.Duration) (api.LockKept, bool, error) {
	type answer struct {
		kept api.LockKept
		err  error
	}
	got := make(chan answer, 1)
	go func() {
		kept, err := h.Client.KeepLocks(ctx, api.LockKeep{Session: h.Session, WaitSeconds: wait.Seconds()})
		got <- answer{kept, err}
	}()
	limit := time.NewTimer(left)
	defer limit.Stop()
	select {
	case a := <-got:
		return a.kept, true, a.err
	case <-limit.C:
		return api.LockKept{}, false, nil
	}
}

// Execute runs the command under the lock and returns its exit status.
func (h *Hold) Execute() int {
	runtime.LockOSThread() // the command dies with this thread's process, where the system can do that
	defer runtime.UnlockOSThread()
	cmd := exec.Command(h.Path, h.Run.Command[1:]...)
	cmd.Args[0] = h.Run.Command[0]
	cmd.Stdin, cmd.Stdout, cmd.Stderr = h.Env.Stdin, h.Env.Stdout, h.Env.Stderr
	cmd.Env = append(os.Environ(), LockNameEnv+"="+h.Run.Name, LockTokenEnv+"="+strconv.FormatUint(h.Token, 10), LockSessionEnv+"="+h.Session)
	group := !isTerminal(h.Env.Stdin) // on a terminal the command stays in the foreground, with us
	cmd.SysProcAttr = lockedProcess(group)
	keeper, err := startKeeper()
	if err == nil {
		defer keeper.dismiss()
		err = cmd.Start()
	}
	if err != nil {
		h.Say("could not run %s: %v", h.Run.Command[0], err)
		return ExitLockExec
	}
	pid := cmd.Process.Pid
	if group {
		pid = -pid
	}
	keeper.watch(pid)
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	var kill <-chan time.Time
	gone, signalled := "", false
	for {
		select {
		case err := <-ended:
			if gone != "" && h.Run.Lost != "ignore" {
				_ = syscall.Kill(pid, syscall.SIGKILL) // the rest of its process group
				return ExitLockLost
			}
			if group && signalled {
				endGroup(pid)
			}
			return statusOfCommand(err)
		case sig := <-h.quit:
			signalled = true
			_ = syscall.Kill(pid, sig.(syscall.Signal)) // it may have ended already
		case <-kill:
			_ = syscall.Kill(pid, syscall.SIGKILL)
		case gone = <-h.Lost:
			h.Say("lock %s was LOST while the command was running (token %d): %s", h.Run.Name, h.Token, gone)
			switch h.Run.Lost {
			case "kill":
				_ = syscall.Kill(pid, syscall.SIGKILL)
			case "term":
				_ = syscall.Kill(pid, syscall.SIGTERM)
				kill = time.After(lockGrace)
			}
		}
	}
}

// endGroup gives the rest of a signalled job time to end, and then kills it, because it must not outlive the lock.
// group is negative, as for kill(2).
func endGroup(group int) {
	for _, sig := range []syscall.Signal{0, syscall.SIGKILL} {
		for end := time.Now().Add(lockGrace); time.Now().Before(end); time.Sleep(lockGrace / 50) {
			if syscall.Kill(group, sig) != nil {
				return
			}
		}
	}
}

func statusOfCommand(err error) int {
	if err == nil {
		return exit.OK
	}
	e, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return ExitLockExec
	}
	if ws, ok := e.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		return 128 + int(ws.Signal())
	}
	return e.ExitCode()
}

func isTerminal(r io.Reader) bool {
	f, ok := r.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Used handles a `lock` that went through the usual grammar because options preceded it.
func Used(context.Context, *session.Session, *grammar.Target) error {
	return exit.Fail(exit.Incorrect, "options of clmgr cannot be used before lock; usage: %s", lockUsage)
}

// QueryLocks shows who holds what, and who waits.
func QueryLocks(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	list, err := s.Client.Locks(ctx, "")
	if err != nil {
		return err
	}
	locks := list.Locks
	if len(t.Names) > 0 {
		locks = nil
		for _, name := range t.Names {
			found := false
			for _, l := range list.Locks {
				if l.Name == name {
					locks, found = append(locks, l), true
				}
			}
			if !found && s.Form == session.FormText {
				fmt.Fprintf(s.Out, "%s: free\n", name)
			}
		}
	}
	switch s.Form {
	case session.FormJSON:
		if locks == nil {
			locks = []api.Lock{}
		}
		return console.WriteJSON(s.Out, locks)
	case session.FormColon, session.FormXML:
		var records []session.Record
		for _, l := range locks {
			for _, h := range l.Holders {
				records = append(records, lockRecord(s, l.Name, "holder", h))
			}
			for _, h := range l.Waiters {
				records = append(records, lockRecord(s, l.Name, "waiter", h))
			}
		}
		return s.PrintRecords("lock", records)
	}
	for _, l := range locks {
		for _, h := range l.Holders {
			fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%s: held %s by %s on %s, session %s, token %d, since %s%s", l.Name, h.Mode, h.Who, h.Node, h.Session,
				h.Token, lockTime(s, h), silentMark(h))))
		}
		for i, h := range l.Waiters {
			fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%s: number %d in the queue, %s, %s on %s, session %s, since %s%s", l.Name, i+1, h.Mode, h.Who, h.Node, h.Session,
				lockTime(s, h), silentMark(h))))
		}
	}
	return nil
}

func lockTime(s *session.Session, h api.LockShare) string {
	return h.Since.In(s.Env.Location).Format("2006-01-02 15:04:05")
}

func silentMark(h api.LockShare) string {
	if h.Silent {
		return " (no sign of life from " + h.Node + "; the lock is held until the node is certainly down)"
	}
	return ""
}

func lockRecord(s *session.Session, name, part string, h api.LockShare) session.Record {
	silent := "no"
	if h.Silent {
		silent = "yes"
	}
	return session.Record{{"LOCK", name}, {"PART", part}, {"MODE", h.Mode}, {"NODE", h.Node}, {"WHO", h.Who}, {"SESSION", h.Session},
		{"TOKEN", strconv.FormatUint(h.Token, 10)}, {"SINCE", lockTime(s, h)}, {"SILENT", silent}}
}

// ReleaseLock takes a lock away from a session at the operator's request.
func ReleaseLock(ctx context.Context, s *session.Session, t *grammar.Target) error {
	id, ok := s.Take("SESSION")
	if !ok || id == "" {
		return exit.Fail(exit.Missing, "release lock needs SESSION=id; clmgr query lock %s shows it", t.Name())
	}
	if !api.GoodSession(id) {
		return exit.Fail(exit.Incorrect, "SESSION=%.64q: use the 32 hexadecimal digits that clmgr query lock shows", id)
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	reply, err := s.Client.Do(ctx, api.Request{Op: api.OpReleaseLock, Lock: t.Name(), Session: id})
	if err != nil {
		return err
	}
	if reply.Refused != "" {
		return exit.Fail(exit.Failed, "%s", reply.Refused)
	}
	return nil
}
