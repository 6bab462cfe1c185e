package groups

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/resources"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/stall"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// What a group has acquired may go away again while the group runs: systemd-networkd, NetworkManager and DHCP clients remove addresses that
// they did not make, somebody unmounts a file system, the kernel makes one read-only. So everything that the groups here have, and this
// node's persistent addresses, is looked at as long as it must be here. The system tells of changes of addresses and mounts, and then they
// are looked at once; everything is looked at now and then, because not all changes are told, and on AIX none is. Applications and volume
// groups have watchers of their own.
//
// The same look finds what must not be here: an address or a mount of a group that another node has. And it asks the network now and then
// whether a stranger answers for an address of ours. Package readiness finds the applications that must not be here.
//
// The watcher only looks, in a goroutine of its own: what is done about a finding is decided by the loop (restore.go).

const (
	lookEvery = 20 * time.Second       // between looks at everything
	lookAgain = 500 * time.Millisecond // while something is wrong; it doubles up to lookEvery
	rareLooks = 3                      // each so-manieth look at everything is one at what other nodes have, and at strangers
)

// A condition is what is wrong with a resource.
type condition int

const (
	IsGone     condition = iota // it must be here, and was seen not to be
	isUnusable                  // it is here, and of no use on this node
	isOdd                       // it is here, and not as it should be: that is shown, and nothing is done
	isForeign                   // it is here, and another node has its group
	IsTaken                     // a stranger on the network answers for the address, too
)

// Word is how the status calls it.
func (c condition) Word() string {
	switch c {
	case IsGone:
		return "stopped"
	case isUnusable, isOdd:
		return "degraded"
	}
	return "running"
}

// A Finding is something that is wrong with a resource.
type Finding struct {
	R    executor.Resource
	Is   condition
	Why  string
	seen lease.Instant // when the look began
}

// key names the resource among all of this node.
func (f *Finding) key() string { return lookKey(f.R) }

func lookKey(r executor.Resource) string {
	return strings.Join([]string{r.Group, string(r.Kind), r.Name}, "/")
}

// A ResourceBoard carries what the newest look found from the watcher to the loop, and lets others ask for another look.
type ResourceBoard struct {
	mu    sync.Mutex
	list  []Finding
	turn  uint64                 // raised when the list has changed in more than its times
	again chan struct{}          // wakes the watcher; nil before it runs
	kinds map[executor.Kind]bool // at what it is to look then
	done  []restored             // what became of work on findings

	// Of the loop alone.
	taken uint64
	books map[string]*lossRecord
	told  map[string]bool
}

func (b *ResourceBoard) open() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.again, b.kinds = make(chan struct{}, 1), map[executor.Kind]bool{}
	return b.again
}

// Wake lets the watcher look at resources of these kinds now. Any goroutine.
func (b *ResourceBoard) Wake(kinds ...executor.Kind) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.again == nil {
		return
	}
	for _, k := range kinds {
		b.kinds[k] = true
	}
	select {
	case b.again <- struct{}{}:
	default:
	}
}

func (b *ResourceBoard) asked() map[executor.Kind]bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	kinds := b.kinds
	b.kinds = map[executor.Kind]bool{}
	return kinds
}

// show replaces the list, and reports whether it says something new.
func (b *ResourceBoard) show(list []Finding) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	fresh := !slices.EqualFunc(b.list, list, func(x, y Finding) bool { return x.key() == y.key() && x.Is == y.Is && x.Why == y.Why })
	if b.list = list; fresh {
		b.turn++
	}
	return fresh
}

// Newest is what the last look found, and its number.
func (b *ResourceBoard) Newest() ([]Finding, uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.list, b.turn
}

// Losses are what is wrong with resources that run here, and what was done about it. The loop alone uses them, except where the methods say
// otherwise.
type Losses struct {
	*member.Member
	needs  *Needs
	groups *Groups
	found  ResourceBoard
}

// LookAgain has resources of these kinds looked at now. Any goroutine.
func (l *Losses) LookAgain(kinds ...executor.Kind) { l.found.Wake(kinds...) }

// FoundRunning lets the node's own rule stop an application that runs here although another node has its group. Any goroutine.
func (l *Losses) FoundRunning(r executor.Resource, detail string, seen lease.Instant) {
	l.OnLoop(func() {
		g := l.groups.Get(r.Group)
		if l.seeForeign(l.View(), Finding{R: r, Is: isForeign, Why: detail, seen: seen}, l.Now()); g.SeenAt == 0 {
			g.sentence = detail // for the event
		}
	})
}

