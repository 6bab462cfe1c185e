package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A database is a stand-in for PostgreSQL or DRBD, with synchronous replication and a client that writes all the time.
// Like the real ones it protects nothing by itself: any copy can be promoted, and a primary that is told to go on alone
// does so. It knows which writes were confirmed, and reports a primary that lacks one, or that is not the only one.
type database struct {
	r *rig

	mu        sync.Mutex
	servers   map[string]*dbServer
	written   int   // the number of the last write
	confirmed []int // ascending
	linkDown  bool  // the replication link, which the daemons do not use
	lagging   bool  // copies that are behind stay connected, but do not catch up
	// promises adds PostgreSQL's guards against a copy that has gone back. A primary tells the log how far it has
	// confirmed, at its promotion, every ten seconds and at a planned stop. No copy is promoted that lacks that row. It
	// also notes that on its own disk once a second. A copy with rows that the next primary lacks is kept, unless that
	// primary has the noted row. Even then it is set aside if that primary had booted.
	promises bool
	// onLoss, if set, is told of a new primary that lacks a confirmed write, and judges that instead of the ledger.
	onLoss func(primary string, row int)
}

// A dbServer is the database on one machine. Only what comes before boot survives one.
type dbServer struct {
	rows       []int
	noted      int   // a row that it has confirmed as a primary, or 0
	aside      []int // the rows of the copies that were set aside
	foreign    bool  // somebody has put the copy there, which PostgreSQL's files would show
	found      int   // a row of that copy which no other has, until the operator gives it up
	boot       int
	up         bool
	primary    bool
	promotesAt time.Time       // of a promotion that goes on by itself; zero if there is none
	waitsFor   map[string]bool // the standbys without which the primary confirms nothing

	slowPromotion bool // Start hangs or fails, and the promotion completes later
	starts, looks int
	overwritten   int
	port          string // that it was started with
}

const (
	databaseTick = 100 * time.Millisecond
	promiseEvery = 10 * time.Second
	noteEvery    = time.Second
	slowBy       = 8 * time.Second
)

func newDatabase(ctx context.Context, r *rig) *database {
	db := &database{r: r, servers: map[string]*dbServer{}}
	for _, n := range r.names {
		db.servers[n] = &dbServer{}
	}
	go func() {
		for sleep.For(ctx, databaseTick) == nil {
			db.do(db.tick)
		}
	}()
	return db
}

// do calls f with the lock held, after noting which machines have died.
func (db *database) do(f func()) {
	db.mu.Lock()
	defer db.mu.Unlock()
	for name, s := range db.servers {
		m := db.r.machines[name]
		m.mu.Lock()
		if !m.on || m.boots != s.boot {
			s.boot = m.boots
			s.stop()
		}
		m.mu.Unlock()
	}
	f()
}

// on returns the state of a machine's server.
func (db *database) on(node string) (s dbServer) {
	db.do(func() { s = *db.servers[node] })
	return s
}

// confirms reports whether the node is a primary whose writes return.
func (db *database) confirms(node string) (does bool) {
	db.do(func() { does = db.servers[node].primary && len(db.missing(node)) == 0 })
	return does
}

func (db *database) confirmations() (n int) {
	db.do(func() { n = len(db.confirmed) })
	return n
}

func (s *dbServer) stop() { s.up, s.primary, s.promotesAt, s.waitsFor = false, false, time.Time{}, nil }

// extends reports whether the server's history continues the other's.
func (s *dbServer) extends(other *dbServer) bool {
	n := len(other.rows)
	return n <= len(s.rows) && (n == 0 || s.rows[n-1] == other.rows[n-1])
}

func (db *database) streams(from, to string) bool {
	p, s := db.servers[from], db.servers[to]
	return s.up && !s.primary && !db.linkDown && db.r.lan.Open(from, to) && p.extends(s)
}

