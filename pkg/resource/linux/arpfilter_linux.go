package linux

import (
	"os"
	"slices"
	"strings"
)

// Linux answers ARP for all its addresses on every interface. A failed interface that still passes some frames would so
// draw the clients of an address that has left it. With arp_filter it answers only where a route leads through it, and
// the twins lead around it (ip-sysctl.rst).

func arpFilterOf(name string) string { return "/proc/sys/net/ipv4/conf/" + name + "/arp_filter" }

// filterARP sets arp_filter on the failed interfaces, and takes back what it has set on others. What a crashed daemon
// leaves behind does no harm, because an interface then still answers those that it routes to.
func (s *Steerer) filterARP(detours []Detour) {
	s.filtered = slices.DeleteFunc(s.filtered, func(name string) bool {
		if slices.ContainsFunc(detours, func(d Detour) bool { return d.From == name }) {
			return false
		}
		_ = os.WriteFile(arpFilterOf(name), []byte("0"), 0) // the interface may be gone
		return true
	})
	for _, d := range detours {
		if was, err := os.ReadFile(arpFilterOf(d.From)); err != nil || strings.TrimSpace(string(was)) != "0" {
			continue
		}
		if err := os.WriteFile(arpFilterOf(d.From), []byte("1"), 0); err != nil {
			s.log.Debug("cannot keep a failed interface from answering ARP", "interface", d.From, "error", err)
		} else {
			s.filtered = append(s.filtered, d.From)
		}
	}
}
