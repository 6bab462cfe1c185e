package repository

import "time"

// A node's marks reveal a restored volume only if the node has seen the volume after the copy was made. One that stood
// still, or could not read, while the voter ran elsewhere may take over an old state and notice nothing.

// A watch follows the voter's host while this process waits for its turn. Only Claim's goroutine uses it.
type watch struct {
	last     Host
	at       time.Time
	unbroken bool
}

// see records a read of the claims. After a gap of more than limit, the host must show a new sign of life.
func (w *watch) see(h Host, limit time.Duration) {
	now := time.Now()
	alive := h.Ballot != w.last.Ballot || h.Beat != w.last.Beat || h.Released != w.last.Released
	w.unbroken = now.Sub(w.at) <= limit && (w.unbroken || alive)
	w.last, w.at = h, now
}

// Watched reports whether this process saw the previous host alive, and kept reading the volume until it took over.
// Only then would it have noticed that the volume was restored.
func (w *Voter) Watched() bool { return w.v.watch.unbroken }
