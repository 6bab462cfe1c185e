package cluster

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// keeperUnheard holds while a loss is judged whose rows were only on nodes that the new primary could not ask.
const keeperUnheard defect = "no node that had the row could be asked"

// putCopyBack gives the standby a copy with a row that no other has. The operator discards it, and then finds it again.
func (s *storm) putCopyBack() func() {
	standby := s.standby()
	if !s.canDo(standby) {
		s.ledger.say("the operator leaves %s alone, because the cluster needs it", standby)
		return nil
	}
	s.db.putBack(standby, s.backups[standby].rows)
	var shown *api.Copies
	if s.passUntil(5*time.Second, func() bool {
		shown = s.copiesOn("")
		return slices.Contains(shown.Where(api.CopyKept), standby)
	}) {
		s.giveUpCopy(standby)
		s.request(api.Request{Op: api.OpDiscardCopy, Groups: []string{"db"}, Node: standby, Confirm: standby, CopiesVersion: shown.Version})
		s.pass(time.Duration(s.random(3000)) * time.Millisecond)
		s.db.putBack(standby, s.backups[standby].rows)
	}
	return nil
}

// giveUpCopy notes that the operator no longer wants what the node has.
func (s *storm) giveUpCopy(node string) {
	delete(s.rowsGone, node)
	if s.db != nil {
		s.db.do(func() { s.db.servers[node].found = 0 })
	}
}

// askFoundRows is question 2 for the copies that were put back.
func (s *storm) askFoundRows() {
	for _, n := range s.setup.servingNodes() {
		if server := s.db.on(n); server.found != 0 && !server.keeps(server.found) {
			s.find(lostChange, "db", "the copy that was put back on %s was overwritten, although nobody has discarded it", n)
		}
	}
}
