package nics

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/internal/wakeup"
)

// This file serves package loss, which measures how well the interfaces work.

// A Side is this node's place on a network that may carry services.
type Side struct {
	Network    string
	Interfaces []string     // those that have a link
	Targets    []netip.Addr // the probe targets, or else the default gateways
	Members    []netip.Addr // the others that may be running, beginning with the next in the definition
}

// Sides lists the networks on which this node has a link and another member.
func (ni *NICs) Sides() (list []Side) {
	v, view := ni.Get(), ni.View()
	d := v.definition
	if d == nil {
		return nil
	}
	own := slices.Index(d.NodeNames(), ni.Name())
	for i := range d.Networks {
		w := &d.Networks[i]
		s := Side{Network: w.Name, Interfaces: v.nics[w.Name]}
		for k := 1; k < len(d.Nodes); k++ {
			other := &d.Nodes[(own+k)%len(d.Nodes)]
			a, err := netip.ParseAddr(member.PlainAddress(other.Addresses[w.Name]))
			if n := view.Node(other.Name); err == nil && n != nil && n.Incarnation != 0 && n.Dead == nil && !v.routedWitness(other, w.Name).IsValid() {
				s.Members = append(s.Members, a.Unmap())
			}
		}
		if !w.Private && len(s.Interfaces) > 0 && len(s.Members) > 0 {
			s.Targets = ni.targets(v, w, false)
			list = append(list, s)
		}
	}
	return list
}

// AskOn sends one ARP request or neighbour solicitation on an interface, and reports whether it was answered.
func (ni *NICs) AskOn(ctx context.Context, name string, target netip.Addr, wait time.Duration) (bool, error) {
	if ni.needs.AskNeighbours == nil || ni.needs.ByPing {
		return false, errors.ErrUnsupported
	}
	return ni.needs.AskNeighbours(ctx, name, ni.Get().senders[name], []netip.Addr{target}, wait)
}

// Avoid names the interfaces of a network that lose packets. They count as failed while another one works.
func (ni *NICs) Avoid(network string, names []string) {
	ni.mu.Lock()
	defer ni.mu.Unlock()
	if !slices.Equal(ni.lossy[network], names) {
		ni.lossy[network] = names
		wakeup.Send(ni.probes.news)
	}
}

func (ni *NICs) avoided(network string) []string {
	ni.mu.Lock()
	defer ni.mu.Unlock()
	return ni.lossy[network]
}
