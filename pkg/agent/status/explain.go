package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// This node's explanation of a group's future depends on its own count of the votes: without a majority nothing moves,
// whatever the planner would decide.

// explained returns the explanation for one group.
func (bd *Board) explained(view *state.State, group string) scheduler.Explanation {
	stalls, unready := bd.stalls(), concern.Board(blocking(bd.withOwnStall(bd.Concerns.All(view)))).Unready()
	e := scheduler.ExplainKnowing(view, group, bd.Wall(), bd.countVotes(view), func(group, node string) string {
		for i, s := range stalls.Stores {
			if member.NodeOf(s.Server) == node {
				return node + " is not ready: " + stalledDisks(stalls.Stores[i:i+1])
			}
		}
		return unready(group, node)
	})
	for k, sentence := range e.Sentences { // what led to a start is over, and must not read as a fact of today
		for _, n := range e.Nodes {
			is := group + " is " + api.GroupOnline + " on " + n.Node
			if why, ok := strings.CutPrefix(sentence, is+": "); ok {
				if since := bd.history.times.of(view.Instance(group, n.Node).Since); since != nil {
					is += " since " + since.UTC().Format(time.RFC3339)
				}
				e.Sentences[k] = is + ". The reason for that start was: " + why
			}
		}
	}
	return e
}

// countVotes returns the status's quorum in the form that the planner's explanations need.
func (bd *Board) countVotes(view *state.State) *scheduler.Votes {
	c := api.Cluster{Leader: bd.Leader(), StaleSeconds: bd.StaleAfter().Seconds()}
	if at := bd.local.Load().Contact; bd.Term() != nil {
		c.AgeSeconds = new(0.0)
	} else if !at.IsZero() {
		c.AgeSeconds = new(bd.Wall().Sub(at).Seconds())
	}
	q := bd.quorum(view, &c)
	v := &scheduler.Votes{Have: q.Have, Total: q.Voters, Alive: q.Alive, Bridge: q.Bridge}
	for _, s := range bd.Servers() {
		if node := member.NodeOf(s.ID); s.Voter && !member.IsRepository(s.ID) && view.Node(node).Alive() && !bd.lacksLog(view, node) {
			v.Nodes = append(v.Nodes, node)
		}
	}
	switch {
	case bd.stalls().Uncommitted > 0:
		v.Stalled, v.Remedy = bd.Stalled(""), "Groups keep running, but none can start or move"
	case q.Have && len(bd.withOwnStall(nil)) > 0:
		v.Deaf, v.Remedy = "its state disk hangs", "Run the command on another node"
	case q.Have:
		v.Remedy = riskText(bd.voteRisk(view, q))
	default:
		v.Remedy = bd.wayOut(view)
	}
	return v
}

// NoLeader returns the error for a caller that needs a decision while there is no leader.
func (bd *Board) NoLeader() error {
	return api.NotNow("no leader answers: " + bd.Name() + " reaches no majority of the votes. " + bd.wayOut(bd.View()))
}

// wayOut describes how to regain a majority.
func (bd *Board) wayOut(view *state.State) string {
	if by := bd.needs.Links.RefusedBy(); len(by) > 0 {
		return fmt.Sprintf("%s refused the certificate of %s, which was removed from the cluster or restored from an older copy. To let it join again, run on another node: "+
			"clmgr add token %s", strings.Join(by, " and "), bd.Name(), bd.Name())
	}
	if d := view.Definition; d != nil && d.IsWitness(bd.Name()) {
		return "A witness cannot continue alone. Check its network, and run the command on another node"
	}
	missing, command := bd.unheard(), "clmgr confirm quorum_lost"
	if len(missing) > 0 {
		command += " DEAD=" + strings.Join(missing, ",")
	}
	if d := view.Definition; d != nil && d.Repository() != nil {
		if server := member.RepositoryServer(d); member.Votes(bd.Servers(), server) && !bd.needs.Volume.Alive(server) {
			missing, command = append(missing, "the repository volume "+d.Repository().Name), command+" LOST="+d.Repository().Name
		}
	}
	if len(missing) == 0 { // an election is in progress
		return "If it lasts longer than a few seconds, see: clmgr query cluster"
	}
	return fmt.Sprintf("Start %s again, or repair the network. Only if what is missing is lost for good: %s", strings.Join(missing, " and "), command)
}
