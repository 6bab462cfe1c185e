// Package voters chooses which servers of the replicated log vote. Only the leader changes that, one server at a time.
// As a voter, this node also answers whether a term still holds.
package voters

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// A Log is the replicated log with its servers. *consensus.Node implements it.
type Log interface {
	Configuration() []consensus.Server
	Followers() map[string]consensus.Follower
	Stats() consensus.Stats
	AddNonvoter(ctx context.Context, id string) error
	AddVoter(ctx context.Context, id string) error
	Demote(ctx context.Context, id string) error
	Remove(ctx context.Context, id string) error
	TransferLeadership(ctx context.Context, to string) error
	Confirm(consensus.ConfirmRequest) consensus.ConfirmReply
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	RaftID string // this node's server in the log

	Log      Log
	Links    Links
	Volume   Volume
	Recovery Recovery
}

// Links calls other nodes, even before the log is open.
type Links interface {
	Call(ctx context.Context, node, method string, body []byte) ([]byte, error)
}

// Volume reports whether a repository voter answers.
type Volume interface{ Alive(server string) bool }

// Recovery reports whether this node has asked another one what the log knows of this node's store.
type Recovery interface{ HasAsked(node string) bool }

// Voters manages which servers of the log vote.
type Voters struct {
	*member.Member
	needs    Needs
	changing bool          // a change is in progress; loop goroutine only
	turn     chan struct{} // semaphore, held while the log's servers are being changed
}

// New returns a Voters that answers the other nodes.
func New(own *member.Member, needs Needs) *Voters {
	m := &Voters{Member: own, needs: needs, turn: make(chan struct{}, 1)}
	member.ServeInline(own, MethodConfirm, m.confirm)
	return m
}

const (
	// changeLimit is how long the change of one server may take.
	changeLimit = 5 * time.Second
	// maxSteps bounds the steps of one attempt to give the votes to the right nodes. The next attempt plans the rest.
	maxSteps   = 8
	stepsLimit = 10 * time.Second
)

// Pass makes the right servers vote, one change at a time. The leader's loop calls it.
func (v *Voters) Pass(led *member.Term, view *state.State) {
	d := view.Definition
	if v.changing || d == nil {
		return
	}
	servers := v.needs.Log.Configuration()
	if v.followRepository(led, d, servers) || v.removeDeletedNode(led, d, servers) {
		return
	}
	if len(v.plan(led, view)) > 0 {
		v.change(led, "change the voters", stepsLimit, func(ctx context.Context) error { return v.giveVotes(ctx, led) })
	}
}

// change runs f in another goroutine, with exclusive access to the servers. It pauses after an error: during a
// leadership transfer the log refuses everything at once, and each refusal wakes the loop, which would otherwise spin.
func (v *Voters) change(led *member.Term, what string, limit time.Duration, f func(context.Context) error) {
	v.changing = true
	v.Go(func(context.Context) {
		defer v.OnLoop(func() { v.changing = false })
		ctx, cancel := context.WithTimeout(led.Context, limit)
		defer cancel()
		unlock, err := v.Lock(ctx)
		if err == nil {
			defer unlock()
			err = f(ctx)
		}
		if err == nil || led.Context.Err() != nil { // the next leader plans again
			return
		}
		v.Log().Warn("cannot change the servers of the log; trying again", "change", what, "error", err)
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	})
}

// changeServer makes one change.
func (v *Voters) changeServer(led *member.Term, what string, f func(context.Context) error) {
	v.change(led, what, changeLimit, func(ctx context.Context) error {
		err := f(ctx)
		if err == nil {
			v.Log().Info("the servers of the log have changed", "change", what)
		}
		return err
	})
}

