package executor

import (
	"context"
	"net/netip"
	"slices"
)

// A LinkEvent is the state of a network interface. A watch reports it initially and at each change.
type LinkEvent struct {
	Interface string
	Index     int            // identifies the interface for the duration of the watch
	Present   bool           // false if the interface is gone
	Up        bool           // administratively
	Carrier   bool           // the physical link is up, as far as the system can tell
	Addresses []netip.Prefix // in a stable order

	// Uplink is what a virtual adapter says of the way out of its server, if that is neither up nor down. UplinkWasUp means
	// that it has said "up" before.
	Uplink      string
	UplinkWasUp bool

	// How interfaces are stacked, where the system tells.
	Parent   int  // the index of the interface that this one lies on, as a VLAN does; 0 if there is none
	MemberOf int  // the index of its bond or bridge; 0 if there is none
	Bond     bool // its members stand in for each other
	GivenUp  bool // its bond regards its link as down
}

func (e LinkEvent) same(other LinkEvent) bool {
	return e.Interface == other.Interface && e.Up == other.Up && e.Carrier == other.Carrier && slices.Equal(e.Addresses, other.Addresses) &&
		e.Parent == other.Parent && e.MemberOf == other.MemberOf && e.GivenUp == other.GivenUp && e.Uplink == other.Uplink
}

// Links holds the states that a watch has reported so far, by index.
type Links map[int]LinkEvent

// Report sends the differences between the states reported so far and now, a snapshot of all interfaces. It returns
// false if the context is done.
func (known Links) Report(ctx context.Context, out chan<- LinkEvent, now []LinkEvent) bool {
	var events []LinkEvent
	seen := map[int]bool{}
	for _, e := range now {
		seen[e.Index] = true
		if old, ok := known[e.Index]; !ok || !old.same(e) {
			events = append(events, e)
		}
	}
	for index, old := range known {
		if !seen[index] {
			events = append(events, LinkEvent{Interface: old.Interface, Index: index})
		}
	}
	slices.SortFunc(events, func(a, b LinkEvent) int { return a.Index - b.Index })
	for _, e := range events {
		select {
		case out <- e:
		case <-ctx.Done():
			return false
		}
		if known[e.Index] = e; !e.Present {
			delete(known, e.Index)
		}
	}
	return true
}
