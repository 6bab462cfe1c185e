package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// keptArgs is how many arguments of a process are looked at.
const keptArgs = 6

// A process is one line of the process table.
type process struct {
	pid     int
	comm    string // as the kernel keeps it, cut after 15 bytes on Linux
	argv0   string
	args    []string // the first few after it
	uid     int
	started uint64 // in ticks, to tell the older from the younger
	claim   Claim  // set on processes found by match
}

// watchProcesses waits, event-driven, for the death of a process that the monitor requires. Missing processes are
// ignored until all have been seen once or until patience has passed, whichever comes first.
//
// A process cannot replace a dead one that had a stronger claim, because it may be an unrelated process with the same
// name.
func watchProcesses(ctx context.Context, c Config, m *cluster.ApplicationMonitor, patience time.Time, report func(Kind, string)) {
	if m.WatchesStart() {
		watchOwn(ctx, c, m, patience, report)
		return
	}
	starting, up := iostall.WithTimeout(ctx, time.Until(patience))
	defer up()
	well, ended, least := false, "", Older
	for {
		needed, missing, _ := match(ctx, c, m, least)
		switch {
		case missing == "":
			if !well {
				well = true
				up()
				if m.PIDFile == "" { // a file says by itself which process it is now
					least = slices.MinFunc(needed, func(a, b process) int { return cmp.Compare(a.claim, b.claim) }).claim
				}
				report(seenWell, fmt.Sprintf("monitor %s: %s", m.Name, describe(needed)))
			}
			dead, err := awaitDeath(ctx, needed)
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				ended = err.Error()
			} else {
				ended = fmt.Sprintf("process %d (%s) ended", dead.pid, dead.comm)
			}
		case well:
			report(Died, fmt.Sprintf("monitor %s: %s: %s", m.Name, ended, missing))
			return
		case over(starting):
			report(Died, fmt.Sprintf("monitor %s: %s", m.Name, missing))
			return
		default:
			if sleep.For(ctx, on().scanPause()) != nil {
				return
			}
		}
	}
}

func probeProcesses(ctx context.Context, c Config, m *cluster.ApplicationMonitor) (State, string) {
	if m.WatchesStart() {
		return StateUnknown, "" // the caller also knows the application's own processes
	}
	needed, missing, unknown := match(ctx, c, m, Older)
	if missing != "" {
		if unknown {
			return StateUnknown, fmt.Sprintf("monitor %s: %s", m.Name, missing)
		}
		return StateStopped, fmt.Sprintf("monitor %s: %s", m.Name, missing)
	}
	if unknown {
		return StateUnknown, fmt.Sprintf("monitor %s: %s, but perhaps not as user %s: %v", m.Name, describe(needed), m.Owner, users.ErrSilent)
	}
	return StateRunning, fmt.Sprintf("monitor %s: %s", m.Name, describe(needed))
}

const unreadable = "the process table cannot be read"

// match finds just as many processes as the monitor requires, or describes what is missing. Processes with a claim
// weaker than least do not belong to the application. unknown means that the process table cannot be read, or
// that the processes were found without regard to their owner, because a silent directory must not fail an application.
func match(ctx context.Context, c Config, m *cluster.ApplicationMonitor, least Claim) (needed []process, missing string, unknown bool) {
	uid, err := ownerOf(ctx, m.Owner)
	anyOwner := errors.Is(err, users.ErrSilent)
	if err != nil && !anyOwner {
		return nil, err.Error(), false
	}
	whose := func(p process) Claim {
		if c.Whose == nil {
			return Own
		}
		return c.Whose(ctx, p.pid, p.started)
	}
	if m.PIDFile != "" {
		needed, missing = matchFile(m, uid, whose)
		return needed, missing, anyOwner && missing == ""
	}
	all, err := processTable()
	if err != nil {
		return nil, fmt.Sprintf("%s: %v", unreadable, err), true
	}
	needed, missing = matchNames(m, uid, all, whose, least)
	return needed, missing, anyOwner && missing == ""
}

// matchNames is like match, but searches the given table. It prefers the application's own processes, and then the
// oldest.
func matchNames(m *cluster.ApplicationMonitor, uid int, all []process, whose func(process) Claim, least Claim) (needed []process, missing string) {
	want := max(m.InstanceCount, 1)
	if len(m.Processes) > 1 {
		want = 1
	}
	for _, name := range m.Processes {
		var found []process
		foreign := 0
		for _, p := range all {
			if !p.is(name) || uid >= 0 && p.uid != uid {
				continue
			}
			if p.claim = whose(p); p.claim < least {
				foreign++
				continue
			}
			found = append(found, p)
		}
		if len(found) < want {
			missing := fmt.Sprintf("%d of %d processes %s%s are running", len(found), want, name, ofOwner(m))
			if foreign > 0 {
				missing += fmt.Sprintf(" (%d more with that name do not belong to the application)", foreign)
			}
			return nil, missing
		}
		slices.SortFunc(found, func(a, b process) int {
			return cmp.Or(-cmp.Compare(a.claim, b.claim), cmp.Compare(a.started, b.started), cmp.Compare(a.pid, b.pid))
		})
		needed = append(needed, found[:want]...)
	}
	if len(m.Processes) == 0 {
		return nil, "the monitor needs process names or a pid file"
	}
	return needed, ""
}

