package detector

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A heartbeat on the repository volume shows only when somebody reads it. So the age of the last one says nothing about
// its writer: the reader may be slow, and dates each heartbeat as early as it can. Only a completed read that found no
// change shows that the heartbeat has stopped.

// ReadPatience is how long after the last completed read of the volume the next is waited for. A volume that hangs or
// is gone shows nothing, and must not hold back a takeover for longer. It covers the pause between two reads of an idle
// cluster, and a slow read.
const ReadPatience = 3 * time.Second

// reads is what the reads of the volume have shown of one node's heartbeat.
type reads struct {
	changed lease.Instant // when a change was last seen
	begun   lease.Instant // when the newest completed read began
	ended   lease.Instant // when it ended, plus the observer's stalls since then; 0 if there was none
}

// DiskChanged records a heartbeat that was written after one time, and seen at another.
func (d *Detector) DiskChanged(name string, after, seen lease.Instant) {
	d.Observe(name, PathDisk, after)
	if n := d.nodes[name]; n != nil {
		n.reads.changed = max(n.reads.changed, seen)
	}
}

// DiskRead records a completed read of the node's heartbeat. Call DiskChanged first, if the read found a change.
func (d *Detector) DiskRead(name string, begun, ended lease.Instant) {
	if n := d.nodes[name]; n != nil {
		n.reads.begun, n.reads.ended = begun, ended
	}
}

// AwaitsRead reports whether the node may still write its heartbeat, because no completed read has shown that it had
// stopped for Silence.
func (d *Detector) AwaitsRead(name string, now lease.Instant) bool {
	n := d.nodes[name]
	if n == nil || n.reads.ended == 0 || now.Sub(n.reads.ended) >= ReadPatience {
		return false
	}
	due := max(n.reads.changed, n.lease()).Add(d.p.Silence)
	if n.heard[PathDisk] > n.last() {
		// It has outlived its networks. A pause may begin just before the next heartbeat is due, so add their interval.
		due = due.Add(d.p.Silence / 2)
	}
	return n.reads.begun < due
}
