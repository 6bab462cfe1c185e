package api

import "time"

// Locks. A client opens a session with the daemon of its own node, keeps it alive with consecutive calls of
// PathLockKeep, takes and releases locks in it, and closes it. One call of PathLockKeep is pending at all times; if it
// ends without an answer, the client is considered gone.
//
// The client is certain to hold its locks only until TTLSeconds after it started its last answered call of
// PathLockKeep. By then, or when the answer says that the session is lost, it must have stopped all work under a lock.
// A daemon that does not answer may be restarting, so until that deadline the client reopens the session, with Again.

// LockOpen opens a session. With Again it finds the open one that Session names, after the daemon was restarted.
type LockOpen struct {
	TTLSeconds float64 `json:"ttl_seconds,omitempty"` // 5 to 600; 0: DefaultLockTTL. Not with Again
	Session    string  `json:"session,omitempty"`     // only with Again
	Again      bool    `json:"again,omitempty"`
}

// DefaultLockTTL is a session's TTL if none is requested.
const DefaultLockTTL = 15 * time.Second

// A LockSession is an open session.
type LockSession struct {
	Session    string  `json:"session"`
	TTLSeconds float64 `json:"ttl_seconds"`
	Node       string  `json:"node"`
}

// LockKeep keeps a session alive. The answer comes when the session is lost, or after about WaitSeconds, at most a
// third of the TTL.
type LockKeep struct {
	Session     string  `json:"session"`
	WaitSeconds float64 `json:"wait_seconds,omitempty"`
}

// LockKept is the answer to LockKeep. If Lost is not empty, the client must treat the session as ended. Gone lists
// locks that an operator has taken away while the session continues.
type LockKept struct {
	Lost string   `json:"lost,omitempty"`
	Gone []string `json:"gone,omitempty"`
}

// LockTake asks for a lock. Seq increases with each LockTake and LockGive of a session; repeating a Seq repeats the
// same request, with the same result. With Wait the request joins the queue, and the answer comes when the lock is held
// or WaitSeconds have passed; 0 means no limit. A request leaves the queue when its caller disconnects or it times out.
type LockTake struct {
	Session     string  `json:"session"`
	Seq         uint64  `json:"seq"`
	Name        string  `json:"name"` // 1 to 64 letters, digits and . _ : / @ + -
	Shared      bool    `json:"shared,omitempty"`
	Wait        bool    `json:"wait,omitempty"`
	WaitSeconds float64 `json:"wait_seconds,omitempty"`
}

// LockTaken is the answer: a token if the lock is held, otherwise the reason.
type LockTaken struct {
	Held bool `json:"held"`
	// Token is larger than every token that was given before, for any lock. A resource that refuses a token smaller
	// than one that it has seen is safe from a holder that has lost its lock and does not know it yet.
	Token uint64 `json:"token,omitempty"`
	// Busy says who holds the lock. Refused is any other reason why the caller did not get it.
	Busy    string `json:"busy,omitempty"`
	Refused string `json:"refused,omitempty"`
}

// LockGive releases a lock.
type LockGive struct {
	Session string `json:"session"`
	Seq     uint64 `json:"seq"`
	Name    string `json:"name"`
}

// LockClose closes a session and releases all its locks.
type LockClose struct {
	Session string `json:"session"`
}

// A LockList is this node's view of the cluster's locks.
type LockList struct {
	Version uint64 `json:"version"` // of the locks: grows with each change. Ask with since=VERSION and wait=SECONDS for the next
	Locks   []Lock `json:"locks"`   // by name; only locks that someone holds or waits for
}

// A Lock is one lock with its holders and waiters.
type Lock struct {
	Name    string      `json:"name"`
	Mode    string      `json:"mode"` // exclusive or shared: of the holders
	Holders []LockShare `json:"holders,omitempty"`
	Waiters []LockShare `json:"waiters,omitempty"` // in their order
}

// A LockShare is a session that holds a lock or waits for it.
type LockShare struct {
	Session string    `json:"session"`
	Node    string    `json:"node"`
	Who     string    `json:"who,omitempty"`
	Mode    string    `json:"mode"`
	Token   uint64    `json:"token,omitempty"` // of a holder
	Since   time.Time `json:"since"`           // held, or waiting, since; wall time
	// Silent means that the node does not answer. The lock stays held until the node is certainly down.
	Silent bool `json:"silent,omitempty"`
}

// GoodSession reports whether the text can be the id of a session that a daemon has opened: 32 hexadecimal digits.
func GoodSession(id string) bool {
	for _, r := range id {
		if (r < 'a' || r > 'f') && (r < '0' || r > '9') {
			return false
		}
	}
	return len(id) == 32
}
