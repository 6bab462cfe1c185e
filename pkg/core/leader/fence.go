package leader

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// fenceRetry is the pause after all of a node's fence levels have failed. It doubles each time.
const (
	fenceRetry    = time.Second
	fenceRetryMax = 30 * time.Second
)

// fencing tracks the successive attempts to power off a silent incarnation.
type fencing struct {
	running  bool
	proof    string        // the devices' report; empty if not off yet
	proposed bool          // at least once
	repeat   bool          // the log has not answered that proposal
	next     int           // which of the node's levels is tried next
	retry    lease.Instant // not before this
	rounds   int           // failed rounds over all levels
	groups   []string      // whose disks the last order was to take

	// State of the current silence.
	silence uint64 // the index of its entry in the log
	since   lease.Instant
	asked   []question // by level
	saidOff int        // the level (from 1) whose switches all just reported "off", or 0
}

// begin resets the state left by an earlier silence of the same incarnation, whose failures say nothing about this one.
func (f *fencing) begin(silence uint64, now lease.Instant) {
	if f.silence != silence && !f.running && f.proof == "" {
		*f = fencing{silence: silence, since: now}
	}
}

// attempts holds the fencing state of each incarnation.
type attempts map[lease.Subject]*fencing

func (a attempts) at(s lease.Subject) *fencing {
	if a[s] == nil {
		a[s] = &fencing{}
	}
	return a[s]
}

// Of returns the attempts that the shot belongs to, which must receive its outcome.
func (d *Duties) Of(shot Shot) interface {
	Fired(s lease.Subject)
	Held(s lease.Subject, now lease.Instant)
	Fenced(s lease.Subject, end FenceEnd, proof string, now lease.Instant)
} {
	if shot.Disks {
		return d.disks
	}
	return d.attempts
}

// withoutDisks delays a proof by time until the node's disk access is revoked, if there are devices for that. A machine
// that its hypervisor paused for longer than any lease then wakes up without disks. Access is not revoked before the
// lease has run out, because the node may need its disks to release its groups cleanly. From the first order on, the
// node gets no grant, or it would keep running without disks. It may be granted while no order is in progress and none
// has succeeded.
func (d *Duties) withoutDisks(s lease.Subject, p *state.Proof, l Look) (ready bool, shots []Shot) {
	devices := l.View.Definition.StorageFencesOf(s.Node)
	if p.Kind != state.ProofTime || len(devices) == 0 {
		return true, nil
	}
	f := d.disks.at(s)
	if f.proof != "" {
		p.Disks = f.proof
		p.Sentence += "; " + f.proof
		return true, nil
	}
	if f.running {
		return false, nil
	}
	if a := d.attempts[s]; a == nil || !a.proposed { // otherwise a power-off proof with unknown outcome may still commit
		d.grantor.Spare(s)
	}
	if all := f.aim([][]*cluster.FenceDevice{devices}, l.Now); all != nil {
		d.grantor.Doom(s)
		shots = []Shot{{Subject: s, Devices: all, Disks: true}}
	}
	return false, shots
}

// aim returns the devices to fire now, or nil.
func (f *fencing) aim(levels [][]*cluster.FenceDevice, now lease.Instant) []cluster.FenceDevice {
	if !f.due(len(levels), now) {
		return nil
	}
	return copies(levels[f.next])
}

// due reports whether the next of that many levels is to be tried now. After the last, it begins the pause.
func (f *fencing) due(levels int, now lease.Instant) bool {
	switch {
	case levels == 0 || f.running || f.proof != "" || now < f.retry:
		return false
	case f.next >= levels:
		f.rounds++
		f.next, f.retry = 0, now.Add(min(fenceRetry<<min(f.rounds, 5), fenceRetryMax))
		return false
	}
	return true
}

func copies(level []*cluster.FenceDevice) []cluster.FenceDevice {
	var out []cluster.FenceDevice
	for _, d := range level {
		out = append(out, *d)
	}
	return out
}

// HandsOver reports whether a silent node should be left to hand its groups over by itself. That is the case while its
// heartbeat on the repository volume continues and it is granted by mail, or may still be. A node that keeps its
// heartbeat but takes no more grants is given up when its lease has run out. A node that was in this state a moment ago
// and is heard over a network again is also left alone, because it is about to ask for a grant. Holding a proof back
// frees nothing.
//
// UNMANAGED groups are not held under a lease, so a node with only those is left alone for as long as its heartbeat
// continues. A group that is managed again without the node's knowledge (state.Instance.Outside) does count as held,
// and the node may never hand it over. But only a strong proof frees it, so waiting while the node is granted costs
// nothing that the operator's confirmation could not end.
func (d *Duties) HandsOver(l Look, s lease.Subject) bool {
	return (l.Detector.OnDisk(s.Node, l.Now) || l.Detector.ComesBack(s.Node, l.Now)) && d.hasTimeToHandOver(l, s)
}

// mayHandOver reports whether only the next reads of the repository volume can tell if a silent node hands over. Its
// silence is tolerated until then, so a power switch that says "off" still counts at once.
func (d *Duties) mayHandOver(l Look, s lease.Subject) bool {
	return l.Detector.AwaitsRead(s.Node, l.Now) && d.hasTimeToHandOver(l, s)
}

func (d *Duties) hasTimeToHandOver(l Look, s lease.Subject) bool {
	if len(l.View.Holds(s.Node, s.Incarnation)) == 0 {
		return true // there is nothing to free
	}
	t0 := d.grantor.T0(s)
	return !l.sitsOnGroups(s) && (t0 == 0 || l.Now.Sub(t0) < state.Timings(l.View, s.Node).Hard)
}

// sitsOnGroups reports whether an isolated node has had a whole lease to return groups that it cannot have started. If
// it was cut off before it had caught up with the log, it takes grants for ever and returns nothing.
func (l *Look) sitsOnGroups(s lease.Subject) bool {
	return l.View.Node(s.Node).Armed == nil && l.isolatedFor(s.Node) >= state.Timings(l.View, s.Node).Hard &&
		len(l.View.Holds(s.Node, s.Incarnation)) > 0 && len(l.View.RunsOutside(s.Node, s.Incarnation)) == 0
}

// Fired records that a shot from the last Findings is in progress. No other shot is aimed at its subject until Fenced
// is called.
func (a attempts) Fired(s lease.Subject) { a[s].running = true }

// Held records that a shot was not fired, and may be retried shortly.
func (a attempts) Held(s lease.Subject, now lease.Instant) {
	a[s].retry, a[s].saidOff = now.Add(refusedPause), 0
}

// A FenceEnd is the outcome of a shot.
type FenceEnd int

// The outcomes of a shot.
const (
	FenceOff       FenceEnd = iota // all devices of the level say that the machine is off
	FenceFailed                    // the next level is tried
	FenceCalledOff                 // the devices did not fail, so the same level may be retried
)

// Fenced records the outcome of a shot. proof is the devices' report, and is used only for FenceOff.
func (a attempts) Fenced(s lease.Subject, end FenceEnd, proof string, now lease.Instant) {
	f := a[s]
	if f == nil {
		return
	}
	early := f.saidOff > 0
	f.running, f.saidOff = false, 0
	switch {
	case end == FenceOff:
		f.proof = proof
	case end == FenceFailed && early: // an early shot; all levels get their turn once the tolerance expires
		f.retry = now.Add(fenceRetry)
	case end == FenceFailed:
		f.next++
	default:
		f.retry = now.Add(refusedPause)
	}
}
