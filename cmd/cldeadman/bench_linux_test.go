package main

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The benchmarks measure how much of a lease this machine uses up under its current load. They say nothing about the
// watchdog: to measure how long a node lives after its last pet, let it be reset.

// BenchmarkWake measures how late the deadman wakes up to send a request.
func BenchmarkWake(b *testing.B) {
	n := newNode(b)
	n.hold()
	n.start(program)
	c := n.connect(lease.ModeReset)
	renew := timings(b).Renew
	<-c.Requests()
	last := (<-c.Requests()).At
	var late []time.Duration
	for b.Loop() {
		r := <-c.Requests()
		late = append(late, r.At.Sub(last)-renew)
		last = r.At
	}
	report(b, late)
}

// BenchmarkGrant measures a grant's path through the agent's side and the deadman: frame in, timer, pet, timer, frame
// out.
func BenchmarkGrant(b *testing.B) {
	n := newNode(b)
	n.hold()
	n.start(program)
	c := n.connect(lease.ModeReset)
	n.armed(c).stop()
	var took []time.Duration
	for b.Loop() {
		c.Renew()
		r := newestRequest(c)
		began := time.Now()
		if err := c.Grant(r.Nonce, "leader", deadman.BootClock{}.Now(), 0); err == nil {
			took = append(took, time.Since(began))
		}
	}
	report(b, took)
	b.ReportMetric(float64(c.Status().MinMargin.Microseconds()), "smallest-margin-us")
}

// report gives the distribution, in microseconds.
func report(b *testing.B, all []time.Duration) {
	slices.Sort(all)
	at := func(share float64) float64 { return float64(all[int(share*float64(len(all)-1))].Nanoseconds()) / 1000 }
	b.ReportMetric(at(0.5), "p50-us")
	b.ReportMetric(at(0.99), "p99-us")
	b.ReportMetric(at(1), "max-us")
}
