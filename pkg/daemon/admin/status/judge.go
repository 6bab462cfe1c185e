package status

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// putVerdict adds the overall verdict to the status, for programs that do not compute their own.
func putVerdict(s *api.Status) {
	services := health.Services(s)
	for i := range s.Groups {
		s.Groups[i].Service = services[s.Groups[i].Name].Is
	}
	v := health.Judge(s)
	s.Severity, s.Problems = v.Severity, v.Problems
}

// wanted returns the operator's intent for a group. The operator may have taken it offline, stopped cluster services on
// all its nodes, or started them without acquiring anything. A group that was meant to move to the remaining nodes of
// the cluster is still wanted, even if none of them is in its list.
func wanted(view *state.State, def *cluster.ResourceGroup, g *state.Group) string {
	if g.Offline {
		return api.GroupOffline
	}
	if !def.Concurrent() && (g.Phase == state.PhaseRecover || g.Phase == state.PhaseError) &&
		slices.ContainsFunc(view.NodeNames(), func(node string) bool { return view.Node(node).Up() }) {
		return api.GroupOnline
	}
	for _, node := range def.Nodes {
		n := view.Node(node)
		idle := n.Alive() && (!n.Up() || n.Services == state.ServicesManual && g.Phase == state.PhaseStart)
		if !idle && !slices.Contains(g.OfflineOn, node) {
			return api.GroupOnline
		}
	}
	return api.GroupOffline
}

// recovery distinguishes a stop or start after a failure from a planned one. It returns nil if the group has served
// since, or nothing has failed.
func recovery(def *cluster.ResourceGroup, g *state.Group) *api.Recovery {
	if !g.Offline && slices.ContainsFunc(def.Nodes, func(node string) bool { return g.Instances[node] != nil && g.Instances[node].AfterFailure }) {
		return &api.Recovery{Why: "it has not served since a failure"}
	}
	if def.Concurrent() {
		return concurrentRecovery(def, g)
	}
	if _, held := g.Holder(); g.Offline || held != nil && held.State == state.Online {
		return nil
	}
	for _, node := range slices.Backward(g.Tried) {
		if mark := g.Marks[node]; mark != nil {
			return &api.Recovery{Why: "it failed on " + node + ": " + mark.Sentence, Again: mark.Kind == state.MarkAcquisition}
		}
	}
	switch {
	case g.Retry != nil && !g.Retry.At.IsZero():
		return &api.Recovery{Why: "no node could start it at the last try", Again: true}
	case len(g.Tried) > 0:
		return &api.Recovery{Why: "it failed on " + strings.Join(g.Tried, ", ")}
	case g.Unreleased != "", g.Intent != nil && g.Intent.Cause == state.CauseFailure:
		return &api.Recovery{Why: cmp.Or(g.Freed, g.LastReason)}
	case g.Intent != nil && (g.Intent.Cause == state.CauseCondition || g.Intent.Cause == state.CauseDisk):
		return &api.Recovery{Why: g.LastReason}
	}
	return nil
}

// concurrentRecovery is like recovery, for a group whose instances fail and are retried individually.
func concurrentRecovery(def *cluster.ResourceGroup, g *state.Group) *api.Recovery {
	for _, node := range def.Nodes {
		if i := g.Instances[node]; i != nil && i.State == state.Acquiring && i.Again != nil && !i.Again.At.IsZero() {
			return &api.Recovery{Why: "it failed on " + node + " at the last try", Again: true}
		}
	}
	return nil
}

