package member

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

func TestDescribe(t *testing.T) {
	const switched = "with a fence device 0.65 s after a loss of power and 5.65 s after a hang, plus the device's own time; if the device fails, "
	for _, c := range []struct {
		name, agent         string
		fenced              []string
		class               lease.Class
		watchdog            time.Duration // as armed by n1
		tolerates, takeover string
		changing            bool
	}{
		{"watchdog only", "", nil, lease.Independent, 7 * time.Second, "3.5 s", "without a fence device 8.1 s after a crash", false},
		{"it counts twice", "", nil, lease.Independent, 14 * time.Second, "3.5 s", "without a fence device 15.1 s after a crash", false},
		{"no watchdog", "", nil, lease.Process, 7 * time.Second, "3.5 s", "without a fence device only after clmgr confirm node_down", false},
		{"power switches", "fence_ipmilan", []string{"n1", "n2"}, lease.Independent, 38 * time.Second, "30 s", switched + "39.2 s after a crash", false},
		{"not lengthened yet", "fence_ipmilan", []string{"n1", "n2"}, lease.Independent, 7 * time.Second, "3.5 s", switched + "39.2 s after a crash", true},
		{"one switch", "fence_ipmilan", []string{"n1"}, lease.Independent, 7 * time.Second, "3.5 s",
			switched + "8.1 s after a crash; without a fence device 8.1 s after a crash", false},
		{"kdump is no switch", "fence_kdump", []string{"n1", "n2"}, lease.Independent, 7 * time.Second, "3.5 s", "without a fence device 8.1 s after a crash", false},
	} {
		view := &state.State{
			Definition: &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}},
				FenceDevices: []cluster.FenceDevice{{Name: "power", Agent: "/usr/sbin/" + c.agent, Nodes: c.fenced}}},
			Nodes: map[string]*state.Node{"n2": {}, "n1": {Incarnation: 1, Format: state.Format, Armed: &lease.Armed{Class: c.class, Mode: lease.ModeReset,
				Watchdog: c.watchdog, MaxAge: 500 * time.Millisecond, Residue: 500 * time.Millisecond, Margin: 100 * time.Millisecond}}}}
		p := DescribeTimings(view)
		if p.Bears != "a pause or cut of one node for 5 s, and the loss of the majority for "+c.tolerates || p.Takeover != c.takeover || p.Changing != c.changing {
			t.Errorf("%s: %+v", c.name, p)
		}
	}
}
