package interfaces

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
)

// The cluster's address is on a VLAN, on a bridge, on a bond. Another bond has nothing to do with the cluster.
func TestBondThatLosesLinkIsWarning(t *testing.T) {
	bond := func(name string, index, of int, carrier bool) linux.LinkEvent {
		return linux.LinkEvent{Interface: name, Index: index, Present: true, Up: true, Carrier: carrier, Bond: true, MemberOf: of}
	}
	member := func(name string, index, of int, up, carrier bool) linux.LinkEvent {
		e := link(name, index, up, carrier)
		e.MemberOf = of
		return e
	}
	vlan, silent := link("br0.7", 1, true, true, "10.1.0.1/24"), member("eth1", 5, 3, true, true)
	vlan.Parent, silent.GivenUp = 2, true
	table := newNICTable("n1", 0)
	for _, step := range []struct {
		event linux.LinkEvent
		want  string
	}{
		{vlan, ""},
		{link("br0", 2, true, true), ""},
		{bond("bond0", 3, 2, true), ""},
		{member("eth0", 4, 3, true, true), ""},
		{member("eth1", 5, 3, true, true), ""},
		{member("tap0", 6, 2, true, false), ""}, // the ports of a bridge do not stand in for each other
		{bond("bond1", 7, 0, true), ""},
		{member("eth2", 8, 7, true, false), ""},
		{member("eth1", 5, 3, true, false), "bond0 of n1 has lost a link to network net1: eth1 has no carrier"},
		{bond("bond0", 3, 2, false), ""}, // that is a lost network
		{bond("bond0", 3, 2, true), "eth1 has no carrier"},
		{member("eth1", 5, 3, false, false), "eth1 is switched off"},
		{silent, "eth1 has a carrier, but fails"},
		{member("eth1", 5, 0, true, true), "only 1 of its 2 interfaces"},
		{linux.LinkEvent{Interface: "eth1", Index: 5}, "only 1 of its 2 interfaces"},
		{member("eth3", 9, 3, true, true), ""},
	} {
		table.recordEvent(step.event)
		table.follow(twoNodes(nil), 0)
		got := ""
		for _, c := range table.weakBonds() {
			got += c.Sentence()
			if c.Blocks || c.Critical {
				t.Errorf("it is more than a warning: %+v", c)
			}
		}
		if !strings.Contains(got, step.want) || (got == "") != (step.want == "") {
			t.Errorf("after %+v: %q, want %q", step.event, got, step.want)
		}
	}
}
