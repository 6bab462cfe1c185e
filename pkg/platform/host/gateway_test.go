package host

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestOnlyDefaultRoutesGiveGateways(t *testing.T) {
	number := func(a string) string {
		return fmt.Sprintf("%08X", binary.NativeEndian.Uint32(netip.MustParseAddr(a).AsSlice()))
	}
	four := "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n" +
		"eth0\t00000000\t" + number("192.0.2.254") + "\t0003\t0\t0\t0\t00000000\t0\t0\t0\n" +
		"eth0\t00000000\t" + number("192.0.2.254") + "\t0003\t0\t0\t100\t00000000\t0\t0\t0\n" +
		"eth1\t00000000\t" + number("192.0.2.9") + "\t0003\t0\t0\t0\t" + number("128.0.0.0") + "\t0\t0\t0\n" +
		"tun0\t00000000\t00000000\t0001\t0\t0\t0\t00000000\t0\t0\t0\n" +
		"cut short\n"
	zero := strings.Repeat("0", 32)
	six := zero + " 00 " + zero + " 00 fe800000000000000000000000000001 00000400 00000001 00000000 00000003     eth2\n" +
		"20010db8000000000000000000000000 40 " + zero + " 00 fe800000000000000000000000000002 00000100 00000001 00000000 00000003     eth2\n" +
		zero + " 00 " + zero + " 00 " + zero + " ffffffff 00000001 00000000 00200200       lo\n"
	found := map[string][]netip.Addr{}
	readGateways(strings.NewReader(four), defaultRoute4, found)
	readGateways(strings.NewReader(six), defaultRoute6, found)
	if got, want := fmt.Sprint(found), "map[eth0:[192.0.2.254] eth2:[fe80::1]]"; got != want {
		t.Errorf("found %s, want %s", got, want)
	}
}
