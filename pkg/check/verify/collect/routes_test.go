package collect

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"testing"
)

func TestGatewayIsThatOfBestRoute(t *testing.T) {
	number := func(a string) uint32 { return binary.NativeEndian.Uint32(netip.MustParseAddr(a).AsSlice()) }
	table := "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
	for _, r := range []struct {
		to, mask, via string
		metric        int
	}{{"0.0.0.0", "0.0.0.0", "10.1.1.253", 200}, {"0.0.0.0", "0.0.0.0", "10.1.1.254", 100}, {"10.1.1.0", "255.255.255.0", "0.0.0.0", 0},
		{"10.9.0.0", "255.255.0.0", "10.1.1.1", 0}} {
		table += fmt.Sprintf("eth0\t%08X\t%08X\t0003\t0\t0\t%d\t%08X\t0\t0\t0\n", number(r.to), number(r.via), r.metric, number(r.mask))
	}
	for to, want := range map[string]string{"10.1.1.2": "", "10.9.9.3": "10.1.1.1", "192.0.2.1": "10.1.1.254"} {
		if got := gatewayIn(table, netip.MustParseAddr(to)); got != want {
			t.Errorf("%s: %q, want %q", to, got, want)
		}
	}
}

func TestServerOfNFSMount(t *testing.T) {
	for options, want := range map[string]string{"rw,vers=4.2,hard,proto=tcp,clientaddr=10.1.1.1,local_lock=none,addr=10.1.1.50": "10.1.1.50",
		"rw,vers=3,mountaddr=10.1.1.51,addr=10.1.1.50": "10.1.1.50", "rw,errors=remount-ro": ""} {
		if got := serverIn(options); got != want {
			t.Errorf("%s: %q", options, got)
		}
	}
}
