package postgres

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	tick = 250 * time.Millisecond // between queries of the primary
	// recordEvery is the pause between entries of the confirmed position in the log.
	recordEvery = 10 * time.Second
	// stallLimit is how long a standby must have held up writes, if the cluster calls its node silent too, which takes
	// longer, or if the node has connected anew. wal_sender_timeout applies to all other nodes.
	stallLimit = 3 * tick / 2
	// afterNews is the pause before a query that news has brought forward, and enough for a sender to end.
	afterNews = 20 * time.Millisecond
	// blindLimit is how long a primary may refuse the cluster's queries before its processes are consulted instead.
	blindLimit = 3 * time.Second
	// nearby is the WAL that a standby may lack when the primary begins to wait for it.
	nearby = 16 << 20
)

// A leader makes the primary wait for the right standby, and tells the log before it goes on without one.
type leader struct {
	app
	current atomic.Pointer[pgserver.Server] // read again at each survey

	recorded time.Time
	last     pgserver.Replication // the last answer of a server that is known not to be set back
	ordered  order
	stalls   map[int]stall // by sender
	dropped  chan struct{} // a sender was told to end
}

// An order is the last choice of a standby that has not taken effect yet.
type order struct {
	node        string
	first, last time.Time
}

// A stall is a standby that lacks WAL, and has not reported progress.
type stall struct {
	at    pgserver.LSN
	since time.Time
	ended bool
}

// Lead watches the primary and its standbys until ctx ends. Each of its tasks can hang without holding up the others:
// on the server, on the log, on another node, or on the disk. After a panic it returns early, and is called again.
func (x *Applications) Lead(ctx context.Context, r executor.Resource) {
	ctx, a := x.enter(ctx, r)
	defer pgserver.CatchPanic(ctx, nil)
	l := &leader{app: a, dropped: make(chan struct{}, 1)}
	l.watch.restart(l.synchronous())
	defer l.primaryRisks.clear()
	if l.readServer(ctx) != nil {
		return
	}
	answers := make(chan struct{}, 1)
	var synced pgserver.Tail
	_ = together(ctx, // the monitor reports a panic
		func(ctx context.Context) { l.foresee(ctx, pgserver.Primary, &l.primaryRisks) },
		func(ctx context.Context) { l.keepObserving(ctx, answers) },
		repeated(surveyEvery, func(ctx context.Context) {
			if l.serves(ctx) && l.readServer(ctx) == nil {
				l.survey(ctx, *l.current.Load())
				l.recordCheckpoint(ctx, l.view()) // whatever serves is the group's data, also after a restore by hand
				l.forgetApart(l.view())
				l.primaryRisks.set(ofAside, l.asideRisks()...)
			}
		}),
		repeated(tick, l.alertStandbys),
		l.auditPrimary,
		repeated(time.Second, func(ctx context.Context) { synced = l.syncTail(ctx, synced) }),
		func(ctx context.Context) { l.keepStepping(ctx, answers) })
}

func repeated(pause time.Duration, task func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		for task(ctx); sleep.For(ctx, sleep.UntilTick(pause)) == nil; task(ctx) {
		}
	}
}

// keepObserving asks at once after news, because writes may be waiting for a standby whose node has just been lost.
func (l *leader) keepObserving(ctx context.Context, answers chan struct{}) {
	for ctx.Err() == nil {
		news := l.view().Changed
		if l.observe(ctx, *l.current.Load()) == nil {
			syncs.Wake(answers)
		}
		select {
		case <-sleep.Tick(tick):
			continue
		case <-news:
		case <-l.dropped:
		case <-ctx.Done():
		}
		_ = sleep.For(ctx, afterNews)
	}
}

func (l *leader) keepStepping(ctx context.Context, answers <-chan struct{}) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-answers:
		case <-time.After(time.Second):
		}
		l.step(ctx)
	}
}

func (l *leader) readServer(ctx context.Context) error {
	s, err := unlessHung(ctx, func() (pgserver.Server, error) { return l.server(), nil })
	if err == nil {
		l.current.Store(&s)
	}
	return err
}

// alertStandbys calls the standbys' nodes while somebody else has stopped the primary. An operator who is at work may
// exchange it between two looks, so then a standby that is not connected is called too. See guardLastWAL.
func (l *leader) alertStandbys(ctx context.Context) {
	v := l.view()
	if !v.Online && !v.HandsOff {
		return
	}
	away := l.watch.silence() >= tick && !l.serves(ctx)
	for _, node := range others(v) {
		var unconnected bool
		l.watch.with(func(g *standbyTracker) { unconnected = len(g.seen.SendersOf(node)) == 0 })
		if (away && v.Copies.IsCurrent(node) || v.HandsOff && (away || unconnected)) && slices.Contains(v.Alive, node) {
			_, _ = l.descriptionOf(ctx, node) // it is repeated
		}
	}
}

