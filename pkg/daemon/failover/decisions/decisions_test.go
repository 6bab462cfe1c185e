package decisions

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A leader proves the death of a silent node that has armed nothing, and leaves a responsive node alone. It proposes
// nothing while earlier proposals are in flight.
func TestLeaderProvesDeathOfSilentUnarmedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2", "n3")
		c.Found(membertest.Definition("n1", "n2", "n3"))
		own := c.Member("n1")
		m := New(own, Needs{Metrics: metrics.New(""), Heartbeats: silentNodes{"n3": "silent"}})
		led := m.NewLead(own.Term())
		own.Detector(func(d *detector.Detector) { d.Lead("", own.Now()) })
		var fenced []leader.Shot
		for range 300 {
			own.Detector(func(d *detector.Detector) {
				d.Observe("n2", detector.PathLease, own.Now())
				d.Changes(own.Now())
			})
			before, proposed := own.View().Index, false
			c.Loop("n1", func() {
				m.Pass(led, own.View(), own.Now(), func(s leader.Shot) { fenced = append(fenced, s) })
				if proposed = led.proposing; proposed {
					m.Pass(led, own.View(), own.Now(), nil)
				}
			})
			synctest.Wait()
			if proposed && (led.proposing || own.View().Index == before) {
				t.Fatal("what was proposed has not ended in the log")
			}
			time.Sleep(20 * time.Millisecond)
		}
		if n := own.View().Node("n3"); n.Dead == nil || n.Dead.Kind != state.ProofNeverArmed {
			t.Errorf("a node that has been silent for 6 s and has armed nothing: %+v", n)
		}
		if n := own.View().Node("n2"); n.Lost != nil || n.Dead != nil {
			t.Errorf("a node that is heard: %+v", n)
		}
		if len(fenced) != 0 {
			t.Errorf("fenced without a device: %v", fenced)
		}
	})
}

// No grant is issued between reading the grants and a proof against a node: while the leader examines silent nodes it
// holds the term's lock, which also guards grants (attack A9).
func TestA9FindingsHoldTermLock(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	c.Found(membertest.Definition("n1", "n2"))
	term, params := c.Member("n1").Term(), c.Member("n1").Params()
	looks := 0
	machine := member.NewMachine(func() {}, func(why string) { t.Error(why) })
	machine.Show(c.Member("n1").View())
	own := member.New(member.Config{Name: "n1", Logger: slog.New(slog.DiscardHandler), Clock: c.Clock, Machine: machine,
		BootKey: c.Member("n1").BootKey, Params: func() lease.Params { return params }, OnLoop: func(func()) {},
		Detector: func(f func(*detector.Detector)) {
			looks++
			if term.Mu.TryLock() {
				t.Error("a grant can be made now")
				term.Mu.Unlock()
			}
			f(detector.New(detector.ParamsFor(params), c.Clock.Now()))
		}})
	m := New(own, Needs{Heartbeats: silentNodes{}})
	m.findings(m.NewLead(term), own.View(), own.Now())
	if looks != 1 {
		t.Errorf("%d looks at the detector", looks)
	}
}

// silentNodes implements Heartbeats.
type silentNodes map[string]string

func (s silentNodes) Why() map[string]string           { return s }
func (silentNodes) Isolated() map[string]lease.Instant { return nil }
