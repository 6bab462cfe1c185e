package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/ledger"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Calls between nodes.
const (
	rpcTry     = "backup-try"     // starts, stops or polls one try
	rpcShare   = "backup-share"   // the leader's records
	rpcFetch   = "backup-book"    // a member's records
	rpcLook    = "backup-look"    // checks that stores and programs are usable there
	rpcRestore = "backup-restore" // restore an image there
)

// Backups is the backup feature on this node.
type Backups struct {
	*member.Member
	imageService
	signatures
	needs   Needs
	ledger  *ledger.Ledger // holds the records
	reports string         // directory for the workers' reports
	tries   tries
	wake    chan struct{}
	bulk    feature.Links
	visits  atomic.Int32 // processes that answer other members

	mu        sync.Mutex
	records   *records
	next      time.Time // no job becomes due or overdue before this time
	version   uint64    // definition version for which next was computed
	measured  []metrics.Backup
	unstable  time.Time // since when the active runs have seen an unstable cluster
	checked   time.Time // when this leader last looked for an image to verify
	checking  bool
	listening bool // for local processes that use a member store

	reading    sync.Map // volume group -> chan struct{}: one backup at a time reads it
	limits     map[limitKey]time.Time
	storeTried map[string]time.Time
	unprepared map[string]error // errors from preparing stores
	watch      storeWatch
	stuck      map[string]stuckProcess // stores in which a process hangs
}

type limitKey struct {
	at     string
	maxAge time.Duration
	last   time.Time
}

// Needs holds the dependencies of backups on the rest of the daemon.
type Needs struct {
	feature.Runner
	Cluster          Cluster
	ClusterID        string
	Identity         *identity.Identity // signs images; if nil, they are unsigned
	StateDir, RunDir string
	Metrics          *metrics.Metrics
	// Snapshots takes snapshots of volume groups. If it is nil, savevg reads the mounted files.
	Snapshots executor.Snapshotter
}

// Cluster reports whether the cluster is busy moving groups.
type Cluster interface {
	Status() api.Status
}

func (n *Needs) stable() bool { return n.Cluster.Status().Cluster.State != api.ClusterUnstable }

// New reads this node's records.
func New(own *member.Member, needs Needs) (*Backups, error) {
	b := &Backups{Member: own, needs: needs, reports: filepath.Join(needs.RunDir, "backup"),
		wake: make(chan struct{}, 1), storeTried: map[string]time.Time{}, unprepared: map[string]error{},
		stuck: map[string]stuckProcess{}, limits: map[limitKey]time.Time{}, records: newRecords(needs.ClusterID), tries: tries{path: filepath.Join(needs.StateDir, triesFile)}}
	b.watch.b, b.imageService.b, b.signatures.b = b, b, b
	if err := cleanReports(b.reports); err != nil {
		return nil, err
	}
	if err := b.tries.load(); err != nil {
		b.Log().Error("the record of this node's backups cannot be read; it is begun anew", "error", err)
		b.tries.list = nil
	}
	b.ledger = ledger.Open(own, ledger.Config{What: "the list of backups", ShareCall: rpcShare, FetchCall: rpcFetch,
		Path: filepath.Join(needs.StateDir, recordsFile), Delivery: ledger.BestEffort}, b)
	b.openSignatures()
	member.Serve(own, rpcTry, b.serveTry)
	member.Serve(own, rpcLook, b.serveLook)
	member.Serve(own, rpcWatch, b.watch.serveWatch)
	member.ServeLong(own, rpcRestore, b.serveRestore)
	return b, nil
}

// Start starts scheduling the jobs.
func (b *Backups) Start() {
	b.Go(b.finishOld)
	b.Go(func(ctx context.Context) {
		for {
			timer := time.NewTimer(b.pass(ctx))
			select {
			case <-ctx.Done():
				timer.Stop()
				return
			case <-b.wake:
				timer.Stop()
			case <-timer.C:
			}
		}
	})
}

