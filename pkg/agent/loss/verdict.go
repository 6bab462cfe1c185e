package loss

import (
	"math"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/internal/gate"
	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// This file says how long findings last. It has no I/O, clock or goroutine.

const (
	// namedFor is how long a verdict outlasts its evidence, so that it does not come and go.
	namedFor = 20 * time.Second
	// A link that was bad is on trial for firstTrial. Each relapse within relapse of its end doubles that.
	firstTrial, longestTrial, relapse = 10 * time.Minute, 640 * time.Minute, 24 * time.Hour
)

// A verdict says that a link or an interface loses packets. Its figures stay as they were found, because each change is
// written to the log.
type verdict struct {
	percent int    // 0 if there is no verdict
	other   string // a node or an interface that is clean
	traffic string // describes it, if the link may be full
	until   lease.Instant

	spell gate.Spell
	due   bool // the loss has lasted long enough to leave
}

func (v *verdict) named() bool { return v.percent > 0 }

// bad reports whether the link is to blame, and not the traffic on it.
func (v *verdict) bad() bool { return v.named() && v.traffic == "" }

// evidence is what an episode shows at one moment.
type evidence struct {
	episode history
	lossy   bool     // the episode is long and bad enough
	clean   []string // the nodes or interfaces that are better off
	traffic string
}

// update takes new evidence, and puts it to the gate.
func (v *verdict) update(e evidence, now lease.Instant, patience time.Duration) {
	holds, full := e.lossy && e.episode.losing(calmRounds), e.episode.full()
	switch known := v.named() && full == !v.bad(); {
	case holds && known:
		if v.until = now.Add(namedFor); len(e.clean) > 0 && !slices.Contains(e.clean, v.other) {
			v.other = e.clean[0]
		}
	case holds && len(e.clean) > 0:
		v.percent, v.other, v.traffic, v.until = 5*int(math.Round(20*e.episode.best().share())), e.clean[0], "", now.Add(namedFor)
		if full {
			v.traffic = e.traffic
		}
	case now >= v.until:
		v.percent = 0
	}
	holds = holds && !full // the wait does not begin with the verdict, because the others' answers may be slow
	c := gate.Case{Holds: holds && (v.due || e.episode.losing(1)), Patience: patience, Refuge: len(e.clean) > 0}
	c.Lasted = v.spell.Observe(holds, now, patience)
	v.due = c.Passes()
}

// A trial keeps groups from returning to a link that may go bad again.
type trial struct {
	length time.Duration
	until  lease.Instant
	wasBad bool
}

// update notes whether the link is bad now, and reports whether it is on trial.
func (t *trial) update(bad bool, now lease.Instant) bool {
	switch {
	case !bad, t.wasBad:
	case t.length == 0 || now.Sub(t.until) > relapse:
		t.length = firstTrial
	default:
		t.length = min(2*t.length, longestTrial)
	}
	if t.wasBad = bad; bad {
		t.until = now.Add(t.length)
	}
	return !bad && now < t.until
}

const (
	// That many round trips are lost if about 55 % and 40 % of the packets are, in each direction.
	unbearablePercent, bearablePercent = 80, 65
	// Once enoughProbes have shown an unbearable loss, the lower limit holds for unbearableFor.
	enoughProbes, unbearableFor = 24, 30 * time.Second
)

// A burden decides whether a loss is small enough for an orderly move. Behind a worse link a lease should run out,
// because that frees the groups sooner. With a single limit, a link near it would get neither.
type burden struct{ strictUntil lease.Instant }

func (b *burden) bearable(t tally, now lease.Instant) bool {
	if 100*t.Lost > unbearablePercent*t.Sent && t.Sent >= enoughProbes {
		b.strictUntil = now.Add(unbearableFor)
	}
	if now < b.strictUntil {
		return t.Sent >= enoughProbes && 100*t.Lost <= bearablePercent*t.Sent
	}
	return t.Lost > 0 && 100*t.Lost <= unbearablePercent*t.Sent
}
