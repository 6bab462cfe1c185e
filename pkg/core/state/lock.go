package state

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Limits of the locks, so that no client can fill the log's state.
const (
	MaxLocks            = 2048 // names that are held or waited for
	MaxLockSessions     = 2048 // in the cluster
	MaxNodeLockSessions = 512  // per node
	MaxSessionLocks     = 64   // held or waited for by one session
	MaxLockWaiters      = 512  // per lock
	MinLockTTL          = 5 * time.Second
	MaxLockTTL          = 10 * time.Minute
)

// Locks are the cluster's named locks and the sessions that hold them.
//
// In every state that Apply can reach, each lock is free, held exclusively by one session, or shared by several.
// Waiters are served in order of arrival, and neither later arrivals nor try-locks overtake them. Each grant has a
// token larger than every earlier token of any lock.
//
// A session ends when its own node says so (its client has gone, or was silent for the TTL), when an operator breaks it
// for one lock, or with its node; see LocksEnd. A node's silence alone never ends it.
//
// A lock does not guarantee that its holder is still running, or has noticed that it lost the lock. Only the resource
// itself can reject a late program, by checking the token.
type Locks struct {
	Token    uint64                  `json:"token"`   // the newest issued: epoch<<40 | count, like generations
	Changed  uint64                  `json:"changed"` // index of the last change of anything here
	Sessions map[string]*LockSession `json:"sessions,omitempty"`
	Locks    map[string]*Lock        `json:"locks,omitempty"` // those that are held or waited for
}

// Lock returns a lock, or nil if it is neither held nor waited for.
func (s *State) Lock(name string) *Lock {
	if s.Locks == nil {
		return nil
	}
	return s.Locks.Locks[name]
}

// LockSession returns a session, or nil if it is not open.
func (s *State) LockSession(id string) *LockSession {
	if s.Locks == nil {
		return nil
	}
	return s.Locks.Sessions[id]
}

// LocksChanged returns the index of the last change to a lock or session, or 0 if there never was one.
func (s *State) LocksChanged() uint64 {
	if s.Locks == nil {
		return 0
	}
	return s.Locks.Changed
}

// endsLocks reports whether the proof shows that no client of the incarnation still runs, or that its node has told
// them to stop. A node that never armed, or stopped its services cleanly, may keep running all its programs; LocksEnd
// ends those sessions.
func (k ProofKind) endsLocks() bool {
	return k == ProofTime || k == ProofFenced || k == ProofOperator || k == ProofBoot
}

// locks returns the locks for writing.
func (t *tx) locks() *Locks {
	if !t.ownLocks.all {
		l := Locks{}
		if t.s.Locks != nil {
			l = *t.s.Locks
		}
		l.Changed = t.e.Index
		t.s.Locks, t.ownLocks.all = &l, true
	}
	return t.s.Locks
}

func (t *tx) sessions() map[string]*LockSession {
	l := t.locks()
	if !t.ownLocks.sessions {
		l.Sessions, t.ownLocks.sessions = copyMap(l.Sessions), true
	}
	return l.Sessions
}

// session returns an open session for writing.
func (t *tx) session(id string) *LockSession {
	m := t.sessions()
	c := *m[id]
	m[id] = &c
	return &c
}

// lock returns the lock for writing, creating it if necessary.
func (t *tx) lock(name string) *Lock {
	l := t.locks()
	if !t.ownLocks.locks {
		l.Locks, t.ownLocks.locks = copyMap(l.Locks), true
	}
	c := Lock{Name: name}
	if old := l.Locks[name]; old != nil {
		c = *old
	}
	l.Locks[name] = &c
	return &c
}

func (t *tx) lockOpen(c *LockOpen) {
	if t.subject(c.Node, c.Incarnation, "the lock session") == nil {
		return
	}
	old := t.s.LockSession(c.Session)
	count, own := 0, 0
	if t.s.Locks != nil {
		count = len(t.s.Locks.Sessions)
		for _, x := range t.s.Locks.Sessions {
			if x.Node == c.Node {
				own++
			}
		}
	}
	switch {
	case !goodLockSession(c.Session):
		t.refuse("the id of a lock session has 16 to 64 letters and digits")
	case c.TTL < MinLockTTL || c.TTL > MaxLockTTL:
		t.refuse("the TTL of a lock session is from %v to %v", MinLockTTL, MaxLockTTL)
	case c.Again && (old == nil || old.Node != c.Node || old.Incarnation != c.Incarnation || old.Who != c.Who):
		t.refuse("the lock session is not open any more: what it held is lost")
	case c.Again, old != nil && old.Node == c.Node && old.Incarnation == c.Incarnation && old.Who == c.Who:
		// Already open: this is a repeat, or the daemon was restarted.
	case old != nil:
		t.refuse("the id of the lock session is in use")
	case count >= MaxLockSessions:
		t.refuse("there are %d lock sessions, more are not allowed", count)
	case own >= MaxNodeLockSessions:
		t.refuse("node %s has %d lock sessions, more are not allowed", c.Node, own)
	default:
		t.sessions()[c.Session] = &LockSession{ID: c.Session, Node: c.Node, Incarnation: c.Incarnation, Who: bounded(c.Who), TTL: c.TTL,
			Opened: t.e.Index, At: t.at(), Soft: c.Soft}
	}
}

