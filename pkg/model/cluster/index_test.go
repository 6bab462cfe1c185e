package cluster

import (
	"fmt"
	"slices"
	"testing"
)

func TestIndexGivesTheAnswersOfASearch(t *testing.T) {
	d := &Definition{}
	for i := range 3 * fewObjects {
		d.ResourceGroups = append(d.ResourceGroups, ResourceGroup{Name: fmt.Sprint("g", i%(2*fewObjects))}) // some names twice
	}
	for what, change := range map[string]func(*Definition){
		"unchanged": func(*Definition) {},
		"renamed":   func(d *Definition) { d.ResourceGroups[fewObjects].Name = "new" },
		"added":     func(d *Definition) { d.ResourceGroups = append(d.ResourceGroups, ResourceGroup{Name: "new"}) },
		"removed":   func(d *Definition) { d.ResourceGroups = slices.Delete(d.ResourceGroups, 0, 2*fewObjects+1) },
	} {
		indexed := d.Clone().Indexed()
		change(indexed)
		for _, name := range []string{"g0", "g1", "g7", "g8", "g15", "new", ""} {
			if got, want := indexed.Group(name), find(indexed.ResourceGroups, name, groupName); got != want {
				t.Errorf("%s: group %q is %p, but a search finds %p", what, name, got, want)
			}
		}
	}
	if !d.Indexed().Equal(d) {
		t.Error("the index makes a difference")
	}
}

func TestIndexListsTheOtherAddressesOfANetwork(t *testing.T) {
	d := &Definition{ServiceIPs: []ServiceIP{{Network: "lonely", Address: "a0"}}}
	for i := range 3 * fewObjects {
		d.ServiceIPs = append(d.ServiceIPs, ServiceIP{Network: fmt.Sprint("net", i%2), Address: fmt.Sprint("a", i+1)})
	}
	indexed := d.Indexed()
	for _, network := range []string{"net0", "net1", "lonely", "unknown"} {
		for _, s := range d.ServiceIPs {
			got, want := indexed.OtherServiceAddresses(network, s.Address), d.OtherServiceAddresses(network, s.Address)
			if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
				t.Errorf("beside %s on %s: %v, but a search finds %v", s.Address, network, got, want)
			}
		}
	}
}
