// Package adoption takes over groups that already run when cluster services first start, for example under Pacemaker.
//
// Until then such a group is unclaimed (state.Unclaimed), and the nodes leave it alone. Before a start is passed
// to the leader, all nodes of the group say what they have of it (look.go), and one rule decides (decide.go): a node
// keeps the group, its leftovers are stopped, or the start is refused and nothing changes.
//
// Two nodes cannot hold a group by this. The log accepts a node's claim only while the group has never been held, and
// from then on refuses it to all others. The claim makes it UNMANAGED, which only proof of the machine's end frees. It
// comes under the lease as each unmanaged group does: when its node has armed, has a grant, and reports it online.
package adoption

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Worker *resources.Worker
	Node   Node
	Root   fs.FS // the machine's files, in which other cluster managers are found
}

// Node is this node's own rule for its groups. Its methods are called only from the loop.
type Node interface {
	// Guarded reports whether the daemon is connected to a deadman.
	Guarded() bool
	// Forget makes the node probe the group again, and says whether it is to stop what it finds of an unclaimed group.
	// It does nothing, and returns false, while there is work on the group.
	Forget(group string, unwanted bool) bool
	// Stopped reports whether the group was seen stopped, or a stop has failed.
	Stopped(group string) bool
}

// Adoption is the part of the daemon that takes over running groups.
type Adoption struct {
	*member.Member
	needs Needs
}

// Calls between nodes.
const (
	methodLook   = "adoption.look"
	methodSettle = "adoption.settle"
	methodHas    = "adoption.has"
)

const (
	lookLimit   = 20 * time.Second
	settleLimit = 25 * time.Second
	bootLimit   = 3 * time.Second // for the log to learn of a node that has just joined
	pollPause   = 20 * time.Millisecond
)

// New returns an Adoption that answers the other nodes.
func New(own *member.Member, needs Needs) *Adoption {
	a := &Adoption{Member: own, needs: needs}
	member.Serve(own, methodLook, a.look)
	member.Serve(own, methodSettle, a.settle)
	member.Serve(own, methodHas, a.has)
	return a
}

// unclaimed returns, for each group that a start on these nodes (none means all) could start for the first time, the
// nodes on which it may already run.
func unclaimed(view *state.State, starting []string) map[string][]string {
	out := map[string][]string{}
	starts := func(node string) bool { return len(starting) == 0 || slices.Contains(starting, node) }
	for _, name := range view.GroupNames() {
		g := view.Definition.Group(name)
		nodes := slices.DeleteFunc(slices.Clone(g.Nodes), func(node string) bool {
			return !state.Unclaimed(view, name, node) || g.Concurrent() && !starts(node)
		})
		if slices.ContainsFunc(nodes, starts) {
			out[name] = nodes
		}
	}
	return out
}

// Due reports whether a start on these nodes may need Prepare, as far as this node knows.
func (a *Adoption) Due(starting []string) bool {
	view := a.View()
	return view.Definition == nil || len(unclaimed(view, starting)) > 0
}

// Prepare deals with what already runs of unclaimed groups, before cluster services start on these nodes. It returns
// why they must not start, or "". It may be repeated.
func (a *Adoption) Prepare(ctx context.Context, starting []string) (refused string, err error) {
	view := a.View()
	groups := unclaimed(view, starting)
	names := slices.Sorted(maps.Keys(groups))
	nodes := slices.Compact(slices.Sorted(slices.Values(slices.Concat(slices.Collect(maps.Values(groups))...))))
	asked := slices.DeleteFunc(nodes, func(node string) bool { // a node that is away would only delay the start
		n := view.Node(node)
		return !n.Alive() && (n.Incarnation > 0 || n.RaftID == "") && node != a.Name()
	})
	looking, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	answers, _ := member.AskAll[survey](looking, a.Member, asked, methodLook, lookRequest{Index: view.Index, Groups: names})
	orders := map[string]order{}
	var reasons []string
	for _, name := range names {
		p := decide(view.Definition.Group(name), groups[name], answers)
		if p.refused != "" {
			reasons = append(reasons, p.refused)
		}
		for _, node := range groups[name] {
			switch o := orders[node]; {
			case slices.Contains(p.keep, node):
				o.Keep, o.Incarnation = append(o.Keep, name), answers[node].Incarnation
				orders[node] = o
			case slices.Contains(p.clear, node):
				o.Clear = append(o.Clear, name)
				orders[node] = o
			}
		}
	}
	if len(reasons) > 0 {
		return "nothing was started or stopped, because " + strings.Join(reasons, "\nAlso, "), nil
	}
	return "", a.send(ctx, orders)
}