// Lock prevents anyone else from changing the servers of the log, because a change is valid only for the servers that
// it was planned for.
func (v *Voters) Lock(ctx context.Context) (unlock func(), err error) {
	select {
	case v.turn <- struct{}{}:
		return func() { <-v.turn }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// RemoveNode removes all servers that a node has had. The caller holds the lock.
func (v *Voters) RemoveNode(ctx context.Context, node string) error {
	for _, s := range v.needs.Log.Configuration() {
		if member.NodeOf(s.ID) == node {
			if err := v.needs.Log.Remove(ctx, s.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// AddNonvoter adds a server that receives the log. The caller holds the lock.
func (v *Voters) AddNonvoter(ctx context.Context, server string) error {
	return v.needs.Log.AddNonvoter(ctx, server)
}

// giveVotes carries out the plan. It plans again for each step, because a node may have been admitted, died or come
// back meanwhile.
func (v *Voters) giveVotes(ctx context.Context, led *member.Term) error {
	for range maxSteps {
		changes := v.plan(led, v.View())
		if len(changes) == 0 {
			return nil
		}
		c := changes[0]
		step := v.needs.Log.AddVoter
		if c.Op == voting.Demote {
			step = v.needs.Log.Demote
		}
		if err := step(ctx, c.ID); err != nil {
			return err
		}
		v.Log().Info("the voters change", "op", c.Op, "server", c.ID, "why", c.Reason)
	}
	return nil
}

// plan returns the votes to change, based on the log's current servers.
func (v *Voters) plan(led *member.Term, view *state.State) []voting.VoterChange {
	var members []voting.Member
	for _, s := range v.needs.Log.Configuration() {
		if !member.IsRepository(s.ID) {
			members = append(members, v.node(view, s))
			continue
		}
		if inUse := member.RepositoryServer(view.Definition); s.ID == inUse || inUse == "" {
			alive := inUse != "" && v.needs.Volume.Alive(s.ID)
			silent := v.Now().Sub(max(led.Began, v.needs.Log.Followers()[s.ID].Contact))
			members = append(members, voting.Member{ID: s.ID, Voter: s.Voter, Repository: true, Alive: alive, CaughtUp: alive && v.caughtUp(s.ID),
				Dead: inUse == "" || silent >= repositoryPatience, Site: view.Definition.RepositorySite()})
		}
	}
	return voting.PlanVoters(members, len(view.Definition.ServingNodes()))
}

// repositoryPatience is how long the repository voter may be silent before a witness takes its vote. It moves to another
// host in much less.
const repositoryPatience = 10 * time.Second

// node describes a node's server as input for the plan.
func (v *Voters) node(view *state.State, s consensus.Server) voting.Member {
	name := member.NodeOf(s.ID)
	rank := len(view.Definition.Nodes)
	for i := range view.Definition.Nodes {
		if view.Definition.Nodes[i].Name == name {
			rank = i
		}
	}
	// A newcomer that has not introduced itself yet is alive if it is receiving the log.
	n, self, answers := view.Node(name), s.ID == v.needs.RaftID, v.answers(s.ID)
	return voting.Member{ID: s.ID, Voter: s.Voter, Leader: self, Rank: rank, Dead: n != nil && n.Dead != nil && !answers,
		Alive: self || n.Alive() || answers, CaughtUp: self || v.caughtUp(s.ID), Witness: view.Definition.IsWitness(name),
		Site: view.Definition.SiteOf(name)}
}

// freshness is the maximum age of a server's last answer for it to count as receiving the log.
const freshness = time.Second

// answers reports whether the server is receiving the log.
func (v *Voters) answers(server string) bool {
	f := v.needs.Log.Followers()[server]
	return f.Contact != 0 && v.Now().Sub(f.Contact) < freshness
}

// caughtUp reports whether the server has all or nearly all of the log.
func (v *Voters) caughtUp(server string) bool {
	return v.answers(server) && v.needs.Log.Followers()[server].LastIndex+16 >= v.needs.Log.Stats().LastIndex
}

// removeDeletedNode removes a server whose node is no longer in the definition. It reports whether it has started a
// change.
func (v *Voters) removeDeletedNode(led *member.Term, d *cluster.Definition, servers []consensus.Server) bool {
	for _, s := range servers {
		if d.Node(member.NodeOf(s.ID)) != nil || s.ID == v.needs.RaftID || member.IsRepository(s.ID) {
			continue
		}
		if spares := thirdVotes(d, servers); s.Voter && len(spares) > 0 {
			// Two votes alone tolerate no loss, so add the third first, and keep the old one until that is possible.
			at := slices.IndexFunc(spares, v.caughtUp)
			if at < 0 {
				continue
			}
			v.changeServer(led, "give the third vote to "+spares[at], func(ctx context.Context) error { return v.needs.Log.AddVoter(ctx, spares[at]) })
			return true
		}
		v.changeServer(led, "remove server "+s.ID+" of a deleted node", func(ctx context.Context) error { return v.needs.Log.Remove(ctx, s.ID) })
		return true
	}
	return false
}

// thirdVotes lists the servers that could give a pair of nodes the third vote that it lacks, the best first.
func thirdVotes(d *cluster.Definition, servers []consensus.Server) []string {
	var out []string
	if repo := member.RepositoryServer(d); repo != "" {
		out = append(out, repo)
	}
	for _, s := range servers {
		if d.IsWitness(member.NodeOf(s.ID)) {
			out = append(out, s.ID)
		}
	}
	if len(d.ServingNodes()) != 2 || slices.ContainsFunc(out, func(id string) bool { return member.Votes(servers, id) }) {
		return nil
	}
	return out
}

// HandOver transfers leadership before this daemon stops, if another node can take it.
func (v *Voters) HandOver() {
	if v.HandOverTo(func(string) bool { return true }) {
		return
	}
	// A node may only be slow to answer, so the log chooses. But a witness or a repository could only give the lead back.
	servers := v.needs.Log.Configuration()
	if v.Term() != nil && len(member.VotersOf(servers)) > 1 &&
		!slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.Voter && !v.mayLead(s.ID) }) {
		v.transfer("")
	}
}

// HandOverTo transfers leadership to a node that answers and is fit, and reports whether there was one. fit may block.
func (v *Voters) HandOverTo(fit func(node string) bool) bool {
	if v.Term() == nil {
		return false
	}
	to := ""
	var newest uint64
	followers := v.needs.Log.Followers()
	for _, s := range v.needs.Log.Configuration() {
		f := followers[s.ID]
		if s.Voter && v.mayLead(s.ID) && f.LastIndex > newest && v.answers(s.ID) && fit(member.NodeOf(s.ID)) {
			to, newest = s.ID, f.LastIndex
		}
	}
	if to != "" {
		v.transfer(to)
	}
	return to != ""
}

func (v *Voters) mayLead(server string) bool {
	return !member.IsRepository(server) && !v.IsWitness(server)
}

func (v *Voters) transfer(to string) {
	ctx, cancel := context.WithTimeout(context.Background(), v.Params().RaftElection*2)
	defer cancel()
	if err := v.needs.Log.TransferLeadership(ctx, to); err != nil {
		v.Log().Info("could not hand over the leadership", "error", err)
	}
}
