package evidence

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// Lacks compares this node anew, and returns what it lacks for each of the groups.
func (e *Evidence) Lacks(ctx context.Context, groups []string) map[string]drift.Lacks {
	e.compareFirst(ctx)
	e.mu.Lock()
	defer e.mu.Unlock()
	out := map[string]drift.Lacks{}
	for _, group := range groups {
		f := e.facts[key{api.FactStandby, group}]
		switch {
		case f == nil:
			out[group] = drift.Lacks{Unknown: "it is stopped or suspended, or has just started"}
			continue
		case f.text == "" && f.holder == "" && len(f.unchecked) > 0:
			out[group] = drift.Lacks{Unknown: "this node has not checked " + f.unchecked[0]}
			continue
		}
		l := drift.Lacks{Holder: f.holder}
		for i := range f.findings {
			x := &f.findings[i]
			l.List = append(l.List, drift.Lack{Subject: x.subject, Fault: x.fault, Mend: x.mend, Note: x.kind == nil, Closed: x.openOn == f.holder,
				Accepted: x.accepted || x.protected || x.kind != nil && x.waived(e.View().Definition, e.Name(), e.Wall())})
		}
		out[group] = l
	}
	return out
}

// Uses returns what a group uses that this node holds, or nil.
func (e *Evidence) Uses(group string) *drift.Description {
	e.holder.mu.Lock()
	defer e.holder.mu.Unlock()
	if h := e.holder.groups[group]; h != nil {
		return h.latest
	}
	return nil
}
