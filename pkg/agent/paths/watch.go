// Package paths finds pairs of members that cannot reach each other directly. The cluster goes on working then, through
// another network or another member, so nothing else shows the fault until a second one follows. The package decides
// nothing.
package paths

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/sleep"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

const (
	source = "paths"
	// The codes of the concerns: no network connects the pair, or only some do.
	codeCut, codePartly = "no_direct_path", "path_down"

	// A working path is tried every five seconds, and less often in a large cluster, which has many.
	shortestPause, pausePerPath = 5 * time.Second, 500 * time.Millisecond
	// A failing path is tried every retry. It is reported after patience, by when a node that died is known to be silent.
	retry, patience = time.Second, 10 * time.Second
	connectLimit    = 1500 * time.Millisecond
)

// A Watch tries the paths from this member to the others. Followers send each other nothing, and gossip is passed on by
// third nodes, so only a connection of its own shows whether a path works.
type Watch struct {
	*member.Member
	Port int
	Dial func(ctx context.Context, address string) (net.Conn, error)

	failing map[path]time.Time // since when; only Keep uses it
}

// A path leads to another member's address on one network.
type path struct{ node, network, address string }

// Keep tries the paths until the context ends.
func (w *Watch) Keep(ctx context.Context) {
	var next time.Time
	for sleep.For(ctx, retry) == nil {
		if w.Leader() == "" { // the log may be wrong about who is alive
			continue
		}
		all := expected(w.View(), w.Name())
		due := slices.DeleteFunc(slices.Clone(all), func(p path) bool { return w.failing[p].IsZero() && time.Now().Before(next) })
		if !time.Now().Before(next) {
			next = time.Now().Add(max(shortestPause, time.Duration(len(all))*pausePerPath))
		}
		w.try(ctx, due)
		w.Concerns.Raise(source, w.concerns(all))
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

// try connects over each path, and keeps only those that fail.
func (w *Watch) try(ctx context.Context, paths []path) {
	began, failed := time.Now(), make([]bool, len(paths))
	var wg sync.WaitGroup
	for i, p := range paths {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, connectLimit)
			defer cancel()
			c, err := w.Dial(ctx, net.JoinHostPort(p.address, strconv.Itoa(w.Port)))
			if failed[i] = err != nil; err == nil {
				_ = c.Close()
			}
		})
	}
	wg.Wait()
	failing := map[path]time.Time{}
	for i, p := range paths {
		if !failed[i] {
			continue
		}
		if failing[p] = w.failing[p]; failing[p].IsZero() {
			failing[p] = began
		}
	}
	w.failing = failing
}

// concerns returns one concern for each member to which a path has failed for long enough.
func (w *Watch) concerns(all []path) (list []concern.Concern) {
	for _, node := range w.View().NodeNames() {
		var broken []string
		code := codeCut
		for _, p := range all {
			switch since := w.failing[p]; {
			case p.node != node:
			case since.IsZero() || time.Since(since) < patience:
				code = codePartly
			default:
				broken = append(broken, fmt.Sprintf("%s (network %s)", p.address, p.network))
			}
		}
		if len(broken) == 0 {
			continue
		}
		list = append(list, concern.Concern{Code: code, Class: "node", Object: node, What: sentence(code, w.Name(), node),
			Why:    fmt.Sprintf("%s cannot connect to port %d of %s", w.Name(), w.Port, strings.Join(broken, " or ")),
			Advice: "Check the firewalls, routes and switches between them. To see all paths that fail", Command: "clmgr verify cluster"})
	}
	return list
}

func sentence(code, node, others string) string {
	if code == codeCut {
		return fmt.Sprintf("%s has no direct connection to %s", node, others)
	}
	return fmt.Sprintf("%s does not reach %s on every network", node, others)
}
