package voters

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// followRepository makes the repository volume in use a server of the log, and removes an older one. It reports whether
// it has started a change. PlanVoters decides when the volume in use votes, except while it is taking over the vote of
// an older one.
func (v *Voters) followRepository(led *member.Term, d *cluster.Definition, servers []consensus.Server) bool {
	inUse := member.RepositoryServer(d)
	present, votes, oldVotes, nodes := false, false, false, 0
	old := ""
	for _, s := range servers {
		switch {
		case s.ID == inUse:
			present, votes = true, s.Voter
		case member.IsRepository(s.ID):
			old, oldVotes = s.ID, s.Voter
		case s.Voter:
			nodes++
		}
	}
	log := v.needs.Log
	switch {
	case inUse != "" && !present:
		v.changeServer(led, "add the repository voter", func(ctx context.Context) error { return log.AddNonvoter(ctx, inUse) })
	case old != "" && (votes || !oldVotes || nodes >= 3): // never remove a vote before its replacement is there, whatever the definition says
		v.changeServer(led, "remove an older repository voter", func(ctx context.Context) error { return log.Remove(ctx, old) })
	case old != "" && v.caughtUp(inUse): // the new volume votes before the old one is removed
		v.changeServer(led, "give the vote to the new repository voter", func(ctx context.Context) error { return log.AddVoter(ctx, inUse) })
	default:
		return false
	}
	return true
}
