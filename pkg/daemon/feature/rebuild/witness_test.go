package rebuild

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

func TestWitnessCannotBeRebuilt(t *testing.T) {
	c, d := membertest.New(t, "n1", "n2", "w"), membertest.Definition("n1", "n2", "w")
	d.Nodes[2].Witness = true
	c.Found(d)
	r := New(c.Member("n1"), Needs{})
	_, iso := r.ISO(t.Context(), api.Caller{}, api.NewRescueISO{Node: "w"})
	_, boot := r.NetworkBoot(t.Context(), api.Caller{}, api.NetworkBoot{Node: "w"})
	_, _, admit := r.admitHere(t.Context(), admission{Ask: api.RebuildNode{Node: "w"}})
	for i, err := range []error{iso, boot, admit} {
		if err == nil || !strings.Contains(err.Error(), "w is a witness") {
			t.Errorf("call %d: %v", i, err)
		}
	}
}
