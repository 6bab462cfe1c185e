package define

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
)

// keepsVotes refuses a definition that takes away a third vote before another has replaced it, or that changes the
// kind of a member. servers are those of the log.
func keepsVotes(old, d *cluster.Definition, servers []consensus.Server) error {
	if d.Undecided() {
		return api.Errorf(api.CodeRefused, "%s", cluster.TwoNodeSentence)
	}
	if old == nil {
		return nil
	}
	var joined, awaited []string
	for _, n := range d.Nodes {
		if !slices.ContainsFunc(servers, func(s consensus.Server) bool { return member.NodeOf(s.ID) == n.Name }) {
			awaited = append(awaited, n.Name)
			continue
		}
		joined = append(joined, n.Name)
		if was := old.Node(n.Name); was != nil && was.Witness != n.Witness {
			return api.Errorf(api.CodeRefused, "WITNESS of %[1]s cannot be changed, because it has joined, and a witness runs another kind of "+
				"daemon. Remove it (clmgr delete node %[1]s, and clmgr leave cluster on it) and add it again (clmgr add node %[1]s WITNESS=%[2]t). "+
				"Two nodes need another third vote meanwhile", n.Name, n.Witness)
		}
	}
	switch {
	case d.Repository() != nil:
	case len(d.Nodes) == 2 && old.Repository() != nil:
		return api.Errorf(api.CodeRefused, "a cluster of two nodes cannot be without its repository volume %s: add and format another one first, "+
			"which takes its place, or add a witness (clmgr add node HOST WITNESS=true)", old.Repository().Name)
	case len(d.Nodes) == 2 && len(old.Nodes) > 2 && len(d.Repositories) > 0:
		return api.Errorf(api.CodeRefused, "two nodes need a repository volume that is in use before the third goes: format it first (clmgr format repository)")
	case len(d.Nodes) == 2 && len(old.Nodes) > 2:
		return api.Errorf(api.CodeRefused, "one node and a witness would stop when either fails. Add another node first, or delete the witness in the "+
			"same command")
	case len(joined) == 2 && len(awaited) > 0 && old.Repository() != nil:
		return api.Errorf(api.CodeRefused, "%s would be left without a third vote, because %s has not joined yet. Let it join first (clmgr add token %s)",
			strings.Join(joined, " and "), awaited[0], awaited[0])
	}
	if len(d.Nodes) == 2 || len(joined) == 2 {
		return keepsVotingVolume(d, servers)
	}
	return nil
}

// keepsVotingVolume refuses to remove a volume that votes, because its voter needs the device for as long as it does.
func keepsVotingVolume(d *cluster.Definition, servers []consensus.Server) error {
	for _, s := range servers {
		kept := slices.ContainsFunc(d.Repositories, func(r cluster.Repository) bool { return member.RepositoryPrefix+r.UUID == s.ID })
		if member.IsRepository(s.ID) && s.Voter && !kept {
			return api.Errorf(api.CodeRefused, "the repository volume %s votes: put another one in its place first (clmgr replace repository)",
				strings.TrimPrefix(s.ID, member.RepositoryPrefix))
		}
	}
	return nil
}
