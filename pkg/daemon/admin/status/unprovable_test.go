package status

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A cluster whose nodes cannot be proven dead warns of that in its status before any has crashed.
func TestStatusWarnsIfDeathCannotBeProven(t *testing.T) {
	armed := func(c lease.Class, mode lease.Mode, waived bool) *lease.Armed {
		return &lease.Armed{Class: c, Mode: mode, Waived: waived}
	}
	for _, c := range []struct {
		name   string
		armed  *lease.Armed
		fenced bool
		says   bool
	}{
		{"a watchdog device", armed(lease.Independent, lease.ModeReset, false), false, false},
		{"a software watchdog", armed(lease.Process, lease.ModeReset, false), false, true},
		{"a software watchdog and a fence device", armed(lease.Process, lease.ModeReset, false), true, false},
		{"waived", armed(lease.Process, lease.ModeReset, true), false, false},
		{"only an event", armed(lease.Independent, lease.ModeEvent, false), false, true},
		{"nothing armed yet", nil, false, false},
	} {
		d := &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}}}
		if c.fenced {
			d.FenceDevices = []cluster.FenceDevice{{Name: "power", Nodes: []string{"n2"}}}
		}
		v := &state.State{Definition: d, Nodes: map[string]*state.Node{"n1": {Name: "n1"}, "n2": {Name: "n2", Armed: c.armed}}}
		m := board(t, "n1")
		if got := m.unprovable(v); strings.Contains(got, "after a crash of node n2") != c.says {
			t.Errorf("%s: %q", c.name, got)
		}
	}
}