func (t *tx) lockClose(c *LockClose) {
	x := t.s.LockSession(c.Session)
	switch {
	case x == nil: // closed already
	case x.Node != c.Node:
		t.refuse("the lock session is not one of node %s", c.Node)
	default:
		t.endSession(c.Session)
	}
}

// lockSubject finds the session of a command, and refuses a command that is late or from another node.
func (t *tx) lockSubject(session, node string, seq uint64) *LockSession {
	x := t.s.LockSession(session)
	switch {
	case x == nil:
		t.refuse("the lock session is not open: it was ended, and what it held is lost")
	case x.Node != node:
		t.refuse("the lock session is not one of node %s", node)
	case seq < x.Seq:
		t.refuse("the command is late: the session has sent others since")
	default:
		return x
	}
	return nil
}

func (t *tx) lockAcquire(c *LockAcquire) {
	x := t.lockSubject(c.Session, c.Node, c.Seq)
	if x == nil {
		return
	}
	l := t.s.Lock(c.Name)
	held, waits := l.Holder(c.Session), l.Waiter(c.Session)
	switch {
	case !GoodLockName(c.Name):
		t.refuse("%q cannot be the name of a lock: 1 to %d letters, digits and . _ : / @ + -", bounded(c.Name), MaxLockName)
	case c.Mode != LockExclusive && c.Mode != LockShared:
		t.refuse("there is no lock mode %q", bounded(string(c.Mode)))
	case !t.s.Current(x.Node, x.Incarnation):
		t.refuse("incarnation %d of node %s is over: its lock sessions take nothing more", x.Incarnation, x.Node)
	case held != nil && held.Mode != c.Mode:
		t.refuse("the session holds lock %s in mode %s: it must be released before it is taken in another", c.Name, held.Mode)
	case held != nil: // a repetition
		t.res.Token = held.Token
		t.seq(x, c.Seq)
	case waits != nil && waits.Mode == c.Mode && c.Wait: // a repetition
		t.res.Waits = true
		t.seq(x, c.Seq)
	case waits != nil:
		t.refuse("the session waits for lock %s already", c.Name)
	case !c.Wait && len(t.s.Awaited("")) > 0:
		t.refuse("lock %s may be held on node %s, which has not answered since the cluster's start", c.Name, t.s.Awaited("")[0])
		t.res.Busy = true
	case !c.Wait && !l.Free(c.Mode):
		t.refuse("lock %s is held by %s", c.Name, t.s.lockHolders(l))
		t.res.Busy = true
	case l == nil && t.s.Locks != nil && len(t.s.Locks.Locks) >= MaxLocks:
		t.refuse("%d locks are in use, more are not allowed", MaxLocks)
	case len(x.Locks) >= MaxSessionLocks:
		t.refuse("the session holds or waits for %d locks, more are not allowed", len(x.Locks))
	case l != nil && len(l.Waiters) >= MaxLockWaiters:
		t.refuse("%d wait for lock %s, more are not allowed", len(l.Waiters), c.Name)
	default:
		w := t.session(c.Session)
		w.Seq, w.Locks = c.Seq, withSorted(x.Locks, c.Name)
		n := t.lock(c.Name)
		n.Waiters = append(slices.Clip(slices.Clone(n.Waiters)), LockShare{Session: c.Session, Mode: c.Mode, Since: t.e.Index, At: t.at()})
		t.grantLock(c.Name)
		if h := t.s.Lock(c.Name).Holder(c.Session); h != nil {
			t.res.Token = h.Token
		} else {
			t.res.Waits = true
		}
	}
}

func (t *tx) seq(x *LockSession, seq uint64) {
	if seq > x.Seq {
		t.session(x.ID).Seq = seq
	}
}

// lockHolders names a lock's holders for a refusal.
func (s *State) lockHolders(l *Lock) string {
	if len(l.Holders) == 0 {
		return "nobody, and others wait for it"
	}
	h := &l.Holders[0]
	out := "session " + h.Session
	if x := s.LockSession(h.Session); x != nil {
		out = x.Who + " on node " + x.Node
	}
	if len(l.Holders) > 1 {
		out += " and others"
	}
	return out + " (" + string(h.Mode) + ")"
}

