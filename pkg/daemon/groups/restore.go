package groups

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// What is done about a resource that is not as it must be (resourcewatch.go):
//
//   - An address, an export or a disk's device that is gone is put back, with one event. What cannot be put back, or is taken away
//     again at once, moves the group if that passes package scheduler.
//   - A file system that is gone is mounted again, and everything of the group that was acquired after it is stopped before and started
//     after: an application goes on with files that it had open, and makes new ones in the empty directory below. Mounted under a running
//     database that would split its data. When it is gone once more on this node the group moves.
//     With FILESYSTEM=ALL it is put back like an address if the directory below is still empty (package mountset).
//     If that fails, the group moves only if somebody needs the file system (remount.go).
//   - A file system that cannot be written any more moves the group: its next node may reach the disk on another way, or mount it anew.
//   - What another node has is left to the node's rule for what runs here and should not (nodeplan.Local), which gets to see it.
//
// No two nodes have a resource by that. Only what the log gives to this node is put back, under the lease and the generation under which this
// node holds it, and by work that a release breaks off and waits for, as for an address that changes its interface (reconcileSwaps).

const (
	eventResourceRestored = "resource_restored"
	eventAddressTaken     = "address_conflict"
	conflictSource        = "address-conflicts"

	restorePause = 200 * time.Millisecond // between attempts to restore a resource
	restoreLimit = 5 * time.Second        // how long restoring may keep failing
	exportLimit  = 30 * time.Second       // an export waits for its server, which may be restarting
	restoresMany = 5                      // this many in a row count as a lasting loss
	restoreHolds = time.Second            // a resource that stays for this long ends the row
	foreignPause = time.Second            // between probes of a group with stray resources here; stops back off
)

// A lossRecord records the remedies tried for the losses of one group at one generation, or of one persistent address.
type lossRecord struct {
	generation uint64
	back       []lease.Instant // when resources were restored
	since      lease.Instant   // since when restoring has failed; 0 if it has not
	retry      lease.Instant   // earliest time for a retry
	anew       bool            // the group was restarted because of a file system
	failed     string          // the newest failure
	busy       bool            // a persistent address is being restored
	failures   int             // attempts that have failed in a row
	remounts   bool            // the record is that of a volume group's spare file systems
}

// A remedy is the action to take now.
type remedy int

const (
	doNothing remedy = iota
	doPutBack
	doStartAnew
	doGiveUp
)

// remedyFor picks the remedy for all findings on one group that runs here. The string is the reason for doGiveUp.
// refuge is a node that is ready for the group, or "".
func (b *lossRecord) remedyFor(list []Finding, now lease.Instant, patience time.Duration, refuge string) (remedy, string) {
	limit, below := max(restoreLimit, patience), -1
	for i, f := range list {
		switch {
		case f.Is == isUnusable:
			return doGiveUp, f.Why
		case f.Is != IsGone, f.unused:
			continue
		case f.R.FileSystem != nil || f.R.All != nil || f.R.Mirror != nil:
			below = i
		case f.R.Export != nil:
			limit = max(limit, exportLimit)
		}
	}
	gone := slices.DeleteFunc(slices.Clone(list), func(f Finding) bool { return f.Is != IsGone })
	if now.Sub(b.retry) > restoreLimit {
		b.since = 0 // those failures belong to an earlier loss
	}
	if len(b.back) > 0 && now.Sub(b.back[len(b.back)-1]) > restoreHolds {
		b.back = nil
	}
	missing := scheduler.StopCase{Holds: b.since != 0, Lasted: now.Sub(b.since), Patience: limit, Refuge: refuge != ""}
	removed := scheduler.StopCase{Holds: len(b.back) >= restoresMany, Patience: limit, Refuge: refuge != ""}
	if removed.Holds {
		removed.Lasted = now.Sub(b.back[0])
	}
	switch {
	case len(gone) == 0:
		return doNothing, ""
	case below >= 0 && b.anew:
		return doGiveUp, list[below].Why + " again after the group was restarted for it"
	case below >= 0:
		return doStartAnew, ""
	case removed.Passes():
		return doGiveUp, fmt.Sprintf("%s, and was put back %d times in a row; something on this node removes it", gone[0].Why, len(b.back)) +
			removed.Evidence(refuge)
	case missing.Passes():
		return doGiveUp, fmt.Sprintf("%s, and the cluster cannot put it back: %s", gone[0].Why, b.failed) + missing.Evidence(refuge)
	case now < b.retry:
		return doNothing, ""
	}
	return doPutBack, ""
}

