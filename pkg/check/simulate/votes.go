package simulate

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Votes says who votes in a cluster. A nil *Votes means that there is always a majority.
type Votes struct {
	Nodes []string // the nodes and witnesses with a vote, whether they answer or not
	// Unheard lists the nodes that cast no vote, although the log has them alive.
	Unheard []string

	RepositoryVotes, RepositoryAnswers bool

	Bridge string // the node without which the other votes are of no use to each other, if there is one

	Cuts voting.Cuts // known only with sites

	Remedy string // what is missing already and how to fix it; empty if nothing is known
}

// VotesOf counts the votes of a running cluster as the node that made the status does.
func VotesOf(st *api.Status) *Votes {
	q := &st.Cluster.Quorum
	if q.Voters == 0 {
		return nil
	}
	v := &Votes{Remedy: q.Risk, Bridge: q.Bridge, Unheard: q.WithoutLog}
	if !q.Have { // then nobody writes into the log who is silent
		v.Unheard = slices.Concat(v.Unheard, q.Unheard)
	}
	for i := range st.Nodes {
		if st.Nodes[i].Voter {
			v.Nodes = append(v.Nodes, st.Nodes[i].Name)
		}
	}
	for _, site := range st.Sites {
		for node, others := range site.CutFrom {
			for _, other := range others {
				v.Cuts = append(v.Cuts, [2]string{node, other})
			}
		}
	}
	v.RepositoryVotes = q.Voters > len(v.Nodes)
	v.RepositoryAnswers = st.Cluster.Repository != nil && st.Cluster.Repository.Alive
	return v
}

// foundingVotes returns the votes of a cluster whose first node has just founded it. A repository volume counts before
// it is formatted, because a file cannot know the volume's id. Two nodes without one get one; see Run.
func foundingVotes(d *cluster.Definition) *Votes {
	usable := slices.ContainsFunc(d.Repositories, func(r cluster.Repository) bool { return !r.Lost })
	return &Votes{Nodes: d.ServingNodes()[:1], RepositoryAnswers: usable || d.Undecided()}
}

// repositoryVerb reads: repository-down NAME | repository-up NAME.
func repositoryVerb(answers bool) func(*parser, []string) action {
	return func(p *parser, args []string) action {
		if !p.count(args, 1, 1, "VERB REPOSITORY") {
			return nil
		}
		used := p.def.Repository()
		if k := slices.IndexFunc(p.def.Repositories, func(r cluster.Repository) bool { return !r.Lost }); used == nil && k >= 0 {
			used = &p.def.Repositories[k]
		}
		if used == nil {
			return p.fail("the cluster has no repository volume")
		}
		if used.Name != args[0] {
			return p.fail("the repository volume in use is %s, not %q", used.Name, clip(args[0]))
		}
		return func(w *world) {
			if w.votes != nil {
				w.votes.RepositoryAnswers = answers
			}
		}
	}
}

// countVotes makes the world count votes from now on. It does not change v.
func (w *world) countVotes(v *Votes) {
	if v != nil {
		own := *v
		own.Nodes, own.Unheard = slices.Clone(v.Nodes), slices.Clone(v.Unheard)
		w.votes = &own
	}
}

// answers reports whether the node's vote would reach the others.
func (w *world) answers(node string) bool {
	m := w.machines[node]
	return m != nil && m.alive && !m.silent && (w.votes == nil || !slices.Contains(w.votes.Unheard, node))
}

// lack describes the votes that remain after the simulated deaths and silences, if they are too few for a decision.
func (w *world) lack() string {
	if w.votes == nil {
		return ""
	}
	count := scheduler.VoteCount{Total: len(w.votes.Nodes)}
	for _, n := range w.votes.Nodes {
		if w.answers(n) {
			count.Alive++
		}
	}
	if w.votes.RepositoryVotes {
		count.Total++
		if w.votes.RepositoryAnswers && slices.ContainsFunc(w.def.ServingNodes(), w.answers) { // a node runs its voter
			count.Alive++
		}
	}
	if count.Bridge = w.votes.Bridge; count.Bridge != "" && !w.answers(count.Bridge) {
		return count.Without(count.Bridge)
	}
	return count.Without()
}