// syncTail returns the evidence that is on the disk.
func (l *leader) syncTail(ctx context.Context, synced pgserver.Tail) pgserver.Tail {
	now, err := unlessHung(ctx, func() (pgserver.Tail, error) {
		s := l.current.Load()
		if tail := s.Tail(); tail != synced {
			return tail, s.SyncTail()
		}
		return synced, nil
	})
	if err != nil {
		return synced
	}
	return now
}

// step acts on the last answer. A primary that is failing leaves no standby behind, because that one must take over.
func (l *leader) step(ctx context.Context) {
	ctx, cancel := l.watch.interruptible(ctx)
	defer cancel()
	if !l.serves(ctx) {
		return
	}
	release, err := l.take(ctx)
	if err != nil {
		return
	}
	defer release()
	v, s, blind := l.view(), *l.current.Load(), l.watch.silence() >= blindLimit
	var seen pgserver.Replication
	l.watch.with(func(g *standbyTracker) { seen = g.seen })
	switch {
	case !l.serves(ctx), !blind && seen.Timeline == 0: // a demotion or a promotion has had the turn
		return
	case !blind:
		l.record(ctx, v, s, seen)
		l.dropStalled(v, seen)
		l.dropLagging(seen)
	case !l.inferConns(ctx, s):
		return
	}
	if err := l.fitStandbys(ctx, v, s, blind); err != nil && ctx.Err() == nil {
		l.log.Warn("cannot change the primary's standby", "application", l.r.Name, "cause", err.Error())
	}
}

// inferConns judges the standbys by processes and files while the primary cannot be asked. It reports whether the
// primary serves.
func (l *leader) inferConns(ctx context.Context, s pgserver.Server) bool {
	names, _ := l.dir.FileNames()
	var lost []*standbyConn
	l.watch.with(func(g *standbyTracker) {
		for node, b := range g.conns {
			if !exists(b.sender.PID) || g.synchronous && names != pgserver.NamesFor(node) {
				lost = append(lost, b)
			}
		}
	})
	if answers, _ := s.Answers(ctx); !answers || l.dir.SystemID() == "" {
		return false
	}
	l.watch.with(func(g *standbyTracker) {
		if g.awaited != "" && g.conns[g.awaited] == nil {
			g.conns[g.awaited] = &standbyConn{broken: "the primary cannot be asked about it"}
		}
		for _, b := range lost {
			b.broken = "the primary no longer replicates to it"
		}
	})
	return true
}

func exists(pid int) bool { return pid > 0 && !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) }

// fitStandbys leaves behind the copies that cannot be relied on, and only then changes whom the primary waits for.
func (l *leader) fitStandbys(ctx context.Context, v replica.View, s pgserver.Server, blind bool) error {
	var awaited string
	l.watch.with(func(g *standbyTracker) {
		if !slices.Contains(v.Nodes, g.awaited) { // it has left the group
			g.forget(g.awaited)
		}
		awaited = g.awaited
	})
	if awaited != "" { // this mends an override at once, even if the log does not answer
		l.enforce(ctx, s, awaited, blind)
	}
	for _, node := range others(v) {
		var why string
		var waits, unreached bool
		l.watch.with(func(g *standbyTracker) {
			waits = !g.synchronous || g.seen.Names == pgserver.NamesFor(node)
			why, unreached = g.leaving(v, node), len(g.seen.SendersOf(node)) == 0
			why = cmp.Or(why, givesWay(v, g, node))
		})
		if why == "" || waits && l.isSuccessor(ctx, v, node, unreached) {
			continue
		}
		done, err := l.o.Cluster.Stale(ctx, l.r.Group, node, why)
		if err != nil {
			return err
		}
		defer done()
		l.watch.with(func(g *standbyTracker) { g.forget(node) })
	}
	if !l.synchronous() {
		return nil
	}
	l.watch.with(func(g *standbyTracker) {
		if g.awaited == "" && awaited == "" && !blind {
			g.awaited = candidate(v, g)
		}
		awaited = g.awaited
	})
	l.enforce(ctx, s, awaited, blind)
	return nil
}

// isSuccessor reports whether the group may be about to move to a copy that the primary has lost. Going on alone would
// then help no client, because the fault lies in this node's network or disk, and it would leave no copy to move to.
func (l *leader) isSuccessor(ctx context.Context, v replica.View, node string, unreached bool) bool {
	return !v.HandsOff && (unreached && v.Isolated || runs(v, node) && v.Copies.IsCurrent(node) && l.cannotCommit(ctx))
}

