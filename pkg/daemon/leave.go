package daemon

import "github.com/holdfast-ha/holdfast/pkg/daemon/membership/join"

// localActivity implements join.Local.
type localActivity struct{ m *member }

func (l localActivity) Activity() join.Activity {
	a := join.Activity{Armed: l.m.watchdog.Armed(), Probing: !l.m.loop.node.recovered || len(l.m.groups.Working()) > 0}
	for _, held := range l.m.groups.Held() {
		a.Groups = append(a.Groups, held.Group)
	}
	return a
}
