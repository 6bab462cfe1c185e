package verify

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// checkServerLoss finds nodes whose death only an HMC can prove.
func checkServerLoss(in *Input, h *hits) {
	if in.alone() || in.Definition.Settings.WaiveTimeProof {
		return
	}
	in.each(nil, func(n *cluster.Node, f *Facts) {
		devices := in.Definition.FenceDevicesOf(n.Name)
		other := slices.ContainsFunc(devices, func(d *cluster.FenceDevice) bool {
			return d.Switches() && !slices.Contains([]string{"fence_hmc", "fence_lpar"}, path.Base(d.Agent))
		})
		if f.Deadman.Connected && f.Deadman.Class == "process" && slices.ContainsFunc(devices, (*cluster.FenceDevice).Switches) && !other {
			if which := waitingGroups(in.Definition, n.Name); which != "" {
				h.add(n.Name, "node "+n.Name, "if its whole server loses power, the HMC says No Connection, and %s for: clmgr confirm node_down %s", which, n.Name)
			}
		}
	})
}

// checkTakesDisks finds nodes on which LOST_SERVER=take_disks does nothing.
func checkTakesDisks(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if in.Definition.Settings.TakeDisks && f.System.OS == "linux" && !n.Witness {
			h.add(n.Name, "node "+n.Name, "LOST_SERVER=take_disks has no effect, because the node runs Linux")
		}
	})
}

// waitingGroups says which groups of a lost node wait for the operator, or returns "" if none does. Whether the disks
// of the others can be taken is watched all the time, and shown by clmgr check.
func waitingGroups(d *cluster.Definition, node string) string {
	if !d.Settings.TakeDisks {
		return "the groups wait"
	}
	var names []string
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; g.Has(node) && !g.Concurrent() && !d.OnVolumeGroupsOnly(g) {
			names = append(names, g.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "the groups whose data is not all on volume groups (" + strings.Join(names, ", ") + ") wait"
}
