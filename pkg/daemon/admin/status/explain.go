package status

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

// This node's explanation of a group's future depends on its own count of the votes: without a majority nothing moves,
// whatever the planner would decide.

// explained returns the explanation for one group.
func (bd *Board) explained(view *state.State, group string) scheduler.Explanation {
	stalls, unready := bd.stalls(), concern.Board(blocking(bd.withOwnStall(bd.Concerns.All(view)))).Unfit()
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
func (bd *Board) countVotes(view *state.State) *scheduler.VoteCount {
	c := api.Cluster{Leader: bd.Leader(), StaleSeconds: bd.StaleAfter().Seconds()}
	if at := bd.local.Load().Contact; bd.leads() {
		c.AgeSeconds = new(0.0)
	} else if !at.IsZero() {
		c.AgeSeconds = new(bd.Wall().Sub(at).Seconds())
	}
	q := bd.quorum(view, &c)
	v := &scheduler.VoteCount{Have: q.Have, Total: q.Voters, Alive: q.Alive, Bridge: q.Bridge}
	if _, lacks := withoutVolume(view, bd.Concerns.All(view))[q.Bridge]; lacks && bd.volumeAnswers(view) {
		v.Alive, v.Bridge = v.Alive-1, "" // no node could take over the volume's vote, whichever fails
	}
	for _, s := range bd.Servers() {
		if node := member.NodeOf(s.ID); s.Voter && !member.IsRepository(s.ID) && view.Node(node).Alive() && !slices.Contains(q.WithoutLog, node) {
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
		v.Remedy = bd.wayOut()
	}
	return v
}

// NoLeader returns the error for a caller that needs a decision while there is no leader.
func (bd *Board) NoLeader() error {
	return api.NotNow("no leader answers: " + bd.Name() + " reaches no majority of the votes. " + bd.wayOut())
}

// wayOut describes how to regain a majority, as the status does.
func (bd *Board) wayOut() string {
	s := bd.Status()
	if s.Severity != api.SeverityUnknown { // an election is in progress
		return "If it lasts longer than a few seconds, see: clmgr status"
	}
	return health.Next(&s.Problems[0])
}
