package keeper

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Left is the state that a successor needs to resume from a dead deadman, so that the node's lease ends at the same
// moment and a node that holds nothing is not reset. It is stored before the agent learns of it. A slightly outdated
// Left is safe: "armed" is then equally old, or the lease ends sooner.
type Left struct {
	Armed    bool
	Holding  bool
	Since    lease.Instant // L_hard counts from here
	Settings wire.Settings // zero: none were given yet
	// Watchdog is the full timeout, which the device does not show after a late grant. Shortest is the result of the
	// trial, or 0.
	Watchdog, Shortest time.Duration
}

// Enforces reports whether missing grants would have reset the node.
func (l *Left) Enforces() bool { return l.Armed && !l.Settings.ModeEvent }

// Left returns the state that a successor would need now.
func (k *Keeper) Left() Left {
	l := Left{Armed: k.armed, Holding: k.holding, Since: k.base, Watchdog: k.watchdog, Shortest: k.trial.shortest}
	if k.configured {
		l.Settings = k.set
	}
	return l
}

// inherit resumes from the predecessor's state.
func (k *Keeper) inherit(l *Left, r Reading) {
	if l.Settings.Hard > 0 {
		k.set, k.configured = l.Settings, true
	}
	if !l.Armed {
		k.o.TakenOver = false
		return
	}
	k.o.TakenOver = true
	k.armed, k.armedAt, k.base, k.holding = true, r.Boot, min(l.Since, r.Boot), l.Holding
	if l.Shortest == 0 || k.watchdog > l.Watchdog {
		return
	}
	k.watchdog, k.asked, k.device = l.Watchdog, l.Watchdog, 0
	// A new trial needs a grant that comes in time, and so does opening the device. An older predecessor may have tried
	// timeouts that this deadman does not set.
	if !k.o.Unopened && !k.timelyOnly && wire.SlackOf(k.o.Warnings).Fixed == 0 {
		k.trial = timeoutSearch{step: trialOver, shortest: l.Shortest}
	}
}
