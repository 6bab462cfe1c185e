package monitor

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A Verdict is the action to take on a failure.
type Verdict string

// The verdicts.
const (
	Restart Verdict = "restart"
	GiveUp  Verdict = "give up"
)

// A RestartPolicy counts restarts. It is pure: the caller supplies the time. The zero value allows no restarts.
type RestartPolicy struct {
	Count    int           // restarts allowed in a row
	Interval time.Duration // the count resets after this long healthy; 0 means never

	used int
	well time.Time // healthy since; zero if unhealthy
}

// PolicyOf returns the monitor's policy. Without an interval of its own it is ten percent more than all restarts may
// take: count x (stabilization + monitor interval).
func PolicyOf(m *cluster.ApplicationMonitor) RestartPolicy {
	p := RestartPolicy{Count: DefaultRestartCount, Interval: m.RestartInterval}
	if m.RestartCount != nil {
		p.Count = *m.RestartCount
	}
	if p.Interval <= 0 {
		each := Stabilization(m)
		if m.Type == TypeCustom || m.Asks() {
			each += interval(m)
		}
		p.Interval = time.Duration(p.Count) * each * 11 / 10
	}
	return p
}

// Well records since when the application has been healthy. Restart time does not count, or an application that starts
// slowly and then dies would be restarted for ever.
func (p *RestartPolicy) Well(since time.Time) { p.well = since }

// endRun ends a healthy period, and resets the count if that was long enough.
func (p *RestartPolicy) endRun(now time.Time) {
	if p.Interval > 0 && !p.well.IsZero() && now.Sub(p.well) >= p.Interval {
		p.used = 0
	}
	p.well = time.Time{}
}

// Failed records a failure and returns the action to take.
func (p *RestartPolicy) Failed(now time.Time) Verdict {
	p.endRun(now)
	if p.used >= p.Count {
		return GiveUp
	}
	p.used++
	return Restart
}

// Used returns the number of consecutive restarts used so far.
func (p *RestartPolicy) Used() int { return p.used }
