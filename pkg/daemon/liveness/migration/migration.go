// Package migration lets one node pause for two minutes after its live migration has been announced. The leader commits
// the announcement, waits until the node's deadman has the long lease, and ends any migration that no one else ends.
// The timings themselves follow from the log (state.Timings).
package migration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/arming"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// Limit is when the leader ends a migration, counted from its newest announcement.
	Limit = 10 * time.Minute

	waitLimit  = 10 * time.Second // for the node to switch timings
	powerLimit = 10 * time.Second // for its power switch to answer
	lookPause  = 100 * time.Millisecond

	methodLease = "migration-lease"
)

// A Lease says how far a node has followed the log.
type Lease struct {
	Index   uint64        `json:"index"`             // of the state that it has read
	Bears   time.Duration `json:"bears"`             // the longest pause that the current lease tolerates
	Settled bool          `json:"settled"`           // its deadman and its Armed fact have followed that state
	Limited bool          `json:"limited,omitempty"` // its watchdog has refused the requested timeout
	Unnamed bool          `json:"unnamed,omitempty"` // it waits until the repository volume shows the longer lease
	Absent  bool          `json:"absent,omitempty"`  // it has no deadman
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Watchdog Watchdog
	Fencing  Fencing
}

// Watchdog is the daemon's side of the deadman. Its methods are called from any goroutine.
type Watchdog interface {
	Timings() arming.Timings
	Seen() (i deadman.Info, s deadman.Status, warnings []string, ok bool)
}

// Fencing asks the power switches about a node.
type Fencing interface {
	PowerOf(ctx context.Context, d *cluster.Definition, node string) (fenceagent.Power, error)
}

// Migrations handles this node's part in the migrations of all nodes.
type Migrations struct {
	*member.Member
	needs Needs

	// Accessed only from the loop goroutine:
	shown *state.State
	seen  map[string]sighting
}

// A sighting records when this daemon first saw an announcement. Every node counts by its own clock, so that a new
// leader does not depend on the wall clock of the old one.
type sighting struct {
	announced time.Time
	at        lease.Instant
}

// New returns a Migrations that answers the leader's queries.
func New(own *member.Member, needs Needs) *Migrations {
	m := &Migrations{Member: own, needs: needs, seen: map[string]sighting{}}
	member.Serve(own, methodLease, func(context.Context, string, struct{}) (Lease, error) {
		return m.ownLease(m.View()), nil
	})
	return m
}

// ownLease describes this node's lease, measured against the timings that the state wants.
func (m *Migrations) ownLease(view *state.State) Lease {
	t := m.needs.Watchdog.Timings()
	_, _, _, connected := m.needs.Watchdog.Seen()
	current := t.Wanted == state.Timings(view, m.Name())
	return Lease{Index: view.Index, Bears: t.InForce.Bears(), Settled: current && t.Settled, Limited: current && t.Limited,
		Unnamed: t.Unnamed, Absent: !connected}
}

// Begin carries out api.OpStartMigration, on the leader.
func (m *Migrations) Begin(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	view := m.View()
	if err := known(view, r.Node); err != nil {
		return api.Reply{}, err
	}
	res, err := m.Commit(ctx, &state.Command{By: who.Signature(), Migrate: &state.Migrate{Node: r.Node}})
	if err != nil || res.Refused != "" {
		return api.Reply{Refused: res.Refused}, err
	}
	l, why := m.await(ctx, r.Node, res.Index)
	if why == "" && l.Bears < lease.MigrationTolerance {
		why = "its watchdog cannot count to two minutes. Move its groups away instead: clmgr offline node " + r.Node + " MANAGE=move"
	}
	if why != "" {
		return m.giveUp(ctx, r.Node, why, state.Migrating(view, r.Node))
	}
	reply := api.Reply{Index: res.Index, Sentence: fmt.Sprintf("node %s may now stand still for %s. If it crashes, its groups wait as long. "+
		"This ends after %s, or with: clmgr stop migration %s", r.Node, seconds(l.Bears), cluster.FormatDuration(Limit), r.Node)}
	if m.costsMajority(r.Node) {
		reply.Warnings = []string{"while node " + r.Node + " stands still, the other nodes have no majority, and stop their groups when their own leases end"}
	}
	return reply, nil
}

// giveUp withdraws an announcement that has not taken effect, unless it only repeated an earlier one.
func (m *Migrations) giveUp(ctx context.Context, node, why string, repeated bool) (api.Reply, error) {
	refused := "node " + node + " would not survive the pause: " + why
	if repeated {
		return api.Reply{Refused: refused}, nil
	}
	res, err := m.Commit(ctx, &state.Command{Migrate: &state.Migrate{Node: node, End: "it has not come into force: " + why}})
	if res.Refused != "" {
		refused += ". The announcement stands until you run: clmgr stop migration " + node
	}
	return api.Reply{Index: res.Index, Refused: refused}, err
}

