package define

import (
	"net/netip"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// keepSpelling undoes the changes in d that only spell a resource of a running group differently. A resource is
// identified by its text (cluster.Thing), also in the log, so a new spelling would restart it.
func keepSpelling(view *state.State, d *cluster.Definition) {
	old := view.Definition
	if old == nil {
		return
	}
	for i := range old.ResourceGroups {
		if g := &old.ResourceGroups[i]; isHeld(view.Group(g.Name)) {
			keepSpellingOf(g, old, d)
		}
	}
}

func isHeld(g *state.Group) bool {
	if g == nil {
		return false
	}
	for _, instance := range g.Instances {
		if instance.Held {
			return true
		}
	}
	return false
}

func keepSpellingOf(g *cluster.ResourceGroup, old, d *cluster.Definition) {
	for _, name := range g.Applications {
		if was, is := old.ApplicationController(name), d.ApplicationController(name); was != nil && is != nil &&
			sameParsed(cluster.ParseAgent, was.Agent, is.Agent) {
			is.Agent = was.Agent
		}
	}
	for _, name := range g.ServiceIPs {
		if was, is := old.ServiceIP(name), d.ServiceIP(name); was != nil && is != nil && sameParsed(netip.ParseAddr, was.Address, is.Address) {
			is.Address = was.Address
		}
	}
	for _, name := range g.NFSExports {
		// All clients of an export have the same options, so their order means nothing.
		if was, is := old.NFSExport(name), d.NFSExport(name); was != nil && is != nil &&
			slices.Equal(slices.Sorted(slices.Values(was.Clients)), slices.Sorted(slices.Values(is.Clients))) {
			is.Clients = slices.Clone(was.Clients)
		}
	}
}

func sameParsed[T comparable](parse func(string) (T, error), a, b string) bool {
	x, errA := parse(a)
	y, errB := parse(b)
	return errA == nil && errB == nil && x == y
}
