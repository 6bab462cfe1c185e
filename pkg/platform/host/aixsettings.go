package host

import (
	"context"
	"regexp"
	"slices"
	"strings"
)

// maxAdapters bounds the search below a node's interfaces.
const maxAdapters = 64

// UnpolledAdapters lists the virtual Ethernet adapters with poll_uplink=no below the interfaces of AIX that have one
// of the addresses. An adapter whose attributes cannot be read is left out.
func UnpolledAdapters(ctx context.Context, addresses []string) []string {
	return unpolledAdapters(addresses, func(name string, args ...string) string {
		out, _ := ask(ctx, name, args...) // without output there is nothing to report
		return string(out)
	})
}

func unpolledAdapters(addresses []string, output func(name string, args ...string) string) []string {
	adapters := adaptersWith(addresses, output("ifconfig", "-a"))
	var unpolled []string
	for i := 0; i < min(len(adapters), maxAdapters); i++ {
		for line := range strings.Lines(output("lsattr", "-El", adapters[i])) {
			switch f := strings.Fields(line); {
			case len(f) < 2:
			case f[0] == "poll_uplink" && f[1] == "no":
				unpolled = append(unpolled, adapters[i])
			case f[0] == "adapter_names", f[0] == "backup_adapter", f[0] == "base_adapter": // an EtherChannel or a VLAN
				for below := range strings.SplitSeq(f[1], ",") {
					if strings.HasPrefix(below, "ent") && !slices.Contains(adapters, below) {
						adapters = append(adapters, below)
					}
				}
			}
		}
	}
	return unpolled
}

var ethernetInterface = regexp.MustCompile(`^e[nt](\d+):$`)

// adaptersWith finds the adapters that carry the addresses in the output of ifconfig -a. en0 belongs to ent0.
func adaptersWith(addresses []string, ifconfig string) []string {
	var adapters []string
	current := ""
	for line := range strings.Lines(ifconfig) {
		switch f := strings.Fields(line); {
		case len(f) < 2:
		case strings.HasPrefix(f[1], "flags="):
			current = ""
			if m := ethernetInterface.FindStringSubmatch(f[0]); m != nil {
				current = "ent" + m[1]
			}
		case current != "" && !slices.Contains(adapters, current):
			if address, _, _ := strings.Cut(f[1], "/"); slices.Contains(addresses, address) {
				adapters = append(adapters, current)
			}
		}
	}
	return adapters
}

var notCritical = regexp.MustCompile(`CRITICAL VG:[ \t]+no\b`)

// RootNotCritical reports whether lsvg says that rootvg is not a critical volume group.
func RootNotCritical(ctx context.Context) bool {
	out, err := ask(ctx, "lsvg", "-L", "rootvg")
	return err == nil && notCritical.Match(out)
}
