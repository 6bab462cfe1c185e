package linux

import "testing"

func TestTrafficCountsBytes(t *testing.T) {
	const table = "Inter-|   Receive |  Transmit\n face |bytes packets|bytes packets\n" +
		" veth0: 1 2 0 0 0 0 0 0 3 4 0 0 0 0 0 0\n  eth0:123456789 20 0 0 0 0 0 0 300 40 0 0 0 0 0 0\n"
	if received, sent, err := parseTraffic(table, "eth0"); received != 123456789 || sent != 300 || err != nil {
		t.Errorf("got %d, %d, %v", received, sent, err)
	}
	if _, _, err := parseTraffic(table, "eth1"); err == nil {
		t.Error("a missing interface has traffic")
	}
	if _, _, err := Traffic(t.Context(), "lo"); err != nil {
		t.Errorf("the kernel's table: %v", err)
	}
}
