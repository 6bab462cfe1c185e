package scheduler

import "github.com/holdfast-ha/holdfast/pkg/core/state"

// A Pin is a group that the cluster cannot take from its node.
type Pin struct {
	Group string
	Why   string // with the command that frees it
}

// Pinned lists the groups on a node that no plan would move: those that are suspended or unmanaged, or whose stop has failed.
func Pinned(v *state.State, node string) (pins []Pin) {
	for _, name := range v.GroupNames() {
		i, is, remedy := v.Instance(name, node), "", ""
		switch {
		case !i.Held:
			continue
		case v.Group(name).Suspended:
			is, remedy = "it is suspended", "resume"
		case i.State == state.Unmanaged:
			is, remedy = "it is UNMANAGED", "manage"
		case i.State == state.Error:
			is, remedy = "its stop has failed", "clear"
		default:
			continue
		}
		pins = append(pins, Pin{name, "group " + name + " cannot leave node " + node + ", because " + is + "; first run clmgr " + remedy + " resource_group " + name})
	}
	return pins
}
