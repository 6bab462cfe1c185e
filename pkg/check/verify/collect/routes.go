package collect

import (
	"encoding/binary"
	"encoding/hex"
	"math/bits"
	"net/netip"
	"strconv"
	"strings"
)

// Gateway returns the router through which Linux's main table reaches an IPv4 address. It returns "" if there is none,
// or if that is not known.
func Gateway(address string) string {
	to, err := netip.ParseAddr(address)
	if err != nil || !to.Is4() {
		return ""
	}
	table, err := readTable("/proc/net/route")
	if err != nil {
		return ""
	}
	return gatewayIn(table, to)
}

// gatewayIn chooses the route with the longest prefix, and among those the lowest metric.
func gatewayIn(table string, to netip.Addr) string {
	gateway, longest, lowest := "", -1, 0
	for line := range strings.Lines(table) {
		f := strings.Fields(line) // Iface Destination Gateway Flags RefCnt Use Metric Mask
		if len(f) < 8 {
			continue
		}
		metric, err := strconv.Atoi(f[6])
		mask, maskErr := strconv.ParseUint(f[7], 16, 32)
		length := bits.OnesCount64(mask)
		if err != nil || maskErr != nil || !netip.PrefixFrom(routeAddress(f[1]), length).Contains(to) {
			continue
		}
		if length > longest || length == longest && metric < lowest {
			gateway, longest, lowest = "", length, metric
			if via := routeAddress(f[2]); via.IsValid() && !via.IsUnspecified() {
				gateway = via.String()
			}
		}
	}
	return gateway
}

// routeAddress reads an address that the kernel has printed as a number in the machine's byte order.
func routeAddress(text string) netip.Addr {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != 4 {
		return netip.Addr{}
	}
	return netip.AddrFrom4([4]byte(binary.NativeEndian.AppendUint32(nil, binary.BigEndian.Uint32(b))))
}
