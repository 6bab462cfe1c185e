// Package paths finds pairs of members that cannot reach each other directly, or only slowly or with losses.
// The cluster goes on working then, through
// another network or another member, so nothing else shows the fault until a second one follows. The package decides
// nothing. Package loss finds out whether it is one member's own link that loses packets.
package paths

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/heartbeat"
	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

const (
	source, awaitedSource = "paths", "paths-awaited"

	// A working path is tried every five seconds, and less often in a large cluster, which has many.
	shortestPause, pausePerPath = 5 * time.Second, 500 * time.Millisecond
	// A failing or slow path is tried every retry. It is reported after patience, by when a node that died is known to be silent.
	retry, patience = time.Second, 10 * time.Second
	connectLimit    = 1500 * time.Millisecond
)

// A Watch tries the paths from this member to the others. Followers send each other nothing, and gossip is passed on by
// third nodes, so only a connection of its own shows whether a path works.
type Watch struct {
	*member.Member
	Port  int
	Dial  func(ctx context.Context, address string) (net.Conn, error)
	Meter Meter // nil if no pings are to be sent

	failing map[path]time.Time // since when; only Keep uses it
	slow    map[path]slowness  // likewise
	quality map[path]*quality  // likewise
	reached map[string]bool    // the members that this daemon has connected to; likewise
}

// slowness describes a path whose round trip makes leases late.
type slowness struct {
	since time.Time
	took  time.Duration // changes only by large steps, because each change is written to the log
}

// A path leads to another member's address on one network.
type path struct{ node, network, address string }

// Keep tries the paths until the context ends.
func (w *Watch) Keep(ctx context.Context) {
	var next time.Time
	w.reached, w.quality = map[string]bool{}, map[path]*quality{}
	for sleep.For(ctx, retry) == nil {
		if w.Leader() == "" { // the log may be wrong about who is alive
			continue
		}
		all := expected(w.View(), w.Name())
		maps.DeleteFunc(w.quality, func(p path, _ *quality) bool { return !slices.Contains(all, p) })
		due := slices.DeleteFunc(slices.Clone(all), func(p path) bool {
			return w.failing[p].IsZero() && w.slow[p].since.IsZero() && !w.quality[p].watched(time.Now()) && time.Now().Before(next)
		})
		if !time.Now().Before(next) {
			next = time.Now().Add(max(shortestPause, time.Duration(len(all))*pausePerPath))
		}
		w.try(ctx, due)
		w.Concerns.Raise(source, slices.Concat(w.concerns(all), w.qualityConcerns(all), w.slowConcerns(all)))
		w.Concerns.Raise(awaitedSource, w.awaited(all))
	}
}

// expected lists the paths that should work. A silent node and a network without a link are reported elsewhere.
func expected(view *state.State, own string) (all []path) {
	d := view.Definition
	if d == nil || d.Node(own) == nil || !view.Node(own).Alive() {
		return nil
	}
	for i := range d.Nodes {
		other := &d.Nodes[i]
		if other.Name == own || !view.Node(other.Name).Alive() {
			continue
		}
		for _, w := range d.Networks {
			if d.Node(own).Addresses[w.Name] != "" && other.Addresses[w.Name] != "" &&
				!view.Node(own).NetworkDown(w.Name) && !view.Node(other.Name).NetworkDown(w.Name) {
				all = append(all, path{other.Name, w.Name, member.PlainAddress(other.Addresses[w.Name])})
			}
		}
	}
	return all
}

