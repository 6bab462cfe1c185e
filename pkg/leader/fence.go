package leader

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// fenceRetry is the pause after a round over all of a node's fence levels in vain. It doubles each time.
const (
	fenceRetry    = time.Second
	fenceRetryMax = 30 * time.Second
)

// fencing is one attempt after another to switch a silent incarnation off.
type fencing struct {
	running  bool
	proof    string        // what the devices said; empty: not off yet
	proposed bool          // at least once
	repeat   bool          // the log has not answered that proposal
	next     int           // which of the node's levels is tried next
	retry    lease.Instant // not before
	rounds   int           // over all levels, in vain

	// Of the present silence:
	silence uint64 // the index of its entry in the log
	since   lease.Instant
	asked   []question // by level
	saidOff int        // the level, counted from 1, whose switches have all just said "off"; 0: none
}

// begin forgets what an earlier silence of the same incarnation has left: its failures say nothing about this one.
func (f *fencing) begin(silence uint64, now lease.Instant) {
	if f.silence != silence && !f.running && f.proof == "" {
		*f = fencing{silence: silence, since: now}
	}
}

// attempts are those at each incarnation.
type attempts map[lease.Subject]*fencing

func (a attempts) at(s lease.Subject) *fencing {
	if a[s] == nil {
		a[s] = &fencing{}
	}
	return a[s]
}

// Of are the attempts to which the shot belongs: its outcome is told to them.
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

// withoutDisks makes a proof by time wait until the node's disks are taken from it, where there are devices for that: a machine that its
// hypervisor paused for longer than any lease wakes up without them. Not before its lease has run out: until then it may let go of its
// groups in order, and needs its disks for that. From the first order on it gets no grant, or it would go on without disks; while no
// order is under way, and none has succeeded, it may.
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
	if a := d.attempts[s]; a == nil || !a.proposed { // else the proof that its power is off has an unknown outcome, and may yet come
		d.grantor.Spare(s)
	}
	if all := f.aim([][]*cluster.FenceDevice{devices}, l.Now); all != nil {
		d.grantor.Doom(s)
		shots = []Shot{{Subject: s, Devices: all, Disks: true}}
	}
	return false, shots
}

// aim lists the devices to shoot by now, nil for none.
func (f *fencing) aim(levels [][]*cluster.FenceDevice, now lease.Instant) []cluster.FenceDevice {
	switch {
	case len(levels) == 0 || f.running || f.proof != "" || now < f.retry:
		return nil
	case f.next >= len(levels):
		f.rounds++
		f.next, f.retry = 0, now.Add(min(fenceRetry<<min(f.rounds, 5), fenceRetryMax))
		return nil
	}
	return copies(levels[f.next])
}

func copies(level []*cluster.FenceDevice) []cluster.FenceDevice {
	var out []cluster.FenceDevice
	for _, d := range level {
		out = append(out, *d)
	}
	return out
}

// HandsOver reports whether a silent node is to be left to hand its groups over by itself: its heartbeat on the repository volume goes on,
// and it is granted by mail, or may still be. One that beats and takes no grants any more is given up when its lease ran out. So is one
// left that has done so a moment ago and is heard over a network again: it is about to ask. A proof that is held back frees nothing.
//
// What is UNMANAGED is not among what it holds under a lease: such a node is left alone for as long as its heartbeat goes on. What is
// managed again without the node's knowing (state.Instance.Outside) is, and nobody knows whether the node will ever hand it over; as no
// proof but a strong one frees it, waiting while the node is granted costs nothing that the operator's word could not end.
func (d *Duties) HandsOver(l Look, s lease.Subject) bool {
	if !l.Detector.OnDisk(s.Node, l.Now) && !l.Detector.ComesBack(s.Node, l.Now) {
		return false
	}
	if len(l.View.Holds(s.Node, s.Incarnation)) == 0 {
		return true // there is nothing to free
	}
	t0 := d.grantor.T0(s)
	return t0 == 0 || l.Now.Sub(t0) < state.Timings(l.View, s.Node).Hard
}

// Fired tells that a shot of the last Findings is under way: no other is aimed at its subject before Fenced.
func (a attempts) Fired(s lease.Subject) { a[s].running = true }

// Held tells that a shot was not fired, and may be in a moment.
func (a attempts) Held(s lease.Subject, now lease.Instant) {
	a[s].retry, a[s].saidOff = now.Add(refusedPause), 0
}

// A FenceEnd is how a shot ended.
type FenceEnd int

// The ends of a shot.
const (
	FenceOff       FenceEnd = iota // all devices of the level say that the machine is off
	FenceFailed                    // the next level is tried
	FenceCalledOff                 // no failure of the devices: the same level may be tried again
)

// Fenced tells how a shot ended. proof is what the devices said, for FenceOff alone.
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
	case end == FenceFailed && early: // it was out of turn; all levels get their turn when the tolerance is over
		f.retry = now.Add(fenceRetry)
	case end == FenceFailed:
		f.next++
	default:
		f.retry = now.Add(refusedPause)
	}
}