// expect annotates groups that are wanted but run nowhere: whether they are waiting for their turn, what blocks them
// and, during an outage, when they will start elsewhere.
func (bd *Board) expect(view *state.State, groups []api.Group, quorum bool, now time.Time) {
	outlook := scheduler.NewOutlook(view, now)
	queued := sync.OnceValue(func() map[string]scheduler.RehearsedStart { return scheduler.Queued(view, now) })
	for i := range groups {
		g := &groups[i]
		if g.Wanted == api.GroupOnline && quorum && len(g.OnlineOn()) == 0 {
			g.AwaitsSite = outlook.AwaitsSite(g.Name)
		}
		if g.Recovery != nil {
			addObstacles(g, outlook.Obstacles(g.Name, failedOn(view, g)))
		}
		if g.Wanted != api.GroupOnline || slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.State != api.GroupOffline && i.State != api.Unknown }) {
			continue
		}
		if next := outlook.Forecast(g.Name); next != "" {
			if outlook.StartsSoon(g.Name) {
				g.Forecast = next
			} else {
				g.Why = next
			}
			continue
		}
		if why := scheduler.Awaited(view, g.Name); why != "" && quorum && slices.ContainsFunc(outlook.Verdicts(g.Name), canTake) {
			g.Why = why
			g.Forecast = g.Name + " starts by itself once it is certain that it does not run on " + strings.Join(view.Awaited(g.Name), " or ")
			continue
		}
		if next, ok := queued()[g.Name]; ok {
			g.Queued = &api.PendingStep{Op: "acquire", Group: g.Name, Node: next.Node, Reason: next.Reason,
				Since: bd.history.times.ofNewest()}
			continue
		}
		if !quorum {
			g.Why = "the cluster cannot decide anything now"
			continue
		}
		var why []string
		for _, n := range outlook.Verdicts(g.Name) {
			if !n.Can {
				why = append(why, n.Node+": "+n.Reason)
				addObstacles(g, outlook.Obstacles(g.Name, []string{n.Node}))
			} else if st := view.Group(g.Name); st.Phase == state.PhaseStart && !st.Suspended && g.Startup == string(cluster.OnlineOnHomeNode) {
				g.AwaitsRequest = cmp.Or(g.AwaitsRequest, n.Node)
			}
		}
		if g.AwaitsRequest != "" {
			why = append([]string{"it waits for its home node " + g.Nodes[0] + " (STARTUP=OHN)"}, why...)
		}
		g.Why = strings.Join(why, "; ")
	}
}

func canTake(n scheduler.NodeVerdict) bool { return n.Can }

// failedOn lists the nodes that a recovering group has had to leave.
func failedOn(view *state.State, g *api.Group) []string {
	st := view.Group(g.Name)
	return slices.DeleteFunc(slices.Clone(g.Nodes), func(node string) bool {
		died, left := st.Unreleased != "" && !view.Node(node).Alive(), st.Intent != nil && st.Intent.From == node
		return !died && !left && !slices.Contains(st.Tried, node)
	})
}

func addObstacles(g *api.Group, list []scheduler.Obstacle) {
	for _, o := range list {
		if !slices.Contains(g.Obstacles, api.Obstacle(o)) {
			g.Obstacles = append(g.Obstacles, api.Obstacle(o))
		}
	}
}

// Unheard returns the voting nodes that this node does not hear. It needs no leader for that.
func (bd *Board) Unheard() []string {
	var out []string
	now := bd.Now()
	for _, s := range bd.Servers() {
		node := member.NodeOf(s.ID)
		if !s.Voter || member.IsRepository(s.ID) || node == bd.Name() {
			continue
		}
		silent, ok := bd.silence(node, now)
		if !ok || silent > bd.StaleAfter() {
			out = append(out, node)
		}
	}
	slices.Sort(out)
	return out
}

// judgement returns the verdict in the form of metrics.
func judgement(st *api.Status) *metrics.Cluster {
	out := &metrics.Cluster{Name: st.Cluster.Name, UUID: st.Cluster.UUID}
	for _, p := range st.Problems {
		if p.Risky { // a label has no room for the condition
			p.Command = "clmgr check -v"
		}
		out.Problems = append(out.Problems, metrics.Problem{Severity: string(p.Severity), Code: p.Code, Class: p.Class, Object: p.Object, Command: p.Command})
	}
	for i := range st.Groups {
		g := &st.Groups[i]
		out.Groups = append(out.Groups, metrics.Wanted{Group: g.Name, Online: g.Wanted == api.GroupOnline,
			Known: g.Service != api.ServiceUnknown, Serves: g.Service == api.ServiceServing})
	}
	return out
}
