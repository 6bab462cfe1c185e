package host

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"io"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// maxRouteTable bounds how much of a routing table is read: a router may have a million routes.
const maxRouteTable = 1 << 20

// Gateways lists the next hops of the default routes, by interface. It reads Linux's tables, and finds none on AIX.
func Gateways() map[string][]netip.Addr {
	found := map[string][]netip.Addr{}
	for table, parse := range map[string]routeParser{"route": defaultRoute4, "ipv6_route": defaultRoute6} {
		// /proc/net shows the namespace of the main thread, which may have left the caller's.
		if f, err := os.Open("/proc/thread-self/net/" + table); err == nil {
			readGateways(io.LimitReader(f, maxRouteTable), parse, found)
			f.Close()
		}
	}
	for _, list := range found {
		slices.SortFunc(list, netip.Addr.Compare)
	}
	return found
}

// A routeParser parses the fields of one line of a routing table. The gateway is valid only for a default route.
type routeParser func(fields []string) (device string, gateway netip.Addr)

func readGateways(table io.Reader, parse routeParser, found map[string][]netip.Addr) {
	for lines := bufio.NewScanner(table); lines.Scan(); {
		device, gateway := parse(strings.Fields(lines.Text()))
		if gateway.IsValid() && !gateway.IsUnspecified() && !slices.Contains(found[device], gateway) {
			found[device] = append(found[device], gateway)
		}
	}
}

// defaultRoute4 parses these fields: interface, destination, gateway, flags, two counters, metric, mask. The kernel
// prints an address as a number in native byte order.
func defaultRoute4(f []string) (string, netip.Addr) {
	if len(f) < 8 || f[1] != "00000000" || f[7] != "00000000" {
		return "", netip.Addr{}
	}
	number, err := strconv.ParseUint(f[2], 16, 32)
	if err != nil {
		return "", netip.Addr{}
	}
	var b [4]byte
	binary.NativeEndian.PutUint32(b[:], uint32(number))
	return f[0], netip.AddrFrom4(b)
}

// defaultRoute6 parses these fields: destination and its length, source and its length, gateway, metric, two counters,
// flags, interface.
func defaultRoute6(f []string) (string, netip.Addr) {
	if len(f) < 10 || f[1] != "00" {
		return "", netip.Addr{}
	}
	b, err := hex.DecodeString(f[4])
	if err != nil || len(b) != 16 {
		return "", netip.Addr{}
	}
	return f[9], netip.AddrFrom16([16]byte(b))
}
