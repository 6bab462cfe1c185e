package drbd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	fake "github.com/holdfast-ha/holdfast/test/fake/drbd"
)

// A rig runs two executors on the stand-in for DRBD, in fake time. It plays the daemons, with the log's real rules. It fails
// the test if a write is confirmed while a current copy lacks it.
type rig struct {
	t    *testing.T
	pair *fake.Pair
	a, b *node
	nine bool

	mu    sync.Mutex
	set   *copies.Set
	facts copies.Facts
	// stalled means that the log commits nothing. diskFails allows for the moment before a failed disk is recorded.
	stalled, diskFails, handsOff bool
	changed                      chan struct{}
	// oldRelease means that invitations have only the secret.
	oldRelease bool
}

type node struct {
	*fake.Machine
	*rig
	x    *Mirrors
	r    executor.Resource
	dead bool
	// end ends Follow or Lead.
	end    func()
	report copies.Standby
}

// play tells a story with each version of DRBD.
func play(t *testing.T, story func(g *rig, a, b *node)) {
	t.Parallel()
	t.Run("8.4", func(t *testing.T) { playOn(t, false, story) })
	t.Run("9", func(t *testing.T) { playOn(t, true, story) })
}

func playOn(t *testing.T, nine bool, story func(g *rig, a, b *node)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &rig{t: t, pair: fake.NewPair(t, "a", "b"), changed: make(chan struct{}), nine: nine}
		if nine {
			g.pair.UseNine()
		}
		g.facts = copies.Facts{Group: &cluster.ResourceGroup{Name: "rg", Nodes: []string{"a", "b"}},
			Resource: &cluster.Replicated{Class: "mirrored_disk", Name: "shop"}}
		g.a, g.b = g.newNode(0, "10.0.0.1", "10.0.0.2"), g.newNode(1, "10.0.0.2", "10.0.0.1")
		g.pair.OnConfirm = func(write int, lacking []*fake.Machine) {
			g.mu.Lock()
			defer g.mu.Unlock()
			for _, m := range lacking {
				if g.set.IsCurrent(m.Name) && !g.diskFails {
					t.Errorf("write %d is confirmed, but the current copy on %s lacks it", write, m.Name)
				}
			}
		}
		defer func() { g.a.end(); g.b.end() }()
		story(g, g.a, g.b)
	})
}

// playMirrored begins with a as the primary, and both copies current.
func playMirrored(t *testing.T, story func(g *rig, a, b *node)) {
	play(t, func(g *rig, a, b *node) {
		g.mirror()
		story(g, a, b)
	})
}

func (g *rig) mirror() {
	g.format()
	g.a.follow()
	g.b.follow()
	g.a.mustAcquire()
	g.awaitCurrent("a", "b")
	g.a.Commands()
	g.b.Commands()
}

// byVersion chooses between the words of DRBD 8.4 and 9.
func (g *rig) byVersion(eight, nine string) string {
	if g.nine {
		return nine
	}
	return eight
}

// disconnectB ends the connection by hand.
func (g *rig) disconnectB(option string) {
	g.t.Helper()
	if out, exit := g.b.Type("drbdsetup disconnect " + g.byVersion("ipv4:10.0.0.2:7788 ipv4:10.0.0.1:7788", "holdfast-shop 0") + option); exit != 0 {
		g.t.Fatal(out)
	}
}

func (g *rig) newNode(i int, address, peerAddress string) *node {
	n := &node{Machine: g.pair.Machines[i], rig: g, end: func() {}}
	n.r = executor.Resource{Kind: executor.KindMirroredDisk, Name: "shop", Group: "rg", Mirror: &executor.Mirror{Node: n.Name, Address: address,
		Peer: g.pair.Machines[1-i].Name, PeerAddress: peerAddress, Name: "shop", Disk: n.Disk, Network: "link"}}
	n.newDaemon()
	return n
}

func (n *node) newDaemon() {
	n.end()
	x := New(Options{Runner: n.Machine, System: n.Machine, Cluster: n, Root: n.Root})
	n.edit(func() { n.x = x })
}

func (n *node) other() *node { return map[*node]*node{n.a: n.b, n.b: n.a}[n] }

