package firewall

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// Read asks nft(8), and iptables if that has made rules. The elements of named sets are left out, because a list of
// banned hosts can be huge. The error wraps fs.ErrNotExist only if nft is not installed.
func Read(ctx context.Context) (r Rules, err error) {
	out, err := output(ctx, "/usr/sbin/nft", "--json", "--terse", "--stateless", "list", "ruleset")
	if err != nil {
		return Rules{}, fmt.Errorf("nft list ruleset: %w", err)
	}
	chains, opaque, err := parseNft(out)
	if err != nil {
		return Rules{}, err
	}
	for _, family := range []string{"ip", "ip6"} {
		// Asking legacy iptables would load its module, so the kernel is asked first.
		legacy, _ := os.ReadFile("/proc/net/" + family + "_tables_names")
		for _, in := range []table{{Family: family}, {Family: family, legacy: true}} {
			if in.legacy && len(legacy) == 0 || !in.legacy && !slices.Contains(opaque, family) {
				continue
			}
			saved, err := readSaved(ctx, in)
			if err != nil {
				return Rules{}, err
			}
			maps.Copy(chains, saved)
		}
	}
	links, err := readLinks()
	return Rules{chains: chains, links: links}, err
}

// readSaved names the program itself, because iptables-save is a link to either of the two.
func readSaved(ctx context.Context, in table) (map[chainName]*chain, error) {
	program := "/usr/sbin/xtables-nft-multi"
	if in.legacy {
		program = "/usr/sbin/xtables-legacy-multi"
	}
	out, err := output(ctx, program, in.Family+"tables-save")
	if err != nil {
		return nil, fmt.Errorf("%stables-save cannot list the rules that iptables has made: %s", in.Family, err.Error())
	}
	return parseSaved(string(out), in)
}

func output(ctx context.Context, program string, args ...string) ([]byte, error) {
	c := exec.CommandContext(ctx, program, args...)
	c.Env = []string{"LC_ALL=C"}
	host.DropPriority(c)
	out, err := c.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && len(exit.Stderr) > 0 {
		first, _, _ := bytes.Cut(bytes.TrimSpace(exit.Stderr), []byte("\n"))
		err = fmt.Errorf("%w: %.200s", err, first)
	}
	return out, err
}

func readLinks() (links []link, err error) {
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("list the interfaces: %w", err)
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagLoopback != 0 || i.Flags&net.FlagUp == 0 {
			continue
		}
		addresses, _ := i.Addrs() // the interface may have gone
		for _, a := range addresses {
			// A single address says nothing about the way of the clients, and only the holder has the service's.
			if p, err := netip.ParsePrefix(a.String()); err == nil && !p.IsSingleIP() {
				links = append(links, link{i.Name, p})
			}
		}
	}
	return links, nil
}
