package quality

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// This file says how long findings last. It has no I/O, clock or goroutine.

const (
	// namedFor is how long a verdict outlasts its evidence, so that it does not come and go.
	namedFor = 20 * time.Second
	// A link that was bad is held down for firstHoldDown. Each relapse within relapse of its end doubles that.
	firstHoldDown, longestHoldDown, relapse = 10 * time.Minute, 640 * time.Minute, 24 * time.Hour
)

// A verdict says that a link or an interface loses packets.
type verdict struct {
	percent int    // 0 if there is no verdict
	other   string // a node or an interface that is clean
	traffic string // describes it, if the link may be full
	until   lease.Instant

	spell scheduler.Spell
	due   bool // the loss has lasted long enough to leave
}

func (v *verdict) named() bool { return v.percent > 0 }

// bad reports whether the link is to blame, and not the traffic on it.
func (v *verdict) bad() bool { return v.named() && v.traffic == "" }

// evidence is what a loss shows at one moment.
type evidence struct {
	linktable.Figure
	lossy    bool     // the loss is long and bad enough
	clean    []string // the nodes or interfaces that are better off
	answered bool     // the others' figures are known, so none is clean if clean is empty
	traffic  string   // describes it, if it may explain the loss
}

// update takes new evidence, and puts it to the gate.
func (v *verdict) update(e evidence, now lease.Instant, patience time.Duration) {
	holds, full := e.lossy && now.Sub(e.Last) < linktable.Calm, e.traffic != ""
	switch known := v.named() && full == !v.bad(); {
	case holds && known && (len(e.clean) > 0 || !e.answered):
		if v.percent, v.until = e.Percent(v.percent), now.Add(namedFor); len(e.clean) > 0 && !slices.Contains(e.clean, v.other) {
			v.other = e.clean[0]
		}
	case holds && len(e.clean) > 0:
		v.percent, v.other, v.traffic, v.until = e.Percent(0), e.clean[0], e.traffic, now.Add(namedFor)
	case now >= v.until:
		v.percent = 0
	}
	holds = holds && !full // the wait does not begin with the verdict, because the others' answers may be slow
	c := scheduler.StopCase{Holds: holds && (v.due || now.Sub(e.Last) <= every), Patience: patience, Refuge: len(e.clean) > 0}
	c.Lasted = v.spell.Observe(holds, now, patience)
	v.due = c.Passes()
}

// A holdDown keeps groups from returning to a link that may go bad again.
type holdDown struct {
	length time.Duration
	until  lease.Instant
	wasBad bool
}

// update notes whether the link is bad now, and reports whether it is held down.
func (t *holdDown) update(bad bool, now lease.Instant) bool {
	switch {
	case !bad, t.wasBad:
	case t.length == 0 || now.Sub(t.until) > relapse:
		t.length = firstHoldDown
	default:
		t.length = min(2*t.length, longestHoldDown)
	}
	if t.wasBad = bad; bad {
		t.until = now.Add(t.length)
	}
	return !bad && now < t.until
}
