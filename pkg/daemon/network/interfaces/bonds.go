package interfaces

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/linux"
)

// weakBonds returns a concern for each bond below the cluster's interfaces that has lost a link. Such a bond keeps its
// carrier, so nothing else shows the loss. One that has lost all links is a failed interface, and is reported as that.
func (t *nicTable) weakBonds() []concern.Concern {
	var out []concern.Concern
	for _, name := range slices.Sorted(maps.Keys(t.networks)) {
		for _, bond := range t.bondsBelow(t.networks[name].nics) {
			if lost := t.lostLinks(bond); len(lost) > 0 && bond.Up && bond.Carrier {
				c := problem.BondLinkLost.About(name).On(t.node).With("bond", bond.Interface)
				out = append(out, concern.Of(c.Because(strings.Join(lost, "; "))))
			}
		}
	}
	return concern.Tidy(out)
}

// bondsBelow lists the bonds that carry the traffic of the interfaces, also through VLANs and bridges.
func (t *nicTable) bondsBelow(nics []*nic) []linux.LinkEvent {
	var used []int
	for _, l := range t.links {
		if slices.ContainsFunc(nics, func(x *nic) bool { return x.name == l.Interface }) {
			used = append(used, l.Index)
		}
	}
	var bonds []linux.LinkEvent
	for i := 0; i < len(used); i++ { // it grows, but takes each interface only once
		upper := t.links[used[i]]
		if upper.Bond {
			bonds = append(bonds, upper)
		}
		for _, l := range t.links {
			if (l.Index == upper.Parent || l.MemberOf == upper.Index) && !slices.Contains(used, l.Index) {
				used = append(used, l.Index)
			}
		}
	}
	return bonds
}

// lostLinks says of each lost link of a bond what is wrong with it.
func (t *nicTable) lostLinks(bond linux.LinkEvent) []string {
	var lost []string
	members := t.members(bond.Index)
	for _, l := range members {
		switch {
		case !l.Up:
			lost = append(lost, l.Interface+" is switched off")
		case !l.Carrier:
			lost = append(lost, l.Interface+" has no carrier")
		case l.GivenUp:
			lost = append(lost, l.Interface+" has a carrier, but fails the bond's own test")
		}
	}
	slices.Sort(lost)
	if most := t.mostMembers[bond.Index]; len(members) < most {
		lost = append(lost, fmt.Sprintf("only %d of its %d interfaces still belong to it (if that is meant, systemctl restart holdfast ends this warning)",
			len(members), most))
	}
	return lost
}

func (t *nicTable) members(index int) []linux.LinkEvent {
	var out []linux.LinkEvent
	for _, l := range t.links {
		if l.MemberOf == index {
			out = append(out, l)
		}
	}
	return out
}
