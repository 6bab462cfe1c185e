package executor

import (
	"fmt"
	"hash/fnv"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// An application that somebody has started by hand has none of our markers. It is recognised by fingerprints of the
// user, program and arguments of the processes that our own start left. They are not plain text, because an argument
// may be a password.

// maxPrograms caps the programs recorded for one start. An application with more processes has many of each kind.
const maxPrograms = 16

// A listed process is a living one in the process table.
type listed struct {
	pid, parent int
	started     uint64 // in Ticks
	user        string
	line        string // the arguments, with a NUL after each
}

func (p listed) args() []string { return strings.Split(strings.TrimSuffix(p.line, "\x00"), "\x00") }

// fingerprint is empty for a shell without arguments, because an administrator's shell looks the same.
func (p listed) fingerprint() string {
	if args := p.args(); p.line == "" || len(args) == 1 && isShell(args[0]) {
		return ""
	}
	h := fnv.New64a()
	fmt.Fprintf(h, "%s|%s", p.user, p.line)
	return fmt.Sprintf("%016x", h.Sum64())
}

func isShell(program string) bool {
	name := strings.TrimRight(strings.TrimPrefix(filepath.Base(program), "-"), "0123456789")
	return slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "mksh", "zsh", "csh", "tcsh", "bsh"}, name)
}

// runs reports whether the process is this command, or a shell that runs it. An editor that has the script open is not.
func (p listed) runs(script string, args []string) bool {
	words := p.args()
	if len(words) > 1 && isShell(words[0]) && filepath.Base(words[0]) != filepath.Base(script) {
		for words = words[1:]; len(words) > 1 && strings.HasPrefix(words[0], "-"); {
			words = words[1:]
		}
	}
	named := words[0] == script || !filepath.IsAbs(words[0]) && filepath.Base(words[0]) == filepath.Base(script)
	return named && strings.Join(words[1:], " ") == strings.Join(args, " ")
}

// becomesProgram is the longest that a start waits for its background processes to execute their programs.
const becomesProgram = 50 * time.Millisecond

// Programs returns the fingerprints of the scope's first processes. Commands that one of its scripts happens to be
// running (sleep 5) are irrelevant.
//
// A process that a script starts in the background is briefly still the script's shell, until it executes its program.
// Programs waits for that, but not for long, because it may be meant to stay a shell.
func (r *Runner) Programs(s Scope, script string) []string {
	own := r.own(s)
	isScript := func(p listed) bool { return slices.Contains(p.args(), script) }
	for end := time.Now().Add(becomesProgram); time.Now().Before(end) && slices.ContainsFunc(own, isScript); {
		time.Sleep(time.Millisecond)
		own = r.own(s)
	}
	var out []string
	for _, p := range own {
		if slices.ContainsFunc(own, func(parent listed) bool { return parent.pid == p.parent }) {
			continue
		}
		if f := p.fingerprint(); f != "" && !slices.Contains(out, f) && len(out) < maxPrograms {
			out = append(out, f)
		}
	}
	return out
}

func (r *Runner) own(s Scope) []listed { return r.ownWithin(s, 0) }

func (r *Runner) ownWithin(s Scope, age time.Duration) []listed {
	pids, _ := r.members(search{prefix: r.markerPrefix(s, keptPlace), age: age}, r.scopeCgroups(s))
	if len(pids) == 0 {
		return nil
	}
	own, _ := on().table(pids)
	return own
}

// strays returns the processes of a table that were started since then, fit, and belong to no application or command.
func (r *Runner) strays(s Scope, table []listed, since uint64, fits func(listed) bool) []listed {
	return slices.DeleteFunc(slices.Clone(table), func(p listed) bool {
		return p.pid == 1 || p.pid == os.Getpid() || p.started < since || p.line == "" || !fits(p) || r.OwnerOf(s, p.pid) != Nobody
	})
}

// daemonOf matches a process that runs one of the programs, and for which no parent waits.
func daemonOf(programs []string) func(listed) bool {
	return func(p listed) bool { return slices.Contains(programs, p.fingerprint()) && on().abandoned(p.parent) }
}

// Reclaim finds an application that was stopped and restarted by hand after since (in Ticks), and adopts its processes
// and their descendants into the scope. It returns the first processes. One that has run beside the application is
// left alone, unless Twins has reported it. So is one that is astray.
func (r *Runner) Reclaim(s Scope, programs []string, known []Likeness, since uint64) (pids []int) {
	if len(programs) == 0 {
		return nil
	}
	table, _ := on().table(nil)
	found := slices.DeleteFunc(r.strays(s, table, since, daemonOf(programs)), func(p listed) bool { return astray(p, table, known) })
	r.vigils.with(s, func(v *vigil) {
		found = slices.DeleteFunc(found, func(p listed) bool { return p.ranBeside(v.seen) && !slices.Contains(v.twins, p.pid) })
	})
	if len(found) == 0 || on().adopt(r, s, withDescendants(found, table)) == 0 {
		return nil
	}
	for _, p := range found {
		pids = append(pids, p.pid)
	}
	return pids
}

