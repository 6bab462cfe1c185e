package status

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/paths"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A cluster may have a quorum and still stop at its next failure, although it was designed to survive one: for example
// two nodes whose volume was never formatted, or is lost. No group shows a fault then, so the risk is reported
// explicitly: in the status, by clstat and clmgr, by the verification, as a metric, and once in the history.

// riskPatience is how long votes may be missing before the history records it. A volume is briefly away while it is
// taken over.
const riskPatience = 10 * time.Second

// voteRisk returns a sentence on what is missing and what to do about it, and the command that does it. Both are "" if
// nothing is missing except what is reported elsewhere (a node that is down).
func (bd *Board) voteRisk(view *state.State, q api.Quorum) (sentence, command string) {
	d := view.Definition
	if d == nil || len(d.Nodes) < 2 || !q.Have {
		return "", ""
	}
	for i := range d.Nodes {
		if n := view.Node(d.Nodes[i].Name); n == nil || n.RaftID == "" {
			return fmt.Sprintf("node %s has not joined the cluster: its token comes from clmgr add token %s", d.Nodes[i].Name, d.Nodes[i].Name), "clmgr add token " + d.Nodes[i].Name
		}
	}
	if q.Bridge != "" {
		const verify = "clmgr verify cluster"
		return fmt.Sprintf("if %s fails, the cluster stops, because the other votes reach each other only through it. Repair the paths that "+
			"the verification names: %s", q.Bridge, verify), verify
	}
	if len(d.Nodes) != 2 || len(d.ServingNodes()) != 2 {
		return "", ""
	}
	repo, server := d.Repository(), member.RepositoryServer(d)
	const stop = "if %s fails, the cluster stops and nothing moves"
	switch alone := bd.onlyVoter(); {
	case repo == nil && len(d.Repositories) == 0:
		return "two nodes have no repository volume: " + cluster.TwoNodeSentence, "clmgr add repository"
	case repo == nil && alone != "":
		return fmt.Sprintf("the repository volume is not formatted, so node %s votes alone: "+stop+". Format it: clmgr format repository %s", alone, alone,
			d.Repositories[0].Name), "clmgr format repository " + d.Repositories[0].Name
	case repo == nil:
		return fmt.Sprintf("the repository volume is not formatted: "+stop+". Format it: clmgr format repository %s", "one node", d.Repositories[0].Name),
			"clmgr format repository " + d.Repositories[0].Name
	case !member.Votes(bd.Servers(), server) && alone != "":
		return fmt.Sprintf("the repository volume %s does not vote yet, so node %s votes alone: "+stop+". It votes when both nodes run and reach %s",
			repo.Name, alone, alone, repo.Device), "clmgr query repository " + repo.Name
	case !member.Votes(bd.Servers(), server):
		return fmt.Sprintf("the repository volume %s does not vote yet: "+stop+". It votes when a node reaches %s", repo.Name, "one more vote", repo.Device),
			"clmgr query repository " + repo.Name
	case !bd.needs.Volume.Alive(server) && bd.needs.Volume.Readable(repo.UUID):
		query := "clmgr query repository " + repo.Name
		return fmt.Sprintf("%s does not see the vote of the repository volume %s, but finds no fault with the device. That is normal for some "+
			"seconds after the restart of a daemon. If it lasts, another failure stops the cluster: %s", bd.Name(), repo.Name, query), query
	case !bd.needs.Volume.Alive(server):
		if backups := d.SpareRepositories(); len(backups) > 0 && !d.Settings.NoRepositoryReplacement {
			return fmt.Sprintf("the repository volume %s (%s) does not answer: "+stop+". Its backup %s takes its place when no node could use it for %v; "+
				"sooner: clmgr replace repository", repo.Name, repo.Device, "a node", backups[0].Name, d.Settings.RepositoryPatience()), "clmgr replace repository"
		}
		return fmt.Sprintf("the repository volume %s (%s) does not answer: "+stop+". If the device is lost, put another one in its place: clmgr add "+
			"repository, clmgr format repository, clmgr replace repository", repo.Name, repo.Device, "a node"), "clmgr query repository " + repo.Name
	}
	return "", ""
}

// bridge returns the member whose failure would leave enough votes, but no path between them. A repository volume that
// votes needs no network.
func (bd *Board) bridge(view *state.State, q *api.Quorum) string {
	voters := member.VotersOf(bd.Servers())
	if q.Spare() <= 0 || slices.ContainsFunc(voters, member.IsRepository) {
		return ""
	}
	nodes := make([]string, len(voters))
	for i, id := range voters {
		nodes[i] = member.NodeOf(id)
	}
	broken, _ := paths.Separate(view, bd.Concerns.All(view))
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
	if risk, _ := bd.voteRisk(view, bd.quorum(view, &c)); risk != r.now {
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
