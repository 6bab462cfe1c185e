// Package membertest provides small clusters for testing the daemon's parts: several members in one process, with a log
// that applies commands through state.Apply as the real one does, and calls that run the other member's handler.
package membertest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
)

// A Cluster is a log and its members. The first one leads until Lead is called.
type Cluster struct {
	// RoundTrip is what the members measure to each other. It delays no call.
	RoundTrip time.Duration

	t     testing.TB
	Clock *Clock
	// Intercept, if set before the first call, sits between the nodes. It may skip a call or drop its answer.
	Intercept func(from, to, method string, body []byte, call func() ([]byte, error)) ([]byte, error)
	// Volume, if set before the first use, lets a repository vote too.
	Volume bool

	mu      sync.Mutex
	nodes   map[string]*node
	leader  string // "" if there is no leader
	term    uint64
	endTerm context.CancelFunc
	index   uint64
	cut     map[string]bool
	cutAt   map[string]lease.Instant // when that last changed
}

// A node is one member with its dependencies.
type node struct {
	c        *Cluster
	name     string
	machine  *member.Machine
	m        *member.Member
	handlers map[string]peer.Handler // under the cluster's lock
	onLoop   chan func()

	detMu sync.Mutex
	det   *detector.Detector
}

// New creates the members and opens their log. Everything stops when the test ends, before its temporary directories
// are removed.
func New(t testing.TB, names ...string) *Cluster {
	// Clean-ups run in reverse order, and a test's first TempDir registers the removal of all its directories.
	t.TempDir()
	c := &Cluster{t: t, Clock: &Clock{began: time.Now()}, nodes: map[string]*node{}, cut: map[string]bool{}, cutAt: map[string]lease.Instant{}}
	params, err := lease.Profile("")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		n := &node{c: c, name: name, handlers: map[string]peer.Handler{}, onLoop: make(chan func(), 1000)}
		n.det = detector.New(detector.ParamsFor(params), c.Clock.Now())
		n.det.Watch(names, c.Clock.Now())
		n.machine = member.NewMachine(func() { n.m.Changed() }, func(why string) { t.Errorf("node %s: %s", name, why) })
		n.m = member.New(member.Config{Name: name, Logger: slog.New(slog.DiscardHandler), Clock: c.Clock, Machine: n.machine,
			RoundTrip: func(string) time.Duration { return c.RoundTrip },
			BootKey:   func() string { return member.BootKey("boot-"+name, "") },
			Params:    func() lease.Params { return params }, OnLoop: func(f func()) { n.onLoop <- f },
			Detector: func(f func(*detector.Detector)) { n.detMu.Lock(); defer n.detMu.Unlock(); f(n.det) }})
		n.m.Go(func(ctx context.Context) {
			for {
				select {
				case <-ctx.Done():
					return
				case f := <-n.onLoop:
					f()
				}
			}
		})
		c.nodes[name] = n
		t.Cleanup(func() { n.m.Close(context.Canceled) })
	}
	for _, n := range c.nodes {
		n.m.Open(n, n)
	}
	c.Lead(names[0])
	return c
}

// Loop runs f on a member's loop and waits for it, so that the test does not race with the loop for its state.
func (c *Cluster) Loop(name string, f func()) {
	done := make(chan struct{})
	c.nodes[name].m.OnLoop(func() {
		defer close(done)
		f()
	})
	<-done
}

// Member returns a node's member.
func (c *Cluster) Member(name string) *member.Member { return c.nodes[name].m }

// Lead ends the current term and starts one for the node. An empty name leaves the cluster without a leader.
func (c *Cluster) Lead(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.endTerm != nil {
		c.endTerm()
	}
	c.leader = name
	c.term++
	if n := c.nodes[name]; n != nil {
		ctx, end := context.WithCancel(n.m.Context())
		c.endTerm = end
		term := member.NewTerm(ctx, c.term, n)
		term.Grants.Committed(c.Clock.Now())
		n.m.SetTerm(term)
	}
}

// Cut takes a node off the network, or brings it back. It still applies the log.
func (c *Cluster) Cut(name string, off bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut[name] = off
	c.cutAt[name] = c.Clock.Now()
}

// Commit appends a command to the log, whichever node is the leader. A refusal fails the test.
func (c *Cluster) Commit(command *state.Command) state.Result {
	c.t.Helper()
	if command.At.IsZero() {
		command.At = time.Now().UTC()
	}
	b, err := command.Encode()
	if err != nil {
		c.t.Fatal(err)
	}
	r := c.apply(b).Value.(state.Result)
	if r.Refused != "" {
		c.t.Fatalf("%s was refused: %s", command.Kind(), r.Refused)
	}
	return r
}

// Definition returns the smallest definition with these nodes: one network and no groups.
func Definition(nodes ...string) *cluster.Definition {
	d := &cluster.Definition{Name: "c", Networks: []cluster.Network{{Name: "net1"}}}
	for i, name := range nodes {
		d.Nodes = append(d.Nodes, cluster.Node{Name: name, Addresses: map[string]string{"net1": fmt.Sprintf("192.0.2.%d", i+1)}})
	}
	return d
}

