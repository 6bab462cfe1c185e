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

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A group's resources may disappear while it runs: systemd-networkd, NetworkManager and DHCP clients remove addresses
// that they did not create, someone unmounts a file system, or the kernel makes one read-only. So all resources of the
// groups here, and this node's persistent addresses, are checked for as long as they must be here. Addresses and mounts
// are checked as soon as the system reports a change. Everything is also checked periodically, because not all changes
// are reported, and on AIX none are. Applications and volume groups have their own watchers.
//
// The same scan finds resources that must not be here: an address or a mount of a group that another node holds. From
// time to time it also probes the network for another host that answers for one of our addresses. Package readiness
// finds the applications that must not be here.
//
// The watcher only observes, in its own goroutine; the loop decides what to do about a finding (restore.go).

const (
	lookEvery       = 20 * time.Second       // between full scans
	lookAgain       = 500 * time.Millisecond // while something is wrong; it doubles up to lookEvery
	lookAtConflict  = 5 * time.Second        // at most, while another host has an address: clients return only when its end is seen
	agentAddsWithin = 3 * time.Second        // see Losses.monitor
	restFactor      = 9                      // how much longer than a scan the watcher rests, but at most lookAgain
	rareLooks       = 3                      // every nth full scan also covers other nodes' resources and address conflicts
)

// A condition is a kind of fault in a resource.
type condition int

const (
	IsGone     condition = iota // it must be here, but is missing
	isUnusable                  // it is here, but unusable on this node
	isOdd                       // it is here, but not as defined; this is only reported
	isForeign                   // it is here, but another node holds its group
	IsTaken                     // another host on the network also answers for the address
)

// Word returns the condition's name in the status.
func (c condition) Word() string {
	switch c {
	case IsGone:
		return "stopped"
	case isUnusable, isOdd:
		return "degraded"
	}
	return "running"
}

// A Finding is a fault found in a resource.
type Finding struct {
	R    executor.Resource
	Is   condition
	Why  string
	seen lease.Instant // when the scan started
	// unused means that nothing has used the place of a lost file system, so that its users need no restart.
	unused bool
	// spare means that it is unused and not exported either, so that the group may run on without it.
	spare bool
}

// key identifies the resource on this node.
func (f *Finding) key() string { return lookKey(f.R) }

func lookKey(r executor.Resource) string {
	return strings.Join([]string{r.Group, string(r.Kind), r.Name}, "/")
}

// A ResourceBoard carries the latest scan's findings from the watcher to the loop, and lets others request another
// scan.
type ResourceBoard struct {
	mu    sync.Mutex
	list  []Finding
	turn  uint64                 // incremented when anything in the list but its times changes
	again chan struct{}          // wakes the watcher; nil before it runs
	kinds map[executor.Kind]bool // the kinds to scan when woken
	seek  bool                   // the next scan also looks for address conflicts
	done  []restored             // results of work on findings

	// Accessed only from the loop goroutine.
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

// Wake makes the watcher check resources of these kinds now. It is safe for concurrent use.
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

// seekConflicts makes the watcher look for other hosts with its service addresses now. It is safe for concurrent use.
func (b *ResourceBoard) seekConflicts() {
	b.mu.Lock()
	b.seek = true
	b.mu.Unlock()
	b.Wake(executor.KindServiceIP)
}

func (b *ResourceBoard) asked() (kinds map[executor.Kind]bool, conflicts bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	kinds, conflicts = b.kinds, b.seek && b.kinds[executor.KindServiceIP]
	b.kinds, b.seek = map[executor.Kind]bool{}, b.seek && !conflicts
	return kinds, conflicts
}

// show replaces the list, and reports whether it has changed.
func (b *ResourceBoard) show(list []Finding) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	fresh := !slices.EqualFunc(b.list, list, func(x, y Finding) bool { return x.key() == y.key() && x.Is == y.Is && x.Why == y.Why })
	if b.list = list; fresh {
		b.turn++
	}
	return fresh
}

// Newest returns the findings of the last scan, and their version number.
func (b *ResourceBoard) Newest() ([]Finding, uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.list, b.turn
}

// Losses tracks faults in the resources that run here, and the remedies tried. Call its methods only from the loop
// goroutine, unless they say otherwise.
type Losses struct {
	*member.Member
	needs  *Needs
	groups *Groups
	found  ResourceBoard

	unanswered unanswered
	waiting    waitingApps
}

