package state

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A timedLog is a cluster of three nodes that have booted with the current daemon.
type timedLog struct{ s *State }

func newTimedLog() *timedLog {
	l := &timedLog{s: New()}
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}}
	d.Defaults()
	l.do(Command{Create: &Create{ClusterID: "id", Definition: d}})
	for _, n := range d.NodeNames() {
		l.runs(n, Format)
	}
	return l
}

func (l *timedLog) do(c Command) (refused string) {
	var r Result
	l.s, r = Apply(l.s, Entry{Index: l.s.Index + 1, Term: 1, Command: &c})
	return r.Refused
}

func (l *timedLog) runs(node string, format int) {
	l.do(Command{NodeBoot: &NodeBoot{Node: node, BootID: "b", AllStopped: true, Format: format}})
}

func TestOnlyAMigrationChangesTheDefaultTolerance(t *testing.T) {
	l := newTimedLog()
	has := func(when string, tolerance, watchdog time.Duration) {
		t.Helper()
		if got, p := Tolerance(l.s, "n1"), Timings(l.s, "n1"); got != tolerance || p.Watchdog != watchdog {
			t.Errorf("%s: the tolerance is %v and the watchdog's timeout %v", when, got, p.Watchdog)
		}
	}
	has("all are new", 5*time.Second, 7*time.Second)
	l.runs("n2", 9) // as after an upgrade of all nodes at once, until it has booted
	has("the log names an old format", 5*time.Second, 7*time.Second)
	l.do(Command{Migrate: &Migrate{Node: "n2"}})
	has("another node migrates", 5*time.Second, 7*time.Second)
	l.do(Command{Migrate: &Migrate{Node: "n1"}})
	has("it migrates", 2*time.Minute, 122*time.Second)
}

func TestLateShorterArmedFactIsRefused(t *testing.T) {
	l := newTimedLog()
	for _, step := range []struct {
		number  uint64
		w       time.Duration
		refused string
	}{
		{0, 38, ""},
		{5, 7, "earlier"}, // the first number shortens nothing
		{10, 38, ""},
		{30, 38, ""},         // the node is about to lengthen its timings again
		{20, 7, "overtaken"}, // its earlier proposal
		{0, 7, "earlier"},
		{40, 7, ""},
		{40, 5, "overtaken"},
	} {
		got := l.do(Command{Armed: &Armed{Arming: "a", Number: step.number, Fact: lease.Armed{Node: "n1", Incarnation: 1, Class: lease.Independent,
			Mode: lease.ModeReset, Watchdog: step.w * time.Second, MaxAge: time.Second}}})
		if (got == "") != (step.refused == "") || !strings.Contains(got, step.refused) {
			t.Fatalf("number %d with %d s: refused %q, want %q", step.number, step.w, got, step.refused)
		}
	}
}

// A pacedNode is an armed node that runs the real Pacer against the real Apply. Its deadman is a model in which
// settings take effect at the next pet, as in package keeper.
type pacedNode struct {
	*timedLog
	counts func(time.Duration) time.Duration // returns 0 if the device refuses
	now    lease.Instant
	want   lease.Settings

	pacer  lease.Pacer
	view   *State // the node's state, which lags
	file   lease.Settings
	staged *lease.Settings
	waits  bool // the daemon waits for the outcome of staged
	device time.Duration
	flying []Command
}

func (n *pacedNode) look() lease.Look {
	self := n.view.Node("n1")
	n.now++
	return lease.Look{Now: n.now, Want: n.want, Subject: lease.Subject{Node: "n1", Incarnation: 1}, CaughtUp: true, Current: true,
		Deadman: lease.Deadman{Armed: true, Class: lease.Independent, Device: n.device, Counted: n.device},
		Logged:  self.Armed, Number: self.ArmedNumber}
}

func (n *pacedNode) pass() {
	if n.waits {
		return
	}
	switch step := n.pacer.Next(n.look()); {
	case step.Propose != nil:
		n.flying = append(n.flying, Command{Armed: &Armed{Arming: "a", Fact: *step.Propose, Number: step.Number}})
	case step.Give != nil:
		n.file, n.staged, n.waits = *step.Give, step.Give, true
	}
}

