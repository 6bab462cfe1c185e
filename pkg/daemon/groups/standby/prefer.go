package standby

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

// A preference only chooses whom the primary waits for. The executor still commits Stale before it goes on without a
// copy, and proves the next one as always, so no write is confirmed that a current copy lacks.

const (
	methodPrefer = "standby-prefer"
	// preferredFor ends a preference whose move has not come. It outlasts one try, so that a second can go on from there.
	preferredFor = time.Minute
)

// A preference is the standby to which a group is about to be moved.
type preference struct {
	Group string `json:"group"`
	Node  string `json:"node"`
	until time.Time
}

// Prefer asks the group's holder to wait for the node for a while.
func (s *Standbys) Prefer(ctx context.Context, holder, group, node string) error {
	_, err := member.Ask[struct{}](ctx, s.own, holder, methodPrefer, preference{Group: group, Node: node})
	return err
}

func (s *Standbys) servePrefer(_ context.Context, _ string, p preference) (struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t, err := s.tenure(s.own.View(), p.Group)
	if err == nil {
		p.until = time.Now().Add(preferredFor)
		t.preferred = p
	}
	return struct{}{}, err
}

// awaited returns replica.View.Awaited. The caller holds the lock.
func (s *Standbys) awaited(view *state.State, group string) []string {
	if t := s.group(group).tenure; t != nil && time.Now().Before(t.preferred.until) && view.Node(t.preferred.Node).Up() &&
		view.Instance(group, s.own.Name()).Generation == t.generation {
		return []string{t.preferred.Node}
	}
	return view.Definition.AwaitedStandbys(view.Definition.Group(group), s.own.Name())
}
