// Package voters chooses which servers of the replicated log vote. Only the leader changes that, one server at a time.
// As a voter, this node also answers whether a term still holds.
package voters

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/consensus"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// A Log is the replicated log with its servers; *consensus.Node is one.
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

// Needs is what the voters need of the rest of the daemon.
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

// Voters are the servers of the log that vote.
type Voters struct {
	*member.Member
	needs    Needs
	changing bool          // a change is under way; of the loop
	turn     chan struct{} // has one place: the servers of the log are being changed
}

// New begins to answer the other nodes.
func New(own *member.Member, needs Needs) *Voters {
	m := &Voters{Member: own, needs: needs, turn: make(chan struct{}, 1)}
	member.ServeInline(own, MethodConfirm, m.confirm)
	return m
}

const (
	// changeLimit is how long the change of one server may take.
	changeLimit = 5 * time.Second
	// maxSteps bounds the steps of one attempt to give the votes to the right nodes; what is left is planned in the
	// next.
	maxSteps   = 8
	stepsLimit = 10 * time.Second
)

// Pass makes the right servers vote, one change at a time. The leader's loop calls it.
func (m *Voters) Pass(led *member.Term, view *state.State) {
	d := view.Definition
	if m.changing || d == nil {
		return
	}
	servers := m.needs.Log.Configuration()
	if m.followRepository(led, d, servers) || m.removeDeletedNode(led, d, servers) {
		return
	}
	if len(m.plan(view)) > 0 {
		m.change(led, "change the voters", stepsLimit, m.giveVotes)
	}
}

// change runs f beside the loop, while nobody else changes the servers. It pauses after an error: while the lead is
// being handed over the log refuses all at once, and the loop, which is woken by that, would go round without a pause.
func (m *Voters) change(led *member.Term, what string, limit time.Duration, f func(context.Context) error) {
	m.changing = true
	m.Go(func(context.Context) {
		defer m.OnLoop(func() { m.changing = false })
		ctx, cancel := context.WithTimeout(led.Context, limit)
		defer cancel()
		unlock, err := m.Lock(ctx)
		if err == nil {
			defer unlock()
			err = f(ctx)
		}
		if err == nil || led.Context.Err() != nil { // the next leader plans anew
			return
		}
		m.Log().Warn("cannot change the servers of the log; trying again", "change", what, "error", err)
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	})
}

// changeServer makes one change.
func (m *Voters) changeServer(led *member.Term, what string, f func(context.Context) error) {
	m.change(led, what, changeLimit, func(ctx context.Context) error {
		err := f(ctx)
		if err == nil {
			m.Log().Info("the servers of the log have changed", "change", what)
		}
		return err
	})
}

