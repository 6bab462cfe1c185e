package state

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// To the log, a renamed group is a new one. It must not start if the operator keeps its resources offline.

// Successors lists the new groups of a definition that get a resource of a removed group that is to stay offline.
func (s *State) Successors(d *cluster.Definition) (names []string) {
	idle := map[string]bool{}
	for _, name := range s.GroupNames() {
		if g := s.Groups[name]; (g.Offline || g.Suspended) && d.Group(name) == nil {
			for _, thing := range s.Definition.Things(s.definition(name)) {
				idle[thing.Key] = true
			}
		}
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		if len(idle) > 0 && s.Groups[g.Name] == nil && slices.ContainsFunc(d.Things(g), func(t cluster.Thing) bool { return idle[t.Key] }) {
			names = append(names, g.Name)
		}
	}
	return names
}

func keepOffline(t *tx, names []string) {
	for _, name := range names {
		if g := t.s.Groups[name]; g != nil && free(g) {
			w := t.group(name)
			w.Offline, w.Phase = true, PhaseParked
		}
	}
}