func (t *tx) lockRelease(c *LockRelease) {
	x := t.lockSubject(c.Session, c.Node, c.Seq)
	if x == nil {
		return
	}
	t.seq(x, c.Seq) // an older acquisition that arrives after this is late
	if slices.Contains(x.Locks, c.Name) {
		t.leaveLock(c.Session, c.Name)
	}
}

func (t *tx) lockBreak(c *LockBreak) {
	l, x := t.s.Lock(c.Name), t.s.LockSession(c.Session)
	switch {
	case l == nil:
		t.refuse("nobody holds lock %s or waits for it", bounded(c.Name))
	case x == nil || l.Holder(c.Session) == nil && l.Waiter(c.Session) == nil:
		t.refuse("session %s does not hold lock %s and does not wait for it", bounded(c.Session), c.Name)
	default:
		t.leaveLock(c.Session, c.Name)
		t.event(EventLock, x.Node, "", "lock %s was taken from %s on node %s by %s", c.Name, x.Who, x.Node, t.by())
	}
}

func (t *tx) locksEnd(c *LocksEnd) {
	switch {
	case t.s.Current(c.Node, c.Incarnation):
		t.refuse("incarnation %d of node %s is not over: its lock sessions end only with it", c.Incarnation, c.Node)
	default:
		t.endSessions(c.Node, c.Incarnation, "their TTL has passed since it was over")
	}
}

// leaveLock removes a session from a lock and grants it to the next waiter.
func (t *tx) leaveLock(session, name string) {
	w := t.session(session)
	w.Locks = without(w.Locks, name)
	l := t.lock(name)
	gone := func(h LockShare) bool { return h.Session == session }
	l.Holders = slices.DeleteFunc(slices.Clone(l.Holders), gone)
	l.Waiters = slices.DeleteFunc(slices.Clone(l.Waiters), gone)
	t.grantLock(name)
}

// grantLocks grants each lock that has waiters to whom it can.
func (t *tx) grantLocks() {
	if t.s.Locks == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(t.s.Locks.Locks)) {
		if len(t.s.Lock(name).Waiters) > 0 {
			t.grantLock(name)
		}
	}
}

// grantLock grants the lock to the next compatible waiters, and deletes a lock that is unused.
func (t *tx) grantLock(name string) {
	l := t.lock(name)
	for len(l.Waiters) > 0 && l.Admits(l.Waiters[0].Mode) && len(t.s.Awaited("")) == 0 {
		h := l.Waiters[0]
		all := t.locks()
		all.Token = max(all.Token, t.s.Epoch<<generationBits) + 1
		h.Token, h.Since, h.At = all.Token, t.e.Index, t.at()
		l.Holders = append(slices.Clip(slices.Clone(l.Holders)), h)
		l.Waiters = slices.Clone(l.Waiters[1:])
	}
	if len(l.Holders)+len(l.Waiters) == 0 {
		delete(t.s.Locks.Locks, name)
	}
}

func (t *tx) endSession(id string) {
	for _, name := range t.s.LockSession(id).Locks {
		t.leaveLock(id, name)
	}
	delete(t.sessions(), id)
}

// endSessions ends all sessions of an incarnation, in the same order on every replica.
func (t *tx) endSessions(node string, incarnation uint64, why string) {
	ids := t.s.sessionsOf(node, incarnation)
	for _, id := range ids {
		t.endSession(id)
	}
	if len(ids) > 0 {
		t.event(EventLock, node, "", "%d lock sessions of incarnation %d of node %s have ended: %s", len(ids), incarnation, node, why)
	}
}

// endRemoved ends the sessions of nodes that a definition does not have any more.
func (t *tx) endRemoved(d *cluster.Definition) {
	if t.s.Locks == nil {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(t.s.Locks.Sessions)) {
		if d.Node(t.s.Locks.Sessions[id].Node) == nil {
			t.endSession(id)
		}
	}
}

// carrySessions passes the sessions to the next incarnation of the same boot, because their clients keep running on the
// same machine.
func (t *tx) carrySessions(node string, from, to uint64) {
	for _, id := range t.s.sessionsOf(node, from) {
		t.session(id).Incarnation = to
	}
}

func (s *State) sessionsOf(node string, incarnation uint64) []string {
	if s.Locks == nil {
		return nil
	}
	var ids []string
	for _, id := range slices.Sorted(maps.Keys(s.Locks.Sessions)) {
		if x := s.Locks.Sessions[id]; x.Node == node && x.Incarnation == incarnation {
			ids = append(ids, id)
		}
	}
	return ids
}

// checkLocks refuses decoded locks on which Apply could not work.
func (s *State) checkLocks() string {
	if s.Locks == nil {
		return ""
	}
	return CheckLocks(s.Locks.Sessions, s.Locks.Locks)
}
