package prober

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// AskWait is how long Ask waits for an answer.
const AskWait = 200 * time.Millisecond

// CanAsk reports whether this system can probe its neighbours.
func (p *Prober) CanAsk() bool { return p.needs.AskNeighbours != nil }

// TellsInterfacesApart reports whether such probes bypass the routes.
func (p *Prober) TellsInterfacesApart() bool { return p.CanAsk() && !p.needs.ByPing }

// AskOn probes the targets now, and reports for each interface whether one has answered. An interface that cannot send
// a probe is left out.
func (p *Prober) AskOn(ctx context.Context, on Senders, targets []netip.Addr) map[string]bool {
	out := map[string]bool{}
	var mu sync.Mutex
	var all sync.WaitGroup
	for name, from := range on {
		all.Go(func() {
			yes, err := p.needs.AskNeighbours(ctx, name, from, targets, AskWait)
			if err != nil {
				p.Log().Debug("cannot send probes to the neighbours of an interface", "interface", name, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			out[name] = yes
		})
	}
	all.Wait()
	return out
}

// Ask is like AskOn, for any interface. If no probe can be sent at all, none answers. Only pings can leave the result unknown.
func (p *Prober) Ask(ctx context.Context, on Senders, targets []netip.Addr) (answered, known bool) {
	if len(targets) == 0 || len(on) == 0 {
		return false, true
	}
	results := p.AskOn(ctx, on, targets)
	return slices.Contains(slices.Collect(maps.Values(results)), true), len(results) > 0 || !p.needs.ByPing
}

// AskTargets asks a network's targets, and lets read see their row. No targets, or an unknown result, empty it.
func (p *Prober) AskTargets(ctx context.Context, network string, on Senders, targets []netip.Addr, read func(*linktable.Row)) {
	k, began := linktable.Key{Network: network, Kind: linktable.AnyTarget}, p.Now()
	answered, known := p.Ask(ctx, on, targets)
	p.Table(func(t *linktable.Table, now lease.Instant) {
		switch {
		case ctx.Err() != nil: // an interrupted probe shows nothing
		case len(targets) == 0 || !known:
			t.Forget(k)
		default:
			if t.Sent(k, began); answered {
				t.Answer(k, began, now)
			}
		}
		read(t.Row(k))
	})
}

// OnLink reports whether an address is in one of the subnets.
func OnLink(own []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(own, func(p netip.Prefix) bool { return p.Contains(a) })
}

var errInconclusive = errors.New("no target that is known to answer pings could be asked")

// pingNeighbours stands in for Needs.AskNeighbours where ARP cannot be sent. It pings only the targets in the
// interface's subnets, because any other would be reached over a router, and perhaps over another network.
//
// A filter may drop the pings of one node alone. So silence counts only from a target that has answered before.
func (p *Prober) pingNeighbours(ctx context.Context, _ string, from []netip.Prefix, targets []netip.Addr, wait time.Duration) (bool, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var answered, silent bool
	var pings sync.WaitGroup
	for _, t := range targets {
		if !OnLink(from, t) {
			continue
		}
		pings.Go(func() {
			yes, err := p.echo(ctx, t, wait)
			p.mu.Lock()
			defer p.mu.Unlock()
			if yes {
				answered = true
				cancel()
			}
			silent = silent || p.echoes[t] && (err == nil || unreachable(err))
		})
	}
	pings.Wait()
	if !answered && !silent {
		return false, errInconclusive
	}
	return answered, nil
}

// unreachable reports whether the system refused a ping because the neighbour does not answer its ARP requests.
func unreachable(err error) bool {
	return slices.ContainsFunc([]error{syscall.EHOSTDOWN, syscall.EHOSTUNREACH}, func(e error) bool { return errors.Is(err, e) })
}