// Found is what the newest look found wrong. Any goroutine.
func (l *Losses) Found() []Finding {
	list, _ := l.found.Newest()
	return list
}

// A resourceWatcher looks.
type resourceWatcher struct {
	m     *Losses
	known map[string]Finding // by key
	had   map[string]bool    // persistent addresses that were seen here
	doubt map[string]bool    // the last look found something that one look does not prove
}

// watch looks until the context ends.
func (l *Losses) watch(ctx context.Context) {
	w := resourceWatcher{m: l, known: map[string]Finding{}, had: map[string]bool{}, doubt: map[string]bool{}}
	again := l.found.open()
	l.Go(func(context.Context) { w.hearChanges(ctx, executor.KindFileSystem, executor.KindAllFileSystems) })
	l.Go(func(context.Context) { w.hearChanges(ctx, executor.KindNFSExport) })
	timer := time.NewTimer(lookEvery)
	defer timer.Stop()
	pause, turn := lookEvery, 0
	for {
		var kinds map[executor.Kind]bool
		select {
		case <-ctx.Done():
			return
		case <-again:
			kinds = l.found.asked()
		case <-timer.C:
			turn++
		}
		w.look(ctx, l.View(), kinds, kinds == nil && turn%rareLooks == 0)
		list := w.findings()
		fresh := l.found.show(list)
		switch {
		case fresh, kinds != nil && len(list) > 0, len(w.doubt) > 0:
			pause = lookAgain
		case len(list) > 0:
			pause = min(2*pause, lookEvery)
		default:
			pause = lookEvery
		}
		if fresh || len(list) > 0 {
			l.OnLoop(func() {})
		}
		timer.Reset(pause)
	}
}

// hearChanges lets the watcher look when the system tells of a change; the others are kinds that change with it.
func (w *resourceWatcher) hearChanges(ctx context.Context, kind executor.Kind, others ...executor.Kind) {
	a, ok := w.m.needs.Executors[kind].(executor.Alarm)
	if !ok {
		return
	}
	changes, err := a.Changes(ctx)
	if err != nil {
		w.m.Log().Debug("the system does not report changes, so resources are only checked from time to time", "kind", kind, "why", err)
		return
	}
	for range changes {
		w.m.found.Wake(append(others, kind)...)
	}
}

// A sight is one resource to look at.
type sight struct {
	r       executor.Resource
	foreign bool // another node has its group
	rare    bool // it is looked at for strangers
}

// look brings what is known up to date: of these kinds, or of all (nil), and of strangers and what others have (rare).
func (w *resourceWatcher) look(ctx context.Context, view *state.State, kinds map[executor.Kind]bool, rare bool) {
	here, elsewhere := w.expected(view)
	var list []sight
	still := map[string]bool{}
	for _, r := range here {
		still[lookKey(r)] = true
		if kinds == nil || kinds[r.Kind] {
			list = append(list, sight{r: w.m.needs.Worker.WithFailed(r), rare: rare})
		}
	}
	for _, r := range elsewhere {
		still[lookKey(r)] = true
		if _, found := w.known[lookKey(r)]; kinds[r.Kind] || kinds == nil && (rare || found) {
			list = append(list, sight{r: r, foreign: true})
		}
	}
	gone := func(key string) bool { return !still[key] }
	maps.DeleteFunc(w.known, func(key string, _ Finding) bool { return gone(key) })
	maps.DeleteFunc(w.doubt, func(key string, _ bool) bool { return gone(key) })
	began := w.m.Now()
	rows := make([]executor.Resource, len(list))
	for i, s := range list {
		rows[i] = s.r
	}
	results := resources.SideBySide(rows, func(r executor.Resource) executor.Result { return w.lookAt(ctx, r) })
	for i, s := range list {
		other := ""
		if s.rare && results[i].Status == executor.Running {
			other = w.othersWith(ctx, s.r)
		}
		if ctx.Err() != nil {
			return
		}
		w.take(s, results[i], other, began)
	}
}

// take books one look at one resource. A look that saw nothing changes nothing.
func (w *resourceWatcher) take(s sight, res executor.Result, other string, began lease.Instant) {
	key := lookKey(s.r)
	if res.Status == executor.Unknown {
		return
	}
	old, found := w.known[key]
	f := Finding{R: s.r, Why: cmp.Or(res.Detail, resources.SentenceOf(res)), seen: began}
	wrong, sure := conditionOf(s, res, &f)
	switch {
	case !wrong && other != "":
		f.Is, f.Why = IsTaken, other
	case !wrong && found && old.Is == IsTaken && !s.rare: // nobody was asked
		return
	case !wrong:
		delete(w.known, key)
		delete(w.doubt, key)
		w.had[key] = w.had[key] || s.r.Kind == executor.KindPersistentIP
		return
	case !sure && !w.had[key] && !found && !w.doubt[key]:
		w.doubt[key] = true
		return
	}
	delete(w.doubt, key)
	w.known[key] = f
}

