// Package standby runs the replicated resources of this node. It keeps a standby up where the node does not hold the
// group, and keeps the log's list of current copies true where it does. Package replica describes what the executors may
// expect. Promotion and demotion are ordinary steps of a group, and only pass through here.
package standby

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Standbys is this node's part in all replicated groups. It implements replica.Cluster, and is safe for concurrent use.
type Standbys struct {
	own   *member.Member
	needs Needs

	attributes attributes
	records    *executor.Holdings[map[string]record]
	moved      member.Signal // fires when a task begins or ends, and when a Stale stops waiting

	mu     sync.Mutex
	groups map[string]*group
	seen   *state.State // whose replicated groups are all in groups
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Executors executor.Registry
	Runner    *executor.Runner
	Strays    Strays
}

// Strays stops what runs on this node although the node does not hold its group.
type Strays interface {
	// FoundRunning requests that stop. It does not wait.
	FoundRunning(r executor.Resource, detail string, seen lease.Instant)
}

// A group is the local state of one replicated group. Standbys.mu guards it.
type group struct {
	record
	task      *task              // nil if none runs
	notBefore time.Time          // for the next task
	restErr   error              // why the standby could not be stopped
	promoting *executor.Resource // set while a promotion is under way
	report    report
	tenure    *tenure // of the newest generation held here

	view    replica.View // as handed out last
	changed chan struct{}
}

// A record is what the next daemon of this boot must know about a group.
type record struct {
	// Up is the resource that may be running here, in either role. The definition may have changed or dropped it since.
	Up *executor.Resource `json:"up,omitempty"`
	// Unsettled means that a promotion has begun and was not seen to end, so it may still take effect.
	Unsettled bool `json:"unsettled,omitempty"`
	// LetRun means that the operator has stopped cluster services and left it running.
	LetRun bool `json:"let_run,omitempty"`
}

const recordKey = "standbys"

// New returns Standbys that answer other nodes, and start nothing before the first Pass.
func New(own *member.Member, needs Needs) (*Standbys, error) {
	s := &Standbys{own: own, needs: needs, groups: map[string]*group{}, attributes: attributes{own: own},
		records: executor.NewHoldings[map[string]record](needs.Runner, "standby", own.Log())}
	records, _, err := s.records.Load(recordKey)
	if err != nil {
		return nil, err
	}
	for name, r := range records {
		s.group(name).record = r
	}
	member.Serve(own, methodNotice, s.serveNotice)
	member.Serve(own, methodDescribe, s.serveDescribe)
	member.Serve(own, methodProgress, s.serveProgress)
	member.Serve(own, methodPrefer, s.servePrefer)
	return s, nil
}

// group returns a group's local state. The caller holds the lock.
func (s *Standbys) group(name string) *group {
	if s.groups[name] == nil {
		s.groups[name] = &group{}
	}
	return s.groups[name]
}

// store writes the records. The caller does not hold the lock.
func (s *Standbys) store() {
	defer s.records.Lock(recordKey)()
	records := map[string]record{}
	s.mu.Lock()
	for name, g := range s.groups {
		if g.record != (record{}) {
			records[name] = g.record
		}
	}
	s.mu.Unlock()
	s.records.Save(recordKey, records)
}

// Pass starts and ends the work on each replicated resource, and sends the standbys' reports. Call it only from the loop
// goroutine, after an earlier daemon's commands have been ended.
func (s *Standbys) Pass(view *state.State) {
	if view.Definition == nil || !s.own.Shared.CaughtUp { // an old view could stop a standby that is wanted
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if view != s.seen {
		s.seen = view
		for name, g := range view.Groups {
			if g.Copies != nil {
				s.group(name)
			}
		}
	}
	names, self := slices.Sorted(maps.Keys(s.groups)), s.self(view)
	for _, name := range names {
		s.viewOf(name)
		s.reconcile(view, name, self.wish(view, name))
		s.sendReport(view, name)
	}
	s.own.Concerns.Raise("standby", s.concerns(view, names))
}

// self returns this node as the view knows it.
func (s *Standbys) self(view *state.State) self {
	return self{s.own.Name(), s.own.Incarnation(view)}
}

// View implements replica.Cluster.
func (s *Standbys) View(group string) replica.View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.viewOf(group)
}

