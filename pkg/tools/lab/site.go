package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Site is a room of the lab, with a switch of its own.
type Site struct {
	Name  string   `json:"name"`
	Nodes []string `json:"nodes"`
}

// maxSites keeps the third number of the sites' addresses below 100.
const maxSites = 9

// ParseSite reads NAME=NODE,NODE.
func ParseSite(text string) (Site, error) {
	name, nodes, _ := strings.Cut(text, "=")
	s := Site{Name: strings.TrimSpace(name), Nodes: strings.Fields(strings.ReplaceAll(nodes, ",", " "))}
	if len(s.Nodes) == 0 {
		return s, fmt.Errorf("--site %q: want a name and its nodes, such as a=node1,node2", text)
	}
	return s, nil
}

func (s Site) String() string { return s.Name + "=" + strings.Join(s.Nodes, ",") }

// ValidateSites returns the first error in the sites. Call it once the number of nodes is final.
func (c *Config) ValidateSites() error {
	free := c.NodeNames()
	for i, s := range c.Sites {
		if !labName.MatchString(s.Name) || s.Name == ClientNode || slices.Contains(c.NodeNames(), s.Name) || c.SiteNumber(s.Name) != i+1 {
			return fmt.Errorf("--site %s: want a name of letters and digits that no node or other site has", s)
		}
		for _, node := range s.Nodes {
			at := slices.Index(free, node)
			if at < 0 {
				return fmt.Errorf("--site %s: %s is in another site, or is not one of node1 to %s", s, node, NodeName(c.Nodes))
			}
			free = slices.Delete(free, at, at+1)
		}
	}
	switch {
	case len(c.Sites) > maxSites:
		return fmt.Errorf("%d sites: want at most %d", len(c.Sites), maxSites)
	case c.RoundTrip < 0:
		return errors.New("--round-trip must not be negative")
	case len(c.Sites) < 2 && (c.RoundTrip > 0 || c.SiteSubnets):
		return errors.New("--round-trip and --site-subnets need two sites, such as --site a=node1 --site b=node2")
	case c.SiteSubnets && (c.Networks > 1 || c.NoGateway || len(free) > 0):
		return errors.New("--site-subnets needs one network, a gateway, and each node in a site")
	}
	return c.validateCloud()
}

// SiteNumber returns the number of the named site, counted from 1, or 0 if there is none.
func (c *Config) SiteNumber(name string) int {
	return 1 + slices.IndexFunc(c.Sites, func(s Site) bool { return s.Name == name })
}

// SiteOf returns the number of the site of node n, both counted from 1. It is 0 outside the sites, where the client is.
func (c *Config) SiteOf(n int) int {
	return 1 + slices.IndexFunc(c.Sites, func(s Site) bool { return slices.Contains(s.Nodes, NodeName(n)) })
}

// AddressIn returns the address with this last number on network k of a site. With SiteSubnets the first network is
// SUBNET.1.0 in the first site, SUBNET.11.0 in the second, and so on.
func (c *Config) AddressIn(site, k, last int) string {
	if c.SiteSubnets && site > 0 {
		k += 10 * (site - 1)
	}
	return fmt.Sprintf("%s.%d.%d", c.Subnet, k, last)
}

// GatewayIn is the default gateway of a site's nodes. It is an address of the client.
func (c *Config) GatewayIn(site int) string { return c.AddressIn(site, 1, 249) }

// CrashSite takes the power from a site's nodes, and from its power switch. Boot, with the site's name, gives it back.
func (l *Lab) CrashSite(ctx context.Context, site string) error { return l.Crash(ctx, site) }

// CutSite silently cuts a site from another, or from everything if other is empty. Heal, with its name, undoes that.
func (l *Lab) CutSite(ctx context.Context, site, other string) error {
	return l.Cut(ctx, site, other, Both)
}
