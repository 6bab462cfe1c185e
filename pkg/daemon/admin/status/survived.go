package status

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// Nothing can enter the history during a stall or a blackout. One that the cluster has survived is therefore recorded
// afterwards, so that the cause can be fixed before a longer one occurs.

// notableStall is the shortest stall that is recorded. Busy disks often pause for a second or two.
const notableStall = 5 * time.Second

// survived detects the end of stalls and blackouts.
type survived struct {
	stall   consensus.StoreHealth // of this node's store, as last seen
	contact lease.Instant         // the latest contact with a leader
}

// afterStall returns a note when a long stall of the node's own store has just ended.
func (s *survived) afterStall(self string, stalls consensus.StallReport) (note []state.Note) {
	var now consensus.StoreHealth
	for _, store := range stalls.Stores {
		if member.NodeOf(store.Server) == self {
			now = store
		}
	}
	// A stall that is shorter than before is a new one.
	if was := s.stall; now.For < was.For && was.For >= notableStall {
		note = []state.Note{{Event: "state_disk_stalled", Node: self,
			Sentence: fmt.Sprintf("the disk with %s on %s did not answer for %v", was.Place, self, was.For.Round(time.Second))}}
	}
	s.stall = now
	return note
}

// afterBlackout returns a note when a node becomes the leader after having no leader for longer than the limit. A node
// that was cut off alone returns as a follower, and has events of its own.
func (s *survived) afterBlackout(self string, leads bool, contact lease.Instant, limit time.Duration) (note []state.Note) {
	if gap := contact.Sub(s.contact); leads && s.contact != 0 && gap > limit {
		note = []state.Note{{Event: "quorum_interrupted", Node: self,
			Sentence: fmt.Sprintf("node %s reached no majority of the votes for %v, and leads now", self, gap.Round(time.Second))}}
	}
	s.contact = max(s.contact, contact)
	return note
}

// NoteSurvived records the stalls and blackouts that have just ended. contact is when this node last heard from a
// leader. Call it only from the loop goroutine.
func (bd *Board) NoteSurvived(contact lease.Instant) {
	notes := append(bd.survived.afterStall(bd.Name(), bd.stalls()),
		bd.survived.afterBlackout(bd.Name(), bd.Term() != nil, contact, bd.StaleAfter())...)
	if len(notes) > 0 {
		bd.Note(notes...)
	}
}
