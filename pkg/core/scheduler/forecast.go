package scheduler

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// An Outlook answers questions about many groups of one state, computing each plan only once.
type Outlook struct {
	v       *state.State
	now     time.Time
	present *model                // the current plan
	ends    map[string]*aftermath // by silent node
}

// NewOutlook returns an outlook, which is not safe for concurrent use.
func NewOutlook(v *state.State, now time.Time) *Outlook {
	return &Outlook{v: v, now: now, ends: map[string]*aftermath{}}
}

// Forecast is Outlook.Forecast for one group.
func Forecast(v *state.State, name string, now time.Time) string {
	return NewOutlook(v, now).Forecast(name)
}

// Forecast says where and when a group on a silent node will start, and returns "" for any other group. The time is an
// upper bound, because the lease began before the node was declared silent and a fence device may prove its death
// sooner. The forecast uses the wall clock and is for display only; the proof in the log decides.
func (o *Outlook) Forecast(name string) string {
	v, now := o.v, o.now
	if v == nil || v.Definition == nil || v.Definition.Group(name) == nil || v.Definition.Group(name).Concurrent() {
		return ""
	}
	g := v.Groups[name]
	if g == nil {
		return ""
	}
	node, inst := g.Holder()
	n := v.Nodes[node]
	if n == nil || n.Lost == nil || n.Dead != nil || inst.Incarnation != n.Incarnation {
		return ""
	}
	when, certain := whenProven(v, n, inst, now)
	if g.Suspended {
		return name + " is suspended, so no other node takes it over: clmgr resume resource_group " + name
	}
	if inst.State == state.Unmanaged {
		return name + " is UNMANAGED on " + node + ", so no other node takes it over. When you know that " + node + " is off: clmgr confirm node_down " + node +
			", then clmgr online resource_group " + name
	}
	to, why := o.after(n, name)
	if to == "" {
		return name + " will not start on another node, because " + why
	}
	if !certain {
		return name + " will start on " + to + " as soon as it is certain that " + node + " is down; " + when
	}
	return name + " will start on " + to + " " + when
}

// after returns where the group would start once the node's death is proven, or why it could not.
func (o *Outlook) after(n *state.Node, group string) (to, why string) {
	if o.ends[n.Name] == nil {
		o.ends[n.Name] = new(afterDeath(o.v, o.now, n, nil))
	}
	return o.ends[n.Name].place(group)
}

// Verdicts says whether each node of a defined group could take it, as Explain does.
func (o *Outlook) Verdicts(name string) []NodeVerdict {
	m := o.plan()
	g := &m.groups[m.grpIdx[name]]
	out := make([]NodeVerdict, len(g.list))
	for r := range g.list {
		out[r] = m.verdict(g, r)
	}
	return out
}

func (o *Outlook) plan() *model {
	if o.present == nil {
		o.present = newModel(o.v, o.now)
		o.present.decide()
	}
	return o.present
}
