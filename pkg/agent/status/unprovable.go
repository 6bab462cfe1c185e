package status

import (
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// unprovable says of which nodes no crash can be proven, so that nothing is taken over from them by itself; "" if there
// is none. The deadman of such a node lies in software that can fail together with the node, or only raises an event,
// and no fence device can say that the node is off.
func (bd *Board) unprovable(view *state.State) string {
	d := view.Definition
	if d == nil || len(d.Nodes) < 2 {
		return ""
	}
	var names []string
	for i := range d.Nodes {
		name := d.Nodes[i].Name
		n := view.Node(name)
		if n == nil || n.Dead != nil || len(d.FenceDevicesOf(name)) > 0 {
			continue
		}
		proves := n.Armed == nil || n.Armed.TimeProves()
		if i, _, _, ok := bd.needs.Watchdog.Seen(); ok && name == bd.Name() && n.Armed == nil { // it has nothing yet: only its own daemon knows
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
