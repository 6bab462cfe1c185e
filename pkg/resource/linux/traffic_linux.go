package linux

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Traffic returns how many bytes an interface has received and sent. It does not read /sys, which may show another
// network namespace.
func Traffic(_ context.Context, name string) (received, sent uint64, err error) {
	table, err := os.ReadFile("/proc/net/dev")
	if err != nil {
		return 0, 0, err
	}
	return parseTraffic(string(table), name)
}

// parseTraffic finds an interface in /proc/net/dev. Its line has eight counters for each direction, the bytes first.
func parseTraffic(table, name string) (received, sent uint64, err error) {
	for line := range strings.Lines(table) {
		own, counters, _ := strings.Cut(line, ":")
		if f := strings.Fields(counters); strings.TrimSpace(own) == name && len(f) > 8 {
			if received, err = strconv.ParseUint(f[0], 10, 64); err == nil {
				sent, err = strconv.ParseUint(f[8], 10, 64)
			}
			return received, sent, err
		}
	}
	return 0, 0, fmt.Errorf("interface %s does not exist", name)
}