// conditionOf says what is wrong with a resource, and whether one look proves it. A persistent address that was never seen may just be
// coming; the path to a disk may be back in a moment.
func conditionOf(s sight, res executor.Result, f *Finding) (wrong, sure bool) {
	r := s.r
	switch {
	case s.foreign:
		f.Is = isForeign
		return res.Status == executor.Running || res.Status == executor.Degraded, true
	case errors.Is(res.Err, executor.ErrUnusable):
		f.Is = isUnusable
		return true, true
	case res.Status == executor.Stopped, res.Status == executor.Degraded && r.Kind == executor.KindNFSExport: // to some clients, or with other options
		f.Is = IsGone
		return true, r.Kind != executor.KindPersistentIP
	case res.Status == executor.Degraded && r.Kind == executor.KindRawDisk:
		f.Is = isUnusable
		return true, false
	case res.Status == executor.Degraded && r.IP == nil: // an address on an interface that has failed is its network's matter
		f.Is = isOdd
		return true, true
	}
	return false, true
}

func (w *resourceWatcher) findings() []Finding {
	var out []Finding
	for _, key := range slices.Sorted(maps.Keys(w.known)) {
		out = append(out, w.known[key])
	}
	return out
}

// lookAt looks at one resource, bounded in time.
func (w *resourceWatcher) lookAt(ctx context.Context, r executor.Resource) executor.Result {
	x := w.m.needs.Executors[r.Kind]
	if x == nil || w.m.needs.Worker.Blocked(r) != nil {
		return executor.Result{Status: executor.Unknown}
	}
	ctx, cancel := stall.WithTimeout(ctx, resources.ProbeLimit)
	defer cancel()
	if w, ok := x.(executor.Watcher); ok {
		return w.Monitor(ctx, r, 0)
	}
	return x.Probe(ctx, r)
}

// othersWith asks who else on the network has an address that this node has.
func (w *resourceWatcher) othersWith(ctx context.Context, r executor.Resource) string {
	x, ok := w.m.needs.Executors[r.Kind].(executor.Witness)
	if !ok {
		return ""
	}
	ctx, cancel := stall.WithTimeout(ctx, resources.ProbeLimit)
	defer cancel()
	who, err := x.Others(ctx, r)
	if err != nil && ctx.Err() == nil {
		w.m.Log().Debug("cannot ask whether another machine uses an address", "address", r.Name, "error", err)
	}
	return who
}

// expected lists what must be here, and what must not be because another node has its group. What runs UNMANAGED, is suspended, or is
// just coming or going by a change of the definition is in neither list.
func (w *resourceWatcher) expected(view *state.State) (here, elsewhere []executor.Resource) {
	d := view.Definition
	if d == nil || d.Node(w.m.Name()) == nil {
		return nil, nil
	}
	here, _ = resources.PersistentIPsOf(d, w.m.Name())
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		inst := view.Instance(g.Name, w.m.Name())
		mine := inst.Held && inst.State == state.Online && !inst.Outside && !suspended(view, g.Name)
		if !mine && (inst.Held || g.Concurrent() || !heldElsewhere(view, g, w.m.Name())) {
			continue
		}
		all, err := resources.Of(d, g, w.m.Name())
		if err != nil {
			continue // the definition does not fit this node, which verify says
		}
		for _, r := range all {
			switch {
			case !mine && (r.IP != nil || r.FileSystem != nil && !shareable(r.FileSystem)):
				elsewhere = append(elsewhere, r)
			case mine && r.App == nil && r.VolumeGroup == nil && !changing(&inst, r):
				here = append(here, r)
			}
		}
	}
	return here, elsewhere
}

func heldElsewhere(view *state.State, g *cluster.ResourceGroup, self string) bool {
	return slices.ContainsFunc(g.Nodes, func(n string) bool { return n != self && view.Instance(g.Name, n).Held })
}

// shareable reports whether a server has the file system, so that several nodes may have it mounted.
func shareable(f *cluster.FileSystem) bool {
	return !strings.HasPrefix(f.Device, "/") && !strings.Contains(f.Device, "=") || strings.HasPrefix(f.Device, "//")
}

func changing(i *state.Instance, r executor.Resource) bool {
	return slices.ContainsFunc(i.Changes, func(c state.Change) bool { return c.Thing == resources.Key(r) })
}