// Merge implements ledger.Copy.
func (b *Backups) Merge(raw []byte) error {
	var o records
	if err := json.Unmarshal(raw, &o); err != nil {
		return fmt.Errorf("read the list of backups: %w", err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.records.merge(&o)
	b.records.forgetDeletions(b.Wall())
	return nil
}

// Encode implements ledger.Copy.
func (b *Backups) Encode() ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return json.Marshal(b.records)
}

// Intervals between the leader's passes, and timeouts for its calls.
const (
	idlePace   = 5 * time.Second
	busyPace   = time.Second
	askLimit   = 3 * time.Second
	shareLimit = 2 * time.Second
)

// pass reconciles all jobs once, on the leader. It returns the time until the next pass.
func (b *Backups) pass(ctx context.Context) time.Duration {
	term, view := b.Term(), b.View()
	b.tries.mend(b.Wall())
	if term == nil || !term.Ready() || view.Definition == nil || len(view.Definition.Stores)+len(view.Definition.Backups) == 0 && !b.busy() {
		b.measure(nil)
		if view.Definition != nil { // a follower's list takes effect once it leads
			b.raise(view.Definition, b.Wall())
			if len(view.Definition.Stores) == 0 {
				b.Concerns.RaiseForCluster(sourceStores, nil)
			}
		}
		return idlePace
	}
	b.gather(ctx, term.Number)
	b.makeStores(ctx, view.Definition)
	now := b.Wall().Round(0) // wall clock only, because the clock may be reset
	changed := b.begin(view, now)
	asked, advanced := b.advance(now)
	if changed || advanced {
		b.keep(ctx) // before any work starts
	}
	if b.ask(ctx, asked) {
		b.keep(ctx)
	}
	if b.announce(view, now) {
		b.keep(ctx)
	}
	b.measure(b.ages(view.Definition))
	b.raise(view.Definition, now)
	b.watch.reconcile(term.Context, term.Number, view.DefinitionVersion, view.Definition, now)
	b.checkImages(term.Context, view.Definition, now)
	if len(asked) > 0 || b.busy() {
		return busyPace
	}
	return idlePace
}

func (b *Backups) busy() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range b.records.Runs {
		if !r.Done() {
			return true
		}
	}
	return false
}

func (b *Backups) others() []string { return ledger.Peers(b.Member) }

// gather merges the other members' records into a new leader's. Late ones can be merged at any time.
func (b *Backups) gather(ctx context.Context, term uint64) { b.ledger.Gather(ctx, term) }

// keep saves the records and sends them to the other members. A member that misses an update catches up with the next
// one.
func (b *Backups) keep(ctx context.Context) {
	if err := b.ledger.Publish(ctx); err != nil {
		b.Log().Warn("the list of backups cannot be saved", "error", err)
	}
}

// subjects lists the subjects that a job backs up.
func subjects(d *cluster.Definition, j *cluster.Backup) []string {
	switch {
	case len(j.VolumeGroups) > 0:
		return j.VolumeGroups
	case len(j.Hosts) > 0:
		return j.Hosts
	case j.ResourceGroup != "":
		return []string{j.ResourceGroup}
	case len(j.Nodes) > 0:
		return j.Nodes
	}
	return d.ServingNodes()
}

func jobNames(d *cluster.Definition) []string {
	var out []string
	for i := range d.Backups {
		out = append(out, d.Backups[i].Name)
	}
	return out
}

// begin creates the runs that are due. It returns early until the next planned time.
func (b *Backups) begin(view *state.State, now time.Time) (changed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Before(b.next) && b.version == view.DefinitionVersion && b.next.Sub(now) < time.Hour+time.Minute {
		return false
	}
	b.next, b.version = now.Add(time.Hour), view.DefinitionVersion
	b.records.mend(now)
	b.records.forgetDeletions(now)
	b.records.forget(jobNames(view.Definition))
	for i := range view.Definition.Backups {
		j := &view.Definition.Backups[i]
		if b.records.Since[j.Name].At != j.When() || b.records.Since[j.Name].Since.IsZero() {
			b.records.Since[j.Name], changed = beginning{j.When(), now}, true
		}
		last, schedule := b.records.Since[j.Name].Since, j.Schedule()
		if runs := b.records.of(j.Name); len(runs) > 0 && runs[len(runs)-1].Planned.After(last) {
			last = runs[len(runs)-1].Planned
		}
		if planned, due := schedule.Due(last, now); due {
			if b.records.active(j.Name) != nil { // the next pass catches up
				b.next = now
				continue
			}
			if r := rules.NewRun(j.Name, planned, subjects(view.Definition, j), now); b.records.Runs[r.ID].ID == "" {
				b.records.Runs[r.ID], changed = r, true
			}
		}
		if next := schedule.Next(now); !next.IsZero() && next.Before(b.next) {
			b.next = next
		}
	}
	return changed
}

// advance decides the next step of each run, and returns the questions for the nodes.
func (b *Backups) advance(now time.Time) (asked []question, changed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var seen rules.Seen
	var view *state.State
	for _, id := range slices.Sorted(maps.Keys(b.records.Runs)) {
		r := b.records.Runs[id]
		if r.Done() {
			continue
		}
		if view == nil {
			view, seen = b.see(now)
		}
		j := view.Definition.Backup(r.Job)
		if j == nil { // an administrator has deleted the job
			r.Stop, j = true, &cluster.Backup{}
		}
		here := seen
		switch {
		case len(j.VolumeGroups) > 0:
			here.Home = volumeHomes(view, j)
		case len(j.Hosts) > 0:
			here.Home = hostHomes(view, j, seen.Nodes)
		}
		before := slices.Clone(r.Parts)
		for _, p := range r.Advance(j.Rules(), here, now) {
			asked = append(asked, question{Run: r.ID, Job: r.Job, Planned: r.Planned, Part: p})
		}
		changed = changed || !slices.Equal(before, r.Parts)
		b.records.Runs[id] = r
	}
	if view == nil { // there is no active run
		b.unstable = time.Time{}
	}
	return asked, changed
}

