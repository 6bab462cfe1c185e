package status

import (
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// unprovable describes the nodes whose crash cannot be proven, and whose groups are therefore not taken over
// automatically. It returns "" if there are none. Such a node's deadman either runs in software that can fail together
// with the node, or only raises an event, and no fence device can confirm that the node is off.
func (bd *Board) unprovable(view *state.State) string {
	d := view.Definition
	if d == nil || len(d.Nodes) < 2 {
		return ""
	}
	var names []string
	for i := range d.Nodes {
		name := d.Nodes[i].Name
		n := view.Node(name)
		if n == nil || n.Dead != nil || d.Nodes[i].Witness || len(d.FenceDevicesOf(name)) > 0 || disksFreeAll(view, name) {
			continue
		}
		proves := n.Armed == nil || n.Armed.TimeProves()
		if i, _, _, ok := bd.needs.Watchdog.Seen(); ok && name == bd.Name() && n.Armed == nil { // nothing is armed yet, so only its own daemon knows
			proves = lease.Armed{Class: i.Class, Mode: i.Mode, Waived: d.Settings.WaiveTimeProof}.TimeProves()
		}
		if !proves {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("there is no automatic takeover after a crash of node %s: its silence proves nothing, and no fence device can switch it off. "+
		"Give it a watchdog device, or a fence device (clmgr verify cluster says more)", strings.Join(names, ", or of node "))
}
