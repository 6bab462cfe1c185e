package repository

import "time"

// A node's high-water marks reveal a restored volume only if the node has seen the volume after the copy was made. One
// that stood still, or could not read, while the voter ran elsewhere may take over an old state and notice nothing.

// A watch follows the voter's host while this process waits for its turn. Only Claim's goroutine uses it.
type watch struct {
	last     Host
	at       time.Time
	unbroken bool
	vouched  bool // once since the last gap

	// pace is the time between the host's heartbeats, or 0 if that is not known. It is measured, because older
	// releases and hosts with a slow disk write fewer.
	pace    time.Duration
	first   Host // where the current measurement began
	firstAt time.Time
}

// see records a read of the claims. After a gap of more than limit, the host must vouch for the volume again.
//
// A host writes without looking, so its signs of life also land on a restored volume. Only a new heartbeat of the claim
// that the volume shows reveals such a restore: it has the number of records, and a takeover refuses fewer. One in this
// node's own slot is a late write of an earlier process, and knows nothing of the hosts since. Another node's
// write can be as late, but a host has only one under way. So it takes two.
func (w *watch) see(h Host, own int, limit time.Duration) {
	now := time.Now()
	alive := h.Ballot != w.last.Ballot || h.Beat != w.last.Beat || h.Released != w.last.Released
	switch {
	case now.Sub(w.at) > limit:
		w.unbroken, w.vouched = false, false
	case h.Beat != w.last.Beat && h.vouches && h.Index != own:
		w.unbroken, w.vouched = w.vouched, true
	}
	if alive {
		w.measure(h, now)
	}
	w.last, w.at = h, now
}

// paceBeats are enough to make the time between two reads unimportant.
const paceBeats = 8

func (w *watch) measure(h Host, now time.Time) {
	switch beats := h.Beat - w.first.Beat; {
	case h.Ballot != w.first.Ballot || !w.first.Running || beats > 4*paceBeats: // another host, or this process has missed much
		w.pace, w.first, w.firstAt = 0, h, now
	case beats >= paceBeats:
		w.pace, w.first, w.firstAt = now.Sub(w.firstAt)/time.Duration(beats), h, now //nolint:gosec // it is small
	}
}

// Watched reports whether this process saw the previous host vouch for the volume, and kept reading until it took
// over. Only then would it have noticed that the volume was restored.
func (w *Voter) Watched() bool { return w.v.watch.unbroken }