// missing lists the standbys that a primary waits for in vain.
func (db *database) missing(primary string) (nodes []string) {
	for _, n := range db.r.names {
		if db.servers[primary].waitsFor[n] && !db.streams(primary, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// tick completes slow promotions, and makes one write on each primary.
func (db *database) tick() {
	for _, name := range db.r.names {
		p := db.servers[name]
		if !p.promotesAt.IsZero() && time.Now().After(p.promotesAt) {
			db.promote(name)
		}
		if !p.primary {
			continue
		}
		db.written++
		p.rows = append(p.rows, db.written)
		for other, s := range db.servers {
			if db.streams(name, other) && (p.waitsFor[other] || !db.lagging) {
				s.rows = append(s.rows, p.rows[len(s.rows):]...)
				s.noted = 0
			}
		}
		if len(db.missing(name)) == 0 {
			db.confirmed = append(db.confirmed, db.written)
			if db.promises && db.written-p.noted >= int(noteEvery/databaseTick) {
				p.noted = db.written
			}
		}
	}
}

func (db *database) promote(node string) {
	s := db.servers[node]
	for other, o := range db.servers {
		if o.primary && other != node {
			db.r.ledger.twoHolders("%s becomes a primary beside %s", node, other)
		}
	}
	if k := slices.IndexFunc(db.confirmed, func(row int) bool { return !s.has(row) }); k >= 0 && db.onLoss != nil {
		db.onLoss(node, db.confirmed[k])
		db.forgetLacking(s)
	} else if k >= 0 {
		db.r.ledger.broke("%s becomes the primary, and lacks the confirmed write %d", node, db.confirmed[k])
	}
	s.primary, s.promotesAt, s.foreign = true, time.Time{}, false
}

// giveUp forgets the confirmed writes that the node lacks, as an operator who accepts their loss does.
func (db *database) giveUp(node string) {
	db.do(func() { db.forgetLacking(db.servers[node]) })
}

func (db *database) forgetLacking(s *dbServer) {
	db.confirmed = slices.DeleteFunc(db.confirmed, func(row int) bool { return !s.has(row) })
}

func (s *dbServer) has(row int) bool {
	_, found := slices.BinarySearch(s.rows, row)
	return found
}

func (s *dbServer) keeps(row int) bool { return s.has(row) || slices.Contains(s.aside, row) }

// last identifies a stopped copy.
func (s *dbServer) last() string { return fmt.Sprint(s.rows[max(0, len(s.rows)-1):]) }

// putBack replaces a standby's copy with one that went on by itself from these rows.
func (db *database) putBack(node string, rows []int) {
	db.do(func() {
		s := db.servers[node]
		db.written++
		s.stop()
		s.rows, s.foreign, s.found = append(slices.Clone(rows), db.written), true, db.written
	})
}

func (l *ledger) broke(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.breach(format, args...)
}

// A replicator runs the database for one process. Snags hold it up at the operations start, stop and rest, at resume
// (between a Stale and its effect) and at vouch (between seeing a copy caught up and saying so).
type replicator struct {
	hand
	kind    executor.Kind
	db      *database
	node    string
	cluster replica.Cluster
}

var (
	_ replica.Replicator = (*replicator)(nil)
	_ replica.Listener   = (*replicator)(nil)
)

func (p *process) replicator(kind executor.Kind) *replicator {
	return &replicator{p: p, kind: kind, db: p.m.r.db, node: p.m.name, cluster: &p.door}
}

// change calls f with this machine's server, unless the process has ended.
func (x *replicator) change(f func(s *dbServer)) {
	x.db.do(func() {
		if !x.p.ended.Load() {
			f(x.db.servers[x.node])
		}
	})
}

func (x *replicator) Kind() executor.Kind                               { return x.kind }
func (x *replicator) Validate(context.Context, executor.Resource) error { return nil }
func (x *replicator) Announce(context.Context, executor.Resource) error { return nil }

func (x *replicator) Probe(ctx context.Context, r executor.Resource) executor.Result {
	if err := x.pass(ctx, "probe", r); err != nil {
		return failedProbe(err)
	}
	if x.db.on(x.node).primary {
		return executor.Result{Status: executor.Running}
	}
	return executor.Result{Status: executor.Stopped}
}

// Monitor makes a write, and so hangs while the primary waits for a standby.
func (x *replicator) Monitor(ctx context.Context, r executor.Resource, _ int) executor.Result {
	for r.App != nil && x.frozen() {
		if err := sleep.For(ctx, databaseTick); err != nil {
			return executor.Result{Status: executor.Degraded, Err: errors.New("a write did not return")}
		}
	}
	return x.Probe(ctx, r)
}

func (x *replicator) frozen() (is bool) {
	x.db.do(func() { is = len(x.db.missing(x.node)) > 0 })
	return is
}

func (s *dbServer) start(r executor.Resource) {
	if !s.up {
		s.up, s.starts = true, s.starts+1
		if r.App != nil {
			s.port = r.App.Params["pgport"]
		}
	}
}

func (x *replicator) Start(ctx context.Context, r executor.Resource) executor.Result {
	err := x.pass(ctx, "start", r)
	if err == nil && !x.db.on(x.node).primary {
		err = x.promote(ctx, r)
	}
	if x.p.ended.Load() {
		err = x.p.dead()
	}
	if err != nil {
		return executor.Result{Status: executor.Stopped, Err: err}
	}
	return executor.Result{Status: executor.Running}
}

func (x *replicator) promote(ctx context.Context, r executor.Resource) error {
	x.change(func(s *dbServer) { s.start(r) })
	v := x.cluster.View(r.Group)
	if err := x.keepsPromises(r, v); err != nil {
		return err
	}
	if err := x.isForemost(v); err != nil {
		return err
	}
	x.promise(r, true)
	if _, followed := x.cluster.Attribute(r.Group, x.node, "followed"); !followed && v.Copies != nil && v.Copies.Primary != x.node {
		x.note(r, v.Copies.Primary, "doubt", &copies.Value{Text: "yes"})
	}
	others := slices.DeleteFunc(slices.Clone(v.Nodes), func(n string) bool { return n == x.node })
	waitsFor := map[string]bool{}
	for _, n := range x.cluster.Tell(ctx, r.Group, others, replica.Notice{}) {
		if heard, _ := x.cluster.Attribute(r.Group, n, "heard"); heard != fmt.Sprint(v.Generation) {
			x.db.r.ledger.broke("%s has answered generation %d, but its attribute is %q on %s", n, v.Generation, heard, x.node)
		}
		x.db.do(func() { waitsFor[n] = x.db.streams(x.node, n) && v.Copies.IsCurrent(n) })
	}
	for _, n := range others {
		if !waitsFor[n] {
			done, err := x.cluster.Stale(ctx, r.Group, n, "it did not follow at the promotion")
			if err != nil {
				return err
			}
			defer done()
		}
	}
	slow := false
	x.change(func(s *dbServer) {
		if s.waitsFor, slow = waitsFor, s.slowPromotion; slow {
			s.slowPromotion, s.promotesAt = false, time.Now().Add(slowBy)
			return
		}
		x.db.promote(x.node)
		x.db.r.ledger.take(x.node, r, executor.Generation(ctx))
	})
	if slow {
		return errors.Join(sleep.For(ctx, time.Second), errors.New("the promotion has timed out"))
	}
	return nil
}

func (x *replicator) promise(r executor.Resource, promoted bool) {
	row := 0
	x.change(func(s *dbServer) {
		if n := len(x.db.confirmed); x.db.promises && (s.primary || promoted) && n > 0 && s.has(x.db.confirmed[n-1]) {
			row = x.db.confirmed[n-1]
		}
	})
	if row != 0 {
		_ = x.cluster.SetAttribute(r.Group, x.node, "promise", &copies.Value{Text: strconv.Itoa(row)}) // the name and the value are valid
	}
}

// note writes an attribute that only PostgreSQL's guards have.
func (x *replicator) note(r executor.Resource, node, name string, value *copies.Value) {
	var does bool
	if x.db.do(func() { does = x.db.promises }); does {
		_ = x.cluster.SetAttribute(r.Group, node, name, value) // it fails only without such a node
	}
}

// isForemost follows package postgres: a current standby that answers must not have more, unless it was the primary.
func (x *replicator) isForemost(v replica.View) (err error) {
	x.change(func(s *dbServer) {
		for _, n := range v.Alive {
			other := x.db.servers[n]
			if x.db.promises && n != x.node && v.Copies.IsCurrent(n) && n != v.Copies.Primary && v.Copies.Standbys[n].State == copies.Running &&
				other.up && x.db.r.lan.Open(x.node, n) && len(other.rows) > len(s.rows) {
				err = fmt.Errorf("the copy on %s has more; to use that one: clmgr online resource_group db NODE=%[1]s", n)
			}
		}
	})
	return err
}

// keepsPromises follows package postgres: an operator who names a copy as the source waives the promise.
func (x *replicator) keepsPromises(r executor.Resource, v replica.View) error {
	if v.Copies == nil || v.Copies.Chosen == x.node {
		return nil
	}
	if x.db.on(x.node).foreign {
		return errors.New("this is not the copy that the node had")
	}
	newest := 0
	for _, n := range v.Nodes {
		text, _ := x.cluster.Attribute(r.Group, n, "promise")
		row, _ := strconv.Atoi(text) // 0 without one
		newest = max(newest, row)
	}
	if s := x.db.on(x.node); newest != 0 && !s.has(newest) {
		return fmt.Errorf("this copy lacks row %d, which a primary has confirmed", newest)
	}
	return nil
}

func (x *replicator) Hear(_ context.Context, r executor.Resource, n replica.Notice) error {
	return x.cluster.SetAttribute(r.Group, x.node, "heard", &copies.Value{Text: fmt.Sprint(n.Generation), Reboot: true})
}

// Stop shuts a primary down, and leaves a standby alone. A mirror cannot be stopped while its writes wait.
func (x *replicator) Stop(ctx context.Context, r executor.Resource) executor.Result {
	err := x.pass(ctx, "stop", r)
	for err == nil && r.Mirror != nil && x.frozen() {
		err = x.p.sleep(ctx, databaseTick)
	}
	if err != nil {
		return executor.Result{Status: executor.Unknown, Err: err}
	}
	x.promise(r, false)
	x.change(func(s *dbServer) {
		if s.primary {
			s.stop()
			x.db.r.ledger.give(x.node, r)
		}
	})
	return executor.Result{Status: executor.Stopped}
}

func (x *replicator) Rest(ctx context.Context, r executor.Resource) error {
	err := x.pass(ctx, "rest", r)
	x.change(func(s *dbServer) {
		if s.primary {
			err = errors.New("it is a primary")
		} else if err == nil {
			s.stop()
		}
	})
	return err
}

func (x *replicator) Follow(ctx context.Context, r executor.Resource, report func(copies.Standby)) {
	for ; ctx.Err() == nil; _ = sleep.For(ctx, databaseTick) {
		if x.db.on(x.node).primary {
			report(copies.Standby{State: copies.Failed, Sentence: "it is running as a primary"})
			continue
		}
		v, diverged, follows := x.cluster.View(r.Group), false, false
		x.change(func(s *dbServer) {
			p := x.db.servers[v.Holder]
			if diverged = v.Online && p.primary && !s.primary && !p.extends(s) && !v.Copies.IsCurrent(x.node); diverged {
				s.stop()
			} else {
				s.start(r)
			}
			follows = v.Online && p.primary && x.db.streams(v.Holder, x.node)
		})
		own := x.db.on(x.node)
		if follows {
			x.note(r, x.node, "followed", &copies.Value{Text: "yes", Reboot: true})
		}
		if v.Copies.IsKept(x.node) {
			x.note(r, x.node, "shown", &copies.Value{Text: own.last()})
		}
		if (own.foreign || !slices.Contains(v.Alive, v.Holder)) && v.Copies.IsCurrent(x.node) { // it may be the next primary
			if err := x.keepsPromises(r, v); err != nil {
				report(copies.Standby{State: copies.Failed, Sentence: err.Error()})
				continue
			}
		}
		if !diverged {
			report(copies.Standby{State: copies.Running})
			continue
		}
		primary, err := "", x.protect(ctx, r, v)
		if err == nil {
			primary, err = x.cluster.Overwrite(ctx, r.Group, false)
		}
		if err != nil {
			report(copies.Standby{State: copies.Failed, Sentence: err.Error()})
			_ = sleep.For(ctx, 2*time.Second)
			continue
		}
		x.change(func(s *dbServer) { s.rows, s.overwritten = slices.Clone(x.db.servers[primary].rows), s.overwritten+1 })
		x.change(func(s *dbServer) { s.noted, s.foreign = 0, false })
		x.note(r, x.node, "shown", nil)
		x.note(r, x.node, "doubt", nil)
	}
}

// protect follows package postgres. It returns nil if the copy, which has diverged, may be overwritten.
func (x *replicator) protect(ctx context.Context, r executor.Resource, v replica.View) error {
	var guarded bool
	if x.db.do(func() { guarded = x.db.promises }); !guarded {
		return nil
	}
	s, primary := x.db.on(x.node), x.db.on(v.Holder)
	shown, seen := x.cluster.Attribute(r.Group, x.node, "shown")
	switch {
	case v.Copies.IsKept(x.node):
		return errors.New("its copy is kept")
	case shown == s.last(), !seen && !s.foreign && v.Copies.Left[x.node].Cause == copies.Overruled:
		return nil
	case !s.foreign && s.has(s.noted) && primary.has(s.noted):
		if _, doubted := x.cluster.Attribute(r.Group, x.node, "doubt"); doubted {
			x.change(func(s *dbServer) { s.aside = slices.Concat(s.aside, s.rows) })
		}
		return nil
	}
	why := "it may have confirmed rows that the primary lacks"
	if err := x.p.door.Keep(ctx, r.Group, why); err != nil {
		return err
	}
	x.note(r, x.node, "shown", &copies.Value{Text: s.last()})
	return errors.New(why)
}

func (x *replicator) Lead(ctx context.Context, r executor.Resource) {
	for promised := time.Now(); sleep.For(ctx, 3*databaseTick) == nil; {
		if time.Since(promised) >= promiseEvery {
			promised = time.Now()
			x.promise(r, false)
		}
		var missing []string
		x.change(func(*dbServer) { missing = x.db.missing(x.node) })
		for _, n := range missing {
			done, err := x.cluster.Stale(ctx, r.Group, n, "its connection has ended")
			if err != nil {
				continue
			}
			if x.pass(ctx, "resume", r) == nil {
				x.change(func(s *dbServer) { delete(s.waitsFor, n) })
			}
			done()
		}
	}
}

func (x *replicator) Peer(ctx context.Context, r executor.Resource, node string) replica.Progress {
	p := replica.Progress{Sentence: "it is not connected"}
	x.change(func(s *dbServer) {
		if s.looks++; s.primary && x.db.streams(x.node, node) {
			behind := len(s.rows) - len(x.db.servers[node].rows)
			if p = (replica.Progress{Current: behind == 0, Sentence: fmt.Sprint(behind, " rows to go")}); p.Current {
				s.waitsFor[node] = true
			}
		}
	})
	if p.Current {
		_ = x.pass(ctx, "vouch", r) // a command that has ended gives its answer even if it is cancelled
	}
	return p
}