// try connects over each path, and keeps only those that fail or are slow.
func (w *Watch) try(ctx context.Context, paths []path) {
	began, failed := time.Now(), make([]bool, len(paths))
	took := make([]time.Duration, len(paths))
	late, trials := make([]bool, len(paths)), make([]*trial, len(paths))
	limit := lease.Allow(connectLimit, 1, w.SlowestRoundTrip())
	var wg sync.WaitGroup
	for i, p := range paths {
		if w.quality[p] == nil {
			w.quality[p] = &quality{}
		}
		// Pings would hold up the next try of a path that carries nothing.
		q := w.quality[p]
		if w.Meter != nil && began.After(q.muteUntil) && (w.failing[p].IsZero() || began.Sub(w.failing[p]) < patience/2 || q.losing()) {
			wg.Go(func() { trials[i] = new(w.ping(ctx, p, q, began, limit)) })
		}
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			c, err := w.Dial(ctx, net.JoinHostPort(p.address, strconv.Itoa(w.Port)))
			late[i] = time.Since(began) >= lateConnect
			if failed[i] = err != nil; err == nil {
				took[i] = time.Since(began)
				_ = c.Close()
			} else {
				w.measure(p.node)
			}
		})
	}
	wg.Wait()
	failing := map[path]time.Time{}
	for i, p := range paths {
		if t := trials[i]; t != nil {
			t.late = late[i]
			w.quality[p].take(*t)
			if t.quick && t.lost > 0 { // the connection has waited for a repeated packet
				took[i] = 0
			}
		}
		if !failed[i] {
			w.reached[p.node] = true
			continue
		}
		if failing[p] = w.failing[p]; failing[p].IsZero() {
			failing[p] = began
		}
	}
	w.failing = failing
	w.keepSlow(paths, took, began)
}

func (w *Watch) patience() time.Duration { return lease.Allow(patience, 2, w.SlowestRoundTrip()) }

// awaited lists the members that this daemon has never connected to. It is too early for a warning, but nothing shows
// that this node would get their votes.
func (w *Watch) awaited(all []path) (list []concern.Concern) {
	for _, p := range all {
		c := concern.Of(cause.VoteAwaited.About(w.Name()).With("vote", p.node))
		since := w.failing[p]
		if !w.reached[p.node] && !since.IsZero() && time.Since(since) < w.patience() && !slices.Contains(list, c) {
			list = append(list, c)
		}
	}
	return list
}

// measure makes the links measure the round trip to a node, so that the next try can tell slow from cut.
func (w *Watch) measure(node string) {
	w.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, retry)
		defer cancel()
		_, _ = member.Ask[[]byte](ctx, w.Member, node, heartbeat.Ping, nil) // the links go on when the call has ended
	})
}

// isSlow reports whether a round trip makes grants late. Each takes two.
func (w *Watch) isSlow(trip time.Duration) bool { return 2*trip >= w.Params().MaxAge }

func (w *Watch) keepSlow(paths []path, took []time.Duration, began time.Time) {
	slow := map[path]slowness{}
	for i, p := range paths {
		if !w.isSlow(took[i]) {
			continue
		}
		s := w.slow[p]
		if s.since.IsZero() {
			s.since = began
		}
		if (took[i] - s.took).Abs() > s.took/3 {
			s.took = took[i]
		}
		slow[p] = s
	}
	w.slow = slow
}

// slowConcerns returns one concern for each member to which a path has been slow for long enough, unless lost
// packets explain it.
func (w *Watch) slowConcerns(all []path) (list []concern.Concern) {
	for _, node := range w.View().NodeNames() {
		var ways []string
		for _, p := range all {
			if s, ok := w.slow[p]; ok && p.node == node && time.Since(s.since) >= patience && !w.quality[p].lossy() {
				ways = append(ways, fmt.Sprintf("about %.1f s to %s (network %s)", s.took.Seconds(), p.address, p.network))
			}
		}
		if len(ways) > 0 {
			list = append(list, concern.Of(cause.PathSlow.About(node).On(w.Name()).With("times", strings.Join(ways, " and "))))
		}
	}
	return list
}

// concerns returns one concern for each member to which a path has failed for long enough.
func (w *Watch) concerns(all []path) (list []concern.Concern) {
	for _, node := range w.View().NodeNames() {
		var broken []string
		kind := cause.NoDirectPath
		for _, p := range all {
			switch since := w.failing[p]; {
			case p.node != node:
			case since.IsZero() || time.Since(since) < w.patience():
				kind = cause.PathDown
			default:
				broken = append(broken, fmt.Sprintf("%s (network %s)", p.address, p.network))
			}
		}
		if len(broken) == 0 {
			continue
		}
		list = append(list, concern.Of(kind.About(node).On(w.Name()).WithNumber("port", w.Port).With("addresses", strings.Join(broken, " or "))))
	}
	return list
}
