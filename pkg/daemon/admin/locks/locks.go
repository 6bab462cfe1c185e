// Package locks keeps the lock sessions of this node's clients.
package locks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// Locks. The log has the locks and their sessions (pkg/core/state/lock.go). Each node keeps the sessions of its own clients:
// it proposes what they ask for, ends a session whose client has gone, and tells a client when its session is lost.
//
// # Why a client hears of the loss before another can have its lock
//
// A session ends in the log by its node's own word (the client has then gone, or been told), by an operator, or with
// the node. Of the latter, a fence, a boot, the operator's confirmation and the reset that a time proof stands for end
// the client as well. Three cases are left in which the client may run on:
//
//   - The node is isolated and armed. It lets go of its groups and disarms at L_soft, and is proven dead by time no sooner than at
//     Expiry, after the last request that was granted. It tells its clients at L_soft (reconcileLocks).
//   - It is isolated and not armed. The leader proves it dead at once, which says nothing of programs, so Apply keeps the sessions. No
//     leader grants that incarnation anything after the proof; so the node's newest granted request is older than the proof, and it
//     tells its clients within L_soft of it. The leader ends the sessions after their TTL and 2 L_soft, counted from when it saw the proof
//     in its own state (package leader).
//   - Its daemon is down. A client that gets no answer gives up when its TTL has passed since it began its last answered call, which was
//     before the daemon went, which was before the proof. A daemon that is back in time waits the TTL for the clients of the sessions
//     that it finds. A new life of the boot takes them over.
//
// L_soft is the session's own here (state.LockSession.Soft), or the node's if that is shorter. It is committed when the
// session opens and never changes, so a node that is cut off cannot miss a change of it.
//
// A session that holds nothing has nothing to lose: without a leader's grant it keeps its place in the line. So a
// client is given a lock only while its node has a grant, of the incarnation that its view of the log has (taken): from
// there on the three cases are as above.
//
// All of it rests on a client and a daemon that run. One that is stopped for longer learns too late. For that there are
// fencing tokens.

// Locks holds the lock sessions of this node's clients. Its mutex is never held across a call.
type Locks struct {
	*member.Member
	needs    Needs
	ctx      context.Context // cancelled when the member closes
	news     member.Signal   // locks or sessions have changed in the log's state
	seen     uint64          // LocksChanged of the newest state; the log's goroutine only
	mu       sync.Mutex
	sessions map[string]*session
	strays   map[string]lease.Instant // sessions of this node that no client has claimed, and since when
	ending   map[string]bool          // sessions that the log must end; true while that is in flight
	closed   bool                     // the daemon is stopping
}

type session struct {
	id, who   string
	ttl       time.Duration
	confirmed lease.Instant // just before its successful opening was proposed
	index     uint64        // of that entry

	// Guarded by Locks.mu:
	heard lease.Instant     // the client's last sign of life
	keeps int               // pending calls, which also count as signs of life
	held  map[string]uint64 // locks, with the index at which they were known to be held
	lost  string            // why the session was lost, if it was
	told  bool              // the client has been notified
	done  chan struct{}     // closed when it is lost
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Board Board
}

// Board explains the state of the cluster.
type Board interface {
	// NoLeader returns an error that says why no leader answers, and what to do.
	NoLeader() error
}

// New returns a Locks with no sessions.
func New(own *member.Member, needs Needs) *Locks {
	d := &Locks{Member: own, needs: needs, sessions: map[string]*session{}, strays: map[string]lease.Instant{}, ending: map[string]bool{}}
	return d
}

// Start starts watching the sessions until ctx is done.
func (lk *Locks) Start(ctx context.Context) {
	lk.ctx = ctx
	lk.Go(func(context.Context) { lk.keepLocks(ctx) })
}

// LookForNews wakes the callers that wait for locks. The log calls it after each entry.
func (lk *Locks) LookForNews(view *state.State) {
	if c := view.LocksChanged(); c != lk.seen {
		lk.seen = c
		lk.news.Fire()
	}
}

// forwardLimit bounds how long a command waits for a leader to be found.
const forwardLimit = 6 * time.Second

// lockPace is how often the sessions are checked while there are any.
const lockPace = 250 * time.Millisecond