// LookAgain requests an immediate check of resources of these kinds. It is safe for concurrent use.
func (l *Losses) LookAgain(kinds ...executor.Kind) { l.found.Wake(kinds...) }

// FoundRunning lets the node's own rule stop an application that runs here although another node holds its group. It is
// safe for concurrent use.
func (l *Losses) FoundRunning(r executor.Resource, detail string, seen lease.Instant) {
	l.OnLoop(func() {
		g := l.groups.Get(r.Group)
		if l.seeForeign(l.View(), Finding{R: r, Is: isForeign, Why: detail, seen: seen}, l.Now()); g.SeenAt == 0 {
			g.sentence = detail // for the event
		}
	})
}

// Found returns the faults that the latest scan found, but not in groups that have left since. It is safe for
// concurrent use.
func (l *Losses) Found() []Finding {
	list, _ := l.found.Newest()
	return slices.DeleteFunc(slices.Clone(list), func(f Finding) bool {
		i := l.View().Instance(f.R.Group, l.Name())
		left := !i.Held || i.State == state.Online && l.needs.Tombstones.Has(f.R.Group, i.Generation) // a cut-off node's log is old
		if n := l.View().Node(l.Name()); n != nil && i.Incarnation < n.Incarnation {                  // this boot has never had it
			left = true
		}
		return f.R.Group != "" && f.Is != isForeign && left
	})
}

// A resourceWatcher scans this node's resources.
type resourceWatcher struct {
	m     *Losses
	known map[string]Finding // by key
	had   map[string]bool    // persistent addresses that were seen here
	doubt map[string]bool    // the last scan found a fault that needs confirmation
}

// watch scans until the context is done.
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
		var rare bool
		select {
		case <-ctx.Done():
			return
		case <-again:
			kinds, rare = l.found.asked()
		case <-timer.C:
			turn++
			rare = turn%rareLooks == 0
		}
		began := time.Now()
		unconfirmed := w.look(ctx, l.View(), kinds, rare)
		took := time.Since(began)
		list := w.findings()
		fresh := l.found.show(list)
		switch {
		case fresh, kinds != nil && len(list) > 0, len(w.doubt) > 0:
			pause = lookAgain
		case slices.ContainsFunc(list, func(f Finding) bool { return f.Is == IsTaken }):
			pause = min(2*pause, lookAtConflict)
		case len(list) > 0:
			pause = min(2*pause, lookEvery)
		default:
			pause = lookEvery
		}
		if fresh || len(list) > 0 {
			l.OnLoop(func() {})
		}
		// The loop acts only on a recent finding, and asks for another scan at once. The two would spin.
		if unconfirmed && sleep.For(ctx, lookAgain) != nil {
			return
		}
		// Each address that a takeover adds asks for a scan of all, which must not take the processor from the starts.
		if !rare && sleep.For(ctx, min(restFactor*took, lookAgain)) != nil {
			return
		}
		timer.Reset(pause)
	}
}

// hearChanges triggers a scan when the system reports a change of a kind. others are the kinds that change with it.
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

// A sight is one resource to check.
type sight struct {
	r       executor.Resource
	foreign bool // another node has its group
	rare    bool // also check for address conflicts
}

