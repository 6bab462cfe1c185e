package footprint

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// Each node has its own table of hosts. But a name in it that the configuration uses must mean the same on all.

const (
	hostsFile = "/etc/hosts"
	maxHosts  = 2000

	resolveLimit = 2 * time.Second
)

// hostsIn reads hosts(5). It leaves out the names that every system defines for itself.
func hostsIn(text []byte) map[string][]string {
	hosts := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		f := strings.Fields(line)
		for i := 1; i < len(f) && len(hosts) < maxHosts; i++ {
			if a, err := netip.ParseAddr(f[0]); err == nil && !strings.HasPrefix(f[i], "localhost") && !strings.HasPrefix(f[i], "ip6-") {
				hosts[f[i]] = append(hosts[f[i]], a.String())
			}
		}
	}
	return hosts
}

func (l *Look) ownHosts() map[string][]string {
	if e := l.at(hostsFile); e.exists {
		return l.content(e).hosts
	}
	return nil
}

func (l *Look) host(name string, addresses []string) drift.Host {
	text := []byte(strings.Join(slices.Compact(slices.Sorted(slices.Values(addresses))), " "))
	return drift.Host{Name: name, Digest: l.digest(text), Anonymous: l.digest(l.anonymous(text))}
}

// hosts leaves out the members' own names, which files have in place of each other.
func (d *describer) hosts() (used []drift.Host) {
	var settings []content
	known := d.ownHosts()
	for _, name := range slices.Sorted(maps.Keys(known)) {
		if short, _, _ := strings.Cut(name, "."); slices.Contains(d.site.Own, short) || slices.Contains(d.site.Others, short) {
			continue
		}
		if settings == nil {
			settings = d.settings()
		}
		if slices.ContainsFunc(settings, func(c content) bool { return c.words.has("@" + name) }) {
			used = append(used, d.host(name, known[name]))
		}
	}
	return used
}

func (c *comparison) compareHost(ctx context.Context, want drift.Host) drift.Difference {
	d := drift.Difference{Subject: "the name " + want.Name, Aspect: "address", Weight: drift.Likely}
	if addresses := c.ownHosts()[want.Name]; addresses != nil {
		if here := c.host(want.Name, addresses); here.Digest != want.Digest && here.Anonymous != want.Anonymous {
			d.Fault = "has another address in " + hostsFile + " than on " + c.holder
			d.ID = min(here.Digest, want.Digest) + max(here.Digest, want.Digest)
		}
	} else if !c.resolves(ctx, want.Name) {
		d.Fault = "is not known, but " + c.holder + " has it in " + hostsFile
	}
	return d
}

// A lookup is kept for a while, because a name server that is silent takes its time.
type lookup struct {
	found bool
	asked time.Time
}

func (l *Look) resolves(ctx context.Context, name string) bool {
	l.m.mu.Lock()
	known, ok := l.m.lookups[name]
	l.m.mu.Unlock()
	if ok {
		return known.found
	}
	ctx, cancel := context.WithTimeout(ctx, resolveLimit)
	defer cancel()
	addresses, _ := l.m.Resolve(ctx, name) // whatever the cause, the application would not get an address either
	l.m.mu.Lock()
	defer l.m.mu.Unlock()
	l.m.lookups[name] = lookup{len(addresses) > 0, l.now}
	return len(addresses) > 0
}