// End carries out api.OpStopMigration, on the leader.
func (m *Migrations) End(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	view := m.View()
	if err := known(view, r.Node); err != nil {
		return api.Reply{}, err
	}
	reply := api.Reply{Index: view.Index, Already: true, Sentence: "no migration of node " + r.Node + " is announced"}
	if state.Migrating(view, r.Node) {
		res, err := m.Commit(ctx, &state.Command{By: who.Signature(), Migrate: &state.Migrate{Node: r.Node, End: who.String() + " says so"}})
		if err != nil {
			return api.Reply{}, err
		}
		if res.Refused != "" {
			return api.Reply{Refused: res.Refused + ", and may still be on its way. If it is down for good, run: clmgr confirm node_down " + r.Node}, nil
		}
		reply = api.Reply{Index: res.Index, Sentence: "the migration of node " + r.Node + " is over, and it has its usual timings again"}
		if _, why := m.await(ctx, r.Node, res.Index); why != "" {
			reply.Sentence = "the migration of node " + r.Node + " is over"
			reply.Warnings = append(reply.Warnings, "node "+r.Node+" may still have its long lease: "+why)
		}
	}
	if w := m.switchWarning(ctx, r.Node); w != "" {
		reply.Warnings = append(reply.Warnings, w)
	}
	return reply, nil
}

// switchWarning warns if a power switch may still point at the host that the node has left.
func (m *Migrations) switchWarning(ctx context.Context, node string) string {
	view := m.View()
	if !view.Node(node).Alive() || !slices.ContainsFunc(view.Definition.FenceDevicesOf(node), (*cluster.FenceDevice).Switches) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, powerLimit)
	defer cancel()
	why := "it does not know"
	switch power, err := m.needs.Fencing.PowerOf(ctx, view.Definition, node); {
	case err != nil:
		why = err.Error()
	case power == fenceagent.On:
		return ""
	case power == fenceagent.Off:
		why = "it says off"
	}
	return "the power switch of node " + node + " does not say that it is on: " + why + ". If the switch still asks the old host, two nodes " +
		"can run one group: correct it now with clmgr modify fence_device"
}

func known(view *state.State, node string) error {
	if view.Node(node) == nil {
		return api.Errorf(api.CodeNotFound, "there is no node %s; there are %s", node, strings.Join(view.NodeNames(), ", "))
	}
	return nil
}

// await waits until the node has followed the log up to index, and all other live nodes have read that far. why says
// what was still missing at the end.
func (m *Migrations) await(ctx context.Context, node string, index uint64) (own Lease, why string) {
	ctx, cancel := context.WithTimeout(ctx, waitLimit)
	defer cancel()
	for {
		view := m.View()
		nodes := slices.DeleteFunc(view.NodeNames(), func(n string) bool { return n != node && !view.Node(n).Alive() })
		leases, silent := member.AskAll[Lease](ctx, m.Member, nodes, methodLease, struct{}{})
		if ctx.Err() != nil && why != "" {
			return own, why // the last round was cut short, so it is less informative
		}
		own = leases[node]
		if own.Index >= index && own.Limited && own.Bears < lease.MigrationTolerance && state.Migrating(view, node) {
			return own, ""
		}
		if why = missing(node, nodes, index, leases, silent); why == "" {
			return own, ""
		}
		if sleep.For(ctx, lookPause) != nil {
			return own, why
		}
	}
}

func missing(node string, nodes []string, index uint64, leases map[string]Lease, silent map[string]string) string {
	for _, n := range nodes {
		switch l, answered := leases[n]; {
		case !answered:
			return "node " + n + " does not answer: " + silent[n]
		case l.Index < index:
			return "node " + n + " has not read the newest part of the log"
		}
	}
	switch l := leases[node]; {
	case l.Absent:
		return "its daemon cannot reach its deadman"
	case l.Unnamed:
		return "it cannot write its longer lease on the repository volume (see clmgr query repository)"
	case !l.Settled:
		return "its deadman has not taken the new timings (see its log)"
	}
	return ""
}

// costsMajority reports whether the other live nodes and the repository volume fall short of a majority.
func (m *Migrations) costsMajority(node string) bool {
	view, votes, left := m.View(), 0, 0
	for _, s := range m.Servers() {
		if !s.Voter {
			continue
		}
		votes++
		if name := member.NodeOf(s.ID); member.IsRepository(s.ID) || name != node && view.Node(name).Alive() {
			left++
		}
	}
	return len(view.Nodes) > 1 && 2*left <= votes
}

// Pass publishes the migrations and, on the leader, ends the overdue ones. A silent node's migration stays until the
// node is heard or proven dead. Call it only from the loop goroutine.
func (m *Migrations) Pass(view *state.State, now lease.Instant) {
	if view != m.shown {
		m.shown = view
		m.show(view, now)
	}
	led := m.Term()
	if led == nil {
		return
	}
	for node, s := range m.seen {
		if view.Node(node).Alive() && now.Sub(s.at) >= Limit {
			m.Once("migration/"+node, &state.Command{Term: led.Number, Migrate: &state.Migrate{Node: node,
				End: "nobody has ended it within " + cluster.FormatDuration(Limit)}})
		}
	}
}

func (m *Migrations) show(view *state.State, now lease.Instant) {
	var list []concern.Concern
	seen := map[string]sighting{}
	for _, node := range view.NodeNames() {
		if !state.Migrating(view, node) {
			continue
		}
		s := m.seen[node]
		if since := view.Node(node).Migration.Since; !s.announced.Equal(since) {
			s = sighting{announced: since, at: now}
		}
		seen[node] = s
		list = append(list, concern.Of(problem.NodeMigrating.About(node).With("time", seconds(state.Tolerance(view, node)))))
	}
	m.seen = seen
	m.Concerns.RaiseForCluster("migration", list)
}

func seconds(d time.Duration) string {
	return fmt.Sprintf("%d s", d/time.Second)
}