// look updates the findings for the given kinds, or for all if kinds is nil. If rare is set, it also checks for address
// conflicts and for other nodes' resources. It reports whether the check of an earlier finding was inconclusive.
func (w *resourceWatcher) look(ctx context.Context, view *state.State, kinds map[executor.Kind]bool, rare bool) (unconfirmed bool) {
	here, elsewhere := w.expected(view)
	var list []sight
	still := map[string]bool{}
	for _, r := range here {
		still[lookKey(r)] = true
		if kinds == nil || kinds[r.Kind] {
			list = append(list, sight{r: w.m.needs.Worker.WithFailed(r), rare: rare || kinds == nil && w.taken(r)})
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
	// Volume groups have their own watchers.
	w.m.unanswered.forget(func(r executor.Resource) bool {
		return r.VolumeGroup == nil && !slices.ContainsFunc(here, func(h executor.Resource) bool { return lookKey(h) == lookKey(r) })
	})
	began := w.m.Now()
	rows := make([]executor.Resource, len(list))
	for i, s := range list {
		rows[i] = s.r
	}
	results := resources.SideBySide(rows, func(r executor.Resource) executor.Result { return w.m.monitor(ctx, r) })
	for i, s := range list {
		other := ""
		if s.rare && results[i].Status == executor.Running {
			if other = w.othersWith(ctx, s.r); other == "" && w.taken(s.r) { // one lost packet does not end a conflict
				other = w.othersWith(ctx, s.r)
			}
		}
		if ctx.Err() != nil {
			return false
		}
		_, found := w.known[lookKey(s.r)]
		unconfirmed = unconfirmed || found && results[i].Status == executor.Unknown
		if !s.foreign && s.r.Group != "" {
			w.m.unanswered.record(s.r, results[i], w.m.Now())
		}
		w.take(s, results[i], other, began)
	}
	return unconfirmed
}

func (w *resourceWatcher) taken(r executor.Resource) bool { return w.known[lookKey(r)].Is == IsTaken }

// take records one check of one resource. An inconclusive check changes nothing.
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
	case !wrong && found && old.Is == IsTaken && !s.rare: // this scan did not check for conflicts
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

// conditionOf determines a resource's fault, and whether a single check proves it. A persistent address that was never
// seen may be about to appear, and the path to a disk may be back in a moment.
func conditionOf(s sight, res executor.Result, f *Finding) (wrong, sure bool) {
	r := s.r
	switch {
	case s.foreign:
		f.Is = isForeign
		return res.Status == executor.Running || res.Status == executor.Degraded, true
	case errors.Is(res.Err, executor.ErrUnusable):
		f.Is = isUnusable
		return true, true
	case res.Status == executor.Stopped, res.Status == executor.Degraded && r.Kind == executor.KindNFSExport: // exported to only some clients, or with other options
		f.Is, f.unused = IsGone, errors.Is(res.Err, executor.ErrUnmounted)
		f.spare = f.unused && !errors.Is(res.Err, executor.ErrExportUnmounted)
		return true, r.Kind != executor.KindPersistentIP
	case res.Status == executor.Degraded && r.Kind == executor.KindRawDisk:
		f.Is = isUnusable
		return true, false
	case res.Status == executor.Degraded && r.IP == nil: // an address on a failed interface is handled with its network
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

// monitor checks one resource, with a timeout.
func (l *Losses) monitor(ctx context.Context, r executor.Resource) executor.Result {
	x := l.needs.Executors[r.Kind]
	if x == nil {
		return executor.Result{Status: executor.Unknown}
	}
	if err := l.needs.Worker.Blocked(r); err != nil {
		return executor.Result{Status: executor.Unknown, Err: err}
	}
	ctx, cancel := iostall.WithTimeout(ctx, resources.ProbeLimit)
	defer cancel()
	look := func() executor.Result {
		if w, ok := x.(executor.Watcher); ok {
			return w.Monitor(ctx, r, 0)
		}
		return x.Probe(ctx, r)
	}
	res := look()
	// The agent of ROUTED_BY may remove the address in order to add it again.
	if res.Status == executor.Stopped && r.IP != nil && r.IP.Router != nil && l.View().Instance(r.Group, l.Name()).Held &&
		sleep.For(ctx, agentAddsWithin) == nil {
		res = look()
	}
	return res
}

// othersWith probes the network for another host with one of this node's addresses.
func (w *resourceWatcher) othersWith(ctx context.Context, r executor.Resource) string {
	x, ok := w.m.needs.Executors[r.Kind].(executor.Witness)
	if !ok {
		return ""
	}
	ctx, cancel := iostall.WithTimeout(ctx, resources.ProbeLimit)
	defer cancel()
	who, err := x.Others(ctx, r)
	if err != nil && ctx.Err() == nil {
		w.m.Log().Debug("cannot ask whether another machine uses an address", "address", r.Name, "error", err)
	}
	return who
}

// expected lists the resources that must be here, and those that must not because another node holds their group.
// Resources that run UNMANAGED, are suspended, or are being added or removed by a change of the definition are in
// neither list.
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
			continue // the definition does not fit this node; verify reports that
		}
		for _, r := range all {
			switch {
			case !mine && (r.IP != nil || r.Mirror != nil || r.FileSystem != nil && !resources.FromServer(r.FileSystem)):
				elsewhere = append(elsewhere, r)
			case mine && r.App == nil && r.VolumeGroup == nil && !resources.Changing(&inst, r):
				here = append(here, r)
			}
		}
	}
	return here, elsewhere
}

func heldElsewhere(view *state.State, g *cluster.ResourceGroup, self string) bool {
	return slices.ContainsFunc(g.Nodes, func(n string) bool { return n != self && view.Instance(g.Name, n).Held })
}
