package interfaces

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
)

func TestUplinkInDoubtIsLostOnlyWhileAnotherNodeDoesBetter(t *testing.T) {
	doubt := linux.LinkEvent{Interface: "en0", Index: 1, Present: true, Up: true, Carrier: true, Uplink: "Unknown"}
	if !(uplinks{}).judge(doubt).Carrier {
		t.Error("an uplink that never said Up counts as lost")
	}
	doubt.UplinkWasUp = true
	u, table := uplinks{}, newNICTable("n1", 0)
	if table.recordEvent(u.judge(doubt)); table.links[1].Carrier {
		t.Error("a change from Up does not count")
	}
	alone := &state.State{Definition: &cluster.Definition{Nodes: []cluster.Node{{Name: "n1"}, {Name: "n2"}}}}
	if u.review(alone, table) || !table.links[1].Carrier || !u.judge(doubt).Carrier {
		t.Error("the guess keeps the groups from the last node")
	}
}
