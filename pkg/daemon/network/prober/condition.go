package prober

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// Ping serves a condition. It returns nil if one of the targets answers within wait, and otherwise says why none did.
//
// Some routers ignore pings, so a neighbour may also answer as a probe target does, by ARP or neighbour discovery. That
// proves less, because it passes packet filters and a hypervisor may answer in the target's place. So it no longer
// counts once the target is known to answer pings.
func (p *Prober) Ping(ctx context.Context, addresses []string, wait time.Duration) error {
	var targets []netip.Addr
	for _, text := range addresses {
		if a, err := netip.ParseAddr(text); err == nil {
			targets = append(targets, a.Unmap())
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	answered, unsent := make(chan struct{}, 1), make([]error, len(targets))
	var pings sync.WaitGroup
	defer pings.Wait()
	defer cancel()
	for i, t := range targets {
		pings.Go(func() {
			var yes bool
			if yes, unsent[i] = p.echo(ctx, t, wait); yes {
				syncs.Wake(answered)
			}
		})
	}
	// All targets get a moment to show that they answer pings, even if one is enough.
	end := time.Now().Add(wait)
	if err := sleep.For(ctx, min(AskWait, wait/4)); err != nil {
		return err
	}
	for len(answered) == 0 && time.Until(end) > 0 {
		next := time.After(min(wait/3, time.Until(end)))
		if p.neighbourAnswers(ctx, targets, min(AskWait, time.Until(end))) {
			return nil
		}
		select {
		case <-answered:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-next:
		}
	}
	if len(answered) == 0 {
		pings.Wait()
	}
	if len(answered) > 0 {
		return nil
	}
	return silence(targets, unsent)
}

// echo pings one target, and remembers that it has answered.
func (p *Prober) echo(ctx context.Context, target netip.Addr, wait time.Duration) (bool, error) {
	if p.needs.Echo == nil {
		return false, errors.New("pings cannot be sent on this system")
	}
	yes, err := p.needs.Echo(ctx, target, wait)
	if yes {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.echoes[target] = true
	}
	return yes, err
}

// neighbourAnswers probes those targets that are on one of the cluster's networks and have never answered a ping.
func (p *Prober) neighbourAnswers(ctx context.Context, targets []netip.Addr, wait time.Duration) bool {
	if !p.TellsInterfacesApart() {
		return false
	}
	p.mu.Lock()
	senders := Senders{}
	for _, side := range p.sides {
		maps.Copy(senders, side.Senders)
	}
	targets = slices.DeleteFunc(slices.Clone(targets), func(t netip.Addr) bool { return p.echoes[t] })
	p.mu.Unlock()
	answered := make(chan struct{}, 1)
	var probes sync.WaitGroup
	for name, from := range senders {
		var near []netip.Addr
		for _, t := range targets {
			if OnLink(from, t) || t.Zone() == name {
				near = append(near, t.WithZone(""))
			}
		}
		if len(near) == 0 {
			continue
		}
		probes.Go(func() {
			if yes, _ := p.needs.AskNeighbours(ctx, name, from, near, wait); yes {
				syncs.Wake(answered)
			}
		})
	}
	probes.Wait()
	return len(answered) > 0
}

// silence says that no target has answered. unsent has, for each, why it could not be pinged.
func silence(targets []netip.Addr, unsent []error) error {
	var names []string
	for i, t := range targets {
		if names = append(names, t.String()); unsent[i] != nil {
			names[i] += " (" + unsent[i].Error() + ")"
		}
	}
	if len(names) == 1 {
		return fmt.Errorf("%s does not answer", names[0])
	}
	return fmt.Errorf("none of %s answers", strings.Join(names, ", "))
}
