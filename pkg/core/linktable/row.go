package linktable

import (
	"math"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

const (
	// Window is how far back a row remembers.
	Window = time.Minute
	// Calm without a lost probe ends a loss.
	Calm = 5 * time.Second

	// A way is lossy from lossyPercent of the round trips, and clean up to cleanPercent.
	lossyPercent, cleanPercent = 10, 4
	// sureBy is how many standard errors must lie between a lossy and a clean way. Chance gives two equal ones such a
	// difference in about one comparison of 30,000.
	sureBy = 4
	// slowFrom is the shortest round trip that counts. The limits for a quick network allow for less.
	slowFrom = 50 * time.Millisecond

	mostProbes = 1024 // in a row of the table
)

// A Tally counts probes. A probe is lost only once a later one was answered, so that no delay and no pause of either
// machine looks like loss. The longest gap is left out, because one outage is no loss either.
type Tally struct {
	Sent int `json:"sent"`
	Lost int `json:"lost"`
	// Gaps counts the runs of lost probes. First and Last are when the first and the last lost one were sent.
	Gaps        int           `json:"-"`
	First, Last lease.Instant `json:"-"`
}

// Share returns the part that was lost.
func (t Tally) Share() float64 { return float64(t.Lost) / float64(max(t.Sent, 1)) }

// Percent returns the share for a text. It keeps to the figure that was shown while that is about right, because each change
// is written to the log.
func (t Tally) Percent(shown int) int {
	if now := 100 * t.Share(); shown == 0 || math.Abs(now-float64(shown)) > 15 {
		return 5 * int(math.Round(now/5))
	}
	return shown
}

// Lossy reports whether so much was lost that clients suffer.
func (t Tally) Lossy() bool { return t.Sent > 0 && 100*t.Lost >= lossyPercent*t.Sent }

// Clean reports whether hardly anything was lost.
func (t Tally) Clean() bool { return t.Sent > 0 && 100*t.Lost <= cleanPercent*t.Sent }

// Beats reports whether t is clean, bad is lossy, and chance does not explain the difference (a z-test of two proportions).
func (t Tally) Beats(bad Tally) bool {
	p := Tally{Sent: t.Sent + bad.Sent, Lost: t.Lost + bad.Lost}.Share()
	return t.Clean() && bad.Lossy() && bad.Share()-t.Share() >= sureBy*math.Sqrt(p*(1-p)*(1/float64(t.Sent)+1/float64(bad.Sent)))
}

// A Row is what the probes of one kind have shown of one party.
type Row struct {
	// Answered is when the newest answered probe was sent, or 0. Missed counts those after it, also if they are under way.
	Answered lease.Instant
	Missed   int
	// Losing is when the present loss began, or 0.
	Losing lease.Instant
	// TooLarge is the size of the probes, if they are lost while small ones pass.
	TooLarge int

	probes           []probe // the oldest first
	took             [2]time.Duration
	quickest         time.Duration
	sent, closeUntil lease.Instant
}

type probe struct {
	sent     lease.Instant
	answered bool
}

func (r *Row) send(now lease.Instant) {
	for len(r.probes) >= mostProbes || len(r.probes) > 0 && r.Answered.Sub(r.probes[0].sent) > Window {
		r.probes = r.probes[1:]
	}
	r.probes, r.sent = append(r.probes, probe{sent: now}), now
	r.Missed++
}

// answer ignores an answer that comes twice, or that belongs to no probe.
func (r *Row) answer(sent, now lease.Instant) {
	i := slices.Index(r.probes, probe{sent: sent})
	if i < 0 {
		return
	}
	if r.probes[i].answered = true; sent > r.Answered {
		r.Answered, r.Missed, r.took = sent, len(r.probes)-1-i, [2]time.Duration{now.Sub(sent), r.took[0]}
		if r.quickest == 0 || r.took[0] < r.quickest {
			r.quickest = max(r.took[0], 1)
		}
	}
}

// RoundTrip is the shorter of the last two, so that a single pause is forgotten.
func (r *Row) RoundTrip() time.Duration { return min(r.took[0], r.took[1]) }

// Silence returns how long no probe has been answered. Each counts for a second at most, so that a pause of this node
// accuses nobody.
func (r *Row) Silence(now lease.Instant) time.Duration {
	if r.Missed == 0 {
		return 0
	}
	return min(now.Sub(r.probes[max(len(r.probes)-r.Missed, 0)].sent), time.Duration(r.Missed)*Usually)
}

// answers reports whether an answer has come within about that time.
func (r *Row) answers(now lease.Instant, within time.Duration) bool {
	return r.Answered != 0 && now.Sub(r.Answered) <= lease.Allow(within, lease.DialTrips, r.RoundTrip())
}

// Tally counts the probes that were sent since then.
func (r *Row) Tally(since lease.Instant) (t Tally) {
	run, longest := 0, 0
	for _, p := range slices.Backward(r.probes[:max(len(r.probes)-r.Missed, 0)]) {
		if p.sent < since {
			break
		}
		if t.Sent++; p.answered {
			run = 0
			continue
		}
		if run++; run == 1 {
			t.Gaps++
		}
		t.Lost, t.First, t.Last, longest = t.Lost+1, p.sent, max(t.Last, p.sent), max(longest, run)
	}
	t.Sent, t.Lost = t.Sent-longest, t.Lost-longest
	return t
}

// review notes when a loss begins and ends. A probe that is overdue is a reason to look closely.
func (r *Row) review(now lease.Instant) {
	if r.Missed == 1 && r.Answered != 0 && now.Sub(r.sent) >= lease.Allow(Closely*9/10, 1, r.RoundTrip()) {
		r.closeUntil = now.Add(glance)
	}
	if t := r.Tally(now.Add(-Calm)); t.Gaps == 0 {
		r.Losing = 0
	} else if r.Losing == 0 && t.Lossy() {
		r.Losing = t.First
	}
}
