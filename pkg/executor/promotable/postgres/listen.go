package postgres

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
)

// DeafAddress returns the primary's address if the running server would not answer there, or "". It asks the kernel,
// because a server skips those of listen_addresses that the machine lacks at its start.
func (l Layout) DeafAddress() string {
	sight, _ := l.Dir().Look()
	address, err1 := netip.ParseAddr(connectionValue(l.Primary, "host"))
	port, err2 := strconv.Atoi(sight.Port)
	if err1 != nil || err2 != nil || !sight.Ready {
		return ""
	}
	table := "/proc/net/tcp"
	if address.Is6() {
		table += "6"
	}
	f, err := os.Open(table)
	if err != nil {
		return ""
	}
	defer f.Close()
	own := ""
	for word := range slices.Chunk(address.AsSlice(), 4) {
		own += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(word))
	}
	const listens = "0A"
	wanted := []string{fmt.Sprintf("%s:%04X", own, port), fmt.Sprintf("%0*d:%04X", len(own), 0, port)}
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if fields := strings.Fields(lines.Text()); len(fields) > 3 && fields[3] == listens && slices.Contains(wanted, fields[1]) {
			return ""
		}
	}
	return address.String()
}
