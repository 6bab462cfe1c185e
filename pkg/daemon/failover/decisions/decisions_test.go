package decisions

import (
	"fmt"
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
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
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

func TestTakeoverSaysWhetherTheLeaderSawItBegin(t *testing.T) {
	c := membertest.New(t, "n1", "n2", "n3")
	c.Found(membertest.Definition("n1", "n2", "n3"))
	own := c.Member("n1")
	m := New(own, Needs{Heartbeats: silentNodes{}})
	own.Detector(func(d *detector.Detector) { d.Observe("n2", detector.PathLease, own.Now()) })
	for node, unseen := range map[string]bool{"n1": true, "n2": false, "n3": true} {
		view := *own.View()
		view.Definition = &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "db"}}}
		view.Groups = map[string]*state.Group{"db": {Instances: map[string]*state.Instance{node: {Held: true, Incarnation: 1}}}}
		if x := m.newTakeover(m.NewLead(own.Term()), &view, node, own.Now()); x == nil || x.report("n1").Unseen != unseen {
			t.Errorf("%s: %+v", node, x)
		}
	}
}

func TestGroupThatNoNodeCanStartEndsItsTakeover(t *testing.T) {
	online := map[string]*state.Instance{"n2": {Held: true, State: state.Online}}
	view := &state.State{Groups: map[string]*state.Group{"web": {Instances: online}, "db": {Phase: state.PhaseError}, "late": {}}}
	x := &takeover{node: "n1", waiting: []string{"db", "late", "web"}}
	x.follow(view, 1)
	view.Groups["db"] = &state.Group{Instances: online} // repaired by hand
	x.follow(view, lease.Instant(time.Minute))
	got := x.report("n2")
	if fmt.Sprint(got.Groups, got.Left, got.Waiting) != "[web] [db] [late]" || got.Phases[4].Seconds != 0 {
		t.Errorf("%+v", got)
	}
}