// Lock keeps all others from changing the servers of the log: each change is right for the servers that it was planned
// for.
func (m *Voters) Lock(ctx context.Context) (unlock func(), err error) {
	select {
	case m.turn <- struct{}{}:
		return func() { <-m.turn }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// RemoveNode removes all servers that a node has had. The caller holds the lock.
func (m *Voters) RemoveNode(ctx context.Context, node string) error {
	for _, s := range m.needs.Log.Configuration() {
		if member.NodeOf(s.ID) == node {
			if err := m.needs.Log.Remove(ctx, s.ID); err != nil {
				return err
			}
		}
	}
	return nil
}

// AddNonvoter adds a server that receives the log. The caller holds the lock.
func (m *Voters) AddNonvoter(ctx context.Context, server string) error {
	return m.needs.Log.AddNonvoter(ctx, server)
}

// giveVotes carries the plan out. It plans again for each step: a node may have been admitted, have died or come back
// meanwhile.
func (m *Voters) giveVotes(ctx context.Context) error {
	for range maxSteps {
		changes := m.plan(m.View())
		if len(changes) == 0 {
			return nil
		}
		c := changes[0]
		step := m.needs.Log.AddVoter
		if c.Op == consensus.Demote {
			step = m.needs.Log.Demote
		}
		if err := step(ctx, c.ID); err != nil {
			return err
		}
		m.Log().Info("the voters change", "op", c.Op, "server", c.ID, "why", c.Reason)
	}
	return nil
}

// plan says which votes are to change, by the servers that the log has now.
func (m *Voters) plan(view *state.State) []consensus.VoterChange {
	var members []consensus.Member
	for _, s := range m.needs.Log.Configuration() {
		if !member.IsRepository(s.ID) {
			members = append(members, m.node(view, s))
			continue
		}
		if inUse := member.RepositoryServer(view.Definition); s.ID == inUse || inUse == "" {
			alive := inUse != "" && m.needs.Volume.Alive(s.ID)
			members = append(members, consensus.Member{ID: s.ID, Voter: s.Voter, Repository: true, Alive: alive, CaughtUp: alive && m.caughtUp(s.ID)})
		}
	}
	return consensus.PlanVoters(members, len(view.Definition.Nodes))
}

// node is a node's server as the plan wants it.
func (m *Voters) node(view *state.State, s consensus.Server) consensus.Member {
	name := member.NodeOf(s.ID)
	rank := len(view.Definition.Nodes)
	for i := range view.Definition.Nodes {
		if view.Definition.Nodes[i].Name == name {
			rank = i
		}
	}
	// A newcomer that has not introduced itself yet is alive if it takes the log.
	n, self, answers := view.Node(name), s.ID == m.needs.RaftID, m.answers(s.ID)
	return consensus.Member{ID: s.ID, Voter: s.Voter, Leader: self, Rank: rank, Dead: n != nil && n.Dead != nil && !answers,
		Alive: self || n.Alive() || answers, CaughtUp: self || m.caughtUp(s.ID)}
}

// freshness is how old the last answer of a server may be that takes the log.
const freshness = time.Second

// answers reports whether the server takes the log.
func (m *Voters) answers(server string) bool {
	f := m.needs.Log.Followers()[server]
	return f.Contact != 0 && m.Now().Sub(f.Contact) < freshness
}

// caughtUp reports whether the server has the log, or nearly.
func (m *Voters) caughtUp(server string) bool {
	return m.answers(server) && m.needs.Log.Followers()[server].LastIndex+16 >= m.needs.Log.Stats().LastIndex
}

// removeDeletedNode takes a server out of the log whose node the definition no longer has. It reports whether it has
// begun a change.
func (m *Voters) removeDeletedNode(led *member.Term, d *cluster.Definition, servers []consensus.Server) bool {
	for _, s := range servers {
		if d.Node(member.NodeOf(s.ID)) != nil || s.ID == m.needs.RaftID || member.IsRepository(s.ID) {
			continue
		}
		if repo := member.RepositoryServer(d); s.Voter && len(d.Nodes) == 2 && repo != "" && !member.Votes(servers, repo) {
			// Two votes alone stand no loss: the repository's comes first, and as long as it cannot come the old one
			// stays.
			if !m.caughtUp(repo) {
				continue
			}
			m.changeServer(led, "give the repository voter its vote", func(ctx context.Context) error { return m.needs.Log.AddVoter(ctx, repo) })
			return true
		}
		m.changeServer(led, "remove server "+s.ID+" of a deleted node", func(ctx context.Context) error { return m.needs.Log.Remove(ctx, s.ID) })
		return true
	}
	return false
}

// HandOver gives the leadership away before this daemon ends, if another node can take it.
func (m *Voters) HandOver() {
	servers := m.needs.Log.Configuration()
	if m.Term() == nil || len(member.VotersOf(servers)) < 2 {
		return
	}
	to := ""
	var newest uint64
	followers := m.needs.Log.Followers()
	for _, s := range servers {
		if f := followers[s.ID]; s.Voter && !member.IsRepository(s.ID) && f.LastIndex > newest && m.answers(s.ID) {
			to, newest = s.ID, f.LastIndex
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), m.Params().RaftElection*2)
	defer cancel()
	if err := m.needs.Log.TransferLeadership(ctx, to); err != nil {
		m.Log().Info("could not hand over the leadership; the other nodes elect a leader", "error", err)
	}
}
