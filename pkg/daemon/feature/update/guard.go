package update

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
)

// Nothing starts on a node while its update program runs, because its cluster services stay stopped: no group moves or
// fails over to such a node, and neither a reboot nor a new daemon starts services that were stopped. That leaves only
// requests to start them, which all go through AdmitStart on the leader.

// AdmitStart admits a start of cluster services on the nodes, unless one of them is being updated.
func (u *Updates) AdmitStart(ctx context.Context, nodes []string) (done func(), refusal string) {
	if term := u.Term(); term != nil {
		u.prepared(ctx, term) // if a node does not answer, the local copy must suffice
	}
	u.gate.RLock()
	if refusal = u.refusesStart(ctx, nodes); refusal != "" {
		u.gate.RUnlock()
		return nil, refusal
	}
	return u.gate.RUnlock, ""
}

func (u *Updates) refusesStart(ctx context.Context, nodes []string) string {
	r := u.run()
	if r == nil || r.Current() == nil || !slices.Contains(nodes, r.Current().Node) {
		return ""
	}
	p := r.Current()
	why := u.occupied(ctx, r, p)
	if why == "" {
		return ""
	}
	why = "cluster services of node " + p.Node + " cannot be started, because " + why + "; see clmgr query update"
	if rest := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return n == p.Node }); len(rest) > 0 {
		why += ". To start the other nodes, run clmgr start node " + strings.Join(rest, ",")
	}
	return why
}

// run returns a copy of the newest run, or nil if there is none.
func (u *Updates) run() *rules.Run {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.progress.Run.Clone()
}

// Reserved returns the node on which the program of an update may be running. The answer stays true after this feature
// has stopped: the update cannot take another step, because this node no longer accepts a copy of its ledger.
func (u *Updates) Reserved() string {
	if node := u.reserved.Load(); node != nil {
		return *node
	}
	return ""
}

// reserve updates the answer of Reserved. The caller holds mu.
func (u *Updates) reserve() {
	node := ""
	if r := u.progress.Run; r != nil && r.Current() != nil {
		p := r.Current()
		if p.Failed == "" && (p.Step == rules.Running || p.Step == rules.Rebooting) || p.Try > 0 && !p.Over {
			node = p.Node
		}
	}
	u.reserved.Store(&node)
}

// occupied returns the reason why nothing may start on the part's node, or "" if there is none.
func (u *Updates) occupied(ctx context.Context, r *rules.Run, p *rules.Part) string {
	const runs = "the program of a rolling update is running there"
	switch {
	case p.Failed == "" && p.Step == rules.Running:
		return runs
	case p.Failed == "" && p.Step == rules.Rebooting:
		return "it is rebooting for a rolling update"
	case p.Try == 0 || p.Over || !u.View().Node(p.Node).Alive():
		return ""
	}
	// The update has lost track of the program, which may still be running.
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	a, err := member.Ask[answer](ctx, u.Member, p.Node, rpcNode, question{Run: r.ID, Try: p.Try})
	switch {
	case err != nil:
		return "the program of a rolling update may still be running there (" + member.PlainCause(err) + ")"
	case a.State == rules.ProgramRuns:
		return runs
	}
	return ""
}

// stillStopped waits for the starts that AdmitStart admitted before the run reached its current step, and fails if one
// of them was for this node. The node checks too, but its view of the log may be older.
func (u *Updates) stillStopped(node string) error {
	u.gate.Lock()
	defer u.gate.Unlock()
	if u.View().Node(node).Up() {
		return fmt.Errorf("cluster services of node %s were started again", node)
	}
	return nil
}

// GuardStop returns the reason why cluster services on these nodes must not be stopped with a move: the only other node
// that could take their groups is being updated. It returns "" if they may be stopped.
func (u *Updates) GuardStop(nodes []string) string {
	r := u.run()
	if r == nil || r.Current() == nil || len(nodes) == 0 {
		return ""
	}
	p, view := r.Current(), u.View()
	if p.Failed != "" || p.Step != rules.Running && p.Step != rules.Rebooting {
		return ""
	}
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		holder, _ := view.Group(g.Name).Holder()
		left := slices.ContainsFunc(g.Nodes, func(n string) bool { return !slices.Contains(nodes, n) && view.Node(n).Up() })
		if slices.Contains(nodes, holder) && g.Has(p.Node) && !left {
			return "cluster services of " + holder + " keep running, because group " + g.Name + " could not move while " + p.Node +
				" is being updated. Wait for clmgr query update to show its end, or use clmgr -f to go on anyway"
		}
	}
	return ""
}