// keepLocks watches the sessions of this node until ctx ends. It sleeps while there are none.
func (lk *Locks) keepLocks(ctx context.Context) {
	tick := time.NewTicker(lockPace)
	defer tick.Stop()
	tick.Stop()
	idle := true
	for {
		news := lk.news.Wait()
		busy := lk.reconcileLocks(ctx)
		switch {
		case busy && idle:
			tick.Reset(lockPace)
		case !busy:
			tick.Stop()
		}
		idle = !busy
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-news:
		}
	}
}

// reconcileLocks checks all sessions once. It reports whether there are any.
func (lk *Locks) reconcileLocks(ctx context.Context) bool {
	view, now := lk.View(), lk.Now()
	lk.mu.Lock()
	defer lk.mu.Unlock()
	for _, s := range lk.sessions {
		switch isolated := lk.withoutGrant(s, now); {
		case view.Index >= s.index && view.LockSession(s.id) == nil:
			lk.lose(s, "the cluster has ended it")
			delete(lk.sessions, s.id)
		case isolated > 0 && len(s.held) > 0:
			lk.lose(s, fmt.Sprintf("node %s has not heard a leader for %.1f s, so others may get its locks", lk.Name(), isolated.Seconds()))
		case s.keeps == 0 && now.Sub(s.heard) >= s.ttl:
			lk.lose(s, fmt.Sprintf("its client has been silent for %s", s.ttl))
		}
		// The client comes first: it must have been notified, or have timed out by itself.
		if s.lost != "" && lk.sessions[s.id] == s && (s.told || s.keeps == 0 && now.Sub(s.heard) >= s.ttl) {
			lk.end(s.id)
		}
	}
	lk.claimStrays(view, now)
	for id, busy := range lk.ending {
		if view.LockSession(id) == nil {
			delete(lk.ending, id)
			if s := lk.sessions[id]; s != nil && s.keeps == 0 {
				delete(lk.sessions, id)
			}
		} else if !busy {
			lk.ending[id] = true
			lk.Go(func(context.Context) { lk.endLockSession(ctx, id) })
		}
	}
	return len(lk.sessions)+len(lk.strays)+len(lk.ending) > 0
}

// withoutGrant returns how long this node has had no grant if that is too long, and 0 otherwise.
func (lk *Locks) withoutGrant(s *session, now lease.Instant) time.Duration {
	v, view := cmp.Or(lk.Shared.Lease.Load(), &member.Lease{}), lk.View()
	soft := state.Timings(view, lk.Name()).Soft // it is shortened before the deadman's is
	if v.Soft != 0 {
		soft = min(soft, v.Soft)
	}
	if x := view.LockSession(s.id); x != nil { // the leader waits according to this value
		soft = min(soft, state.SessionSoft(view, x))
	}
	if ago := now.Sub(max(v.Requested, s.confirmed)); ago >= soft {
		return ago
	}
	return 0
}

// claimStrays gives the clients of an earlier daemon on this node one TTL to come back, and then ends their sessions.
func (lk *Locks) claimStrays(view *state.State, now lease.Instant) {
	found := map[string]bool{}
	if view.Locks != nil {
		for id, x := range view.Locks.Sessions {
			if _, ending := lk.ending[id]; x.Node != lk.Name() || lk.sessions[id] != nil || ending {
				continue
			}
			found[id] = true
			if since, ok := lk.strays[id]; !ok {
				lk.strays[id] = now
			} else if now.Sub(since) >= x.TTL {
				lk.Log().Info("a lock session is ended: no client has claimed it since the daemon was started", "session", id, "who", x.Who)
				lk.ending[id] = false
			}
		}
	}
	maps.DeleteFunc(lk.strays, func(id string, _ lease.Instant) bool { return !found[id] })
}

// lose marks a session as lost. Its client is notified now, or when it next asks.
func (lk *Locks) lose(s *session, why string) {
	if s.lost == "" {
		s.lost = why
		close(s.done)
	}
}

// endLockSession ends a session in the log. If that fails, reconcileLocks retries.
func (lk *Locks) endLockSession(ctx context.Context, id string) {
	_, err := lk.proposeLock(ctx, &state.Command{LockClose: &state.LockClose{Session: id, Node: lk.Name()}})
	if err != nil {
		lk.Log().Debug("end a lock session", "session", id, "error", err)
	}
	lk.mu.Lock()
	defer lk.mu.Unlock()
	if _, ok := lk.ending[id]; ok {
		lk.ending[id] = false
	}
}