// candidate returns a node that the primary can begin to wait for without a long pause, or "".
func candidate(v replica.View, g *standbyTracker) string {
	for _, node := range slices.Concat(v.Awaited, others(v)) {
		if runs(v, node) && !v.Copies.IsCurrent(node) && g.unconnected(node) == "" && g.seen.SendersOf(node)[0].Flushed+nearby >= g.seen.Flushed {
			return node
		}
	}
	return ""
}

// givesWay says why the primary should stop waiting for a sound standby, or returns "". The standby is left behind like
// any other, so no write is confirmed that a current copy lacks.
func givesWay(v replica.View, g *standbyTracker, node string) string {
	if !g.synchronous || node != g.awaited || !v.Online || slices.Contains(v.Awaited, node) {
		return ""
	}
	if next := candidate(v, g); slices.Contains(v.Awaited, next) {
		return "the primary waits for " + next + " instead"
	}
	return ""
}

// runs reports whether a node is heard, and has reported a running standby.
func runs(v replica.View, node string) bool {
	return slices.Contains(v.Alive, node) && v.Copies != nil && v.Copies.Standbys[node].State == copies.Running
}

// enforce repeats the order to wait for a node until both the server and its file show it.
func (l *leader) enforce(ctx context.Context, s pgserver.Server, node string, blind bool) {
	const again = 2 * time.Second
	var names string
	l.watch.with(func(g *standbyTracker) { names = g.seen.Names })
	filed, set := l.dir.FileNames()
	if want := pgserver.NamesFor(node); set && filed == want && (blind || names == want) {
		l.ordered = order{}
		l.primaryRisks.set(ofOrder)
		return
	}
	if l.ordered.first.IsZero() || l.ordered.node != node {
		l.ordered = order{node: node, first: time.Now()}
	}
	if time.Since(l.ordered.last) < again && (filed == pgserver.NamesFor(node) || time.Since(l.ordered.first) >= again) {
		return
	}
	l.ordered.last = time.Now()
	if err := s.WaitFor(ctx, node); ctx.Err() == nil && time.Since(l.ordered.first) >= again {
		l.primaryRisks.set(ofOrder, orderRisk(names, err))
	}
}

// record tells the log which database serves, and how far it has confirmed commits.
func (l *leader) record(ctx context.Context, v replica.View, s pgserver.Server, seen pgserver.Replication) {
	restarted := seen.Started != l.last.Started
	if restarted && l.noticeRestore(ctx, v, s, l.last, seen) != nil {
		return
	}
	if l.last = seen; !restarted && time.Since(l.recorded) < recordEvery || !v.Copies.IsCurrent(v.Self) {
		return
	}
	l.recorded = time.Now()
	_ = errors.Join(l.announceDatabase(v), l.forgetStop(v)) // an adopted primary had no promotion; the next round tries again
	confirmed := pgserver.Point{Timeline: seen.Timeline}
	if l.watch.with(func(g *standbyTracker) { confirmed.At = g.confirmed }); confirmed.At != 0 {
		_ = l.announcePromise(v, confirmed, seen.Anchor) // likewise
	}
}

// dropStalled ends the connection of a standby that holds up writes, if the cluster does not hear its node either, or
// if the node has connected anew. A silent node that still follows keeps its connection: the primary may be the one that
// is cut off from the log, and could not go on alone.
func (l *leader) dropStalled(v replica.View, r pgserver.Replication) {
	stalls := map[int]stall{}
	for _, n := range v.Nodes {
		own := r.SendersOf(n)
		for _, s := range own {
			if s.Flushed >= r.Flushed || s.State == "backup" {
				continue
			}
			st, known := l.stalls[s.PID]
			if !known || st.at != s.Flushed {
				st = stall{at: s.Flushed, since: time.Now()}
			}
			if time.Since(st.since) >= stallLimit && (!slices.Contains(v.Alive, n) || len(own) > 1) {
				l.log.Warn("ending the connection of a standby that does not answer", "application", l.r.Name, "node", n)
				l.dir.Signal(s.PID, syscall.SIGTERM)
				if !st.ended {
					syncs.Wake(l.dropped)
				}
				st.ended = true
			}
			stalls[s.PID] = st
		}
	}
	l.stalls = stalls
}

// dropLagging applies the parameter maxlag.
func (l *leader) dropLagging(r pgserver.Replication) {
	l.watch.with(func(g *standbyTracker) {
		for node, b := range g.conns {
			if own := r.SendersOf(node); b.broken == "" && len(own) == 1 && l.exceedsMaxLag(r, own[0]) {
				b.broken = "it lacks more WAL than maxlag allows"
			}
		}
	})
}

func (a app) exceedsMaxLag(r pgserver.Replication, s pgserver.Sender) bool {
	most, _ := strconv.ParseUint(a.r.App.Params["maxlag"], 10, 63)
	return most > 0 && s.Flushed+pgserver.LSN(most) < r.Flushed
}
