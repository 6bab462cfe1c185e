package define

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// keepsVotes refuses a definition that takes away the third vote of two nodes before another can replace it, or that
// changes the kind of a member. servers are those of the log, and answers reports whether a node is up.
func keepsVotes(old, d *cluster.Definition, servers []consensus.Server, answers func(node string) bool) error {
	if d.Undecided() {
		return api.Errorf(api.CodeRefused, "%s", cluster.TwoNodeSentence)
	}
	if old == nil {
		return nil
	}
	joined := func(node string) bool {
		return slices.ContainsFunc(servers, func(s consensus.Server) bool { return member.NodeOf(s.ID) == node })
	}
	for _, n := range d.Nodes {
		if was := old.Node(n.Name); was != nil && was.Witness != n.Witness && joined(n.Name) {
			return api.Errorf(api.CodeRefused, "WITNESS of %[1]s cannot be changed, because it has joined, and a witness runs another kind of "+
				"daemon. Remove it (clmgr delete node %[1]s, and clmgr leave cluster on it) and add it again (clmgr add node %[1]s WITNESS=%[2]t). "+
				"Two nodes need another third vote meanwhile", n.Name, n.Witness)
		}
	}
	switch {
	case len(d.ServingNodes()) != 2:
		return nil
	case d.Repository() != nil:
	case len(d.Nodes) > 2 && old.Repository() != nil:
		return witnessCanVote(d, joined, answers)
	case old.Repository() != nil:
		return api.Errorf(api.CodeRefused, "a cluster of two nodes cannot be without its repository volume %s: add and format another one first, "+
			"which takes its place, or add a witness (clmgr add node HOST WITNESS=true)", old.Repository().Name)
	case len(d.Nodes) == 2 && len(old.Nodes) > 2:
		return api.Errorf(api.CodeRefused, "two nodes need a repository volume that is in use before the third goes: format it first (clmgr format repository)")
	}
	return keepsVotingVolume(d, servers)
}

// witnessCanVote returns an error unless both nodes and a witness answer. The nodes are the majority that passes the
// vote of the repository volume on.
func witnessCanVote(d *cluster.Definition, joined, answers func(node string) bool) error {
	const stays = "the repository volume must stay until both nodes and a witness answer, but "
	isUp := func(n cluster.Node) bool { return joined(n.Name) && answers(n.Name) }
	witnessIsUp := slices.ContainsFunc(d.Nodes, func(n cluster.Node) bool { return n.Witness && isUp(n) })
	for _, n := range d.Nodes {
		switch {
		case isUp(n), n.Witness && witnessIsUp:
		case joined(n.Name):
			return api.Errorf(api.CodeRefused, stays+"%s does not", n.Name)
		default:
			return api.Errorf(api.CodeRefused, stays+"%[1]s has not joined yet. Its token comes from: clmgr add token %[1]s", n.Name)
		}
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
