package paths

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// The members exchange small packets and repeat lost ones, so they work on a path that fails the clients. Pings show
// such a path. The other kernel answers them, however busy or old its daemon is. A firewall may drop or ration pings, so
// large ones count as lost only beside small ones that arrive, and small ones only if connections are late too.

const (
	smallPings, pingGap = 5, 100 * time.Millisecond
	// A connection whose first packet was lost takes a second or more.
	lateConnect = 900 * time.Millisecond
	// A path is tried closely for closeFor after a sign of trouble. A lost ping alone is such a sign once in restFor.
	closeFor, restFor = 20 * time.Second, time.Minute
	// Loss is reported if the trials of lossWindow show all of this.
	lossWindow, lossLasts                = time.Minute, 30 * time.Second
	lossPercent, lossyTrials, lateTrials = 10, 8, 2
	// A heavy loss needs fewer trials. It makes each take seconds.
	heavyPercent, heavyTrials = 50, 4
	// That many trials in a row show that large packets are lost, that the loss has ended, or that pings are not admitted.
	enoughTrials = 10
	// A path that admits no pings is seldom tried, because a firewall may log each.
	muteFor = 5 * time.Minute
)

// A Meter sends single pings. echo.Meter implements it.
type Meter interface {
	// FullSize returns the largest packet for a neighbour, or 0 for a target behind a router.
	FullSize(target netip.Addr) int
	// Ping sends a packet of that size, or a small one for 0.
	Ping(ctx context.Context, target netip.Addr, size int, wait time.Duration) (answered bool, err error)
}

// A trial is what the pings beside one connection have shown.
type trial struct {
	at          time.Time
	size        int  // of the first ping; 0 if it was small
	first       bool // it was answered
	small, lost int  // the pings that followed, in a close trial
	quick       bool // one of those was answered in a time that is not slow
	late        bool // the connection
	stalled     bool // this process, so a late connection says nothing
	unsent      bool
}

// quality is what the trials have shown of one path.
type quality struct {
	size              int
	sized             time.Time
	answers           bool // pings are admitted
	closeUntil        time.Time
	muteUntil         time.Time
	silent, largeLost int     // close trials in a row
	trials            []trial // the close ones of lossWindow in which something arrived
	percent           int     // the loss that is reported, or 0. It stays, because each change is written to the log
}

func (q *quality) watched(now time.Time) bool { return q != nil && now.Before(q.closeUntil) }

func (q *quality) lossy() bool { return q != nil && q.percent > 0 }

// losing reports whether the last trials got some answers, but not all.
func (q *quality) losing() bool {
	n := len(q.trials)
	return q.silent < heavyTrials && n > 0 && q.trials[n-1].lost > 0
}

// ping makes a trial. It may run beside those of other paths.
func (w *Watch) ping(ctx context.Context, p path, q *quality, began time.Time, wait time.Duration) trial {
	target, err := netip.ParseAddr(p.address)
	if err != nil {
		return trial{at: began, unsent: true}
	}
	closely := !q.answers || q.watched(began)
	if closely || began.Sub(q.sized) > restFor {
		// A witness has no clients.
		if q.size, q.sized = 0, began; !w.IsWitness(p.node) {
			q.size = w.Meter.FullSize(target)
		}
	}
	t := trial{at: began, size: q.size}
	if closely {
		t.small = smallPings
	}
	answered, quick, errs := make([]bool, 1+t.small), make([]bool, 1+t.small), make([]error, 1+t.small)
	var pings sync.WaitGroup
	pings.Go(func() { answered[0], errs[0] = w.Meter.Ping(ctx, target, t.size, wait) })
	for i := 1; i <= t.small && sleep.For(ctx, pingGap) == nil; i++ {
		pings.Go(func() {
			sent := time.Now()
			answered[i], errs[i] = w.Meter.Ping(ctx, target, 0, wait)
			quick[i] = answered[i] && !w.isSlow(time.Since(sent))
		})
	}
	t.stalled = time.Since(began) > lateConnect-pingGap
	pings.Wait()
	for _, yes := range answered[1:] {
		if !yes {
			t.lost++
		}
	}
	t.first, t.quick, t.unsent = answered[0], slices.Contains(quick, true), errors.Join(errs...) != nil
	return t
}

func (q *quality) take(t trial) {
	if t.first {
		q.largeLost = 0
	}
	switch silent := t.unsent || !t.first && t.lost == t.small; {
	case t.small > 0 && silent: // an outage or a firewall, which is no loss
		if q.silent++; q.silent >= enoughTrials {
			*q = quality{silent: q.silent, muteUntil: t.at.Add(muteFor)}
		}
		return
	case t.small > 0:
		q.answers, q.silent = true, 0
		q.count(t)
	case silent && t.at.Sub(q.closeUntil) > restFor:
		q.watch(t.at, closeFor)
	}
	if t.late && q.percent > 0 {
		q.watch(t.at, lossWindow)
	} else if t.late {
		q.watch(t.at, closeFor)
	}
}

func (q *quality) watch(now time.Time, d time.Duration) {
	if until := now.Add(d); until.After(q.closeUntil) {
		q.closeUntil = until
	}
}

// count judges the path after a close trial.
func (q *quality) count(t trial) {
	if t.size == 0 {
		q.largeLost = 0
	} else if !t.first && t.lost == 0 && q.largeLost < enoughTrials {
		q.largeLost++
		q.watch(t.at, closeFor)
	}
	q.trials = append(slices.DeleteFunc(q.trials, func(old trial) bool { return t.at.Sub(old.at) > lossWindow }), t)
	var lossy []time.Time
	var lost, late, clean int
	for _, x := range q.trials {
		if clean++; x.lost > 0 {
			lost, lossy, clean = lost+x.lost, append(lossy, x.at), 0
		}
		if x.late && !x.stalled {
			late++
		}
	}
	percent := 100 * lost / (smallPings * len(q.trials))
	often := percent >= lossPercent && len(lossy) >= lossyTrials || percent >= heavyPercent && len(lossy) >= heavyTrials
	switch {
	case clean >= enoughTrials:
		q.percent = 0
	case q.percent == 0 && often && late >= lateTrials && t.lost > 0 && t.at.Sub(lossy[0]) >= lossLasts:
		q.percent = percent
		q.watch(t.at, lossWindow)
	}
}

// qualityConcerns returns at most one concern of each kind for each member.
func (w *Watch) qualityConcerns(all []path) (list []concern.Concern) {
	d := w.View().Definition
	add := func(p path, c cause.Cause) {
		if found := concern.Of(c.On(w.Name()).With("network", p.network).With("address", p.address)); !slices.ContainsFunc(list, found.Is) {
			list = append(list, found)
		}
	}
	for _, p := range all {
		q := w.quality[p]
		if q == nil {
			continue
		}
		if !q.watched(time.Now()) {
			q.percent = 0
		}
		if q.percent > 0 {
			add(p, cause.PathLossy.About(p.node).WithNumber("percent", q.percent))
		}
		if q.largeLost >= enoughTrials && !d.Waived(cause.CheckMTU, w.Name(), "network "+p.network, w.Wall()) {
			add(p, cause.PathDropsLarge.About(p.node).WithNumber("size", q.size))
		}
	}
	return list
}
