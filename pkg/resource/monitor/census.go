package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

// Reading every process is too costly to repeat for as long as one is missing. So a census reads the new processes, and
// only some of the others, in case they have taken another name. That is most likely soon after their start.
const (
	rereadsPerSecond = 20
	settledAfter     = 2 * time.Minute
)

// A Census finds processes by name for any number of callers, who share its reads of the process table. The zero value
// is ready, and safe for concurrent use.
type Census struct {
	mu      sync.Mutex
	readAt  time.Time // when the last read began
	wholeAt time.Time // when the last read of all processes began
	sureAt  time.Time // when the last read of all processes began that a second read has confirmed
	entries map[int]*entry
	byName  map[string]map[int]*entry
}

// An entry is what the census knows of one PID.
type entry struct {
	process            // only pid is set for a zombie
	seen, read, listed time.Time
}

// A lister is a system that can list the PIDs much faster than the processes.
type lister interface{ pids() ([]int, error) }

// A Search asks for one process of each name. The names follow the rules of a process monitor.
type Search struct {
	Names []string
	Owner string // any, if empty
	// Since is how recent the answer must be.
	Since time.Time
	// Thorough makes "missing" certain. Otherwise an old process that has just taken the name may be found later.
	Thorough bool
}

// A Presence is the result of a search.
type Presence struct {
	// Missing says what is missing, or is empty.
	Missing string
	// AwaitEnd is set if nothing is missing. It returns nil as soon as one of the processes found has ended. These are
	// the oldest of their names, so workers may come and go.
	AwaitEnd func(ctx context.Context) error
}