// proposeLock commits a session's command, and retries while there is no leader; the command is safe to repeat. After
// an error with api.CodeUncertain, it may have been applied.
func (lk *Locks) proposeLock(ctx context.Context, c *state.Command) (state.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardLimit)
	defer cancel()
	sent := false
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		one := *c
		res, err := lk.Report(ctx, &one)
		if err == nil {
			return res, nil
		}
		sent = sent || !errors.Is(err, member.ErrNoLeader) && !errors.Is(err, consensus.ErrNotLeader)
		select {
		case <-ctx.Done():
			if sent {
				return res, api.Errorf(api.CodeUncertain, "the leader's answer did not come: it may have been done")
			}
			return res, lk.needs.Board.NoLeader()
		case <-time.After(pause):
		}
	}
}

// lockSession finds a client's session.
func (lk *Locks) lockSession(who api.Caller, id string) (*session, error) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	s := lk.sessions[id]
	switch {
	case s == nil:
		return nil, api.Errorf(api.CodeNotFound, "this daemon has no such lock session: if it was restarted, open it again")
	case s.who != who.String() && !who.Role.Allows(api.RoleAdmin):
		return nil, api.Errorf(api.CodeForbidden, "the lock session does not belong to %s", who)
	}
	return s, nil
}

// OpenSession implements OpenLocks of server.Locker.
func (lk *Locks) OpenSession(ctx context.Context, who api.Caller, r api.LockOpen) (api.LockSession, error) {
	ttl := time.Duration(r.TTLSeconds * float64(time.Second))
	switch {
	case r.TTLSeconds == 0:
		ttl = api.DefaultLockTTL
	case !(r.TTLSeconds >= state.MinLockTTL.Seconds() && r.TTLSeconds <= state.MaxLockTTL.Seconds()):
		return api.LockSession{}, api.Errorf(api.CodeInvalid, "the TTL of a lock session is from %v to %v", state.MinLockTTL, state.MaxLockTTL)
	}
	if r.Again != (r.Session != "") {
		return api.LockSession{}, api.Errorf(api.CodeInvalid, "session and again are used together, to open a session again")
	}
	s := &session{id: r.Session, who: who.String(), ttl: ttl, confirmed: lk.Now(), held: map[string]uint64{}, done: make(chan struct{})}
	s.heard = s.confirmed
	var err error
	if r.Again {
		err = lk.openAgain(ctx, s)
	} else {
		s.id = member.NewID()
		err = lk.openSession(ctx, s)
	}
	if err != nil {
		return api.LockSession{}, err
	}
	lk.news.Fire() // there is something to watch
	return api.LockSession{Session: s.id, TTLSeconds: s.ttl.Seconds(), Node: lk.Name()}, nil
}

// openSession opens a new session. Its id is used for one proposal only; if an unanswered attempt succeeds after all,
// its session becomes a stray.
func (lk *Locks) openSession(ctx context.Context, s *session) error {
	inc := lk.Incarnation(lk.View())
	if inc == 0 {
		return api.Errorf(api.CodeUnavailable, "the cluster does not know this boot of node %s yet: nothing was done", lk.Name())
	}
	c := &state.Command{LockOpen: &state.LockOpen{Session: s.id, Node: lk.Name(), Incarnation: inc, Who: s.who, TTL: s.ttl,
		Soft: state.Timings(lk.View(), "").Soft}}
	ctx, cancel := context.WithTimeout(ctx, forwardLimit)
	defer cancel()
	res, err := lk.Report(ctx, c)
	for errors.Is(err, member.ErrNoLeader) && ctx.Err() == nil {
		<-time.After(50 * time.Millisecond)
		res, err = lk.Report(ctx, c)
	}
	switch {
	case err != nil:
		return api.Errorf(api.CodeUnavailable, "the lock session could not be opened: %v", err)
	case res.Refused != "":
		return api.Errorf(api.CodeRefused, "%s", res.Refused)
	}
	s.index = res.Index
	lk.mu.Lock()
	defer lk.mu.Unlock()
	lk.sessions[s.id] = s
	return nil
}

