package update

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
)

// see returns the leader's view of the cluster, and the program status reported by the node being updated.
func (u *Updates) see(ctx context.Context, r *rules.Run) rules.Seen {
	s := u.look()
	if p := r.Current(); p != nil && (p.Step == rules.Running || p.Step == rules.Rebooting) {
		ctx, cancel := context.WithTimeout(ctx, askLimit)
		defer cancel()
		if a, err := member.Ask[answer](ctx, u.Member, p.Node, rpcNode, question{Run: r.ID, Try: p.Try}); err == nil {
			s.Program = rules.Program{Answers: true, Boot: a.Boot, Try: p.Try, State: a.State, Exit: a.Exit,
				Said: a.Said, Reached: a.Reached}
		}
	}
	return s
}

// look returns the current state of the cluster, with the obstacles to updating each node.
func (u *Updates) look() rules.Seen {
	st := u.needs.Status()
	s := u.standing(&st)
	for name, n := range s.Nodes {
		for i := range st.Groups {
			if n.Up && n.Stays == "" && has(&st.Groups[i], name) {
				n.Stays = u.stays(&st.Groups[i], name)
			}
		}
		n.Unfit = unfit(u.View(), name)
		covered, why := u.needs.Image(name)
		n.Bare, n.Stale = !covered, why
		s.Nodes[name] = n
	}
	return s
}

// standing returns the state of the nodes and the groups.
func (u *Updates) standing(st *api.Status) rules.Seen {
	view := u.View()
	s := rules.Seen{Groups: groupsOf(view), Event: view.LastEvent(),
		Leader: u.Name(), Nodes: map[string]rules.Node{}, Risk: st.Cluster.Quorum.Risk, Busy: st.Cluster.State == api.ClusterUnstable,
		Trouble: absentWitness(view)}
	if st.Cluster.Stale() {
		s.Trouble = "this node does not hear the cluster"
	}
	for i := range st.Nodes {
		n := rules.Node{State: st.Nodes[i].State, Up: st.Nodes[i].State == api.NodeNormal, Off: st.Nodes[i].State == api.NodeOffline && st.Nodes[i].Incarnation > 0}
		for j := range st.Groups {
			if has(&st.Groups[j], st.Nodes[i].Name) {
				n.Groups++
				n.Off = false
			}
		}
		n.Data = dataOn(st, st.Nodes[i].Name)
		s.Nodes[st.Nodes[i].Name] = n
	}
	for i := range st.Groups {
		for _, x := range st.Groups[i].Instances {
			if x.State == api.GroupError {
				s.Trouble = "group " + st.Groups[i].Name + " is in ERROR on node " + x.Node
			}
		}
	}
	return s
}

// has reports whether any part of the group may be running on the node.
func has(g *api.Group, node string) bool {
	i := g.On(node)
	return i != nil && !slices.Contains([]string{"", api.GroupOffline, api.GroupTempError}, i.State)
}

// stays returns the reason why a group cannot leave its node.
func (u *Updates) stays(g *api.Group, node string) string {
	if g.Suspended {
		return "group " + g.Name + " is suspended, so it cannot leave node " + node + "; run clmgr resume resource_group " + g.Name
	}
	if slices.ContainsFunc(g.OnlineOn(), func(n string) bool { return n != node }) {
		return ""
	}
	why := "no other node is in its list"
	for _, v := range scheduler.Explain(u.View(), g.Name, u.Wall()).Nodes {
		if v.Node == node {
			continue
		}
		if v.Can {
			return ""
		}
		why = v.Node + ": " + v.Reason
	}
	return "group " + g.Name + " cannot leave node " + node + ", because no other node can run it (" + why + ")"
}
