package goal

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
)

// StartGoal is reached when services run on the nodes, the cluster has settled and no group is in error. With home,
// each group that the start brought online must also be on its home node.
func StartGoal(nodes []string, before *api.Status, r api.Request) Goal {
	home := r.Placement == api.PlacementHome
	return Goal{
		Calm: true,
		Missing: func(st *api.Status) []string {
			var out []string
			for _, n := range serving(st, nodes) {
				if n.State != api.NodeNormal {
					out = append(out, servicesComing(st, n))
				}
			}
			out = append(out, Unsettled(st)...)
			out = append(out, fewVoters(st)...)
			for i := range st.Groups {
				g := &st.Groups[i]
				out = append(out, ErrorsOf(st, g)...)
				if StartedSince(before, g) {
					out = append(out, NotServing(st, g, "")...)
				}
				if home && len(out) == 0 {
					out = append(out, notAtHome(st, before, g)...)
				}
			}
			return out
		},
		Done: func(st *api.Status) string {
			var out []string
			for _, n := range serving(st, nodes) {
				out = append(out, n.Name)
			}
			return "cluster services run on " + console.Join(out) + "; " + WhereGroupsAre(st) + missingWitnesses(st)
		},
	}
}

// fewVoters waits for the votes of newly joined nodes. Until three vote, losing one may stop everything, whereas an
// operator who has started a cluster expects it to survive that.
func fewVoters(st *api.Status) []string {
	running := 0
	for i := range st.Nodes {
		if st.Nodes[i].State == api.NodeNormal {
			running++
		}
	}
	if v := st.Cluster.Quorum.Voters; v > 0 && v < 3 && running >= 3 {
		return []string{fmt.Sprintf("waiting for 3 nodes to vote: %d so far, and the cluster does not survive a failure yet", v)}
	}
	return nil
}

// notAtHome checks a group that was not running before the start. A start does not move a running group.
func notAtHome(st, before *api.Status, g *api.Group) []string {
	if len(g.Nodes) == 0 || g.Suspended || g.Copies.LacksSource() {
		return nil
	}
	if old := before.Group(g.Name); old != nil && len(old.OnlineOn()) > 0 {
		return nil
	}
	if i := g.On(g.Nodes[0]); i != nil && i.State == api.GroupOnline {
		return nil
	}
	return []string{GroupIs(st, g.Name, "") + ", but not on its home node " + g.Nodes[0]}
}

// StopGoal is reached when neither services nor any part of a group run on the nodes. With unmanage, the groups that
// ran there must be UNMANAGED.
func StopGoal(nodes []string, manage string) Goal {
	wanted := api.NodeOffline
	if manage == api.ManageUnmanage {
		wanted = api.NodeUnmanaged
	}
	return Goal{
		Calm: len(nodes) > 0,
		Missing: func(st *api.Status) []string {
			var out []string
			for _, n := range serving(st, nodes) {
				// A node that ran nothing has nothing to unmanage, and a dead one is proven to run nothing.
				if n.State != wanted && n.State != api.NodeOffline && n.State != api.NodeDead {
					out = append(out, servicesGoing(st, n))
				}
				for i := range st.Groups {
					if in := st.Groups[i].On(n.Name); in != nil && !stopped(n, in, manage) {
						suspended := ""
						if st.Groups[i].Suspended {
							suspended = "; it is suspended, so first run: clmgr resume resource_group " + st.Groups[i].Name
						}
						out = append(out, going(st, &st.Groups[i], in)+suspended)
					}
				}
			}
			if len(out) == 0 && len(nodes) > 0 {
				out = Unsettled(st) // the others may have to take something over
			}
			return out
		},
		Done: func(st *api.Status) string {
			var out []string
			for _, n := range serving(st, nodes) {
				out = append(out, n.Name+" is "+n.State)
			}
			if len(nodes) == 0 && manage != api.ManageUnmanage {
				return "cluster services are stopped: " + console.Join(out)
			}
			return "cluster services are stopped: " + console.Join(out) + "; " + WhereGroupsAre(st)
		},
	}
}

// LeaveGoal is StopGoal, but with MANAGE=move the groups that had to stop must not have failed on their new nodes. The
// next line of a script may reboot the only node that can run them.
func LeaveGoal(before *api.Status, nodes []string, manage string) Goal {
	stop := StopGoal(nodes, manage)
	if manage != api.ManageMove {
		return stop
	}
	var moved []string
	for i := range before.Groups {
		if g := &before.Groups[i]; slices.ContainsFunc(g.OnlineOn(), func(on string) bool { return slices.Contains(nodes, on) }) {
			moved = append(moved, g.Name)
		}
	}
	moved = append(moved, before.StoppedWith(moved...)...)
	stopping := stop.Missing
	stop.Missing = func(st *api.Status) []string {
		out := stopping(st)
		if len(out) > 0 {
			return out
		}
		for _, name := range moved {
			if g := st.Group(name); g != nil && StartedSince(before, g) {
				out = append(out, NotServing(st, g, "")...)
				if len(g.OnlineOn()) == 0 {
					out = append(out, ErrorsOf(st, g)...)
				}
			}
		}
		return out
	}
	return stop
}