// calmGrace is how long runs wait for a stable cluster.
const calmGrace = 10 * time.Minute

// see returns the leader's view of the cluster. A group that is moving must not appear to run nowhere, so the cluster
// counts as stable only if it is stable both before and after the view is read.
func (b *Backups) see(now time.Time) (*state.State, rules.Seen) {
	s := rules.Seen{Stable: b.needs.stable(), Nodes: map[string]rules.NodeState{}, Home: map[string]string{}}
	view := b.View()
	for _, name := range view.NodeNames() {
		n := view.Node(name)
		s.Home[name] = name
		switch {
		case n.Alive():
			s.Nodes[name] = rules.Up
		case n != nil && (n.Dead != nil || n.Incarnation == 0):
			s.Nodes[name] = rules.Down
		}
	}
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		for _, node := range g.Nodes {
			if has(view, g.Name, node) {
				s.Home[g.Name] = node
				break
			}
		}
	}
	s.Stable = s.Stable && b.needs.stable()
	switch {
	case s.Stable:
		b.unstable = time.Time{}
	case b.unstable.IsZero():
		b.unstable = now
	}
	s.Lasting = !s.Stable && now.Sub(b.unstable) > calmGrace
	return view, s
}

// ask polls the nodes, and records their answers.
func (b *Backups) ask(ctx context.Context, asked []question) (changed bool) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var wg sync.WaitGroup
	answers := make([]*news, len(asked))
	for i, q := range asked {
		wg.Go(func() {
			defer b.Recover()
			switch n, err := member.Ask[news](ctx, b.Member, q.Part.Node, rpcTry, q); {
			case err == nil:
				answers[i] = &n
			case feature.IsStopped(err): // waiting for its timeout would hold up the other nodes' parts
				p := q.Part
				p.State, p.Ended, p.Reason = rules.Failed, b.Wall(), "the backup feature has stopped on node "+p.Node
				answers[i] = &news{Part: p}
			default:
				b.Log().Debug("a node did not answer about its backup; asking again", "node", q.Part.Node, "backup", q.Job, "error", err)
			}
		})
	}
	wg.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, n := range answers {
		r, known := b.records.Runs[asked[i].Run]
		if n == nil || !known || n.Of != asked[i].Part.Of {
			continue
		}
		r.Parts = slices.Clone(r.Parts)
		changed = r.Note(n.Part) && n.State != rules.Running || changed
		b.records.Runs[r.ID] = r
		if n.State == rules.Success || n.Whole {
			b.records.Good[r.Job+"/"+n.Of] = good{At: b.Wall(), Planned: r.Planned, Ended: n.Ended, Node: n.Node, Image: n.Image, Size: n.Size, Kept: n.Kept}
		}
	}
	return changed
}

// announce adds finished runs and overdue backups to the history.
func (b *Backups) announce(view *state.State, now time.Time) (changed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(b.records.Runs)) {
		r := b.records.Runs[id]
		if !r.Done() || b.records.Told[id] {
			continue
		}
		b.records.Told[id], changed = true, true
		b.watch.at = time.Time{} // the run may have filled a store, or found it gone
		b.Note(eventsOf(view.Definition, r)...)
	}
	for i := range view.Definition.Backups {
		j := &view.Definition.Backups[i]
		for _, of := range subjects(view.Definition, j) {
			key := j.Name + "/" + of
			switch limit, overdue := b.overdue(j, of, now); {
			case !overdue:
				if _, told := b.records.Overdue[key]; told {
					delete(b.records.Overdue, key)
					changed = true
				}
			case b.records.Overdue[key].Before(limit): // an earlier deadline belongs to a cleared alarm
				b.records.Overdue[key], changed = limit, true
				text := fmt.Sprintf("backup %s: %s has no good backup yet", j.Name, of)
				if g := b.records.Good[key]; !g.Ended.IsZero() {
					text = fmt.Sprintf("backup %s: %s has no new good backup, the newest one is of %s", j.Name, of, moment(g.Ended))
				}
				node, group := concerned(view.Definition, j.Name, rules.Part{Of: of, Node: b.records.Good[key].Node})
				b.Note(state.Note{Event: eventOverdue, Node: node, Group: group, Sentence: text})
			}
		}
	}
	return changed
}