// Show makes s the state that all members see, without the log.
func (c *Cluster) Show(s *state.State) {
	for _, n := range c.nodes {
		n.machine.Show(s)
	}
}

// Found creates the cluster with this definition: all its nodes are members and have booted.
func (c *Cluster) Found(d *cluster.Definition) {
	c.t.Helper()
	c.Commit(&state.Command{Create: &state.Create{ClusterID: "00000000-0000-0000-0000-000000000001", Definition: d}})
	for i := range d.Nodes {
		name := d.Nodes[i].Name
		c.Commit(&state.Command{SetMember: &state.SetMember{Node: name, RaftID: name + "-1"}})
		c.Commit(&state.Command{NodeBoot: &state.NodeBoot{Node: name, BootID: "boot-" + name, AllStopped: true, Format: state.Format}})
	}
}

// apply appends an entry and applies it on all members, in order.
func (c *Cluster) apply(data []byte) consensus.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index++
	r := consensus.Result{Index: c.index, Term: c.term}
	for name, n := range c.nodes {
		if v := n.machine.Apply(c.index, c.term, data); r.Value == nil || name == c.leader {
			r.Value = v
		}
	}
	return r
}

// Propose implements member.Log.
func (n *node) Propose(_ context.Context, data []byte) (consensus.Result, error) {
	if leader, _ := n.Leader(); leader != n.name+"-1" {
		return consensus.Result{}, consensus.ErrNotLeader
	}
	return n.c.apply(data), nil
}

// Leader implements member.Log.
func (n *node) Leader() (server string, term uint64) {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	if n.c.leader == "" {
		return "", n.c.term
	}
	return n.c.leader + "-1", n.c.term
}

// LastContact implements member.Log: a leader is heard until it, or this node, is cut off.
func (n *node) LastContact() (ago time.Duration, ok bool) {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	for _, name := range []string{n.name, n.c.leader} {
		if n.c.cut[name] {
			ago = max(ago, n.c.Clock.Now().Sub(n.c.cutAt[name]))
		}
	}
	return ago, n.c.leader != "" && n.c.leader != n.name
}

// Configuration implements member.Log: all nodes vote.
func (n *node) Configuration() []consensus.Server {
	var out []consensus.Server
	for _, name := range slices.Sorted(maps.Keys(n.c.nodes)) {
		out = append(out, consensus.Server{ID: name + "-1", Voter: true})
	}
	if n.c.Volume {
		out = append(out, consensus.Server{ID: member.RepositoryPrefix + "00000000-0000-0000-0000-000000000002", Voter: true})
	}
	return out
}

// Confirm implements member.Lead. The current leader is always confirmed.
func (n *node) Confirm(ctx context.Context) (consensus.Confirmed, error) {
	if leader, _ := n.Leader(); leader != n.name+"-1" {
		return consensus.Confirmed{}, consensus.ErrNotLeader
	}
	return consensus.Confirmed{}, ctx.Err()
}

// Handle implements member.Links.
func (n *node) Handle(method string, h peer.Handler) {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.handlers[method] = h
}

// HandleInline implements member.Links.
func (n *node) HandleInline(method string, h peer.Handler) { n.Handle(method, h) }

// Call implements member.Links.
func (n *node) Call(ctx context.Context, to, method string, body []byte) ([]byte, error) {
	call := func() ([]byte, error) { return n.call(ctx, to, method, body) }
	if n.c.Intercept != nil {
		return n.c.Intercept(n.name, to, method, body, call)
	}
	return call()
}

func (n *node) call(ctx context.Context, to, method string, body []byte) ([]byte, error) {
	n.c.mu.Lock()
	off := n.c.cut[to] || n.c.cut[n.name]
	var h peer.Handler
	if other := n.c.nodes[to]; other != nil {
		h = other.handlers[method]
	}
	n.c.mu.Unlock()
	switch {
	case off || n.c.nodes[to] == nil:
		return nil, fmt.Errorf("call %s of node %s: %w", method, to, peer.ErrUnreachable)
	case h == nil:
		return nil, fmt.Errorf("call %s of node %s: %w", method, to, peer.ErrUnknownMethod)
	}
	answer, err := h(ctx, n.name, body)
	if err != nil {
		return nil, &peer.RemoteError{Node: to, Method: method, Text: err.Error(), Cause: problem.CodeOf(err)}
	}
	return answer, nil
}

// A Clock follows the test's time, which testing/synctest can fake, and can be set forward.
type Clock struct {
	began   time.Time
	skipped atomic.Int64
}

// Now implements lease.Clock.
func (c *Clock) Now() lease.Instant {
	return lease.Instant(time.Since(c.began) + time.Duration(c.skipped.Load()) + time.Hour)
}

// Skip sets the clock forward.
func (c *Clock) Skip(d time.Duration) { c.skipped.Add(int64(d)) }
