package decisions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const (
	// A kernel accepts or refuses a connection even if all programs hang. Firewalls usually let the port of ssh pass.
	probePort    = "22"
	probeTimeout = 4 * time.Second // long enough for a lost packet to be sent again
	probePause   = time.Second
	quietFor     = 3 * time.Second // how long the result "nothing answers" counts
)

// An addressWatch follows the addresses of a node through one silence.
type addressWatch struct {
	silence                 uint64 // the index of its entry in the log
	since, next, quietUntil lease.Instant
	busy, reported          bool
	obstacle                string // the sign of life that holds up a takeover which is due
}

// watchAddresses probes the silent nodes that only LOST_SERVER would declare dead. It returns those that no recent
// probe has found quiet, and never waits.
func (ds *Decisions) watchAddresses(led *Lead, view *state.State, now lease.Instant) map[string]bool {
	mayAnswer := map[string]bool{}
	var concerns []concern.Concern
	for _, name := range view.NodeNames() {
		n := view.Node(name)
		if n != nil && n.Dead != nil && n.Dead.Kind == state.ProofDisks {
			concerns = append(concerns, concern.Of(problem.DisksTaken.About(name)))
		}
		if n == nil || n.Lost == nil || n.Dead != nil || !leader.NeedsQuiet(view, name) {
			delete(led.addresses, name)
			continue
		}
		w := led.addresses[name]
		if w == nil || w.silence != n.Lost.Index {
			w = &addressWatch{silence: n.Lost.Index, since: now}
			led.addresses[name] = w
		}
		mayAnswer[name] = now >= w.quietUntil
		if w.obstacle != "" {
			concerns = append(concerns, concern.Of(problem.NodeMayRun.About(name).Because(w.obstacle)))
		}
		if w.busy || now < w.next {
			continue
		}
		w.busy = true
		addresses, overdue := addressesOf(view, name), now.Sub(w.since) > n.Armed.Expiry()
		ds.Go(func(context.Context) {
			sign, at := probeAddresses(led.Context, addresses), ds.Now()
			ds.OnLoop(func() {
				w.busy, w.next, w.quietUntil = false, at.Add(probePause), 0
				if overdue {
					w.obstacle = sign
				}
				if sign == "" {
					w.quietUntil = at.Add(quietFor)
				} else if overdue && !w.reported && led.Context.Err() == nil {
					w.reported = true
					ds.Note(state.Note{Event: state.EventNotify, Node: name, Sentence: fmt.Sprintf("node %s is silent but may still run, "+
						"because %s. Its groups wait. Switch it off, then run: clmgr confirm node_down %s", name, sign, name)})
				}
			})
		})
	}
	ds.Concerns.RaiseForCluster("waiver", concerns)
	return mayAnswer
}

// addressesOf lists the node's base addresses, and the service addresses of the groups that it holds.
func addressesOf(view *state.State, node string) []string {
	var out []string
	if n := view.Definition.Node(node); n != nil {
		for _, a := range n.Addresses {
			address, _, _ := strings.Cut(a, "/")
			out = append(out, address)
		}
	}
	for _, name := range view.GroupNames() {
		g, i := view.Definition.Group(name), view.Groups[name].Instances[node]
		if g == nil || i == nil || !i.Held {
			continue
		}
		for _, label := range view.Definition.ServiceIPsOn(g, node) {
			if ip := view.Definition.ServiceIP(label); ip != nil {
				out = append(out, ip.Address)
			}
		}
	}
	slices.Sort(out)
	return out
}

// probeAddresses says why the addresses do not count as quiet, or returns "" if they do.
func probeAddresses(ctx context.Context, addresses []string) string {
	signs := make([]string, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			dialer := net.Dialer{Timeout: probeTimeout}
			conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, probePort))
			if err == nil {
				_ = conn.Close() // nothing was sent
			}
			signs[i] = signOfLife(address, err)
		})
	}
	wg.Wait()
	return cmp.Or(signs...)
}

// signOfLife interprets an attempt to connect. A failure of this node, such as a lack of sockets, is no silence.
func signOfLife(address string, err error) string {
	var failure net.Error
	switch {
	case err == nil || errors.Is(err, syscall.ECONNREFUSED):
		return "its address " + address + " answers"
	case errors.As(err, &failure) && failure.Timeout(), errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.EHOSTDOWN),
		errors.Is(err, syscall.ENETUNREACH):
		return ""
	}
	return fmt.Sprintf("its address %s cannot be probed (%v)", address, err)
}
