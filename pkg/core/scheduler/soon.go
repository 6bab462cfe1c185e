package scheduler

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// StartsSoon reports whether a group on a silent node will start elsewhere unaided, because the node's lease is running
// out or a fence device is at work and has not failed yet. Forecast says the same in words.
func (o *Outlook) StartsSoon(name string) bool {
	v, now := o.v, o.now
	if o.Forecast(name) == "" {
		return false
	}
	g := v.Groups[name]
	node, inst := g.Holder()
	n := v.Nodes[node]
	if g.Suspended || inst.State == state.Unmanaged {
		return false
	}
	if to, _ := o.after(n, name); to == "" {
		return false
	}
	_, certain := whenProven(v, n, inst, now)
	return certain || fenceAtWork(v, n)
}
