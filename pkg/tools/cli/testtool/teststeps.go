package testtool

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// The implementations of the tests of a plan.

func (r *testRun) nodeUp(ctx context.Context, args []string) (string, error) {
	nodes := args
	if args[0] == allWord {
		nodes = servingNames(r.before)
	}
	// A node that was reset may not be back yet.
	_, err := r.await(ctx, "start "+console.Join(nodes), api.Reply{}, goal.Goal{Missing: func(st *api.Status) []string {
		var out []string
		for _, n := range goal.Chosen(st, nodes) {
			if goal.Away(n) {
				out = append(out, goal.NodeIs(st, n.Name)+"; waiting for it to come back")
			}
		}
		return out
	}, Failed: goal.NeverHopeless})
	if err != nil {
		return "", err
	}
	q := api.Request{Op: api.OpStart, Manage: api.ManageAuto, Nodes: nodes}
	g := goal.StartGoal(nodes, r.before, q)
	s, err := r.do(ctx, "start "+console.Join(nodes), q, g)
	if err == nil {
		for _, n := range nodes {
			delete(r.forced, n)
		}
		s = "up: " + console.Join(nodes)
	}
	return s, err
}

func (r *testRun) nodeGraceful(ctx context.Context, a []string) (string, error) {
	return r.nodeDown(ctx, a[0], api.ManageOffline)
}

func (r *testRun) nodeTakeover(ctx context.Context, a []string) (string, error) {
	return r.nodeDown(ctx, a[0], api.ManageMove)
}

func (r *testRun) nodeForced(ctx context.Context, a []string) (string, error) {
	return r.nodeDown(ctx, a[0], api.ManageUnmanage)
}

func (r *testRun) nodeCrash(ctx context.Context, a []string) (string, error) {
	took, err := r.reset(ctx, a[0], true)
	return fmt.Sprintf("%s was down after %.1f s", a[0], took.Seconds()), err
}

func (r *testRun) nodeDown(ctx context.Context, node, manage string) (string, error) {
	st, err := r.s.Client.Status(ctx)
	if err != nil {
		return "", err
	}
	switch manage {
	case api.ManageMove:
		if err := mayTakeAway(&st, node); err != nil {
			return "", err
		}
	case api.ManageUnmanage:
		r.forced[node] = true
	case api.ManageOffline:
		r.stopsWith(&st, node)
	}
	_, err = r.do(ctx, "stop "+node, api.Request{Op: api.OpStop, Manage: manage, Nodes: []string{node}}, goal.StopGoal([]string{node}, manage))
	return node + " is down", err
}

// stopsWith records the groups that are expected offline once a node is stopped with its groups: its own, and those
// that depend on them.
func (r *testRun) stopsWith(st *api.Status, node string) {
	for i := range st.Groups {
		if g := &st.Groups[i]; slices.Equal(g.OnlineOn(), []string{node}) {
			r.wanted[g.Name] = false
		}
	}
	for range r.d.Dependencies {
		for _, x := range r.d.Dependencies {
			if x.Parent != "" && !r.wanted[x.Parent] {
				r.wanted[x.Child] = false
			}
		}
	}
}

// where returns the target node for a group.
func (r *testRun) where(ctx context.Context, group, word string) (string, error) {
	st, err := r.s.Client.Status(ctx)
	if err != nil {
		return "", err
	}
	g := st.Group(group)
	switch {
	case g == nil:
		return "", exit.Fail(exit.Failed, "group %s does not exist any more", group)
	case word == restoreWord:
		if on := r.before.Group(group).OnlineOn(); len(on) > 0 {
			return on[0], nil
		}
		return "", exit.Fail(exit.Failed, "%s did not run before the test", group)
	case word != anyWord:
		return word, nil
	}
	node, failures := standbyOf(&st, g)
	if node == "" {
		return "", exit.Fail(exit.Failed, "there is no other node for %s", strings.Join(append([]string{group}, failures...), "; "))
	}
	return node, nil
}

func (r *testRun) moveGroup(ctx context.Context, a []string) (string, error) {
	node, err := r.where(ctx, a[0], a[1])
	if err != nil {
		return "", err
	}
	_, err = r.do(ctx, "move "+a[0], api.Request{Op: api.OpMove, Groups: a[:1], Node: node}, goal.OnlineGoal(a[:1], node))
	return "", err
}

func (r *testRun) startGroup(ctx context.Context, a []string) (string, error) {
	node := ""
	if a[1] != anyWord {
		var err error
		if node, err = r.where(ctx, a[0], a[1]); err != nil {
			return "", err
		}
	}
	_, err := r.do(ctx, "start "+a[0], api.Request{Op: api.OpOnline, Groups: a[:1], Node: node}, goal.OnlineGoal(a[:1], node))
	return "", err
}

func (r *testRun) stopGroup(ctx context.Context, a []string) (string, error) {
	node := a[1]
	if node == anyWord || node == allWord {
		node = ""
	}
	st, err := r.s.Client.Status(ctx)
	if err != nil {
		return "", err
	}
	if g := st.Group(a[0]); g == nil || len(g.OnlineOn()) == 0 || node != "" && !slices.Contains(g.OnlineOn(), node) {
		return "", exit.Fail(exit.Failed, "there is nothing to stop: %s", goal.GroupIs(&st, a[0], node))
	}
	was := r.wanted[a[0]]
	r.wanted[a[0]] = false
	_, err = r.do(ctx, "stop "+a[0], api.Request{Op: api.OpOffline, Groups: a[:1], Node: node},
		goal.Goal{Missing: func(st *api.Status) []string { return goal.NotOffline(st, a[:1], node) }})
	if err != nil {
		r.wanted[a[0]] = was
	}
	return "", err
}