// viewOf brings a group's view up to date, and wakes those who wait for a change of it. The caller holds the lock.
func (s *Standbys) viewOf(name string) replica.View {
	view, g := s.own.View(), s.group(name)
	v := replica.View{Self: s.own.Name()}
	if logged := view.Group(name); logged != nil {
		v.Nodes, v.Copies, v.HandsOff = view.Definition.Group(name).Nodes, logged.Copies, handsOff(logged)
		v.Awaited = s.awaited(view, name)
		v.Alive = slices.DeleteFunc(slices.Clone(v.Nodes), func(n string) bool { return !view.Node(n).Alive() })
		if holder, i := logged.Holder(); i != nil {
			v.Holder, v.Generation, v.Online = holder, i.Generation, i.State == state.Online
			v.Planned, v.Isolated = planned(i), isolated(view, logged, holder)
		}
	}
	if g.changed == nil || !sameView(v, g.view) {
		if g.changed != nil {
			close(g.changed)
		}
		g.changed = make(chan struct{})
		g.view, g.view.Changed = v, g.changed
	}
	return g.view
}

func planned(i *state.Instance) bool {
	return i.State == state.Releasing && slices.Contains([]state.Cause{state.CauseOffline, state.CauseMove, state.CauseStop, state.CauseStopMove,
		state.CauseFallback, state.CauseAnew, state.CauseReload, state.CauseDisplaced}, i.Cause)
}

func isolated(view *state.State, g *state.Group, holder string) bool {
	if n := view.Node(holder); n == nil || len(n.NetworksDown) == 0 || g.Copies == nil {
		return false
	}
	return slices.ContainsFunc(view.Definition.NetworksOf(view.Definition.Group(g.Name)), func(network string) bool {
		return view.Node(holder).NetworkDown(network) && slices.ContainsFunc(g.Copies.Current, func(node string) bool {
			return view.Node(node).Up() && !view.Node(node).NetworkDown(network)
		})
	})
}

func sameView(a, b replica.View) bool {
	return a.Copies == b.Copies && a.Holder == b.Holder && a.Generation == b.Generation && a.Online == b.Online &&
		a.HandsOff == b.HandsOff && a.Planned == b.Planned && a.Isolated == b.Isolated && slices.Equal(a.Nodes, b.Nodes) && slices.Equal(a.Alive, b.Alive) &&
		slices.Equal(a.Awaited, b.Awaited)
}

// replicator returns the executor of a replicated resource, or nil if this system has none.
func (s *Standbys) replicator(r executor.Resource) replica.Replicator {
	x, _ := s.needs.Executors[r.Kind].(replica.Replicator)
	return x
}

// command completes a command with this node as its sender.
func (s *Standbys) command(view *state.State, group string, generation uint64, c copies.Command) *state.Command {
	c.Group = group
	c.From = copies.Sender{Node: s.own.Name(), Incarnation: s.own.Incarnation(view), Generation: generation, Applied: view.Index}
	return &state.Command{Copy: &c}
}

const (
	tryLimit    = 5 * time.Second        // for one attempt to commit
	retryPause  = 50 * time.Millisecond  // after an attempt whose outcome is unknown
	refusePause = 300 * time.Millisecond // after a refusal, which has taken an entry of the log
)

// try makes one attempt to commit a command. It gives up when the leader changes, since no answer may ever come.
func try(ctx context.Context, own *member.Member, c *state.Command) (state.Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	leader := own.Leader()
	go func() {
		defer cancel()
		for began := time.Now(); own.Leader() == leader && time.Since(began) < tryLimit; {
			if sleep.For(ctx, retryPause) != nil {
				return
			}
		}
	}()
	// A primary that can send but hears nothing loses its standby too. It must not take out the copy that is to replace it.
	if c.Copy != nil && c.Copy.Stale != nil {
		if err := own.Hears(ctx); err != nil {
			return state.Result{}, err
		}
	}
	return own.Report(ctx, c)
}
