package groups

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A node that is cut off releases a group long before its copy of the log says so, and its scans miss the address.
func TestResourceOfGroupThatHasLeftIsNotLost(t *testing.T) {
	for _, c := range []struct {
		group string
		is    condition
		held  bool
		want  int
	}{{"rg", IsGone, true, 1}, {"rg", IsGone, false, 0}, {"rg", isForeign, false, 1}, {"", IsGone, false, 1}} {
		view := oneGroup()
		view.Groups["rg"].Instances = map[string]*state.Instance{"n1": {Held: c.held, State: state.Online, Generation: 3}}
		n := newNode(t, view, &unlicensed{})
		n.Losses.found.show([]Finding{{R: executor.Resource{Name: "ip", Group: c.group}, Is: c.is}})
		if got := len(n.Losses.Found()); got != c.want {
			t.Errorf("%+v: got %d findings", c, got)
		}
		if err := n.tombstones.Write("rg", 3); err != nil || c.held && len(n.Losses.Found()) > 0 {
			t.Errorf("%+v: after the node's own release: %v, %v", c, n.Losses.Found(), err)
		}
	}
}
