package daemon

import "github.com/holdfast-ha/holdfast/pkg/model/cluster"

// Definitions implements apiserver.Backend.
func (a *Agent) Definitions() (list []*cluster.Definition) {
	m := a.current()
	if m == nil {
		return nil
	}
	view := m.View()
	if view.Definition != nil {
		list = append(list, view.Definition)
	}
	if view.Staged != nil {
		list = append(list, view.Staged.Definition)
	}
	return list
}
