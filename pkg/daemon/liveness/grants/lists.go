package grants

import (
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// lists remembers what each node may hold as of one view, so that an idle leader does not go through all groups for
// each grant. A view never changes, so a grant lists just what it would without this. It is safe for concurrent use.
type lists struct {
	mu    sync.Mutex
	view  *state.State
	holds map[lease.Subject][]lease.Held
}

// of returns a list that the caller may change.
func (l *lists) of(view *state.State, s lease.Subject) []lease.Held {
	l.mu.Lock()
	defer l.mu.Unlock()
	if view != l.view {
		l.view, l.holds = view, map[lease.Subject][]lease.Held{}
	}
	list, known := l.holds[s]
	if !known {
		list = view.Holds(s.Node, s.Incarnation)
		l.holds[s] = list
	}
	return slices.Clone(list)
}