// matchFile finds the process named in the PID file. If the monitor also names processes, it must be one of them. The
// file may be stale: left over from a crash, or brought along with the group's file system from another node, where the
// PID belonged to the application.
func matchFile(m *cluster.ApplicationMonitor, uid int, whose func(process) Claim) (needed []process, missing string) {
	pid, err := readPIDFile(m.PIDFile)
	if err != nil {
		return nil, err.Error()
	}
	p, ok := processOf(pid)
	if !ok {
		return nil, fmt.Sprintf("process %d of %s is not running", pid, m.PIDFile)
	}
	if uid >= 0 && p.uid != uid {
		return nil, fmt.Sprintf("process %d of %s does not belong to %s", pid, m.PIDFile, m.Owner)
	}
	if len(m.Processes) > 0 && !slices.ContainsFunc(m.Processes, p.is) {
		return nil, fmt.Sprintf("process %d of %s is %s instead of %s", pid, m.PIDFile, p.comm, strings.Join(m.Processes, " or "))
	}
	if p.claim = whose(p); p.claim == Foreign || p.claim == Older && !on().ofThisBoot(m.PIDFile) {
		return nil, fmt.Sprintf("process %d (%s) does not belong to the application because %s is an old file", pid, p.comm, m.PIDFile)
	}
	return []process{p}, ""
}

// readPIDFile never quotes the content, because the application's user chooses the file and everybody reads messages.
func readPIDFile(path string) (int, error) {
	f, err := safepath.OpenRegular(path)
	if errors.Is(err, os.ErrNotExist) {
		return 0, fmt.Errorf("the pid file %s does not exist", path)
	}
	if err != nil {
		return 0, fmt.Errorf("read the pid file: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, 256))
	if err != nil {
		return 0, fmt.Errorf("read the pid file %s: %w", path, err)
	}
	first, _, _ := strings.Cut(strings.TrimSpace(string(text)), "\n") // postmaster.pid has more lines
	pid, err := strconv.Atoi(strings.TrimSpace(first))
	if err != nil || pid < 1 {
		return 0, fmt.Errorf("the pid file %s has no process number", path)
	}
	return pid, nil
}

// is reports whether the process has the name, according to `ps -e -o comm` or its argv[0]. A script goes by its file
// name, although its argv[0] names the interpreter.
func (p process) is(name string) bool {
	path, base := strings.Contains(name, "/"), filepath.Base(name)
	if p.argv0 == name || !path && p.argv0 != "" && filepath.Base(p.argv0) == base {
		return true
	}
	if script := p.script(); script != "" && (script == name || !path && filepath.Base(script) == base) {
		return true
	}
	return !path && (p.comm == name || len(p.comm) == on().commLength() && strings.HasPrefix(name, p.comm) && p.argv0 == "")
}

// interpreters are the programs that run scripts. Everything after their first non-option argument belongs to the
// script. The name may have a version suffix (python3.11).
var interpreters = []string{"sh", "bash", "dash", "ash", "ksh", "mksh", "zsh", "csh", "tcsh", "perl", "python", "ruby", "php", "node", "lua", "tclsh", "expect"}

// script returns the file that an interpreter runs, or "".
func (p process) script() string {
	name := strings.TrimLeft(strings.TrimRight(filepath.Base(p.argv0), "0123456789.-"), "-")
	if !slices.Contains(interpreters, name) {
		return ""
	}
	for _, a := range p.args {
		if !strings.HasPrefix(a, "-") {
			return a
		}
		if a == "-c" || a == "-e" { // a command, not a file
			return ""
		}
	}
	return ""
}

// directory is replaced in tests.
var directory interface {
	ID(ctx context.Context, kind users.Kind, name string) (int, error)
} = users.System

// ownerOf returns the user id that the processes must have, or -1.
func ownerOf(ctx context.Context, owner string) (int, error) {
	if owner == "" {
		return -1, nil
	}
	uid, err := directory.ID(ctx, users.User, owner)
	switch {
	case errors.Is(err, users.ErrNotFound):
		return -1, fmt.Errorf("user %s, the owner of the processes, does not exist on this node; try: %s", owner, users.Command(users.User, owner))
	case err != nil:
		return -1, fmt.Errorf("the owner of the processes is unknown: %w", err)
	}
	return uid, nil
}

func ofOwner(m *cluster.ApplicationMonitor) string {
	if m.Owner == "" {
		return ""
	}
	return " of user " + m.Owner
}

func describe(list []process) string {
	var out []string
	for i, p := range list {
		if i == 8 {
			out = append(out, fmt.Sprintf("and %d more", len(list)-i))
			break
		}
		out = append(out, fmt.Sprintf("process %d (%s) is running", p.pid, p.comm))
	}
	return strings.Join(out, ", ")
}
