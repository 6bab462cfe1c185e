package cluster

import "strings"

// The distribution preferences of a network (RESOURCE_DIST_PREF). They select a service IP's interface among several,
// and the source address of the node's traffic on the network.
const (
	AntiCollocation               = "AC"    // spread over the interfaces
	AntiCollocationWithSource     = "ACS"   // ... and a service IP is the source
	Collocation                   = "C"     // together on one
	CollocationWithSource         = "CS"    // ... and a service IP is the source
	CollocationWithPersistent     = "CPL"   // together, where the node's persistent IP is
	AntiCollocationWithPersistent = "ACPL"  // spread, avoiding the persistent IP's interface
	AntiCollocationPersistentSrc  = "ACPLS" // ... and a service IP is the source
	NoFirstAlias                  = "NOALI" // like AC, but a service IP is never the source
)

// Distributions lists the distribution preferences.
var Distributions = []string{AntiCollocation, AntiCollocationWithSource, Collocation, CollocationWithSource, CollocationWithPersistent,
	AntiCollocationWithPersistent, AntiCollocationPersistentSrc, NoFirstAlias}

// A SourceRule selects the source address of a node's traffic on a network when the sender leaves the choice to the
// system.
type SourceRule string

// The rules that follow from the distribution preferences.
const (
	SourceSystem  SourceRule = ""        // chosen by the system's routes, nearly always the node's own address
	SourceService SourceRule = "service" // a service IP, while the node holds one on the network
	SourceOwn     SourceRule = "own"     // the node's own address or its persistent IP, never a service IP
)

// SourceRuleOf returns the rule for a distribution preference.
func SourceRuleOf(preference string) SourceRule {
	switch preference {
	case AntiCollocationWithSource, CollocationWithSource, AntiCollocationPersistentSrc:
		return SourceService
	case NoFirstAlias:
		return SourceOwn
	}
	return SourceSystem
}

// SourceOrder lists the candidate source addresses for a node's traffic on a network; the first one that the node has
// wins. The address named by SOURCE_IP comes first, then the other service IPs in definition order. Under SourceOwn the
// candidates are the node's own address and its persistent IP; under SourceSystem there are none. Addresses are written
// as in the definition, the node's own without its prefix length.
func (d *Definition) SourceOrder(network, node string) []string {
	w := d.Network(network)
	if w == nil {
		return nil
	}
	var out []string
	switch SourceRuleOf(w.Distribution) {
	case SourceService:
		for i := range d.ServiceIPs {
			switch s := &d.ServiceIPs[i]; {
			case s.Network != network:
			case s.Name == w.SourceIP:
				out = append([]string{s.Address}, out...)
			default:
				out = append(out, s.Address)
			}
		}
	case SourceOwn:
		if n := d.Node(node); n != nil && n.Addresses[network] != "" {
			own, _, _ := strings.Cut(n.Addresses[network], "/")
			out = append(out, own)
		}
		for i := range d.PersistentIPs {
			if p := &d.PersistentIPs[i]; p.Network == network && p.Node == node {
				out = append(out, p.Address)
			}
		}
	}
	return out
}

// A Place is an interface on which a service IP may be put.
type Place struct {
	Name       string
	Services   int  // service IPs on it, excluding the one being placed
	Persistent bool // the node's persistent IP of the network is on it
}

// PlaceAddress chooses among the usable interfaces, given in order of preference, by the network's distribution
// preference (AC if empty). It returns the index and a clause that gives the reason. The distribution is only a
// preference: the address gets an interface as long as there is one. With no places it returns -1.
func PlaceAddress(preference string, places []Place) (int, string) {
	if len(places) == 0 {
		return -1, "no interface can be used"
	}
	persistent := -1
	for i := range places {
		if places[i].Persistent && persistent < 0 {
			persistent = i
		}
	}
	switch preference {
	case CollocationWithPersistent:
		if persistent >= 0 {
			return persistent, places[persistent].Name + " carries the node's persistent IP (collocation with it)"
		}
		return together(places)
	case Collocation, CollocationWithSource:
		return together(places)
	case AntiCollocationWithPersistent, AntiCollocationPersistentSrc:
		return spread(places, func(p Place) bool { return !p.Persistent })
	}
	return spread(places, func(Place) bool { return true })
}

func together(places []Place) (int, string) {
	best := 0
	for i := range places {
		if places[i].Services > places[best].Services {
			best = i
		}
	}
	return best, places[best].Name + " carries the most service addresses of the network's interfaces (collocation)"
}

// spread picks the wanted interface with the fewest service IPs. If none is wanted, it picks among all of them.
func spread(places []Place, wanted func(Place) bool) (int, string) {
	best := -1
	for i, p := range places {
		if wanted(p) && (best < 0 || p.Services < places[best].Services) {
			best = i
		}
	}
	if best < 0 {
		best, _ = spread(places, func(Place) bool { return true })
		return best, places[best].Name + " is the only one left, although the persistent IP is on it"
	}
	return best, places[best].Name + " carries the fewest service addresses of the network's interfaces (anti-collocation)"
}
