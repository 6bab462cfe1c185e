package lease

import (
	"fmt"
	"time"
)

// Class says which mechanism backs a deadman.
type Class string

const (
	// Independent is a watchdog outside every process of the node: a device, or the lab's. Its expiry is proof by time.
	Independent Class = "independent"
	// Process is a timer that is itself a process on the node (reboot(2) or halt -q, as on AIX). Silence of such a node
	// proves nothing (attack A4).
	Process Class = "process"
)

// Mode is what a deadman does when its lease has run out.
type Mode string

const (
	ModeReset Mode = "a" // reset the node
	ModeEvent Mode = "e" // raise an event for a human; never proof by time
)

// Armed is the fact that a node commits before its first start in an arming. Its silence is judged by these values,
// never by the definition's.
type Armed struct {
	Node        string        `json:"node"`
	Incarnation uint64        `json:"incarnation"`
	Class       Class         `json:"class"`
	Mode        Mode          `json:"mode"`
	Watchdog    time.Duration `json:"watchdog"` // W in force, read back from the device; doubled where nobody else can hold its descriptor
	MaxAge      time.Duration `json:"max_age"`
	Residue     time.Duration `json:"residue"` // R, and the Slack of the device
	Margin      time.Duration `json:"margin"`
	Waived      bool          `json:"waived,omitempty"` // the operator waived the class: the assumption is printed with the guarantees
}

// Expiry is how long after t0 the node's resources are surely gone, if TimeProves.
func (a Armed) Expiry() time.Duration { return expiry(a.MaxAge, a.Watchdog, a.Residue, a.Margin) }

// TimeProves reports whether the passing of time can prove the node's resources gone.
func (a Armed) TimeProves() bool {
	return a.Mode == ModeReset && (a.Class == Independent || a.Class == Process && a.Waived)
}

// Assumed returns the fact as it would be if a deadman in software were trusted. Its expiry proves nothing, but says
// when such a deadman should have reset its node.
func (a Armed) Assumed() Armed {
	a.Waived = true
	return a
}

// Earlier reports whether silence gives a proof under a sooner than under old, or where old gives none.
func (a Armed) Earlier(old Armed) bool {
	return a.TimeProves() && (!old.TimeProves() || a.Expiry() < old.Expiry())
}

// Widest returns a fact about b's subject that allows a proof no earlier than either a or b does.
func Widest(a, b Armed) Armed {
	w := b
	w.Watchdog, w.MaxAge = max(a.Watchdog, b.Watchdog), max(a.MaxAge, b.MaxAge)
	w.Residue, w.Margin = max(a.Residue, b.Residue), max(a.Margin, b.Margin)
	w.Waived = a.Waived && b.Waived
	if a.Mode == ModeEvent {
		w.Mode = a.Mode
	}
	if a.Class == Process {
		w.Class = a.Class
	}
	return w
}

// Covers reports whether a holds for every deadman for which b holds.
func (a Armed) Covers(b Armed) bool { return Widest(a, b) == a }

// A TimeProof is the leader's statement that an incarnation's lease has certainly run out. State's Apply repeats the
// arithmetic with Check. Only the two clock readings are taken on trust, and only a Grantor creates a TimeProof.
type TimeProof struct {
	T0    Instant `json:"t0"`  // on the leader's clock
	Now   Instant `json:"now"` // on the leader's clock
	Armed Armed   `json:"armed"`
}

// Check repeats the proof's arithmetic against the newest committed Armed fact of the incarnation.
func (p TimeProof) Check(committed Armed) error {
	switch {
	case p.Armed != committed:
		return fmt.Errorf("the proof was computed with other values than node %s armed", committed.Node)
	case !committed.TimeProves():
		return fmt.Errorf("the deadman of node %s is of class %s in mode %s: its silence is no proof", committed.Node, committed.Class, committed.Mode)
	case p.T0 <= 0 || p.Now.Sub(p.T0) < committed.Expiry():
		return fmt.Errorf("only %v have passed since t0, %v are needed", p.Now.Sub(p.T0), committed.Expiry())
	}
	return nil
}
