package status

import (
	"cmp"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/failover/fencing"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
)

// Sample returns the data for a scrape, read on demand from the values that the loop has published. It is safe for
// concurrent use.
func (bd *Board) Sample(waiting []metrics.Waiting, facts []metrics.Fact) metrics.Sample {
	view, loc, st, wall := bd.View(), bd.local.Load(), bd.needs.Log.Stats(), bd.Wall()
	out := metrics.Sample{Waiting: waiting, Facts: facts, Raft: &metrics.Raft{Term: st.Term, LastIndex: st.LastIndex, CommitIndex: st.CommitIndex,
		AppliedIndex: st.AppliedIndex, SnapshotIndex: st.SnapshotIndex, Voter: st.Voter, Voters: st.Voters, Servers: st.Servers,
		StoreCalls: st.StoreCalls, SlowestStoreCall: st.SlowestStoreCall, Rounds: st.Rounds, RoundsFailed: st.RoundsFailed}}
	shown := bd.Status()
	cl := &shown.Cluster
	if out.Raft.Spare = cl.Quorum.Alive - cl.Quorum.Needed; !cl.Quorum.Have || cl.Quorum.Bridge != "" {
		out.Raft.Spare = cl.Quorum.Spare()
	}
	if cl.Repository != nil {
		v := &metrics.Volume{Answers: cl.Repository.Alive}
		for _, b := range cl.Backups {
			switch b.State {
			case api.BackupLost:
				v.Lost++
				continue
			case api.BackupUsable:
				v.Usable++
			}
			v.Backups++
		}
		out.Raft.Volume = v
	}
	for _, f := range fencing.Status(view) {
		if f.State != api.FenceUnknown {
			out.Fences = append(out.Fences, metrics.FenceDevice{Name: f.Name, Answers: f.State == api.FenceAnswers})
		}
	}
	now := bd.Now()
	isWitness := func(name string) bool { return view.Definition != nil && view.Definition.IsWitness(name) }
	for _, name := range view.NodeNames() {
		n, witness := view.Node(name), isWitness(name)
		seen := shown.Node(name)
		known := seen != nil && seen.State != api.Unknown
		node := metrics.Node{Name: name, Up: known && (n.Up() || witness && n.Alive()), Silence: -1, Witness: witness}
		if silent, ok := bd.silence(name, now); ok && name != bd.Name() {
			node.Silence = silent
		}
		out.Nodes = append(out.Nodes, node)
	}
	for i := range shown.Groups {
		g := &shown.Groups[i]
		for _, in := range g.Instances {
			out.Groups = append(out.Groups, metrics.Group{Name: g.Name, Node: in.Node, State: cmp.Or(in.Observed, in.State)})
			if c := g.Copies.On(in.Node); c != nil {
				out.Copies = append(out.Copies, metrics.Copy{Group: g.Name, Node: in.Node, State: c.State, Standby: c.Standby})
			}
		}
	}
	for i := range shown.Conditions {
		for _, r := range shown.Conditions[i].Nodes {
			if r.State != api.ConditionUnknown {
				out.Conditions = append(out.Conditions, metrics.Condition{Name: shown.Conditions[i].Name, Node: r.Node, Passes: r.State == api.ConditionPasses})
			}
		}
	}
	out.Gossip = bd.ringSamples()
	out.Cluster = judgement(&shown)
	refused := bd.needs.Links.Refused()
	out.Refused = &metrics.Refused{Void: refused.Void, Stranger: refused.Stranger, Client: refused.Client, Unknown: refused.Unknown}
	if isWitness(bd.Name()) { // it has no deadman and no lease
		return out
	}
	out.Deadman = &metrics.Deadman{Connected: loc.Backend != "", Armed: loc.Armed}
	if !loc.LeaseAt.IsZero() {
		age := wall.Sub(loc.LeaseAt)
		out.Lease = &metrics.Lease{Age: age, Margin: loc.Timings.Soft - age}
		out.Deadman.Margin = loc.Timings.Hard - age
	}
	return out
}

// ringSamples counts, for each network, the expected members of the ring and those that answer.
func (bd *Board) ringSamples() []metrics.Ring {
	g := bd.needs.Rings.Gossip()
	if g == nil {
		return nil
	}
	health := map[string]int{}
	for _, c := range g.Counters() {
		health[c.Network] = c.Health
	}
	var out []metrics.Ring
	for _, s := range g.Status() {
		if len(out) == 0 || out[len(out)-1].Network != s.Network {
			// The first member is this node, which gossip does not report.
			out = append(out, metrics.Ring{Network: s.Network, Members: 1, Alive: 1, Score: health[s.Network]})
		}
		r := &out[len(out)-1]
		r.Members++
		if s.Up {
			r.Alive++
		}
	}
	return out
}