// openAgain finds the session that the previous daemon had.
func (lk *Locks) openAgain(ctx context.Context, s *session) error {
	lk.mu.Lock()
	old := lk.sessions[s.id]
	_, ending := lk.ending[s.id]
	lk.mu.Unlock()
	if old != nil && old.lost == "" && old.who == s.who {
		*s = session{id: old.id, ttl: old.ttl}
		return nil // the client lost only its connection; the daemon is the same
	}
	inc := lk.Incarnation(lk.View())
	if inc == 0 {
		return api.Errorf(api.CodeUnavailable, "the cluster does not know this boot of node %s yet: nothing was done", lk.Name())
	}
	if old != nil || ending {
		return api.Errorf(api.CodeNotFound, "the lock session is lost")
	}
	res, err := lk.proposeLock(ctx, &state.Command{LockOpen: &state.LockOpen{Session: s.id, Node: lk.Name(), Incarnation: inc, Who: s.who,
		TTL: s.ttl, Again: true}})
	switch {
	case err != nil:
		return err
	case res.Refused != "":
		return api.Errorf(api.CodeNotFound, "%s", res.Refused)
	}
	lk.Await(ctx, res.Index)
	view := lk.View()
	x := view.LockSession(s.id)
	lk.mu.Lock()
	defer lk.mu.Unlock()
	if _, ending := lk.ending[s.id]; x == nil || ending {
		return api.Errorf(api.CodeNotFound, "the lock session is lost")
	}
	s.ttl, s.index = x.TTL, res.Index
	for _, name := range x.Locks {
		if view.Lock(name).Holder(s.id) != nil {
			s.held[name] = res.Index
		}
	}
	delete(lk.strays, s.id)
	lk.sessions[s.id] = s
	return nil
}

// KeepSession implements KeepLocks of server.Locker.
func (lk *Locks) KeepSession(ctx context.Context, who api.Caller, r api.LockKeep) (api.LockKept, error) {
	s, err := lk.lockSession(who, r.Session)
	if err != nil {
		return api.LockKept{}, err
	}
	wait := min(time.Duration(r.WaitSeconds*float64(time.Second)), s.ttl/3)
	if !(r.WaitSeconds > 0) {
		wait = s.ttl / 3
	}
	lk.mu.Lock()
	s.keeps++
	lk.mu.Unlock()
	defer func() {
		lk.mu.Lock()
		s.keeps--
		s.heard = lk.Now()
		lk.mu.Unlock()
	}()
	end := time.After(wait)
	for {
		news := lk.news.Wait()
		if kept := lk.lookAtSession(s); kept.Lost != "" || len(kept.Gone) > 0 {
			return kept, nil
		}
		select {
		case <-end:
			return api.LockKept{}, nil
		case <-news:
		case <-s.done:
		case <-lk.ctx.Done():
			return api.LockKept{}, api.Errorf(api.CodeUnavailable, "the daemon stops")
		case <-ctx.Done():
			if !errors.Is(context.Cause(ctx), apiserver.ErrClosed) && lk.ctx.Err() == nil {
				lk.clientGone(s)
			}
			return api.LockKept{}, context.Cause(ctx)
		}
	}
}

// lookAtSession reports what a session has lost.
func (lk *Locks) lookAtSession(s *session) api.LockKept {
	view := lk.View()
	lk.mu.Lock()
	defer lk.mu.Unlock()
	out := api.LockKept{Lost: s.lost}
	s.told = s.lost != ""
	for _, name := range slices.Sorted(maps.Keys(s.held)) {
		if view.Index >= s.held[name] && view.Lock(name).Holder(s.id) == nil {
			out.Gone = append(out.Gone, name)
			delete(s.held, name)
		}
	}
	return out
}

// End prevents any new work, because clients' calls may outlast the daemon's other goroutines.
func (lk *Locks) End() {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	lk.closed = true
}

// end ends the session in the log, unless that is already in flight. The caller holds the lock.
func (lk *Locks) end(id string) {
	if _, ok := lk.ending[id]; !ok {
		lk.ending[id] = false
	}
}

// clientGone ends the session of a client that hung up.
func (lk *Locks) clientGone(s *session) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	if lk.sessions[s.id] != s {
		return
	}
	lk.lose(s, "its client has gone")
	lk.end(s.id)
	lk.news.Fire()
}