// Find searches for processes. An error means that it is unknown whether they run.
func (c *Census) Find(s Search) (Presence, error) {
	uid, err := ownerOf(context.Background(), s.Owner) // before the lock, so that a slow directory delays no other search
	if errors.Is(err, users.ErrSilent) {
		return Presence{}, err
	} else if err != nil {
		return Presence{Missing: err.Error()}, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil || c.readAt.Before(s.Since) {
		if err := c.read(c.entries == nil); err != nil {
			return Presence{}, err
		}
	}
	p := c.search(s, uid)
	if p.Missing == "" || !s.Thorough || !c.sureAt.Before(s.Since) {
		return p, nil
	}
	if c.wholeAt.Before(s.Since) {
		if err := c.read(true); err != nil {
			return Presence{}, err
		}
	}
	// One read misses a process that forks and exits while the table is being read, as a daemon does at its start.
	began := c.wholeAt
	if err := c.read(false); err != nil {
		return Presence{}, err
	}
	c.sureAt = began
	return c.search(s, uid), nil
}

// PIDs lists the processes of these names, as they were at a time or later.
func (c *Census) PIDs(names []string, since time.Time) ([]int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil || c.readAt.Before(since) {
		if err := c.read(c.entries == nil); err != nil {
			return nil, err
		}
	}
	var out []int
	for _, name := range names {
		for _, e := range c.named(name) {
			out = append(out, e.pid)
		}
	}
	return out, nil
}

func (c *Census) search(s Search, uid int) Presence {
	m := &cluster.ApplicationMonitor{Owner: s.Owner}
	var needed []process
	for _, name := range s.Names {
		p, ok := c.oldest(name, uid)
		if !ok {
			return Presence{Missing: fmt.Sprintf("process %s%s is not running", name, ofOwner(m))}
		}
		needed = append(needed, p)
	}
	return Presence{AwaitEnd: func(ctx context.Context) error {
		_, err := awaitDeath(ctx, needed)
		return err
	}}
}

// named returns the processes of a name. Some may appear twice.
func (c *Census) named(name string) (found []*entry) {
	for _, key := range []string{filepath.Base(name), name[:min(len(name), on().commLength())]} {
		for _, e := range c.byName[key] {
			if e.is(name) {
				found = append(found, e)
			}
		}
	}
	return found
}

// oldest returns the oldest living process of that name and user. A negative uid stands for any user.
func (c *Census) oldest(name string, uid int) (process, bool) {
	fits := func(e *entry) bool { return e.is(name) && (uid < 0 || e.uid == uid) }
	found := slices.DeleteFunc(c.named(name), func(e *entry) bool { return !fits(e) })
	slices.SortFunc(found, func(a, b *entry) int { return cmp.Or(cmp.Compare(a.started, b.started), cmp.Compare(a.pid, b.pid)) })
	for _, e := range found {
		if e.read.Before(c.readAt) {
			c.reread(e)
		}
		if fits(e) {
			return e.process, true
		}
	}
	return process{}, false
}

// read brings the census up to date. If whole is set, it reads every process.
func (c *Census) read(whole bool) error {
	now := time.Now()
	var pids []int
	var table []process
	var err error
	if l, ok := on().(lister); ok && !whole {
		pids, err = l.pids()
	} else {
		whole = true
		table, err = processTable()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", unreadable, err)
	}
	if c.entries == nil {
		c.entries, c.byName = map[int]*entry{}, map[string]map[int]*entry{}
	}
	budget := int(min(now.Sub(c.readAt), time.Hour).Seconds()*rereadsPerSecond) + 1
	c.readAt = now
	if whole || budget >= len(pids) {
		c.wholeAt = now
	}
	for _, p := range table {
		c.set(c.list(p.pid), p)
	}
	old := make([]*entry, 0, len(pids))
	for _, pid := range pids {
		if e := c.list(pid); e.read.IsZero() {
			c.reread(e)
		} else {
			old = append(old, e)
		}
	}
	for _, e := range mostOverdue(old, now, budget) {
		c.reread(e)
	}
	for pid, e := range c.entries {
		if e.listed.Before(now) {
			c.set(e, process{pid: pid})
			delete(c.entries, pid)
		}
	}
	return nil
}

// mostOverdue returns the n entries that have gone unread for the largest part of their lives.
func mostOverdue(all []*entry, now time.Time, n int) []*entry {
	if len(all) <= n {
		return all
	}
	type ranked struct {
		*entry
		overdue float64
	}
	list := make([]ranked, len(all))
	for i, e := range all {
		list[i] = ranked{e, float64(now.Sub(e.read)) / float64(min(now.Sub(e.seen), settledAfter)+1)}
	}
	slices.SortFunc(list, func(a, b ranked) int {
		if a.overdue != b.overdue {
			return cmp.Compare(b.overdue, a.overdue)
		}
		return b.seen.Compare(a.seen)
	})
	for i := range n {
		all[i] = list[i].entry
	}
	return all[:n]
}

// list notes that the current read has met the PID.
func (c *Census) list(pid int) *entry {
	e := c.entries[pid]
	if e == nil {
		e = &entry{pid: pid, seen: c.readAt}
		c.entries[pid] = e
	}
	e.listed = c.readAt
	return e
}

func (c *Census) reread(e *entry) {
	p, _ := processOf(e.pid)
	p.pid = e.pid
	c.set(e, p)
}

// set stores what was read of a process, under each name that it may go by.
func (c *Census) set(e *entry, p process) {
	before, after := e.keys(), p.keys()
	e.process, e.read = p, c.readAt
	if before == after {
		return
	}
	for _, key := range before {
		if delete(c.byName[key], e.pid); len(c.byName[key]) == 0 {
			delete(c.byName, key)
		}
	}
	for _, key := range after {
		if key == "" {
			continue
		}
		if c.byName[key] == nil {
			c.byName[key] = map[int]*entry{}
		}
		c.byName[key][e.pid] = e
	}
}

// keys returns the last elements of the names for which is may be true. Some may be empty.
func (p process) keys() [3]string {
	keys := [3]string{p.comm}
	if p.argv0 != "" {
		keys[1] = filepath.Base(p.argv0)
	}
	if script := p.script(); script != "" {
		keys[2] = filepath.Base(script)
	}
	return keys
}
