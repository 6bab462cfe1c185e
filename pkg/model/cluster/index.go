package cluster

import "slices"

// An index has the places of the objects of which a cluster may have hundreds, by name.
type index struct {
	serviceIPs, volumeGroups, fileSystems, controllers, monitors, groups map[string]int
	rings                                                                map[string]*addressRing // by network
}

// An addressRing has the service addresses of one network twice in a row, so that all but one are a part of it.
type addressRing struct {
	twice []string
	at    map[string]int
}

// Indexed returns a definition that shares everything with this one, and finds an object without a search. Use it where
// each of many objects is looked up, and do not change its service IPs. Clone drops the index.
func (d *Definition) Indexed() *Definition {
	if d == nil {
		return nil
	}
	c := *d
	c.index = index{serviceIPs: placesIn(d.ServiceIPs, serviceIPName), volumeGroups: placesIn(d.VolumeGroups, volumeGroupName),
		fileSystems: placesIn(d.FileSystems, fileSystemName), controllers: placesIn(d.ApplicationControllers, controllerName),
		monitors: placesIn(d.ApplicationMonitors, monitorName), groups: placesIn(d.ResourceGroups, groupName), rings: ringsOf(d.ServiceIPs)}
	return &c
}

func ringsOf(ips []ServiceIP) map[string]*addressRing {
	if len(ips) <= fewObjects {
		return nil
	}
	rings := map[string]*addressRing{}
	for i := range ips {
		s := &ips[i]
		if rings[s.Network] == nil {
			rings[s.Network] = &addressRing{at: map[string]int{}}
		}
		r := rings[s.Network]
		r.at[s.Address], r.twice = len(r.twice), append(r.twice, s.Address)
	}
	for _, r := range rings {
		r.twice = append(r.twice, r.twice...)
	}
	return rings
}

// OtherServiceAddresses lists the service addresses of a network except one, in no certain order. Do not change the list.
func (d *Definition) OtherServiceAddresses(network, address string) (others []string) {
	if r := d.index.rings[network]; r != nil {
		from, count := 0, len(r.twice)/2
		if at, ok := r.at[address]; ok {
			from, count = at+1, count-1
		}
		return slices.Clip(r.twice[from : from+count])
	}
	for i := range d.ServiceIPs {
		if s := &d.ServiceIPs[i]; s.Network == network && s.Address != address {
			others = append(others, s.Address)
		}
	}
	return others
}

func serviceIPName(s *ServiceIP) string              { return s.Name }
func volumeGroupName(g *VolumeGroup) string          { return g.Name }
func fileSystemName(f *FileSystem) string            { return f.Name }
func controllerName(a *ApplicationController) string { return a.Name }
func monitorName(m *ApplicationMonitor) string       { return m.Name }
func groupName(g *ResourceGroup) string              { return g.Name }

// fewObjects are found sooner by a search than in a map.
const fewObjects = 8

func placesIn[T any](list []T, nameOf func(*T) string) map[string]int {
	if len(list) <= fewObjects {
		return nil
	}
	places := make(map[string]int, len(list))
	for i := len(list) - 1; i >= 0; i-- { // of two with one name, a search finds the first
		places[nameOf(&list[i])] = i
	}
	return places
}

// findAt is like find. It takes a place only as a hint, so a list that has changed since gives no wrong answer.
func findAt[T any](places map[string]int, list []T, name string, nameOf func(*T) string) *T {
	if i, ok := places[name]; ok && i < len(list) && nameOf(&list[i]) == name {
		return &list[i]
	}
	return find(list, name, nameOf)
}