// killDaemon passes if no group is affected.
func (r *testRun) killDaemon(ctx context.Context, a []string) (string, error) {
	before, err := r.deadman(ctx, a[0])
	if err != nil {
		return "", err
	}
	st, err := r.s.Client.Status(ctx)
	if err != nil {
		return "", err
	}
	if _, err := r.ask(ctx, a, &api.NodeTest{Action: api.TestKillDaemon}); err != nil {
		return "", err
	}
	for {
		now, err := r.deadman(ctx, a[0])
		if err == nil && now.Daemon != before.Daemon {
			break
		}
		if session.Pause(ctx, 300*time.Millisecond) != nil {
			return "", exit.Fail(exit.Failed, "the daemon of %s did not come back; check that the service manager restarts it", a[0])
		}
	}
	after, err := r.settle(ctx, "kill the daemon of "+a[0])
	if err != nil {
		return "", err
	}
	for i := range st.Groups {
		g := &st.Groups[i]
		if now := after.Group(g.Name); now == nil || now.Generation != g.Generation || !slices.Equal(now.OnlineOn(), g.OnlineOn()) {
			return "", exit.Fail(exit.Failed, "%s was affected: %s", g.Name, goal.GroupIs(&after, g.Name, ""))
		}
	}
	return "the daemon is back, and no group was affected", nil
}

// killApplication passes when the application's monitor has noticed, and it runs again.
func (r *testRun) killApplication(ctx context.Context, a []string) (string, error) {
	st, err := r.s.Client.Status(ctx)
	if err != nil {
		return "", err
	}
	group, node := "", a[0]
	for i := range r.d.ResourceGroups {
		if slices.Contains(r.d.ResourceGroups[i].Applications, a[1]) {
			group = r.d.ResourceGroups[i].Name
		}
	}
	g := st.Group(group)
	if g == nil || len(g.OnlineOn()) == 0 {
		return "", exit.Fail(exit.Failed, "the application %s is not online", a[1])
	}
	if node == anyWord {
		node = g.OnlineOn()[0]
	}
	seen, err := r.s.Client.Events(ctx, 0, 1)
	if err != nil {
		return "", err
	}
	if _, err := r.ask(ctx, []string{node}, &api.NodeTest{Action: api.TestKillApplication, Object: a[1]}); err != nil {
		return "", err
	}
	for since, restarted := seen.Next, false; ; {
		if news, err := r.s.Client.Events(ctx, since, 100); err == nil {
			since = news.Next
			restarted = restarted || slices.ContainsFunc(news.Events, func(e api.Event) bool {
				return e.Kind == "server_restart_complete" && e.Group == group && e.Node == node
			})
		}
		failed := func(x api.Application) bool { return x.Name == a[1] && x.Node == node && x.State == api.AppFailed }
		switch now, err := r.s.Client.Status(ctx); {
		case err != nil || now.Group(group) == nil:
		case restarted && !slices.ContainsFunc(now.Group(group).Applications, failed):
			return a[1] + " was restarted where it was", nil
		case now.Group(group).Generation != g.Generation:
			return group + " was started again", nil
		}
		if session.Pause(ctx, 300*time.Millisecond) != nil {
			return "", exit.Fail(exit.Failed, "%s was killed on %s, but was neither restarted nor moved within %s; check its monitor", a[1], node, r.limit)
		}
	}
}

func (r *testRun) networkDown(ctx context.Context, a []string) (string, error) {
	if _, err := r.ask(ctx, a[:1], &api.NodeTest{Action: api.TestNetworkDown, Object: a[1], Seconds: int((r.limit + guardMargin) / time.Second)}); err != nil {
		return "", err
	}
	r.down[a[0]+" "+a[1]] = a[0]
	return r.network(ctx, a, api.Down)
}

func (r *testRun) networkUp(ctx context.Context, a []string) (string, error) {
	if _, err := r.ask(ctx, a[:1], &api.NodeTest{Action: api.TestNetworkUp, Object: a[1]}); err != nil {
		return "", err
	}
	delete(r.down, a[0]+" "+a[1])
	return r.network(ctx, a, api.Up)
}

// network waits until the cluster reports the given state for a node on a network.
func (r *testRun) network(ctx context.Context, a []string, state string) (string, error) {
	_, err := r.await(ctx, "network "+a[1], api.Reply{}, goal.Goal{Missing: func(st *api.Status) []string {
		if n := st.Node(a[0]); n != nil && slices.ContainsFunc(n.Networks, func(w api.NodeNetwork) bool { return w.Name == a[1] && w.State == state }) {
			return nil
		}
		return []string{a[1] + " to be " + state + " on " + a[0]}
	}, Failed: goal.NeverHopeless})
	return a[1] + " is " + state + " on " + a[0], err
}

func (r *testRun) wait(ctx context.Context, a []string) (string, error) {
	n, _ := strconv.Atoi(a[0]) // the plan was checked
	if err := session.Pause(ctx, time.Duration(n)*time.Second); err != nil {
		return "", exit.Fail(exit.Failed, "WAIT is longer than the limit of one test, %s", r.limit)
	}
	return "", nil
}

// deadman asks a node for a report on its deadman.
func (r *testRun) deadman(ctx context.Context, node string) (*api.DeadmanReport, error) {
	op, err := r.ask(ctx, []string{node}, &api.NodeTest{Action: api.TestLook})
	if err != nil {
		return nil, err
	}
	out := &api.DeadmanReport{}
	if err := json.Unmarshal(op.Nodes[0].Output, out); err != nil {
		return nil, exit.Fail(exit.Failed, "could not read what %s reports about its deadman: %w", node, err)
	}
	return out, nil
}
