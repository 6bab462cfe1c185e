//go:build linux

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// status queries one node's daemon through its own socket.
func (w *world) status(node string) (*api.Status, error) {
	c := w.clients[node]
	if c == nil {
		c = client.New(w.NodePath(node, "run", "clstrmgrd.sock"))
		w.clients[node] = c
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	st, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	return &st, nil
}

// up lists the running nodes.
func (w *world) up() []string {
	st, err := w.Status(w.ctx())
	check(w.t, err)
	var out []string
	for _, n := range st.Nodes {
		if n.State == lab.StateUp {
			out = append(out, n.Name)
		}
	}
	return out
}

// view returns the newest status from any node whose knowledge is not stale, or nil if there is none.
func (w *world) view() *api.Status {
	var best *api.Status
	for _, n := range w.up() {
		st, err := w.status(n)
		if err != nil || st.Cluster.Stale() || st.Cluster.Leader == "" || len(st.Nodes) == 0 {
			continue
		}
		if best == nil || st.Cluster.AppliedIndex > best.Cluster.AppliedIndex || st.Cluster.AppliedIndex == best.Cluster.AppliedIndex &&
			st.Cluster.LocalNode == st.Cluster.Leader {
			best = st
		}
	}
	return best
}

// seen waits for a view, because there may briefly be none between two leaders.
func (w *world) seen() *api.Status {
	w.t.Helper()
	var st *api.Status
	w.await("a node knows a leader", func() string {
		if st = w.view(); st == nil {
			return "none does"
		}
		return ""
	})
	return st
}

// await polls until missing returns "". Until then, missing describes what is still wrong.
func (w *world) await(what string, missing func() string) {
	w.t.Helper()
	if lacks := w.waitFor(patience, missing); lacks != "" {
		w.t.Fatalf("wait until %s: after %v: %s", what, patience, lacks)
	}
}

func (w *world) waitFor(limit time.Duration, missing func() string) string {
	end := time.Now().Add(limit)
	for {
		lacks := missing()
		if lacks == "" || time.Now().After(end) {
			return lacks
		}
		time.Sleep(25 * time.Millisecond)
	}
}

// online waits until the group is online somewhere and nothing more is planned, and returns where.
func (w *world) online(name string) (node string) {
	w.t.Helper()
	w.await(name+" is online and the cluster is settled", func() string {
		st := w.view()
		switch {
		case st == nil:
			return "no node knows a leader"
		case st.Cluster.State != api.ClusterStable:
			return "the cluster is " + st.Cluster.State + ": " + groupStates(st)
		}
		g := st.Group(name)
		if g == nil || len(g.OnlineOn()) != 1 {
			return groupStates(st)
		}
		node = g.OnlineOn()[0]
		return ""
	})
	return node
}

// onlineOn waits until the group is online on that node and the cluster is settled.
func (w *world) onlineOn(name, node string) {
	w.t.Helper()
	w.await(name+" is online on "+node, func() string {
		st := w.view()
		if st == nil {
			return "no node knows a leader"
		}
		if g := st.Group(name); g == nil || !slices.Equal(g.OnlineOn(), []string{node}) {
			return groupStates(st)
		}
		return ""
	})
}

func groupStates(st *api.Status) string {
	var out []string
	for _, g := range st.Groups {
		for _, i := range g.Instances {
			out = append(out, fmt.Sprintf("%s on %s: %s %s", g.Name, i.Node, i.Text(), i.Reason))
		}
	}
	return strings.Join(out, "; ")
}

// nodesAre waits until the nodes have this state (all nodes when none is named) and the cluster has quorum.
func (w *world) nodesAre(state string, nodes ...string) *api.Status {
	w.t.Helper()
	if len(nodes) == 0 {
		nodes = w.nodes
	}
	var st *api.Status
	w.await(strings.Join(nodes, " ")+" "+state, func() string {
		if st = w.view(); st == nil {
			return "no node knows a leader"
		}
		var not []string
		for _, n := range nodes {
			if s := st.Node(n); s == nil {
				not = append(not, n+" is not known")
			} else if s.State != state {
				not = append(not, fmt.Sprintf("%s is %s (%s)", n, s.State, s.Reason))
			} else if state == api.NodeNormal && w.awaitsLog(s) {
				not = append(not, n+" has not got the log yet")
			}
		}
		return strings.Join(not, "; ")
	})
	return st
}

// awaitsLog reports whether a node that has booted again does not know so itself. The leader learns of a boot a moment
// before the node gets the log, and the node refuses commands until then.
func (w *world) awaitsLog(n *api.Node) bool {
	if n.Incarnation <= 1 {
		return false
	}
	own, err := w.status(n.Name)
	return err == nil && (own.Node(n.Name) == nil || own.Node(n.Name).Incarnation < n.Incarnation)
}

// whole waits until all nodes participate and there are three voters, so that the next fault can be survived. A node
// that was reset too often is quarantined by design, so whole clears it as an operator would.
func (w *world) whole() {
	w.t.Helper()
	w.await("all nodes take part", func() string {
		st := w.view()
		if st == nil {
			return "no node knows a leader"
		}
		var not []string
		for i := range st.Nodes {
			n := &st.Nodes[i]
			switch n.State {
			case api.NodeNormal:
				if w.awaitsLog(n) {
					not = append(not, n.Name+" has not got the log yet")
				}
			case api.NodeQuarantined:
				w.run(st.Cluster.LocalNode, "clmgr", "clear", "node", n.Name)
				fallthrough
			default:
				not = append(not, fmt.Sprintf("%s is %s (%s)", n.Name, n.State, n.Reason))
			}
			if len(w.nodes) == 2 && !n.Voter { // the other node and the repository are two voters, too
				not = append(not, n.Name+" has no vote")
			}
		}
		if q := st.Cluster.Quorum; q.Voters < min(3, len(w.nodes)) || q.Alive < q.Voters {
			not = append(not, fmt.Sprintf("%d voters, %d alive", q.Voters, q.Alive))
		}
		if len(not) == 0 {
			not = w.unheard(st.Cluster.LocalNode)
		}
		return strings.Join(not, "; ")
	})
}

// killDaemons kills the daemons of the nodes, and waits until their successors can take commands. Waiting with whole is
// not enough: the cluster does not notice so short an absence, and goes on showing the nodes as normal.
func (w *world) killDaemons(nodes ...string) {
	w.t.Helper()
	killed := map[string]string{}
	for _, n := range nodes {
		killed[n] = w.instance(n)
		check(w.t, w.Kill(w.ctx(), n, "agent"))
	}
	w.await("the killed daemons are back", func() string {
		for _, n := range nodes {
			switch st, err := w.status(n); {
			case err != nil || st.Instance == killed[n]:
				return n + " has no new daemon"
			case st.Cluster.Stale() || st.Cluster.Leader == "":
				return n + " knows no leader"
			}
		}
		return ""
	})
}

// unheard returns the nodes whose current boot is not yet in the asked node's log. A crash that was never reported as a
// loss leaves no other trace.
func (w *world) unheard(asked string) (not []string) {
	raw, err := w.clients[asked].State(w.ctx())
	if err != nil {
		return []string{err.Error()}
	}
	s, err := state.Decode(raw.Encoded)
	check(w.t, err)
	st, err := w.Status(w.ctx())
	check(w.t, err)
	for _, n := range st.Nodes {
		if known := s.Nodes[n.Name]; n.State == lab.StateUp && known != nil && known.BootID != w.ownBootID(n) {
			not = append(not, n.Name+" has booted again and is not known yet")
		}
	}
	return not
}

// place moves the group to the node if necessary, and waits until the client gets answers from there.
func (w *world) place(node string) {
	w.t.Helper()
	if w.online(group) != node {
		w.clmgr(node, "move", "resource_group", group, "NODE="+node)
	}
	w.onlineOn(group, node)
	if w.probe != nil {
		w.answersFrom(node)
	}
}

// servedOn returns the nodes where the group is online. It returns none if a newly started daemon does not know the
// group yet.
func servedOn(st *api.Status) []string {
	if g := st.Group(group); g != nil {
		return g.OnlineOn()
	}
	return nil
}

// elsewhere waits until the group is online on a node other than the given one, and returns that node.
func (w *world) elsewhere(not string) (node string) {
	w.t.Helper()
	w.await(group+" is online on another node than "+not, func() string {
		st := w.view()
		if st == nil {
			return "no node knows a leader"
		}
		on := servedOn(st)
		if len(on) != 1 || on[0] == not {
			return groupStates(st)
		}
		node = on[0]
		return ""
	})
	return node
}

// leader returns the leading node.
func (w *world) leader() string {
	w.t.Helper()
	return w.seen().Cluster.Leader
}

// other returns a node other than the given ones.
func (w *world) other(not ...string) string {
	for _, n := range w.nodes {
		if !slices.Contains(not, n) {
			return n
		}
	}
	w.t.Fatalf("no node beside %v", not)
	return ""
}

// appPID returns the application's process ID on a node, or 0 if there is none.
func (w *world) appPID(node string) string {
	w.t.Helper()
	return strings.TrimSpace(w.run(node, "cat", "/run/app.pid").Stdout)
}
