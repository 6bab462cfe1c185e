package apiserver

import (
	"strconv"
	"sync"
	"time"
)

// lookupPatience is how long a new connection waits for the user database. All later connections wait behind it.
const lookupPatience = time.Second

// userNames looks up user names, and keeps working while the disk with the user database stalls.
type userNames struct {
	lookup func(uid int) string

	mu      sync.Mutex
	known   map[int]string
	pending chan struct{} // closed when the running lookup ends; nil if there is none
	late    bool          // a caller has timed out waiting for it
}

// of returns the user's name: the current one if the database answers in time, else the last known one, else the
// number.
func (n *userNames) of(uid int) string {
	limit := time.NewTimer(lookupPatience)
	defer limit.Stop()
	for own, waiting := false, true; waiting && !own; {
		var done <-chan struct{}
		if done, own = n.begin(uid); done == nil {
			break
		}
		select {
		case <-done:
		case <-limit.C:
			n.mu.Lock()
			n.late, waiting = n.pending != nil, false
			n.mu.Unlock()
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if name, ok := n.known[uid]; ok {
		return name
	}
	return "uid " + strconv.Itoa(uid)
}

// begin starts looking up the user, unless another lookup is in progress. done is nil if that lookup is overdue.
func (n *userNames) begin(uid int) (done <-chan struct{}, own bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.late {
		return nil, false
	}
	if n.pending != nil {
		return n.pending, false
	}
	n.pending = make(chan struct{})
	go func() {
		name := n.lookup(uid)
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.known == nil {
			n.known = map[int]string{}
		}
		n.known[uid] = name
		close(n.pending)
		n.pending, n.late = nil, false
	}()
	return n.pending, true
}
