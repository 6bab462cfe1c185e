package cluster

// An index has the places of the objects of which a cluster may have hundreds, by name.
type index struct {
	serviceIPs, volumeGroups, fileSystems, controllers, monitors, groups map[string]int
}

// Indexed returns a definition that shares everything with this one, and finds an object without a search. Use it where
// each of many objects is looked up. Clone drops the index.
func (d *Definition) Indexed() *Definition {
	if d == nil {
		return nil
	}
	c := *d
	c.index = index{serviceIPs: placesIn(d.ServiceIPs, serviceIPName), volumeGroups: placesIn(d.VolumeGroups, volumeGroupName),
		fileSystems: placesIn(d.FileSystems, fileSystemName), controllers: placesIn(d.ApplicationControllers, controllerName),
		monitors: placesIn(d.ApplicationMonitors, monitorName), groups: placesIn(d.ResourceGroups, groupName)}
	return &c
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
