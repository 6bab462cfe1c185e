package state

import (
	"slices"
	"time"
)

// This file has the records of named locks and their sessions, and says who may share a lock. lock.go changes them.

// MaxLockName is the longest name of a lock, in bytes.
const MaxLockName = 64

// A LockSession is one client on one node.
type LockSession struct {
	ID          string        `json:"id"`
	Node        string        `json:"node"`
	Incarnation uint64        `json:"incarnation"` // of the node; a new life of the same boot takes the sessions over
	Who         string        `json:"who,omitempty"`
	TTL         time.Duration `json:"ttl"` // how long the client may be silent before its node ends it
	Opened      uint64        `json:"opened"`
	At          time.Time     `json:"at"`
	Seq         uint64        `json:"seq,omitempty"`   // of its newest command; a lower one is late
	Locks       []string      `json:"locks,omitempty"` // held or waited for, sorted
	// Soft is the longest that its node keeps the session without a grant, however the timings change. 0 means L_soft
	// without any tolerance.
	Soft time.Duration `json:"soft,omitempty"`
}

// A Lock is one name.
type Lock struct {
	Name    string      `json:"name"`
	Holders []LockShare `json:"holders,omitempty"` // one, or several that share it, oldest grant first
	Waiters []LockShare `json:"waiters,omitempty"` // in order
}

// A LockShare is a session's part in a lock.
type LockShare struct {
	Session string   `json:"session"`
	Mode    LockMode `json:"mode"`
	Token   uint64   `json:"token,omitempty"` // 0 while it waits
	Since   uint64   `json:"since"`           // index at which it was granted, or began to wait
	// At is that entry's wall time, for display.
	At time.Time `json:"at"`
}

// LockMode says who else may hold a lock.
type LockMode string

const (
	LockExclusive LockMode = "exclusive" // nobody
	LockShared    LockMode = "shared"    // others who share it
)

// Holder returns the session's share, or nil if it does not hold the lock.
func (l *Lock) Holder(session string) *LockShare { return shareOf(l, session, false) }

// Waiter returns the session's place in the queue, or nil if it is not waiting.
func (l *Lock) Waiter(session string) *LockShare { return shareOf(l, session, true) }

func shareOf(l *Lock, session string, waits bool) *LockShare {
	if l == nil {
		return nil
	}
	list := l.Holders
	if waits {
		list = l.Waiters
	}
	for i := range list {
		if list[i].Session == session {
			return &list[i]
		}
	}
	return nil
}

// GoodLockName reports whether name is a valid lock name: 1 to 64 letters, digits and . _ : / @ + -, not starting with
// '-'.
func GoodLockName(name string) bool {
	if name == "" || len(name) > MaxLockName || name[0] == '-' {
		return false
	}
	for _, r := range name {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
		case r == '.', r == '_', r == ':', r == '/', r == '@', r == '+', r == '-':
		default:
			return false
		}
	}
	return true
}

// goodLockSession reports whether id can be the id of a session: 16 to 64 letters and digits.
func goodLockSession(id string) bool {
	if len(id) < 16 || len(id) > 64 {
		return false
	}
	for _, r := range id {
		if (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') {
			return false
		}
	}
	return true
}

// Free reports whether another session could take the lock at once without overtaking a waiter.
func (l *Lock) Free(mode LockMode) bool { return l == nil || len(l.Waiters) == 0 && l.Admits(mode) }

// Admits reports whether the current holders are compatible with another in this mode.
func (l *Lock) Admits(mode LockMode) bool {
	return len(l.Holders) == 0 || mode == LockShared && l.Holders[0].Mode == LockShared
}

// CheckLocks describes a contradiction between decoded sessions and locks, or returns "".
func CheckLocks(sessions map[string]*LockSession, locks map[string]*Lock) string {
	for id, x := range sessions {
		if x == nil || x.ID != id {
			return "lock session " + id + " is not well formed"
		}
		for _, name := range x.Locks {
			if l := locks[name]; l.Holder(id) == nil && l.Waiter(id) == nil {
				return "lock session " + id + " names lock " + name + " and has no part in it"
			}
		}
	}
	for name, l := range locks {
		if l == nil || l.Name != name {
			return "lock " + name + " is not well formed"
		}
		for _, h := range slices.Concat(l.Holders, l.Waiters) {
			if x := sessions[h.Session]; x == nil || !slices.Contains(x.Locks, name) {
				return "lock " + name + " names a session that does not know it"
			}
		}
	}
	return ""
}
