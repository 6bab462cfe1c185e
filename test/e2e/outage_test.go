//go:build linux

package e2e

import (
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// ask starts the client that queries continuously, and waits for its first answer.
func (w *world) ask() {
	w.t.Helper()
	p, err := w.StartProbe(target, lab.ProbeOptions{})
	check(w.t, err)
	w.probe = p
	check(w.t, p.AwaitAnswer(w.ctx(), ""))
}

// answersFrom waits until the node answers the client.
func (w *world) answersFrom(node string) {
	w.t.Helper()
	check(w.t, w.probe.AwaitAnswer(w.ctx(), node))
}

// outages stops the client and returns the outages that it saw.
func (w *world) outages() []lab.Outage {
	w.t.Helper()
	report, err := w.probe.Stop()
	w.probe = nil
	check(w.t, err)
	for _, o := range report.Outages {
		w.t.Logf("client: %.3f s without an answer, %s (process %d) -> %s (process %d)", o.Length.Seconds(), o.Before.Node, o.Before.PID,
			o.After.Node, o.After.PID)
	}
	return report.Outages
}

// served stops the client. The service must answer at the end, its process must have changed at most changes times, and
// its counter, which is on the group's file system, must never have decreased.
func (w *world) served(changes int) {
	w.t.Helper()
	w.answersFrom("")
	seen := 0
	for _, o := range w.outages() {
		if o.Open { // a late answer, after the one that was just awaited
			continue
		}
		if changedProcess(o) {
			seen++
			if o.After.Count <= o.Before.Count {
				w.t.Errorf("the counter went back from %+v to %+v", o.Before, o.After)
			}
		}
	}
	w.t.Logf("client: the process that answers changed %d times, of at most %d", seen, changes)
	if seen > changes {
		w.t.Errorf("the service was stopped %d times, want at most %d", seen, changes)
	}
}

func changedProcess(o lab.Outage) bool {
	return o.Before.Node != o.After.Node || o.Before.PID != o.After.PID
}

// asksPerSecond is the client's request rate. Tests count its unanswered requests instead of reading a clock, because a
// machine that stalls stops the client too.
const asksPerSecond = 100

// interrupted distinguishes a service that was stopped or hung from a process that answered late, as on a busy machine.
func interrupted(o lab.Outage) bool { return !o.Open && changedProcess(o) || o.Asked > asksPerSecond }
