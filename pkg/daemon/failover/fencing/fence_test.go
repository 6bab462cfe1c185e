package fencing

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// An isolated node is neither fenced nor proven dead while it accepts grants or holds nothing, and a fencing in
// progress is cancelled for the same reasons. It is fenced once its heartbeat stops or it has accepted no grant for
// L_hard.
func TestIsolatedNodeIsNotFencedDuringHandover(t *testing.T) {
	for _, c := range []struct {
		what    string
		holds   bool
		granted time.Duration // how long ago
		beat    time.Duration // how long ago; 0 means never
		want    bool
	}{
		{"it hands over", true, time.Second, 100 * time.Millisecond, true},
		{"it has handed over", false, time.Minute, 100 * time.Millisecond, true},
		{"it takes no grants", true, 10 * time.Second, 100 * time.Millisecond, false},
		{"its heartbeat has ended", true, time.Second, 5 * time.Second, false},
		{"it is no heartbeat", true, time.Second, 0, false},
	} {
		all := membertest.New(t, "n1", "n2")
		all.Found(membertest.Definition("n1", "n2"))
		all.Commit(&state.Command{NodeLost: &state.NodeLost{Node: "n2", Incarnation: 1, Sentence: "isolated"}})
		m := New(all.Member("n1"), Needs{})
		view, now := *m.View(), m.Now()
		if c.holds {
			view.Groups = map[string]*state.Group{"g": {Instances: map[string]*state.Instance{"n2": {State: state.Online, Held: true, Incarnation: 1, Generation: 3}}}}
		}
		m.Detector(func(d *detector.Detector) {
			d.Watch([]string{"n2"}, now.Add(-time.Minute))
			d.Lead("", now.Add(-time.Minute))
			if c.beat != 0 {
				d.Observe("n2", detector.PathDisk, now.Add(-c.beat))
			}
		})
		s := lease.Subject{Node: "n2", Incarnation: 1}
		term := member.NewTerm(t.Context(), 3, nil)
		term.Grants.Committed(1)
		term.Grants.Granted(s, now.Add(-c.granted))
		led := NewLead(term, leader.New("n1", term.Grants))
		led.Mu.Lock()
		if got := m.handsOver(led, &view, s, now); got != c.want {
			t.Errorf("%s: hands over %v", c.what, got)
		}
		if why := m.whyNot(led, &view, s); (why != "") != c.want {
			t.Errorf("%s: not fenced because %q", c.what, why)
		}
		led.Mu.Unlock()
	}
}
