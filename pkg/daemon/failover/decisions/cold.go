package decisions

import (
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// Servers lists the servers of the log.
type Servers interface {
	Configuration() []consensus.Server
}

// Open marks the nodes if the term is the first of a new era to get this far (state.Cold). Call it before the term
// grants or decides anything. It returns false if the term has ended meanwhile.
func (ds *Decisions) Open(t *member.Term) bool {
	for t.Context.Err() == nil && ds.View().NeedsCold(t.Number) {
		err := t.Confirm(t.Context) // the answers say which voters were restored
		if err == nil {
			c := ds.cold(t.Restored())
			c.Term = t.Number
			_, err = ds.Commit(t.Context, c)
		}
		if err != nil {
			ds.Log().Debug("cannot open the era yet", "error", err)
			pauseAfterRefusal(t.Context)
		}
	}
	return t.Context.Err() == nil
}

// cold marks the nodes that have a server in the log. No leader can have granted anything to the others.
func (ds *Decisions) cold(restored []string) *state.Command {
	c := &state.Cold{Restored: restored}
	for _, s := range ds.needs.Log.Configuration() {
		if !member.IsRepository(s.ID) {
			c.Nodes = append(c.Nodes, member.NodeOf(s.ID))
		}
	}
	return &state.Command{Cold: c}
}
