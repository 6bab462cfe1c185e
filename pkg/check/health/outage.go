package health

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// An outage is one way in which a group fails its clients, with the words for one group and for several.
type outage struct {
	one, many string
	hidden    bool // the cluster may count the group as started all the same
	of        func(*api.Status, *api.Group) bool
}

// outages has the surest first. A group in ERROR may still serve, because its stop may have failed.
var outages = []outage{
	{" does not run", " do not run", true, func(_ *api.Status, g *api.Group) bool {
		return !slices.ContainsFunc(g.Instances, func(i api.Instance) bool {
			return i.State != api.GroupOffline && i.Observed != api.GroupOffline
		})
	}},
	{" does not answer at its address", " do not answer at their addresses", true, func(st *api.Status, g *api.Group) bool {
		return len(g.OnlineOn()) > 0 && Unanswered(st, g)
	}},
	{" in ERROR", " in ERROR", false, func(_ *api.Status, g *api.Group) bool {
		return !runs(g) && slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.State == api.GroupError })
	}},
	{" may be down", " may be down", false, func(_ *api.Status, g *api.Group) bool {
		return !runs(g) && slices.ContainsFunc(g.Instances, func(i api.Instance) bool {
			return i.State == api.Unknown || i.Observed == api.Unknown
		})
	}},
}

// outageOf returns the group's place in outages, or -1.
func outageOf(st *api.Status, g *api.Group) int {
	return slices.IndexFunc(outages, func(o outage) bool { return o.of(st, g) })
}

// Unserved says what clients see of a group that the cluster counts as started, if that is not a service. Otherwise it
// returns "".
func Unserved(st *api.Status, g *api.Group) string {
	started := slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.State != api.GroupOffline })
	if kind := outageOf(st, g); started && kind >= 0 && outages[kind].hidden {
		return g.Name + outages[kind].one
	}
	return ""
}

// Outages says which groups should serve and do not, in one phrase for each kind of outage.
func Outages(st *api.Status) (phrases []string) {
	groups := make([][]string, len(outages))
	for i := range st.Groups {
		g := &st.Groups[i]
		if kind := outageOf(st, g); kind >= 0 && g.Wanted != api.GroupOffline {
			groups[kind] = append(groups[kind], g.Name)
		}
	}
	for kind, names := range groups {
		switch {
		case len(names) > namedAtMost:
			phrases = append(phrases, count(len(names), "group")+outages[kind].many)
		case len(names) > 1:
			phrases = append(phrases, join(names)+outages[kind].many)
		case len(names) == 1:
			phrases = append(phrases, names[0]+outages[kind].one)
		}
	}
	return phrases
}
