package interfaces

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// A simulated network loss lasts for the requested time, while a real loss persists. Both are reported to the log.
func TestSimulatedNetworkLossExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1")
		d := membertest.Definition("n1")
		d.Networks = append(d.Networks, d.Networks[0])
		d.Networks[1].Name = "net2"
		c.Found(d)
		var told listeners
		n := NewNetworks(c.Member("n1"), NetworkNeeds{Groups: &told, Volume: &told})
		n.Changed(Network{Name: "net1", Detail: "no carrier"})
		n.Pretend("net1", 5)
		n.Pretend("net2", 5)
		known := func(why string) {
			t.Helper()
			synctest.Wait()
			view := c.Member("n1").View()
			if !view.Node("n1").NetworkDown("net1") || view.Node("n1").NetworkDown("net2") != (why != "") {
				t.Errorf("the log knows %v", view.Node("n1").NetworksDown)
			}
			// Facts about two networks reach the log in any order.
			if !slices.ContainsFunc(view.Events(0), func(e state.Event) bool { return strings.Contains(e.Sentence, why) }) {
				t.Errorf("the history does not say %q: %v", why, view.Events(0))
			}
		}
		n.Report(c.Member("n1").View(), 4)
		known("a test pretends")
		n.Report(c.Member("n1").View(), 5)
		known("")
		if why, down := n.Down("net1", 9); !down || why != "no carrier" || told.lost != 1 || told.back != 0 {
			t.Errorf("a lost network came back with the end of a test: %q, %d lost", why, told.lost)
		}
		n.Changed(Network{Name: "net1", Up: true})
		if _, down := n.Down("net1", 9); down || told.lost != 0 || told.back != 1 {
			t.Errorf("it does not come back: %d lost", told.lost)
		}
	})
}

// listeners records what Networks tells the other parts.
type listeners struct{ back, lost int }

func (l *listeners) AnnounceSoon()      { l.back++ }
func (l *listeners) NetworksLost(n int) { l.lost = n }