// restored is the result of an attempt to restore a loss.
type restored struct {
	record     string
	generation uint64
	anew       bool
	err        error
}

func (b *ResourceBoard) finish(r restored) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.done = append(b.done, r)
}

// recordOf returns the ledger of a group's generation, or of a persistent address.
func (b *ResourceBoard) recordOf(name string, generation uint64) *lossRecord {
	if b.books == nil {
		b.books, b.told = map[string]*lossRecord{}, map[string]bool{}
	}
	k := b.books[name]
	if k == nil || k.generation != generation {
		k = &lossRecord{generation: generation}
		b.books[name] = k
	}
	return k
}

// takeDone records the results of finished work.
func (b *ResourceBoard) takeDone(now lease.Instant) {
	b.mu.Lock()
	done := b.done
	b.done = nil
	b.mu.Unlock()
	for _, r := range done {
		k := b.recordOf(r.record, r.generation)
		k.busy, k.anew = false, k.anew || r.anew
		if r.err == nil {
			k.since, k.failed, k.failures = 0, "", 0
			k.back = append(k.back, now)
			continue
		}
		k.failed, k.retry = r.err.Error(), now.Add(restorePause)
		k.failures++
		if k.since == 0 {
			k.since = now
		}
	}
}

// Reconcile acts on the latest findings.
func (l *Losses) Reconcile(view *state.State, now lease.Instant) {
	b := &l.found
	b.takeDone(now)
	list, turn := b.Newest()
	if turn != b.taken {
		b.taken = turn
		l.Shared.StatusChanged()
	}
	l.Concerns.Raise(remountSource, b.remountConcerns(list, l.Name()))
	groups, taken := map[string][]Finding{}, map[string]bool{}
	var conflicts []concern.Concern
	for _, f := range list {
		switch {
		case f.Is == IsTaken:
			conflicts = append(conflicts, concern.Of(problem.AddressConflict.About(f.R.Name).OfClass(string(f.R.Kind)).In(f.R.Group).
				On(l.Name()).With("address", f.R.IP.Address).With("other", f.Why)))
			taken[f.key()] = true
			l.tellTaken(f)
		case f.R.Group == "":
			l.restorePersistent(f, now)
		case f.Is == isForeign:
			l.seeForeign(view, f, now)
		default:
			if f.R.IP != nil {
				if _, down := l.needs.Networks.Down(f.R.IP.Network, now); down {
					continue // that moves the group, if there is a better place
				}
			}
			groups[f.R.Group] = append(groups[f.R.Group], f)
		}
	}
	l.Concerns.Raise(conflictSource, conflicts)
	for key := range b.told {
		if !taken[key] {
			delete(b.told, key)
			l.groups.AnnounceSoon() // the neighbours may still send to the other host
		}
	}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		l.reconcileLosses(view, name, groups[name], now)
	}
}

// reconcileLosses handles the lost resources of a group that runs here.
func (l *Losses) reconcileLosses(view *state.State, name string, list []Finding, now lease.Instant) {
	g, i := l.groups.Get(name), view.Instance(name, l.Name())
	if !i.Held || i.State != state.Online || i.Failed || g.Known.Started == 0 || g.Known.Started != i.Generation || g.Known.Leaving ||
		g.Watch == nil || g.Watch.Failed != "" || suspended(view, name) || l.needs.Watchdog.LeaseEnds(now, 0) || l.needs.Watchdog.CutOff() {
		return
	}
	// A resource that a change has stopped is not lost.
	list = slices.DeleteFunc(list, func(f Finding) bool { return l.groups.Changes.awaited(view, name, f.R) })
	if len(list) == 0 || g.Job != "" || g.SwapSince != 0 {
		return // the watcher will check again
	}
	if slices.ContainsFunc(list, func(f Finding) bool { return f.seen <= g.SeenAt || f.seen <= g.jobBegan }) {
		l.found.Wake(kindsOf(list)...) // the group has been worked on since
		return
	}
	spare, list := splitSpare(list, l.waiting.in(name))
	record := l.found.recordOf(name, i.Generation)
	refuge := scheduler.Refuge(view, name, l.Name(), false)
	what, why := record.remedyFor(list, now, scheduler.StopPatience(view, l.Name()), refuge)
	if failed := l.found.failedRemount(list, i.Generation); failed != "" && refuge != "" {
		what, why = doGiveUp, failed // another attempt here would only prolong the outage
	}
	switch what {
	case doGiveUp:
		l.Log().Error("a group keeps losing a resource; moving it away from this node", "group", name, "why", why)
		g.Watch.Failed = why // the report moves the group and creates the event
		l.OnLoop(func() {})
	case doPutBack, doStartAnew:
		list = slices.DeleteFunc(slices.Clone(list), func(f Finding) bool { return f.Is != IsGone })
		l.beginRestore(view, name, name, list, what == doStartAnew, now)
	case doNothing:
		if f, due := l.found.nextRemount(spare, i.Generation, now); due {
			l.beginRestore(view, name, f.key(), []Finding{f}, false, now)
		}
	}
}