// An order tells a node what becomes of the unclaimed groups that it has.
type order struct {
	Keep        []string `json:"keep,omitempty"`
	Clear       []string `json:"clear,omitempty"`
	Incarnation uint64   `json:"incarnation,omitempty"` // that has seen the groups to keep
}

// send has the nodes carry out their orders, and waits for them.
func (a *Adoption) send(ctx context.Context, orders map[string]order) (err error) {
	ctx, cancel := context.WithTimeout(ctx, settleLimit+time.Second)
	defer cancel()
	results := make(chan error, len(orders))
	for node, o := range orders {
		a.Go(func(context.Context) {
			_, err := member.Ask[struct{}](ctx, a.Member, node, methodSettle, o)
			if err != nil {
				err = api.Errorf(api.CodeUnavailable, "cluster services were not started, because node %s could not deal with what already "+
					"runs there: %s. You can safely run the command again", node, member.PlainCause(err))
			}
			results <- err
		})
	}
	for range orders {
		if e := <-results; e != nil {
			err = e
		}
	}
	return err
}

// settle carries out an order on this node.
func (a *Adoption) settle(ctx context.Context, _ string, o order) (struct{}, error) {
	ctx, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	for _, group := range o.Keep {
		if err := a.keep(ctx, group, o.Incarnation); err != nil {
			return struct{}{}, fmt.Errorf("take over group %s: %w", group, err)
		}
	}
	// What does not stop in time blocks only its own group, as at a boot.
	for _, group := range o.Clear {
		a.await(ctx, func() bool { return a.needs.Node.Forget(group, true) })
	}
	for _, group := range o.Clear {
		a.await(ctx, func() bool { return a.needs.Node.Stopped(group) })
	}
	return struct{}{}, nil
}

// keep claims a group that runs here.
func (a *Adoption) keep(ctx context.Context, group string, incarnation uint64) error {
	res, err := a.Report(ctx, &state.Command{Acquire: &state.Acquire{Group: group, Node: a.Name(), Incarnation: incarnation, Found: true,
		Reason: "it was found running there, and is taken over"}})
	if err != nil {
		return err
	}
	a.Await(ctx, res.Index)
	if res.Refused != "" && !a.View().Instance(group, a.Name()).Held { // each node may start its services at the same time
		return api.Errorf(api.CodeConflict, "%s", res.Refused)
	}
	// The adoption must rest on a new probe, which also counts the applications that this node did not start.
	a.await(ctx, func() bool { return a.needs.Node.Forget(group, false) })
	return nil
}

// await calls f on the loop until it returns true, and reports whether it did before the context ended.
func (a *Adoption) await(ctx context.Context, f func() bool) bool {
	for ctx.Err() == nil {
		if a.onLoop(ctx, f) {
			return true
		}
		select {
		case <-ctx.Done():
		case <-time.After(pollPause):
		}
	}
	return false
}

func (a *Adoption) onLoop(ctx context.Context, f func() bool) bool {
	answer := make(chan bool, 1)
	a.OnLoop(func() { answer <- f() })
	select {
	case ok := <-answer:
		return ok
	case <-ctx.Done():
		return false
	}
}
