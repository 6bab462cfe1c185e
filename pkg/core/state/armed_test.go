package state

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Two Armed facts of one node are in flight at once, and the older one arrives last. Silence must be judged by the
// newer one, under which groups run, and the node must not be left with an arming that the log considers over.
func TestOvertakenArmedFactIsRefused(t *testing.T) {
	s, index := New(), uint64(0)
	do := func(c Command) string {
		index++
		c.At = time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
		var r Result
		s, r = Apply(s, Entry{Index: index, Term: 1, Command: &c})
		return r.Refused
	}
	armed := func(arming, after string, w time.Duration) string {
		return do(Command{Armed: &Armed{Arming: arming, After: &after, Fact: lease.Armed{Node: "n1", Incarnation: 1, Class: lease.Independent, Mode: lease.ModeReset,
			Watchdog: w, MaxAge: time.Second, Residue: time.Second, Margin: time.Second}}})
	}
	d := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}}
	d.Defaults()
	do(Command{Create: &Create{ClusterID: "id", Definition: d}})
	do(Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "b", AllStopped: true}})
	for _, step := range []struct {
		arming, after string
		w             time.Duration
		refused       string
	}{
		{"first", "", 5 * time.Second, ""},
		{"third", "first", 15 * time.Second, ""},
		{"second", "first", 5 * time.Second, "overtaken"}, // sent before the third
		{"third", "first", 20 * time.Second, ""},          // the same arming, repeated
		{"fourth", "third", 5 * time.Second, ""},
		{"third", "third", 20 * time.Second, "is over"},
	} {
		if got := armed(step.arming, step.after, step.w); (got == "") != (step.refused == "") || !strings.Contains(got, step.refused) {
			t.Fatalf("%s after %s: refused %q, want %q", step.arming, step.after, got, step.refused)
		}
	}
	if n := s.Node("n1"); n.Arming != "fourth" || n.Armed.Watchdog != 5*time.Second {
		t.Errorf("silence is judged by %s, %+v", n.Arming, n.Armed)
	}
}