// beginRestore restores a group's lost resources. If anew is set, it also restarts everything that was acquired after
// the first of them. The result goes into the named record.
func (l *Losses) beginRestore(view *state.State, name, record string, list []Finding, anew bool, now lease.Instant) {
	g := l.groups.Get(name)
	t, err := l.needs.Worker.Target(view.Definition, name, g.Known.Started)
	if err != nil {
		return
	}
	lost := func(r executor.Resource) bool {
		return slices.ContainsFunc(list, func(f Finding) bool {
			// The file systems of a group's volume groups may lie in each other, so they are restarted together.
			return lookKey(f.R) == lookKey(r) || anew && f.R.All != nil && r.All != nil
		})
	}
	if anew {
		stages := t.Stages()
		first := slices.IndexFunc(stages, func(s []executor.Resource) bool { return slices.ContainsFunc(s, lost) })
		t.Resources = slices.Concat(stages[max(first, 0):]...)
	} else {
		t.Resources = slices.DeleteFunc(t.Resources, func(r executor.Resource) bool { return !lost(r) })
	}
	t.Resources = slices.DeleteFunc(t.Resources, func(r executor.Resource) bool { return l.groups.Changes.awaited(view, name, r) })
	if len(t.Resources) == 0 {
		return // a finding for an older definition
	}
	l.Log().Warn("a group has lost a resource", "group", name, "what", sayFindings(list), "anew", anew)
	ctx, cancel := context.WithCancel(l.Context())
	g.Job, g.Cancel, g.jobBegan = resources.JobChange, cancel, now
	g.Events = l.needs.Scripts.Group(l.Context(), t.Definition, name)
	t.Events = g.Events
	var watchers []watcher
	if anew {
		watchers = g.takeWatchers() // a deliberate stop is not a failure
	}
	silent := g.hush()
	l.Go(func(context.Context) {
		defer cancel()
		for _, w := range watchers {
			w.Stop()
		}
		silent()
		ctx := executor.WithGeneration(ctx, t.Generation)
		err := l.restore(ctx, t, anew)
		if err == nil {
			l.noteRestored(name, list, anew, l.Now().Sub(list[0].seen))
		}
		if ctx.Err() == nil {
			l.found.finish(restored{record: record, generation: t.Generation, anew: anew, err: err})
		}
		l.groups.done(Finished{Group: name, Generation: t.Generation, Job: resources.JobChange, Status: executor.Running, rewatch: anew})
		l.found.Wake(kindsOf(list)...)
	})
}