// Take implements TakeLock of server.Locker.
func (lk *Locks) Take(ctx context.Context, who api.Caller, r api.LockTake) (api.LockTaken, error) {
	s, err := lk.lockSession(who, r.Session)
	if err != nil {
		return api.LockTaken{}, err
	}
	switch {
	case r.Seq == 0 || r.Seq > 1<<62:
		return api.LockTaken{}, api.Errorf(api.CodeMissing, "a session's calls are numbered: seq is missing")
	case !state.GoodLockName(r.Name):
		return api.LockTaken{}, api.Errorf(api.CodeInvalid, "%.80q cannot be the name of a lock: 1 to %d letters, digits and . _ : / @ + -, not beginning with -",
			r.Name, state.MaxLockName)
	case !(r.WaitSeconds >= 0 && r.WaitSeconds < 1e8):
		return api.LockTaken{}, api.Errorf(api.CodeInvalid, "the time to wait must be a number of seconds")
	}
	mode := state.LockExclusive
	if r.Shared {
		mode = state.LockShared
	}
	c := &state.LockAcquire{Session: s.id, Node: lk.Name(), Seq: 2 * r.Seq, Name: r.Name, Mode: mode, Wait: r.Wait}
	res, err := lk.proposeLock(ctx, &state.Command{LockAcquire: c})
	switch {
	case err != nil:
		lk.dropTake(c)
		return api.LockTaken{}, err
	case res.Busy:
		return api.LockTaken{Busy: res.Refused}, nil
	case res.Refused != "":
		return api.LockTaken{Refused: res.Refused}, nil
	case res.Token != 0:
		if out, err := lk.taken(s, r.Name, res.Token, res.Index); err != nil || out.Held {
			return out, err
		}
	}
	out, err := lk.awaitLock(ctx, s, r, res.Index)
	if err != nil || !out.Held {
		lk.dropTake(c)
	}
	return out, err
}

// taken records a lock that the log gave to the session in the entry at index. While this node has no grant from a
// leader, or none for the incarnation that its view knows, the lock is not held and the answer is empty, because the
// log may have moved on without this node and given the lock to another session.
func (lk *Locks) taken(s *session, name string, token, index uint64) (api.LockTaken, error) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	if s.lost != "" {
		return api.LockTaken{}, api.Errorf(api.CodeNotFound, "the lock session is lost: %s", s.lost)
	}
	// The order matters: a view read after a grant for a later life of this boot either does not know that life, or
	// knows what happened to the sessions before it.
	granted := lk.withoutGrant(s, lk.Now()) == 0
	view := lk.View()
	if !granted || lk.Incarnation(view) == 0 || view.Index >= index && view.Lock(name).Holder(s.id) == nil {
		return api.LockTaken{}, nil
	}
	s.held[name] = index
	return api.LockTaken{Held: true, Token: token}, nil
}

// awaitLock waits until the log's state shows that it is the session's turn.
func (lk *Locks) awaitLock(ctx context.Context, s *session, r api.LockTake, index uint64) (api.LockTaken, error) {
	var end <-chan time.Time
	limit := time.Duration(r.WaitSeconds * float64(time.Second))
	if !r.Wait { // the session has the lock; only the leader's grant is missing
		limit = lk.Params().Stale()
	}
	if limit > 0 {
		end = time.After(limit)
	}
	for {
		news := lk.news.Wait()
		var again <-chan time.Time
		if view := lk.View(); view.Index >= index {
			l := view.Lock(r.Name)
			if h := l.Holder(s.id); h != nil {
				if out, err := lk.taken(s, r.Name, h.Token, view.Index); err != nil || out.Held {
					return out, err
				}
				again = time.After(lockPace) // a grant does not fire news
			} else if l.Waiter(s.id) == nil {
				return api.LockTaken{Refused: "the session was removed from the queue for lock " + r.Name}, nil
			}
		}
		select {
		case <-news:
		case <-again:
		case <-s.done:
			return api.LockTaken{}, api.Errorf(api.CodeNotFound, "the lock session is lost: %s", s.lost)
		case <-end:
			if again != nil {
				return api.LockTaken{Busy: fmt.Sprintf("node %s hears no leader, so it does not know whether lock %s is free", lk.Name(), r.Name)}, nil
			}
			return api.LockTaken{Busy: fmt.Sprintf("lock %s was not free within %v", r.Name, limit)}, nil
		case <-ctx.Done():
			return api.LockTaken{}, context.Cause(ctx)
		}
	}
}

