package cluster

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A ledger is notified of every acquisition and release of a resource as it happens. It independently checks for the
// forbidden cases: two holders at once, a start of a generation that is over, and one generation on two nodes. It knows
// nothing of the agents' state.
type ledger struct {
	began time.Time

	mu       sync.Mutex
	held     map[string]map[string]bool // resource -> machines
	group    map[string]string          // resource -> group
	newest   map[string]uint64          // group -> highest generation that has acquired anything
	taker    map[string]string          // group/generation -> machine
	ended    map[string]bool            // machine/group/generation that has been released, see unpromised
	gen      map[string]uint64          // machine/resource -> generation under which it was acquired
	edited   bool                       // running groups lose and gain resources, so a generation ends only when all are released
	broken   []string
	twice    []string // those of broken that are about two holders
	journal  []string // newest last, bounded, for failure messages
	started  map[string]int
	takings  int
	watching func(format string, args ...any)
}

func newLedger() *ledger {
	return &ledger{began: time.Now(), held: map[string]map[string]bool{}, group: map[string]string{}, newest: map[string]uint64{},
		taker: map[string]string{}, ended: map[string]bool{}, gen: map[string]uint64{}, started: map[string]int{}}
}

// note appends one line to the journal. The lock must be held.
func (l *ledger) note(format string, args ...any) {
	line := fmt.Sprintf("%9.3f ", time.Since(l.began).Seconds()) + fmt.Sprintf(format, args...)
	if l.watching != nil {
		l.watching("%s", line)
	}
	l.journal = append(l.journal, line)
	if len(l.journal) > 400 {
		l.journal = slices.Delete(l.journal, 0, 100)
	}
}

func (l *ledger) say(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.note(format, args...)
}

// rewind notes that a log may now count its generations from an older one. A machine still never starts one again.
func (l *ledger) rewind() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.newest)
	clear(l.taker)
}

func (l *ledger) breach(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	l.note("BROKEN: %s", text)
	l.broken = append(l.broken, text)
}

func (l *ledger) breachTwice(format string, args ...any) {
	l.breach(format, args...)
	l.twice = append(l.twice, l.broken[len(l.broken)-1])
}

func (l *ledger) twoHolders(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.breachTwice(format, args...)
}

// take is called when the machine has acquired the resource, under a generation.
func (l *ledger) take(machine string, r executor.Resource, generation uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.takings++
	l.note("%s takes %s (generation %d)", machine, r.Name, generation)
	if l.held[r.Name] == nil {
		l.held[r.Name] = map[string]bool{}
	}
	l.held[r.Name][machine] = true
	l.group[r.Name] = r.Group
	if n := len(l.held[r.Name]); n > 1 {
		l.breachTwice("P1: %s is held by %d nodes at once: %v", r.Name, n, l.holders(r.Name))
	}
	if generation < l.newest[r.Group] {
		l.breach("P8: %s starts %s at generation %d, and %d has begun already", machine, r.Name, generation, l.newest[r.Group])
	}
	key := fmt.Sprint(r.Group, "/", generation)
	if l.newest[r.Group] < generation {
		l.started[r.Group]++
	}
	l.newest[r.Group] = max(l.newest[r.Group], generation)
	if was := l.taker[key]; was != "" && was != machine {
		l.breach("P2: generation %d of %s has begun on %s and on %s", generation, r.Group, was, machine)
	}
	l.taker[key] = machine
	if l.ended[machine+" "+key] {
		l.breach("A7: %s starts %s again at generation %d, which it has given up", machine, r.Group, generation)
	}
	l.gen[machine+" "+r.Name] = generation
}

// found records that a boot has activated the resource by itself.
func (l *ledger) found(machine string, r executor.Resource) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.note("the boot of %s activates %s", machine, r.Name)
	l.held[r.Name][machine] = true
	if n := len(l.held[r.Name]); n > 1 {
		l.breachTwice("P1: %s is held by %d nodes at once: %v", r.Name, n, l.holders(r.Name))
	}
}

// keeps reports whether the machine holds any other resource of the same group.
func (l *ledger) keeps(machine string, r executor.Resource) bool {
	for name, at := range l.held {
		if name != r.Name && l.group[name] == r.Group && at[machine] {
			return true
		}
	}
	return false
}

func (l *ledger) give(machine string, r executor.Resource) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held[r.Name][machine] {
		l.note("%s gives up %s", machine, r.Name)
		if !l.edited || !l.keeps(machine, r) {
			l.ended[fmt.Sprint(machine, " ", r.Group, "/", l.gen[machine+" "+r.Name])] = true
		}
	}
	delete(l.held[r.Name], machine)
}

// vanished records that a resource has ended by itself, which ends no generation.
func (l *ledger) vanished(machine, resource string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.note("%s has vanished on %s", resource, machine)
	delete(l.held[resource], machine)
}

// unpromised is called when a daemon starts on a machine, with the tombstones on its disk. If the previous daemon was
// killed during a release, before it wrote that promise, no node has been told, so that generation may continue here.
func (l *ledger) unpromised(machine string, tombstones map[string]uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for resource, group := range l.group {
		if gen := l.gen[machine+" "+resource]; gen > tombstones[group] {
			delete(l.ended, fmt.Sprint(machine, " ", group, "/", gen))
		}
	}
}

// gone records that everything on the machine has stopped.
func (l *ledger) gone(machine, why string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.note("%s is gone: %s", machine, why)
	for _, m := range l.held {
		delete(m, machine)
	}
}

// holders must be called with the lock held.
func (l *ledger) holders(resource string) []string {
	var out []string
	for m := range l.held[resource] {
		out = append(out, m)
	}
	slices.Sort(out)
	return out
}

// holding lists the resources that the machine holds.
func (l *ledger) holding(machine string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []string
	for r, m := range l.held {
		if m[machine] {
			out = append(out, r)
		}
	}
	slices.Sort(out)
	return out
}

// server returns the machine that holds all resources of the group, or "" if there is none.
func (l *ledger) server(resources []string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	who := ""
	for i, r := range resources {
		h := l.holders(r)
		if len(h) != 1 || i > 0 && h[0] != who {
			return ""
		}
		who = h[0]
	}
	return who
}

// starts returns how many generations of the group have started.
func (l *ledger) starts(group string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.started[group]
}

func (l *ledger) verdict() (broken, journal []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.broken), slices.Clone(l.journal)
}

// news returns the breaches since its last call, and apart from them those about two holders.
func (l *ledger) news() (broken, twice []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	broken, twice = slices.DeleteFunc(l.broken, func(b string) bool { return slices.Contains(l.twice, b) }), l.twice
	l.broken, l.twice = nil, nil
	return broken, twice
}