// overdue reports whether a subject lacks a recent good backup, and returns its deadline. The caller holds the lock.
func (b *Backups) overdue(j *cluster.Backup, of string, now time.Time) (limit time.Time, is bool) {
	last := b.records.lastGood(j, of)
	if last.IsZero() { // a follower has not heard of the job yet
		return time.Time{}, false
	}
	limit = b.limit(j, last)
	return limit, !limit.IsZero() && (now.After(limit) || last.After(now.Add(rules.ClockError)))
}

// limit returns the time at which a subject becomes overdue. The result is cached, because every pass needs it.
func (b *Backups) limit(j *cluster.Backup, last time.Time) time.Time {
	key := limitKey{j.When(), j.MaxAge, last}
	limit, known := b.limits[key]
	if !known {
		if len(b.limits) > 10000 {
			clear(b.limits)
		}
		limit = j.Schedule().Limit(last, j.MaxAge)
		b.limits[key] = limit
	}
	return limit
}

// The events of backups.
const (
	eventComplete = "backup_complete"
	eventFailed   = "backup_failed"
	eventOverdue  = "backup_overdue"
	eventDamaged  = "image_damaged"
)

func moment(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") + " UTC" }

// eventsOf returns the events for the end of a run. Notifications are chosen by an event's node, so each node with a failure gets an event.
func eventsOf(d *cluster.Definition, r rules.Run) []state.Note {
	if r.State() == rules.Success || len(r.Parts) == 0 {
		n := state.Note{Event: eventFailed, Sentence: summary(r)}
		if len(r.Parts) > 0 {
			n.Event = eventComplete
		}
		if len(r.Parts) == 1 {
			n.Node, n.Group = concerned(d, r.Job, r.Parts[0])
		}
		return []state.Note{n}
	}
	about := func(p rules.Part) (node, group string) {
		if p.State == rules.Stopped && len(r.Parts) > 1 { // no node is to blame
			return "", ""
		}
		return concerned(d, r.Job, p)
	}
	var notes []state.Note
	for _, p := range r.Parts {
		node, group := about(p)
		if p.State == rules.Success || slices.ContainsFunc(notes, func(n state.Note) bool { return n.Node == node }) {
			continue
		}
		own := r
		own.Parts = slices.DeleteFunc(slices.Clone(r.Parts), func(q rules.Part) bool {
			other, _ := about(q)
			return q.State != rules.Success && other != node
		})
		notes = append(notes, state.Note{Event: eventFailed, Node: node, Group: group, Sentence: summary(own)})
	}
	return notes
}

// concerned returns the node and the resource group that a part is about. Either may be empty.
func concerned(d *cluster.Definition, job string, p rules.Part) (node, group string) {
	j := d.Backup(job)
	if j == nil || len(j.Hosts) > 0 {
		return p.Node, ""
	}
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; g.Name == j.ResourceGroup || len(j.VolumeGroups) > 0 && slices.Contains(g.VolumeGroups, p.Of) {
			return p.Node, g.Name
		}
	}
	return p.Of, ""
}

// reasonsTold caps the reasons listed in an event, because events are stored on all nodes and read in emails.
const reasonsTold = 5

// summary describes the outcome of a run in one sentence.
func summary(r rules.Run) string {
	var good, bad []string
	reasons := map[bool]int{} // counted separately, so that successes do not crowd out failures
	for _, p := range r.Parts {
		text := p.Of
		if p.Reason != "" {
			succeeded := p.State == rules.Success
			if reasons[succeeded]++; reasons[succeeded] <= reasonsTold {
				text += ": " + p.Reason
			}
		}
		if p.State == rules.Success {
			good = append(good, text)
		} else {
			bad = append(bad, text)
		}
	}
	text := fmt.Sprintf("backup %s of %s: ", r.Job, moment(r.Planned))
	if len(good) > 0 {
		text += "good for " + strings.Join(good, ", ")
	}
	if len(good) > 0 && len(bad) > 0 {
		text += "; "
	}
	if len(bad) > 0 {
		text += "not done for " + strings.Join(bad, "; ")
	}
	return text
}

// measure publishes the backup ages as metrics, if they have changed.
func (b *Backups) measure(now []metrics.Backup) {
	if !slices.Equal(now, b.measured) {
		b.measured = now
		b.needs.Metrics.Backups(now)
	}
}

func (b *Backups) ages(d *cluster.Definition) []metrics.Backup {
	b.mu.Lock()
	defer b.mu.Unlock()
	var out []metrics.Backup
	for i := range d.Backups {
		j := &d.Backups[i]
		for _, of := range subjects(d, j) {
			key := j.Name + "/" + of
			_, overdue := b.records.Overdue[key]
			out = append(out, metrics.Backup{Job: j.Name, Of: of, Good: b.records.Good[key].Ended, Overdue: overdue})
		}
	}
	return out
}