// dropTake withdraws a request whose caller has stopped waiting, or got no answer. The withdrawal has a higher number
// than the request, so the request is stale if it is still in flight.
func (lk *Locks) dropTake(c *state.LockAcquire) {
	lk.mu.Lock()
	defer lk.mu.Unlock()
	if lk.closed { // nothing would wait for new work; the session ends with its client or its TTL
		return
	}
	lk.Go(func(context.Context) {
		_, err := lk.proposeLock(lk.ctx, &state.Command{LockRelease: &state.LockRelease{Session: c.Session, Node: c.Node, Seq: c.Seq + 1, Name: c.Name}})
		if err != nil { // the caller never learned of the lock, which ends with the session
			lk.Log().Info("a request for a lock could not be taken back; it ends with its session", "lock", c.Name, "session", c.Session, "error", err)
		}
	})
}

// Give implements GiveLock of server.Locker.
func (lk *Locks) Give(ctx context.Context, who api.Caller, r api.LockGive) (api.Reply, error) {
	s, err := lk.lockSession(who, r.Session)
	if err != nil {
		return api.Reply{}, err
	}
	if r.Seq == 0 || r.Seq > 1<<62 {
		return api.Reply{}, api.Errorf(api.CodeMissing, "a session's calls are numbered: seq is missing")
	}
	lk.mu.Lock()
	delete(s.held, r.Name)
	lk.mu.Unlock()
	res, err := lk.proposeLock(ctx, &state.Command{LockRelease: &state.LockRelease{Session: s.id, Node: lk.Name(), Seq: 2 * r.Seq, Name: r.Name}})
	return api.Reply{Index: res.Index, Refused: res.Refused}, err
}

// CloseSession implements CloseLocks of server.Locker.
func (lk *Locks) CloseSession(ctx context.Context, who api.Caller, r api.LockClose) (api.Reply, error) {
	s, err := lk.lockSession(who, r.Session)
	if err != nil {
		return api.Reply{}, err
	}
	lk.mu.Lock()
	lk.lose(s, "its client has closed it")
	lk.ending[s.id] = true
	lk.mu.Unlock()
	res, err := lk.proposeLock(ctx, &state.Command{LockClose: &state.LockClose{Session: s.id, Node: lk.Name()}})
	lk.mu.Lock()
	lk.ending[s.id] = false // checked again, and forgotten once the log shows it ended
	lk.mu.Unlock()
	lk.news.Fire()
	return api.Reply{Index: res.Index, Refused: res.Refused}, err
}

// List implements Locks of server.Locker.
func (lk *Locks) List(ctx context.Context, _ api.Caller, q api.LocksQuery) (api.LockList, error) {
	var end <-chan time.Time
	if q.Wait > 0 {
		end = time.After(q.Wait)
	}
	for {
		news := lk.news.Wait()
		view := lk.View()
		if end == nil || view.LocksChanged() != q.Since {
			return lockList(view, q.Name), nil
		}
		select {
		case <-news:
		case <-end:
			end = nil
		case <-ctx.Done():
			return api.LockList{}, context.Cause(ctx)
		}
	}
}

func lockList(view *state.State, only string) api.LockList {
	out := api.LockList{Version: view.LocksChanged(), Locks: []api.Lock{}}
	if view.Locks == nil {
		return out
	}
	for _, name := range slices.Sorted(maps.Keys(view.Locks.Locks)) {
		if only != "" && name != only {
			continue
		}
		l := view.Locks.Locks[name]
		one := api.Lock{Name: name, Mode: string(l.Holders[0].Mode)}
		for i := range l.Holders {
			one.Holders = append(one.Holders, lockShare(view, &l.Holders[i]))
		}
		for i := range l.Waiters {
			one.Waiters = append(one.Waiters, lockShare(view, &l.Waiters[i]))
		}
		out.Locks = append(out.Locks, one)
	}
	return out
}

func lockShare(view *state.State, h *state.LockShare) api.LockShare {
	x := view.LockSession(h.Session)
	return api.LockShare{Session: h.Session, Node: x.Node, Who: x.Who, Mode: string(h.Mode), Token: h.Token, Since: h.At,
		Silent: !view.Node(x.Node).Alive() || x.Incarnation != view.Node(x.Node).Incarnation}
}