func (g *rig) edit(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
	close(g.changed)
	g.changed = make(chan struct{})
}

func (g *rig) apply(c copies.Command) (err error) {
	g.edit(func() {
		if o := g.set.Apply(&c, g.facts); o.Refused != "" {
			err = errors.New(o.Refused)
		} else {
			g.set = o.Set
		}
	})
	return err
}

func (g *rig) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// commit applies a node's command once the log works.
func (n *node) commit(ctx context.Context, c copies.Command) error {
	for {
		n.mu.Lock()
		stalled := n.stalled
		c.From = copies.Sender{Node: n.Name, Generation: n.facts.Holder.Generation}
		n.mu.Unlock()
		if !stalled {
			return n.apply(c)
		}
		if err := sleep.For(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}

func (n *node) View(string) replica.View {
	n.mu.Lock()
	defer n.mu.Unlock()
	v := replica.View{Self: n.Name, Nodes: n.facts.Group.Nodes, Alive: []string{n.Name}, Holder: n.facts.Holder.Node,
		Generation: n.facts.Holder.Generation, Online: n.facts.Online, HandsOff: n.handsOff, Copies: n.set, Changed: n.changed}
	if !n.other().dead {
		v.Alive = v.Nodes
	}
	return v
}

func (n *node) Stale(ctx context.Context, _, node, why string) (func(), error) {
	return func() {}, n.commit(ctx, copies.Command{Stale: &copies.Stale{Node: node, Sentence: why}})
}

func (n *node) Overwrite(ctx context.Context, _ string, empty bool) (string, error) {
	return n.other().Name, n.commit(ctx, copies.Command{Overwrite: &copies.Overwrite{Empty: empty}})
}

func (n *node) Keep(ctx context.Context, _, why string) error {
	return n.commit(ctx, copies.Command{Keep: &copies.Keep{Sentence: why}})
}

func (n *node) Attribute(_, node, name string) (string, bool) {
	set := n.View("").Copies
	if set == nil {
		return "", false
	}
	v, ok := set.Attributes[node][name]
	return v.Text, ok
}

// SetAttribute loses the write while the log stalls, as if the node crashed before it could be committed.
func (n *node) SetAttribute(_, node, name string, v *copies.Value) error {
	n.mu.Lock()
	stalled := n.stalled
	n.mu.Unlock()
	if text, ok := n.Attribute("", node, name); stalled || v == nil && !ok || v != nil && v.Text == text {
		return nil
	}
	return n.apply(copies.Command{From: copies.Sender{Node: n.Name}, Attribute: &copies.Attribute{Node: node, Name: name, Value: v}})
}

func (n *node) Tell(ctx context.Context, _ string, nodes []string, notice replica.Notice) []string {
	n.mu.Lock()
	x, r := n.other().x, n.other().r
	if n.oldRelease {
		delete(notice.Lists, numbersList)
	}
	n.mu.Unlock()
	if x.Hear(ctx, r, notice) != nil {
		return nil
	}
	return nodes
}

// run replaces the node's Follow or Lead.
func (n *node) run(work ...func(context.Context)) {
	n.end()
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	for _, f := range work {
		all.Go(func() { f(ctx) })
	}
	n.end = func() { cancel(); all.Wait() }
	synctest.Wait()
}

func (n *node) follow() {
	n.run(func(ctx context.Context) {
		n.x.Follow(ctx, n.r, func(s copies.Standby) { n.edit(func() { n.report = s }) })
	}, func(ctx context.Context) {
		for sleep.For(ctx, 100*time.Millisecond) == nil {
			if set, s := n.View("").Copies, n.standby(); set != nil && s.State != "" && set.Standbys[n.Name] != s {
				_ = n.commit(ctx, copies.Command{Standby: &s})
			}
		}
	})
}

func (n *node) standby() copies.Standby {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.report
}

func (n *node) lead() {
	n.run(func(ctx context.Context) { n.x.Lead(ctx, n.r) }, func(ctx context.Context) {
		for peer := n.other().Name; sleep.For(ctx, time.Second) == nil; {
			if set := n.View("").Copies; !set.IsCurrent(peer) && n.x.Peer(ctx, n.r, peer).Current {
				_ = n.commit(ctx, copies.Command{Current: &copies.Current{Node: peer, Version: set.Version}})
			}
		}
	})
}

func (n *node) acquire() executor.Result {
	n.end()
	n.edit(func() {
		n.facts.Holder, n.facts.Held = copies.Sender{Node: n.Name, Generation: n.facts.Holder.Generation + 1}, []string{n.Name}
		n.facts.Online = false
	})
	n.lead()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	res := n.x.Start(ctx, n.r)
	n.edit(func() {
		if n.facts.Online = res.Err == nil; n.facts.Online {
			set := *n.set
			set.Chosen, n.set = "", &set
		}
	})
	return res
}

func (n *node) mustAcquire() { n.t.Helper(); n.must(n.acquire().Err) }

// free notes that the node no longer holds the group.
func (n *node) free() {
	n.edit(func() {
		if n.facts.Holder.Node == n.Name {
			n.facts.Holder.Node, n.facts.Held, n.facts.Online = "", nil, false
		}
	})
}

func (n *node) release() {
	n.t.Helper()
	n.must(n.x.Stop(context.Background(), n.r).Err)
	n.free()
	n.follow()
}

func (n *node) crash() {
	n.end()
	n.Crash()
	n.edit(func() { n.dead, n.report = true, copies.Standby{} })
	n.free()
}

func (n *node) boot() {
	n.Boot()
	n.edit(func() { n.dead = false })
	n.newDaemon()
	n.follow()
}

func (n *node) formatAs(t Task) error {
	found, err := n.x.Inspect(context.Background(), n.r, t.FileSystem)
	if t.Digest = found.Digest; err != nil {
		return err
	}
	return n.x.Format(context.Background(), n.r, t)
}

func (g *rig) format() {
	g.must(g.a.formatAs(Task{Source: true, FileSystem: "ext4"}))
	g.must(g.b.formatAs(Task{}))
	g.must(g.apply(copies.Command{Source: &copies.Source{Node: "a", Formatted: true}}))
}

// choose is clmgr confirm data_loss.
func (n *node) choose() error {
	return n.apply(copies.Command{Source: &copies.Source{Node: n.Name, Version: n.View("").Copies.Version}})
}

func (g *rig) pass(d time.Duration) {
	_ = sleep.For(context.Background(), d)
	synctest.Wait()
}

// await looks only while the nodes are at rest, so that a story never goes on in the middle of one of their steps.
func (g *rig) await(what string, condition func() bool) {
	g.t.Helper()
	synctest.Wait()
	for began := time.Now(); !condition(); g.pass(100 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			onA, _ := g.a.Type("drbdsetup events2 all")
			onB, _ := g.b.Type("drbdsetup events2 all")
			g.t.Fatalf("waited in vain: %s\n%+v\n%s%s", what, g.a.View("").Copies, onA, onB)
		}
	}
}

func (g *rig) awaitCurrent(nodes ...string) {
	g.t.Helper()
	g.await("current: "+strings.Join(nodes, " "), func() bool { return slices.Equal(g.a.View("").Copies.Current, nodes) })
}

func (n *node) awaitFailure(text string) {
	n.t.Helper()
	n.await("a failure with "+text, func() bool { return n.standby().State == copies.Failed && strings.Contains(n.standby().Sentence, text) })
}

func (g *rig) confirmed(write int) bool { return slices.Contains(g.pair.Confirmed(), write) }

// shows reports whether DRBD's state on the node has this word.
func (n *node) shows(word string) bool {
	text, _ := n.Type("drbdsetup events2 all")
	return slices.Contains(strings.Fields(text), word)
}

// ran reports whether a command with all these parts is among those since the last call.
func (n *node) ran(parts ...string) bool {
	return slices.ContainsFunc(n.Commands(), func(line string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
	})
}

func (g *rig) expect(ok bool, fault string) {
	g.t.Helper()
	if !ok {
		g.t.Error(fault)
	}
}

func (g *rig) expectError(err error, text string) {
	g.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		g.t.Errorf("got %v, want an error with %q", err, text)
	}
}