func (n *pacedNode) pet() {
	if n.staged == nil {
		return
	}
	outcome, got := lease.DeviceRefused, n.counts(n.staged.Params.Watchdog)
	if got != 0 {
		n.device = got
	}
	if got >= n.staged.Params.Hard {
		outcome = lease.Taken
	}
	if n.waits {
		n.pacer.Gave(*n.staged, outcome, n.device)
	}
	n.staged, n.waits = nil, false
}

func (n *pacedNode) land(i int) {
	n.do(n.flying[i])
	n.flying = slices.Delete(n.flying, i, i+1)
}

func (n *pacedNode) restart() {
	n.pacer, n.waits, n.staged = lease.Pacer{}, false, nil
	if s := n.file; s.Params.Watchdog != n.device {
		n.staged = &s
	}
	n.pacer.Connected(n.file, n.look().Deadman)
}

// The timings change at random under an arming, while proposals arrive late and out of order, the deadman's answers are
// lost, and the daemon restarts. The fact in the log must always cover the device. In the end both match the wanted
// timings, as far as the device supports them.
func TestLoggedFactAlwaysCoversWatchdog(t *testing.T) {
	const s = time.Second
	for name, d := range map[string]struct {
		counts func(time.Duration) time.Duration
		ends   time.Duration // when 38 s are wanted
	}{
		"exact":                {func(w time.Duration) time.Duration { return w }, 38 * s},
		"refuses more than 16": {func(w time.Duration) time.Duration { return map[bool]time.Duration{true: w}[w <= 16*s] }, 16 * s},
		"stops at 30":          {func(w time.Duration) time.Duration { return min(w, 30*s) }, 30 * s},
		"counts in minutes too": {func(w time.Duration) time.Duration {
			return map[bool]time.Duration{true: w, false: (w + 59*s).Truncate(60 * s)}[w <= 10*s]
		}, 60 * s},
	} {
		for seed := range uint64(40) {
			r := rand.New(rand.NewPCG(seed, 1))
			settings := func(c lease.Choice) lease.Settings {
				p, _ := c.Params()
				return lease.Settings{Params: p, Mode: lease.ModeReset}
			}
			long := settings(lease.Choice{Tolerance: 5 * s, Switches: true})
			choices := []lease.Settings{settings(lease.Choice{}), settings(lease.Choice{Tolerance: 5 * s}), long, settings(lease.Choice{Tolerance: 120 * s})}
			n := &pacedNode{timedLog: newTimedLog(), counts: d.counts, want: choices[0], file: choices[0], device: 5 * s}
			n.view = n.s
			n.restart()
			n.do(Command{Armed: &Armed{Arming: "a", Fact: n.pacer.Fact(n.look())}})
			for i := range 1500 {
				switch x := r.IntN(100); {
				case i > 1200:
					n.want, n.view = long, n.s
					n.pass()
					n.pet()
					for len(n.flying) > 0 {
						n.land(0)
					}
				case x < 8:
					n.want = choices[r.IntN(len(choices))]
				case x < 40:
					n.pass()
				case x < 60:
					n.view = n.s
				case x < 80 && len(n.flying) > 0:
					n.land(r.IntN(len(n.flying)))
				case x < 96:
					n.pet()
				case x < 98 && n.waits:
					n.waits = false
					n.pacer.Gave(*n.staged, lease.NotKnown, n.device)
				case x >= 98:
					n.restart()
				}
				if logged := n.s.Node("n1").Armed.Watchdog; logged < n.device {
					t.Fatalf("%s, seed %d, step %d: the log says %v, and the device counts %v", name, seed, i, logged, n.device)
				}
			}
			if logged := n.s.Node("n1").Armed.Watchdog; logged != d.ends || n.device != d.ends {
				t.Fatalf("%s, seed %d: in the end the log says %v, and the device counts %v", name, seed, logged, n.device)
			}
		}
	}
}
