package agent

import "github.com/holdfast-ha/holdfast/pkg/agent/joining"

// localActivity implements joining.Local.
type localActivity struct{ m *member }

func (l localActivity) Activity() joining.Activity {
	a := joining.Activity{Armed: l.m.watchdog.Armed(), Probing: !l.m.loop.node.recovered || len(l.m.groups.Working()) > 0}
	for _, held := range l.m.groups.Held() {
		a.Groups = append(a.Groups, held.Group)
	}
	return a
}
