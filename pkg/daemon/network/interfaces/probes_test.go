package interfaces

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/prober"
)

func onOneSubnet() View {
	return View{nics: map[string]prober.Senders{"net1": {"eth0": {netip.MustParsePrefix("192.0.2.1/24")}}}}
}

func TestWitnessCountsOnlyAsNeighbour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, d := membertest.New(t, "a", "b", "w"), membertest.Definition("a", "b", "w")
		d.Node("w").Witness = true
		ni, v := New(c.Member("a"), Needs{}), onOneSubnet()
		v.definition = d
		time.Sleep(time.Minute)
		ni.Heard("w", detector.GossipOn("net1"))
		if all := ni.neighbours(v, d.Network("net1"), ""); len(all) != 2 || !ni.hears(v, "net1", ni.Now()) {
			t.Errorf("a witness in the subnet does not count; the neighbours are %v", all)
		}
		d.Node("w").Addresses["net1"] = "198.51.100.3/24"
		if all := ni.neighbours(v, d.Network("net1"), ""); len(all) != 1 || ni.hears(v, "net1", ni.Now()) {
			t.Errorf("a routed witness counts; the neighbours are %v", all)
		}
		if othersLive(&state.State{Definition: d, Nodes: map[string]*state.Node{"a": {Incarnation: 1}, "w": {Incarnation: 2}}}, "a") {
			t.Error("the witness counts as a node that could take the groups")
		}
	})
}
