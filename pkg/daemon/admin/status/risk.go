package status

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/quality"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A cluster may have a quorum and still stop at its next failure, although it was designed to survive one: for example
// two nodes whose volume was never formatted, or is lost. No group shows a fault then, so the risk is reported
// explicitly: in the status, by clstat and clmgr, by the verification, as a metric, and once in the history.

// riskPatience is how long votes may be missing before the history records it. A volume is briefly away while it is
// taken over.
const riskPatience = 10 * time.Second

// voteRisk says which vote is missing. It has no kind if nothing is, except what is reported elsewhere (a node that is
// down).
func (bd *Board) voteRisk(view *state.State, q api.Quorum) (c problem.Cause) {
	d := view.Definition
	if d == nil || len(d.Nodes) < 2 || !q.Have {
		return c
	}
	c.Object = d.Name
	for i := range d.Nodes {
		if n := view.Node(d.Nodes[i].Name); n == nil || n.RaftID == "" {
			return c.OfKind(problem.VoterNotJoined).With("voter", d.Nodes[i].Name)
		}
	}
	repo, server, alone := d.Repository(), member.RepositoryServer(d), bd.onlyVoter()
	away := slices.IndexFunc(d.Nodes, func(n cluster.Node) bool { return view.Node(n.Name).Dead != nil || view.Node(n.Name).Lost != nil })
	switch spares := d.SpareRepositories(); {
	case q.Bridge != "" && bd.volumeAnswers(view):
		_, lack := volumeBridge(view, bd.Concerns.All(view), &q)
		c, alone = c.OfKind(problem.VolumeBridged).With("other", lack.Object).Because(lack.Why), q.Bridge
	case q.Bridge != "":
		return c.OfKind(problem.VotesBridged).With("voter", q.Bridge)
	case len(d.Nodes) != 2 || len(d.ServingNodes()) != 2:
		return c
	case len(d.Repositories) == 0:
		return c.OfKind(problem.NoThirdVote).With("choices", cluster.ThirdVotes("clmgr add node HOST WITNESS=true", "clmgr add repository"))
	case repo == nil && away >= 0:
		c, repo = c.OfKind(problem.VolumeAwaitsNode).With("other", d.Nodes[away].Name), &d.Repositories[0]
	case repo == nil && view.Epoch > 1:
		c.Kind, repo = problem.VolumeGivenUp, &d.Repositories[0]
	case repo == nil && alone != "":
		c.Kind, repo = problem.VolumeUnformattedOneVoter, &d.Repositories[0]
	case repo == nil:
		c.Kind, repo = problem.VolumeUnformatted, &d.Repositories[0]
	case !member.Votes(bd.Servers(), server) && alone != "":
		c.Kind = problem.VolumeNotVotingOneVoter
	case !member.Votes(bd.Servers(), server):
		c.Kind = problem.VolumeNotVoting
	case bd.needs.Volume.Alive(server):
		return c
	case bd.needs.Volume.Readable(repo.UUID):
		c.Kind = problem.VolumeVoteUnseen
	case len(spares) > 0 && !d.Settings.NoRepositoryReplacement:
		c = c.OfKind(problem.VolumeSilentWithSpare).With("spare", spares[0].Name).With("patience", d.Settings.RepositoryPatience().String())
	default:
		c.Kind = problem.VolumeSilent
	}
	return c.With("volume", repo.Name).With("device", repo.Device).With("voter", alone).With("self", bd.Name())
}

// riskText puts a risk and its remedy into one text, for the history and for Quorum.Risk.
func riskText(c problem.Cause) string {
	switch c.Kind {
	case nil:
		return ""
	case problem.VoterNotJoined:
		return c.What()
	case problem.NoThirdVote, problem.VolumeNotVoting, problem.VolumeNotVotingOneVoter, problem.VolumeSilent:
		return c.What() + ". " + c.Advice() // the advice does not lead up to the command
	}
	return c.What() + ". " + c.Advice() + ": " + c.Command()
}

// bridge returns the member whose failure would leave enough votes, but no path between them. A repository volume that
// votes needs no network, but a node that can use it.
func (bd *Board) bridge(view *state.State, q *api.Quorum) string {
	voters := member.VotersOf(bd.Servers())
	switch {
	case q.Spare() <= 0:
		return ""
	case bd.volumeAnswers(view):
		node, _ := volumeBridge(view, bd.Concerns.All(view), q)
		return node
	case slices.ContainsFunc(voters, member.IsRepository):
		return ""
	}
	nodes := make([]string, len(voters))
	for i, id := range voters {
		nodes[i] = member.NodeOf(id)
	}
	broken, _ := quality.SeparatePaths(view, bd.Concerns.All(view))
	return broken.Bridge(view, nodes, q.Needed)
}

// onlyVoter returns the node that is the only voter, or "" if several servers vote.
func (bd *Board) onlyVoter() string {
	if all := member.VotersOf(bd.Servers()); len(all) == 1 {
		return member.NodeOf(all[0])
	}
	return ""
}

// riskTold tracks the risk that the leader has recorded in the history during its term.
type riskTold struct {
	now, told string
	since     lease.Instant
}

// ReconcileRisk records a lasting risk, and its end, in the history. Call it only from the leader's loop goroutine.
func (bd *Board) ReconcileRisk(led *member.Term, view *state.State, now lease.Instant) {
	c := api.Cluster{Leader: bd.Name()}
	zero := 0.0
	c.AgeSeconds = &zero
	if bd.riskTerm != led {
		bd.riskTerm, bd.risk = led, riskTold{}
	}
	r := &bd.risk
	if risk := riskText(bd.voteRisk(view, bd.quorum(view, &c))); risk != r.now {
		r.now, r.since = risk, now
	}
	if r.now == r.told || now.Sub(r.since) < riskPatience {
		return
	}
	r.told = r.now
	note := &state.Note{Event: "quorum_at_risk", Sentence: r.now}
	if r.now == "" {
		note = &state.Note{Event: "quorum_restored", Sentence: "all votes are available again"}
	}
	bd.Log().Warn(note.Sentence, "event", note.Event)
	bd.Submit(&state.Command{Note: note})
}
