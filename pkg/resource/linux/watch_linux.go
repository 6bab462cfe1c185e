package linux

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const longestRest = 100 * time.Millisecond

// WatchLinks reports the state of every network interface, and then each change of carrier, flags or addresses within
// milliseconds, until the context is done; it then closes the channel. Events carry the state, not the change, so a
// slow reader may miss intermediate states but never the last one.
func WatchLinks(ctx context.Context) (<-chan LinkEvent, error) {
	changes, err := subscribe(ctx)
	if err != nil {
		return nil, err
	}
	out := make(chan LinkEvent)
	go func() {
		defer close(out)
		known := executor.Links{}
		for {
			began := time.Now()
			if all, err := interfaces(); err == nil && !known.Report(ctx, out, linkEvents(all)) {
				return
			}
			// Each address that a takeover adds is a change, and a list of hundreds must not take the processor from the starts.
			_ = sleep.For(ctx, min(9*time.Since(began), longestRest))
			select {
			case <-ctx.Done():
				return
			case _, ok := <-changes:
				if !ok && !resubscribe(ctx, &changes) {
					return
				}
			}
		}
	}()
	return out, nil
}

// resubscribe replaces a subscription that broke (the kernel drops it when a reader is too slow).
func resubscribe(ctx context.Context, changes *<-chan struct{}) bool {
	for ctx.Err() == nil {
		fresh, err := subscribe(ctx)
		if err == nil {
			*changes = fresh
			return true
		}
		t := time.NewTimer(100 * time.Millisecond)
		select {
		case <-ctx.Done():
			t.Stop()
		case <-t.C:
		}
	}
	return false
}

// subscribe signals each change of a link or an address. The channel is closed when either subscription ends.
func subscribe(ctx context.Context) (<-chan struct{}, error) {
	done := make(chan struct{})
	links, addrs := make(chan netlink.LinkUpdate, 16), make(chan netlink.AddrUpdate, 16)
	ignore := func(error) {} // the channel is closed after it
	if err := netlink.LinkSubscribeWithOptions(links, done, netlink.LinkSubscribeOptions{ErrorCallback: ignore}); err != nil {
		close(done)
		return nil, fmt.Errorf("watch the network interfaces: %w", err)
	}
	if err := netlink.AddrSubscribeWithOptions(addrs, done, netlink.AddrSubscribeOptions{ErrorCallback: ignore}); err != nil {
		close(done)
		go drain(links)
		return nil, fmt.Errorf("watch the addresses of the network interfaces: %w", err)
	}
	out := make(chan struct{}, 1)
	go func() {
		defer func() {
			close(done)
			go drain(links)
			go drain(addrs)
			close(out)
		}()
		for {
			var ok bool
			select {
			case <-ctx.Done():
				return
			case _, ok = <-links:
			case _, ok = <-addrs:
			}
			if !ok {
				return
			}
			syncs.Wake(out)
		}
	}()
	return out, nil
}

// drain lets a subscription's goroutine exit, in case it is about to send.
func drain[T any](c <-chan T) {
	for range c { //nolint:revive // nothing to do
	}
}

// linkEvents returns an event for each interface.
func linkEvents(all []*netInterface) []LinkEvent {
	var out []LinkEvent
	for _, i := range all {
		out = append(out, LinkEvent{Interface: i.name, Index: i.index, Present: true, Up: i.up, Carrier: i.carrier, Addresses: sorted(i),
			Parent: i.parent, MemberOf: i.memberOf, Bond: i.bond, GivenUp: i.givenUp})
	}
	return out
}

func sorted(i *netInterface) []netip.Prefix {
	out := i.prefixes()
	slices.SortFunc(out, func(a, b netip.Prefix) int {
		if c := a.Addr().Compare(b.Addr()); c != 0 {
			return c
		}
		return a.Bits() - b.Bits()
	})
	return out
}
