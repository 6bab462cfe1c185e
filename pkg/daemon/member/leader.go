package member

import (
	"context"
	"fmt"
)

// OtherLeader returns the known leader, or "?" if there is none or it is this node. It is the answer for a caller that
// mistakes this node for the leader.
func (m *Member) OtherLeader() string {
	if node := m.Leader(); node != "" && node != m.Name() {
		return node
	}
	return "?"
}

// AskLeader is like Ask, but calls the leader and also returns its name.
func AskLeader[A any](ctx context.Context, m *Member, method string, q any) (leader string, a A, err error) {
	leader = m.Leader()
	if leader == "" {
		return "", a, ErrNoLeader
	}
	a, err = Ask[A](ctx, m, leader, method, q)
	if err != nil {
		err = fmt.Errorf("ask the leader, node %s: %w", leader, err)
	}
	return leader, a, err
}