// restore acquires the target's resources. It stops the running ones first only if anew is set. A stop always runs to
// completion; if the job is cancelled, a release follows.
func (l *Losses) restore(ctx context.Context, t resources.Target, anew bool) error {
	if why := l.needs.Volume.HeldByGlass(ctx.Done(), t.Group); why != "" {
		return fmt.Errorf("it is not put back: %s", why)
	}
	if anew {
		if err := l.needs.Worker.ReleaseStages(context.WithoutCancel(ctx), t, &resources.Done{}); err != nil {
			return err
		}
	} else {
		ctx = executor.WithPutBack(ctx)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return l.needs.Worker.AcquireStages(ctx, t)
}

func kindsOf(list []Finding) []executor.Kind {
	var out []executor.Kind
	for _, f := range list {
		out = append(out, f.R.Kind)
	}
	return out
}

func (l *Losses) noteRestored(group string, list []Finding, anew bool, took time.Duration) {
	how := "put it back after"
	if anew {
		how = "stopped the resources that use it, put it back and started them again, all within"
	}
	l.Note(state.Note{Event: eventResourceRestored, Node: l.Name(), Group: group,
		Sentence: fmt.Sprintf("node %s lost %s; the cluster %s %d ms", l.Name(), sayFindings(list), how, took.Milliseconds())})
}

func sayFindings(list []Finding) string {
	var out []string
	for _, f := range list {
		out = append(out, SayResource(f.R))
	}
	return strings.Join(out, ", ")
}

// SayResource describes a resource for use in a message.
func SayResource(r executor.Resource) string {
	text := strings.ReplaceAll(string(r.Kind), "_", " ") + " " + r.Name
	switch {
	case r.IP != nil:
		text += " (" + r.IP.Address + ")"
	case r.FileSystem != nil:
		text += " (" + r.FileSystem.MountPoint + ")"
	case r.Export != nil:
		text += " (" + r.Export.Directory + ")"
	}
	if r.Group != "" {
		text += " of group " + r.Group
	}
	return text
}

// restorePersistent restores a persistent address of this node. It never gives up, because the address cannot move to
// another node.
func (l *Losses) restorePersistent(f Finding, now lease.Instant) {
	b := &l.found
	k := b.recordOf(f.key(), 0)
	if f.Is != IsGone || k.busy || now < k.retry {
		return
	}
	if _, down := l.needs.Networks.Down(f.R.IP.Network, now); down {
		return
	}
	if len(k.back) > 0 && now.Sub(k.back[len(k.back)-1]) < restorePause {
		return
	}
	k.busy = true
	tell := k.since == 0
	l.Go(func(context.Context) {
		err := l.putPersistentBack(f, tell)
		b.finish(restored{record: f.key(), err: err})
		b.Wake(f.R.Kind)
	})
}

func (l *Losses) putPersistentBack(f Finding, tell bool) error {
	ctx := l.Context()
	select { // it may be on its way from one interface to another
	case <-time.After(restorePause / 2):
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if l.needs.Worker.Step(ctx, f.R, resources.JobProbe).Status == executor.Running {
		return nil
	}
	res := l.needs.Worker.Step(ctx, l.needs.Worker.WithFailed(f.R), resources.JobStart)
	if !hasPersistent(l.View().Definition, l.Name(), f.R) { // the definition has changed meanwhile
		l.needs.Worker.Step(ctx, f.R, resources.JobStop)
		return nil
	}
	took := l.Now().Sub(f.seen).Milliseconds()
	switch {
	case res.Err == nil:
		l.Note(state.Note{Event: eventResourceRestored, Node: l.Name(),
			Sentence: fmt.Sprintf("node %s lost %s; the cluster put it back after %d ms", l.Name(), SayResource(f.R), took)})
	case tell:
		l.Log().Warn("this node has lost a persistent address and cannot put it back yet", "address", f.R.IP.Address, "error", res.Err)
	}
	return res.Err
}

// seeForeign makes the node's own rule examine a group that another node holds, but that has resources here.
func (l *Losses) seeForeign(view *state.State, f Finding, now lease.Instant) {
	g := l.groups.Get(f.R.Group)
	k := l.found.recordOf(f.R.Group, 0)
	if g.Job != "" || g.Known.Started != 0 || view.Instance(f.R.Group, l.Name()).Held || f.seen <= g.SeenAt || now < k.retry {
		return
	}
	k.retry = now.Add(foreignPause)
	l.Log().Warn("a resource is here, but its group is on another node", "group", f.R.Group, "resource", f.R.Name, "detail", f.Why)
	g.SeenAt = 0
	l.OnLoop(func() {})
}

// tellTaken reports, once, that another host answers for an address of this node.
func (l *Losses) tellTaken(f Finding) {
	b := &l.found
	b.recordOf(f.key(), 0) // creates the maps
	if b.told[f.key()] {
		return
	}
	b.told[f.key()] = true
	l.groups.AnnounceSoon()
	l.Note(state.Note{Event: eventAddressTaken, Node: l.Name(), Group: f.R.Group, Sentence: TakenSentence(f, l.Name())})
}

// TakenSentence describes, for the history, what was found in place of a resource.
func TakenSentence(f Finding, node string) string {
	return fmt.Sprintf("another machine on the network (%s) also has %s of node %s, so clients may reach the wrong machine. Find it and remove the address there",
		f.Why, SayResource(f.R), node)
}