// stopped reports whether no part of a group runs on a stopping node. A group that could not be started is in error on
// the last node that tried, but holds nothing there: a node with part of a group is not OFFLINE.
func stopped(n *api.Node, i *api.Instance, manage string) bool {
	down := n.State == api.NodeOffline || n.State == api.NodeDead
	return i.State == api.GroupOffline || i.State == api.GroupError && down || manage == api.ManageUnmanage && i.State == api.GroupUnmanaged
}

// OnlineGoal is reached when each group is ONLINE on the node, or on any node if none is named, and is not in
// transition elsewhere.
func OnlineGoal(groups []string, node string) Goal {
	return Goal{
		Missing: func(st *api.Status) []string {
			var out []string
			for _, name := range groups {
				g := st.Group(name)
				if g == nil {
					out = append(out, GroupIs(st, name, ""))
					continue
				}
				out = append(out, notOnline(st, g, node)...)
			}
			return out
		},
		Done: func(st *api.Status) string {
			var out []string
			for _, name := range groups {
				out = append(out, isOnline(st, st.Group(name)))
			}
			return strings.Join(out, "; ")
		},
	}
}

// MoveGoal is reached when the groups are on the node, and those that had to stop for them run again.
func MoveGoal(before *api.Status, groups []string, node string) Goal {
	moved := OnlineGoal(groups, node)
	others := slices.DeleteFunc(before.StoppedWith(groups...), func(name string) bool {
		g := before.Group(name)
		return g == nil || len(g.OnlineOn()) == 0
	})
	if len(others) == 0 {
		return moved
	}
	again := OnlineGoal(others, "")
	return Goal{
		Missing: func(st *api.Status) []string {
			if lacks := moved.Missing(st); len(lacks) > 0 {
				return lacks
			}
			return again.Missing(st)
		},
		Done: func(st *api.Status) string { return moved.Done(st) + "; " + again.Done(st) },
	}
}

func notOnline(st *api.Status, g *api.Group, node string) []string {
	if on := g.OnlineOn(); node != "" && !slices.Contains(on, node) || len(on) == 0 {
		return []string{coming(st, g, node)}
	}
	var out []string
	for k := range g.Instances {
		switch i := &g.Instances[k]; i.State {
		case api.GroupAcquiring:
			out = append(out, coming(st, g, i.Node))
		case api.GroupReleasing:
			out = append(out, going(st, g, i))
		}
	}
	if g.Route != nil && g.Route.State != api.RouteSet {
		out = append(out, notRouted(st, g))
	}
	return append(out, NotServing(st, g, node)...)
}

// NotOffline lists the instances of the groups that still run, on the node or anywhere.
func NotOffline(st *api.Status, groups []string, node string) []string {
	var out []string
	for _, name := range groups {
		g := st.Group(name)
		if g == nil {
			continue // it was deleted meanwhile
		}
		for k := range g.Instances {
			i := &g.Instances[k]
			if (node == "" || node == i.Node) && i.State != api.GroupOffline {
				out = append(out, going(st, g, i))
			}
		}
	}
	return out
}

// FlagGoal is reached when the groups are suspended, or not, and the cluster has settled.
func FlagGoal(groups []string, suspended bool, word string) Goal {
	return Goal{
		Calm: !suspended,
		Missing: func(st *api.Status) []string {
			var out []string
			for _, name := range groups {
				if g := st.Group(name); g != nil && g.Suspended != suspended {
					out = append(out, "waiting for "+name+" to be "+word)
				} else if g != nil && !suspended {
					out = append(out, NotServing(st, g, "")...)
				}
			}
			if !suspended {
				out = append(out, Unsettled(st)...)
			}
			return out
		},
		Done: func(st *api.Status) string {
			return console.Join(groups) + " is " + word + "; " + GroupsAre(st, groups)
		},
	}
}

// ResumeGoal calls no group ONLINE that had stopped while it was suspended. Its monitors have yet to notice that.
func ResumeGoal(before *api.Status, groups []string) Goal {
	resumed := FlagGoal(groups, false, "resumed")
	stopped := slices.DeleteFunc(slices.Clone(groups), func(name string) bool {
		g := before.Group(name)
		return g == nil || !g.Suspended || !slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.Observed == api.GroupOffline })
	})
	if len(stopped) > 0 {
		resumed.Done = func(*api.Status) string {
			return console.Join(groups) + " is resumed; " + console.Join(stopped) + " had stopped meanwhile. " +
				"To see whether it runs again: clmgr status"
		}
	}
	return resumed
}

