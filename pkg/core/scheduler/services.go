package scheduler

import "github.com/holdfast-ha/holdfast/pkg/core/state"

// This file judges an operator's request to start or stop cluster services.

// admitServices returns why the request makes no sense, or "" if it does. already means that it would change nothing.
func admitServices(v *state.State, c *state.NodeServices) (refused string, already bool) {
	nodes := c.Nodes
	if len(nodes) == 0 {
		nodes = v.Definition.ServingNodes()
	}
	already = true
	for _, name := range nodes {
		n := v.Nodes[name]
		if n == nil {
			return "no node " + name + " is defined", false
		}
		if v.Definition.IsWitness(name) {
			return "node " + name + " is a witness, which has no cluster services: it votes whenever its daemon runs", false
		}
		on := n.Services == state.ServicesOn || n.Services == state.ServicesManual
		off := n.Services == state.ServicesOff || n.Services == "" || n.Dead != nil
		same := c.Start != "" && on && n.Dead == nil || c.Stop != "" && off
		already = already && same
	}
	return "", already
}