// chooseVoters moves votes by the leader's own rule. That takes a majority.
func (w *world) chooseVoters() {
	v := w.votes
	if v == nil {
		return
	}
	for range w.def.Nodes { // each round makes all changes that are due, so this is only a bound
		changes := voting.PlanVoters(w.members(), len(w.def.ServingNodes()))
		if len(changes) == 0 {
			return
		}
		for _, c := range changes {
			switch {
			case c.ID == cluster.RepositoryVoter:
				v.RepositoryVotes = c.Op == voting.Promote
			case c.Op == voting.Promote:
				v.Nodes = append(v.Nodes, c.ID)
			default:
				v.Nodes = slices.DeleteFunc(v.Nodes, func(n string) bool { return n == c.ID })
			}
		}
	}
}

// members describes the servers of the log. The first voter that can lead does.
func (w *world) members() []voting.Member {
	var out []voting.Member
	v, led := w.votes, false
	for rank := range w.def.Nodes {
		n := &w.def.Nodes[rank]
		up, votes := w.answers(n.Name), slices.Contains(v.Nodes, n.Name)
		leads := !led && up && votes && !n.Witness
		led = led || leads
		out = append(out, voting.Member{ID: n.Name, Rank: rank, Voter: votes, Leader: leads, Alive: up, CaughtUp: up,
			Witness: n.Witness, Dead: w.s.Nodes[n.Name].Dead != nil, Site: w.def.SiteOf(n.Name)})
	}
	if v.RepositoryVotes || v.RepositoryAnswers {
		out = append(out, voting.Member{ID: cluster.RepositoryVoter, Repository: true, Voter: v.RepositoryVotes,
			Alive: v.RepositoryAnswers, CaughtUp: v.RepositoryAnswers, Dead: !v.RepositoryAnswers, Site: w.def.RepositorySite()})
	}
	return out
}

// expireLeases does what nodes do without a majority. Each stops its groups, except unmanaged ones, and is reset by its
// deadman if one does not stop. The log gets their reports at once, although a real one gets them with its next
// majority. That makes no difference, because nothing is planned until then.
func (w *world) expireLeases() {
	for _, node := range w.def.ServingNodes() {
		m, stuck := w.machines[node], ""
		if !m.alive || m.silent {
			continue
		}
		why := fmt.Sprintf("its lease runs out after %s without a majority", seconds(state.Timings(w.s, node).Soft))
		for _, g := range slices.Backward(w.s.GroupNames()) {
			switch i := w.s.Instance(g, node); {
			case !i.Held || i.State == state.Unmanaged || i.Incarnation != w.s.Nodes[node].Incarnation:
			case w.releaseFails[pair{g, node}] || i.State == state.Error:
				stuck = g
			default:
				w.step.record(scheduler.Decision{Op: scheduler.OpRelease, Group: g, Node: node, Reason: why})
				delete(m.running, g)
				w.report(g, node, state.OutcomeReleased, "the lease was not renewed in time")
			}
		}
		if stuck != "" && w.def.Settings.DeadmanMode != string(lease.ModeEvent) {
			w.step.record(scheduler.Decision{Op: scheduler.OpReset, Node: node, Reason: why + ", and " + stuck + " does not stop"})
			w.dies(node, state.ProofTime, "its lease ran out")
		}
	}
}

// noMajority explains what a lack of votes means.
func (w *world) noMajority(lack string) string {
	why := lack + ", so the cluster could not decide anything. No group would be taken over, and the remaining nodes would stop their groups"
	if w.votes.Remedy != "" {
		why += ". Now: " + w.votes.Remedy
	}
	return why
}
