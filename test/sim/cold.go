package sim

import (
	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// Nothing starts in a new era until the nodes are accounted for (pkg/daemon/failover/decisions cold.go, pkg/daemon nodepass.go).

// open marks the nodes if the term is the first of a new era to get this far. Only then does the term grant or decide.
func (a *agent) open(l *leadership, opened func()) {
	again := func() { a.w.post(a.p, retryLease, "open era", func() { a.open(l, opened) }) }
	switch {
	case l.over:
	case !a.view().NeedsCold(l.term):
		opened()
	default:
		l.confirm(func(ok bool) {
			if !ok {
				again()
				return
			}
			a.commit(a.cold(l), func(r state.Result, err error) {
				if err != nil || r.Refused != "" {
					again()
					return
				}
				a.open(l, opened)
			})
		})
	}
}

func (a *agent) cold(l *leadership) *state.Command {
	c := &state.Cold{Nodes: a.w.def0.ServingNodes()}
	if a.w.bug.lacks(BugNoMarks) {
		c.Nodes = nil
	}
	return &state.Command{Term: l.term, Cold: c}
}

// account tells the log of a new era what may run here. A node that has parted from the log leaves it instead.
func (a *agent) account(v *state.State, local nodeplan.LocalView) {
	switch {
	case a.dm == nil && a.s.parted == 0:
	case a.knowsBetter():
		a.leave(!local.Armed || !local.Started())
	case a.incarnation == 0:
	default:
		if c := nodeplan.Account(v, a.name, a.grant, 0, local); c != nil {
			a.once("account", &state.Command{Account: c})
		}
	}
}
