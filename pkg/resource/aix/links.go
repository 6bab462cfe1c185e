package aix

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A LinkEvent is an executor.LinkEvent whose index is assigned by the watch.
type LinkEvent = executor.LinkEvent

// WatchLinks reports the state of every network interface, and then each change, until the context is cancelled; it
// then closes the channel. It polls every WatchEvery, because AIX's commands cannot wait for changes. A failed poll
// reports nothing and is repeated. Without poll_uplink=yes, a virtual adapter's link shows only that the hypervisor's
// switch works.
func (s *System) WatchLinks(ctx context.Context) (<-chan LinkEvent, error) {
	if err := s.need("ifconfig", "entstat"); err != nil {
		return nil, fmt.Errorf("watch the network interfaces: %w", err)
	}
	out := make(chan LinkEvent)
	go func() {
		defer close(out)
		known, numbers := executor.Links{}, map[string]int{}
		tick := time.NewTicker(s.o.WatchEvery)
		defer tick.Stop()
		for {
			if all, err := s.links(ctx); err == nil && !known.Report(ctx, out, s.linkEvents(all, numbers)) {
				return
			}
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	}()
	return out, nil
}

// Traffic returns how many bytes an interface has received and sent.
func (s *System) Traffic(ctx context.Context, name string) (received, sent uint64, err error) {
	r := executor.Resource{Kind: "network", Name: name}
	o := s.ask(ctx, r, "entstat", name)
	if o.Err != nil {
		return 0, 0, fmt.Errorf("entstat %s: %w", name, o.Err)
	}
	return parseTraffic(o.Output)
}

// links polls the interfaces once.
func (s *System) links(ctx context.Context) ([]*netif, error) {
	r := executor.Resource{Kind: "network", Name: "interfaces"}
	x := s.ServiceIP()
	all, err := x.interfaces(ctx, r)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(i *netif) bool { return i.name == "lo0" })
	for _, i := range all {
		x.look(ctx, r, i)
	}
	return all, ctx.Err()
}

// linkEvents returns an event for each interface. A new interface gets the next number.
func (s *System) linkEvents(all []*netif, numbers map[string]int) []LinkEvent {
	var out []LinkEvent
	for _, i := range all {
		if numbers[i.name] == 0 {
			numbers[i.name] = len(numbers) + 1
		}
		e := LinkEvent{Interface: i.name, Index: numbers[i.name], Present: true, Up: i.up && !i.quorumOff, Carrier: i.link != linkDown, Addresses: i.addresses}
		switch wasUp, _, _ := s.uplinks.Load(i.name); { // without a record, a status is only reported
		case i.uplink == uplinkUp && !wasUp:
			s.uplinks.Save(i.name, true)
		case i.uplink != uplinkUp && i.uplink != "" && e.Carrier:
			e.Uplink, e.UplinkWasUp = i.uplink, wasUp
		}
		out = append(out, e)
	}
	return out
}
