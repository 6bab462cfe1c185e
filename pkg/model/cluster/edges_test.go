package cluster

import "testing"

func TestEdgeAddresses(t *testing.T) {
	with := func(address string, bits int) *Definition {
		return &Definition{Nodes: []Node{{Name: "n1", Addresses: map[string]string{"lan": "10.1.1.1/24"}}},
			ServiceIPs: []ServiceIP{{Name: "ip", Address: address, Network: "lan", Prefix: bits}}}
	}
	for _, c := range []struct {
		address string
		bits    int
		refused bool
	}{{"10.1.1.255", 24, true}, {"10.1.1.0", 24, true}, {"10.1.1.255", 32, true}, {"10.2.0.127", 25, true},
		{"10.1.1.254", 24, false}, {"10.2.0.255", 16, false}, {"10.2.0.255", 32, false}, {"10.2.0.0", 31, false}, {"fd00::", 64, false}} {
		d := with(c.address, c.bits)
		if got := d.EdgeAddresses(with("10.1.1.9", 24)); (len(got) > 0) != c.refused {
			t.Errorf("%s/%d: %v", c.address, c.bits, got)
		}
		if got := d.EdgeAddresses(d); len(got) > 0 {
			t.Errorf("%s/%d was stored already, and now bars every change: %v", c.address, c.bits, got)
		}
	}
}