// Twins lists the daemons, started since then, that run one of the programs beside a process of the scope that runs it
// too. Workers are not among them, because they inherit the scope's markers. Nor is what ran beside the instance
// before.
func (r *Runner) Twins(s Scope, programs []string, since uint64) []int {
	if len(programs) == 0 || len(r.adopted.of(scopePath(s))) > 0 { // these have no marker to hand down
		return nil
	}
	table, _ := on().table(nil)
	found := r.strays(s, table, since, daemonOf(programs))
	r.vigils.with(s, func(v *vigil) {
		found = slices.DeleteFunc(found, func(p listed) bool { return p.ranBeside(v.earlier) })
	})
	if len(found) == 0 {
		return nil
	}
	var pids []int
	own := r.own(s)
	for _, p := range found {
		if slices.ContainsFunc(own, func(o listed) bool { return o.fingerprint() == p.fingerprint() }) {
			pids = append(pids, p.pid)
		}
	}
	if len(pids) > 0 {
		r.vigils.with(s, func(v *vigil) { v.twins = slices.Clone(pids) })
	}
	return pids
}

// RunByHand reports whether somebody else has been running the command for less than the limit.
func (r *Runner) RunByHand(s Scope, script string, args []string, limit time.Duration) bool {
	table, _ := on().table(nil)
	return len(r.strays(s, table, TicksAgo(limit), func(p listed) bool { return p.runs(script, args) })) > 0
}

// Newcomer reports whether a process has appeared since then that could be the application: any daemon without an
// owner, or one of the programs below whatever parent.
func (r *Runner) Newcomer(s Scope, programs []string, since uint64) bool {
	table, err := on().table(nil)
	return err != nil || len(r.strays(s, table, since, func(p listed) bool {
		return on().abandoned(p.parent) || slices.Contains(programs, p.fingerprint())
	})) > 0
}

// Heirless reports whether nothing runs that a start between these Ticks may have handed to a supervisor. Any process
// without an owner that is of that age may be such an heir, unless strangers explain the matter: older processes that
// run the programs, while no younger one does.
func (r *Runner) Heirless(s Scope, programs []string, began, ended uint64) (heirless bool, strangers []int) {
	table, err := on().table(nil)
	if err != nil {
		return false, nil
	}
	runsIt := func(p listed) bool { return slices.Contains(programs, p.fingerprint()) }
	if len(r.strays(s, table, began, runsIt)) > 0 {
		return false, nil
	}
	for _, p := range r.strays(s, table, 0, runsIt) {
		if len(strangers) < maxPrograms {
			strangers = append(strangers, p.pid)
		}
	}
	ofThatAge := func(p listed) bool { return p.started <= ended && p.parent != os.Getpid() }
	return len(strangers) > 0 || len(r.strays(s, table, began, ofThatAge)) == 0, strangers
}

// TicksAgo returns what Ticks was that long ago, or 0.
func TicksAgo(d time.Duration) uint64 {
	now := Ticks()
	return now - min(now, uint64(max(d, 0)/(10*time.Millisecond))) //nolint:gosec // not negative
}

func withDescendants(roots, table []listed) []listed {
	children, all := map[int][]listed{}, map[int]listed{}
	for _, p := range table {
		children[p.parent] = append(children[p.parent], p)
	}
	for todo := slices.Clone(roots); len(todo) > 0; todo = todo[1:] {
		if _, seen := all[todo[0].pid]; !seen {
			all[todo[0].pid] = todo[0]
			todo = append(todo, children[todo[0].pid]...)
		}
	}
	return slices.Collect(maps.Values(all))
}

// adoptions lists the adopted processes by the path of their scope, on a system that cannot mark a running process. A
// later daemon finds them again by their fingerprints. It is safe for concurrent use.
type adoptions struct {
	mu   sync.Mutex
	list map[string][]listed
}

func (a *adoptions) of(key string) []listed {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.list[key]
}

func (a *adoptions) set(key string, processes []listed) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.list == nil {
		a.list = map[string][]listed{}
	}
	a.list[key] = processes
}

// scopeOf returns the path of the scope that has adopted the process, or "".
func (a *adoptions) scopeOf(pid int) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for key, list := range a.list {
		if slices.ContainsFunc(list, func(p listed) bool { return p.pid == pid }) {
			return key
		}
	}
	return ""
}

// living lists a scope's adopted processes. It forgets those that have ended, and adds new descendants.
func (a *adoptions) living(key string) ([]int, error) {
	if len(a.of(key)) == 0 {
		return nil, nil
	}
	a.mu.Lock() // a table that is older than an adoption would undo it
	defer a.mu.Unlock()
	table, err := on().table(nil)
	if err != nil {
		return nil, err
	}
	started := map[int]uint64{}
	for _, p := range a.list[key] {
		started[p.pid] = p.started
	}
	// A PID may have been reused. The age that ps shows is accurate only to a second.
	left := slices.DeleteFunc(slices.Clone(table), func(p listed) bool {
		was, ok := started[p.pid]
		return !ok || max(was, p.started)-min(was, p.started) > 200
	})
	a.list[key] = withDescendants(left, table)
	var pids []int
	for _, p := range a.list[key] {
		pids = append(pids, p.pid)
	}
	return pids, nil
}
