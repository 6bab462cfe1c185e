package fenceagent

import (
	"errors"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Settable returns the parameters that a device may set, under their current names.
func (m *Metadata) Settable() []Parameter {
	return slices.DeleteFunc(slices.Clone(m.Parameters), func(p Parameter) bool {
		return p.Deprecated || slices.Contains(ownParameters, p.Name)
	})
}

// cautions are about agents that pass all checks, but whose "off" may be wrong.
var cautions = map[string]string{
	"fence_dummy":       "it switches nothing, but reports that it has. Use it only in tests",
	"fence_evacuate":    "it is for the compute hosts of OpenStack, and switches no node off",
	"fence_lpar":        `Holdfast does not trust its answer "Already OFF"; prefer fence_hmc`,
	"fence_sbd":         "it needs the daemon sbd on all nodes, which cannot share a watchdog with Holdfast",
	"fence_virsh":       "it calls a machine off that has moved to another host; correct the device after each migration",
	"fence_vmware_rest": "it calls a suspended machine off; never resume a node that was suspended while it had groups",
}

// Limits returns the caveats for the agent at path. An error means that no device can use it.
func (m *Metadata) Limits(path string) (notes []string, err error) {
	if missing := missingActions(&cluster.FenceDevice{Agent: path}, m); len(missing) > 0 {
		return nil, errors.New(missing[0])
	}
	switch {
	case m.Storage:
		notes = append(notes, "it cuts a node off from its disks, but the node keeps running. Each node needs such a device, and a watchdog too")
	case m.Role() == Heuristic:
		notes = append(notes, "it switches nothing off. It only decides whether the other devices of its level are used")
	case m.Role() == Listener:
		notes = append(notes, "it only waits for a node's crash kernel. Put a power switch into the next level")
	case !m.TakesPlug():
		notes = append(notes, "it controls one machine, so each node needs its own device")
	}
	if caution := cautions[m.Name]; caution != "" {
		notes = append(notes, caution)
	}
	return notes, nil
}