// ManagedGoal is reached when the groups are managed, or unmanaged, as requested.
func ManagedGoal(groups []string, managed bool) Goal {
	return Goal{
		Calm: true,
		Missing: func(st *api.Status) []string {
			out := Unsettled(st)
			for _, name := range groups {
				g := st.Group(name)
				if g == nil {
					continue
				}
				if managed {
					out = slices.Concat(out, ErrorsOf(st, g), NotServing(st, g, ""))
				}
				for k := range g.Instances {
					i := &g.Instances[k]
					if managed == (i.State == api.GroupUnmanaged) && (managed || i.State == api.GroupOnline) {
						out = append(out, GroupIs(st, name, i.Node))
					}
				}
			}
			return out
		},
		Done: func(st *api.Status) string { return GroupsAre(st, groups) },
	}
}

// VoteComes is how long a newly formatted volume may take to start voting.
const VoteComes = 30 * time.Second

// VoteMissing waits for the repository's vote if one is expected, that is, when two nodes run.
func VoteMissing(st *api.Status) []string {
	running, q := 0, st.Cluster.Quorum
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if n.State != api.NodeDead && n.State != api.Unknown {
			running++
		}
		if n.Voter && Away(n) && DeadmanGone(st, n.Name) != nil { // it votes, although it renews no lease
			q.Alive++
		}
	}
	if len(st.Nodes) == 2 && running == 2 && (q.Voters < 3 || q.Alive < 3) {
		return []string{fmt.Sprintf("waiting for both nodes and the repository to vote (%d of 3 votes so far)", q.Alive)}
	}
	return nil
}

// OfflineGoal waits until groups are offline on a node, or with "" on all.
func OfflineGoal(groups []string, node string) Goal {
	return Goal{
		Missing: func(st *api.Status) []string { return NotOffline(st, groups, node) },
		Done: func(st *api.Status) string {
			out := console.Join(groups) + " is OFFLINE"
			if node != "" {
				return out + " on " + node
			}
			if slices.ContainsFunc(groups, func(name string) bool { return st.Group(name) != nil && st.Group(name).Copies != nil }) {
				out += "; its copies run as standbys until you stop their nodes' cluster services"
			}
			return out
		},
	}
}

// ClearNodeGoal waits until a node is no longer in quarantine.
func ClearNodeGoal(node string) Goal {
	return Goal{
		Missing: func(st *api.Status) []string {
			if n := st.Node(node); n == nil || n.State == api.NodeQuarantined {
				return []string{NodeIs(st, node)}
			}
			return nil
		},
		Done: func(st *api.Status) string { return NodeIs(st, node) },
	}
}

// ConfirmGoal waits until the cluster has accepted that a node is down and has acted on it.
func ConfirmGoal(node string) Goal {
	return Goal{
		Calm: true,
		Missing: func(st *api.Status) []string {
			out := Unsettled(st)
			if n := st.Node(node); n != nil && n.State != api.NodeDead && n.State != api.NodeJoining && n.State != api.NodeNormal {
				out = append(out, "waiting for the cluster to accept that "+node+" is down: "+NodeIs(st, node))
			}
			return out
		},
		Done: func(st *api.Status) string { return NodeIs(st, node) + "; " + WhereGroupsAre(st) },
	}
}

// Of returns the goal of an operation that has a preview; before is the status at the time of the request.
func Of(r api.Request, before *api.Status) Goal {
	switch r.Op {
	case api.OpStart:
		return StartGoal(r.Nodes, before, r)
	case api.OpStop:
		return LeaveGoal(before, r.Nodes, r.Manage)
	case api.OpOffline:
		return OfflineGoal(r.Groups, r.Node)
	case api.OpMove:
		return MoveGoal(before, r.Groups, r.Node)
	case api.OpConfirmDown:
		return ConfirmGoal(r.Node)
	case api.OpRestart:
		return RestartGoal(before, r.Groups, r.Applications)
	case api.OpSuspend:
		return FlagGoal(r.Groups, true, "suspended")
	case api.OpResume:
		return ResumeGoal(before, r.Groups)
	case api.OpManage:
		return ManagedGoal(r.Groups, true)
	case api.OpClear:
		if len(r.Groups) == 0 {
			return ClearNodeGoal(r.Node)
		}
		return ClearGoal(before, r.Groups)
	}
	return OnlineGoal(r.Groups, r.Node)
}
