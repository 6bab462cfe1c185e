package status

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// putCopies adds the copies and the standbys to the status of a group that has replicated data.
func putCopies(view *state.State, def *cluster.ResourceGroup, shared *member.Shared, g *api.Group) {
	r := view.Definition.Replicated(def)
	if r == nil {
		return
	}
	set := view.Group(def.Name).Copies
	if set == nil {
		set = &copies.Set{}
	}
	g.Copies = &api.Copies{Class: r.Class, Resource: r.Name, Synchronous: r.Synchronous, Version: set.Version, New: set.IsNew(),
		Primary: set.Primary, Until: unset.TimeOrNil(set.Until), Unheard: set.Unheard}
	g.Copies.Dispute = (*api.Dispute)(replicas.Disputed(view.Group(def.Name)))
	for i, node := range def.Nodes {
		c := copyOn(set, node)
		switch s := set.Standbys[node]; {
		case view.Instance(def.Name, node).Held:
		case credible(s, view.Node(node), g.Suspended):
			c.Standby, c.Detail, c.StandbySince = string(s.State), s.Sentence, unset.TimeOrNil(set.Reported[node].At)
			refused := s.State == copies.Running && s.Sentence != "" && c.State == api.CopyStale && health.Holder(g) != ""
			if s.State == copies.Running && !refused { // of a refusal, the primary knows only that nothing is connected
				c.Detail = cmp.Or(shared.Behind(view, def.Name, node), c.Detail)
			}
			c.Stalled = refused || hasStalled(&c, shared.ProgressOf(view, def.Name, node), replicas.IsSpare(view, def.Name, node))
		default:
			c.Standby = api.StandbyUnknown
		}
		g.Copies.Nodes = append(g.Copies.Nodes, c)
		if in := &g.Instances[i]; in.State == api.GroupOffline && !set.Rests(node) {
			in.Secondary = secondary(&c, view.Node(node).Up(), health.Holder(g) != "")
		}
	}
}

// The usual times of a standby: to connect to its primary, and to advance by enough to change its report.
const usualConnection, usualAdvance = 10 * time.Second, 5 * time.Minute

// hasStalled reports whether a copy should be catching up, but has not advanced for its usual time.
func hasStalled(c *api.Copy, p member.Progress, spare bool) bool {
	switch {
	case c.Standby == api.StandbyStarting:
		return c.StandbySince != nil && time.Since(*c.StandbySince) > usualAdvance
	case p.Idle:
		return time.Since(p.Since) > usualConnection
	}
	return p.Sentence != "" && !spare && time.Since(p.Since) > usualAdvance
}

func copyOn(set *copies.Set, node string) api.Copy {
	c := api.Copy{Node: node, State: api.CopyStale}
	switch {
	case set.Version == 0:
		c.State = api.CopyNone
	case set.IsUsable(node):
		c.State = api.CopyCurrent
		return c
	case set.IsKept(node):
		c.State = api.CopyKept
	}
	c.Partial = set.IsPartial(node)
	left := set.Left[node]
	c.Since, c.Reason, c.Ends = unset.TimeOrNil(left.At), left.Sentence, left.Cause == copies.Behind || left.Cause == copies.Unmanaged
	return c
}

// credible reports whether a node's last report still describes its standby. One that ran may have ended unseen while
// the node is silent, or leaves it alone.
func credible(s copies.Standby, n *state.Node, suspended bool) bool {
	watched := n.Up() && !suspended || n.Alive() && n.Services == state.ServicesStopping
	return watched && s.State != "" || n.Alive() && (s.State == copies.Stopped || s.State == copies.Failed)
}

// secondary returns the state of a standby in PowerHA's words. A copy that is not current can catch up, or fail to,
// only while the group is held.
func secondary(c *api.Copy, up, held bool) string {
	active := c.Standby == api.StandbyRunning || c.Standby == api.StandbyStarting
	switch {
	case c.State == api.CopyKept && c.Standby == api.StandbyStarting && held: // an empty copy is about to be filled
		return api.GroupAcquiring
	case c.Standby == api.StandbyFailed, c.State == api.CopyKept && up && held:
		return api.GroupError
	case c.Standby == api.StandbyRunning && c.State == api.CopyCurrent:
		return api.GroupOnline
	case active && (c.State == api.CopyCurrent || c.State == api.CopyStale && held):
		return api.GroupAcquiring
	}
	return ""
}

// forgetCopies marks the copies as unknown. The holder may have gone on without any of them, this node's included.
func forgetCopies(g *api.Group) {
	if g.Copies == nil {
		return
	}
	g.Copies.Dispute = nil
	for i, c := range g.Copies.Nodes {
		g.Copies.Nodes[i] = api.Copy{Node: c.Node, State: api.CopyUnknown, Standby: api.StandbyUnknown}
		g.Instances[i].Secondary = ""
	}
}

// awaitStandbys reports whether a group waits for the standby of a current copy to start. The planner decides nothing
// meanwhile, but the cluster is not stable, and the group is queued and not lost.
func awaitStandbys(s *api.Status) (awaited bool) {
	for i := range s.Groups {
		g := &s.Groups[i]
		nowhere := !slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.State != api.GroupOffline })
		if !nowhere || g.Wanted != api.GroupOnline || g.Suspended || g.Copies != nil && g.Copies.Dispute != nil {
			continue
		}
		for _, node := range g.Copies.Where(api.CopyCurrent) {
			if c := g.Copies.On(node); c.Standby != api.StandbyRunning && health.Willing(s, g, node) {
				awaited, g.Why = true, ""
				g.Queued = cmp.Or(g.Queued, &api.PendingStep{Op: "acquire", Group: g.Name, Node: node, Since: cmp.Or(c.StandbySince, s.Node(node).Since),
					Reason: "waiting for the standby on " + node + " to start"})
			}
		}
	}
	return awaited
}

// explainCopies adds the copies to the explanation of a group.
func explainCopies(view *state.State, s *api.Status, e *api.Explanation) {
	g := s.Group(e.Group)
	if g == nil || g.Copies == nil {
		return
	}
	e.Sentences = append(e.Sentences, health.DataSentences(s, g)...)
	for i := range e.Nodes {
		n := &e.Nodes[i]
		n.Copy = health.CopyIs(s, g, n.Node)
		if of := view.Group(g.Name); n.Copy != "" && n.Reason == replicas.Sentence(of, n.Node) && replicas.Of(of, n.Node) != replicas.Rivalled {
			// That is the same in other words, without the progress. A rivalled node's reason is about another copy.
			n.Reason = n.Copy
		}
	}
}
