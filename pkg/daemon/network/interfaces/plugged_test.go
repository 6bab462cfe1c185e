package interfaces

import (
	"net/netip"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
)

// Only a carrier on an interface with one of the node's own addresses counts. The loopback always has one.
func TestPlugged(t *testing.T) {
	for _, c := range []struct{ up, carrier, want bool }{{true, true, true}, {true, false, false}, {false, true, false}} {
		table := newNICTable("n1", 0)
		table.recordEvent(linux.LinkEvent{Index: 1, Present: true, Up: true, Carrier: true, Addresses: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8")}})
		table.recordEvent(linux.LinkEvent{Index: 2, Present: true, Up: c.up, Carrier: c.carrier, Addresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24")}})
		m := &NICs{}
		m.setPlugged(table.plugged())
		if got := m.Plugged([]string{"192.0.2.1:6191"}); got != c.want {
			t.Errorf("up %v, carrier %v: plugged is %v", c.up, c.carrier, got)
		}
	}
}
