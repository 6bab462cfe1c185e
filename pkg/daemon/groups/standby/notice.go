package standby

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

const (
	methodNotice = "standby-notice"
	// noticeLimit bounds the time for which a standby that hangs can delay a promotion.
	noticeLimit = 10 * time.Second
)

// A notice is a replica.Notice on its way to a standby. It may hold a secret, so it is never logged.
type notice struct {
	replica.Notice
	Group string `json:"group"`
	// Applied is the index up to which the standby must know the log, to judge the sender.
	Applied uint64 `json:"applied"`
}

// heard is a standby's answer.
type heard struct {
	// Applied is an index of the log that includes the standby's attributes.
	Applied uint64 `json:"applied"`
}

// Tell implements replica.Cluster.
func (s *Standbys) Tell(ctx context.Context, group string, nodes []string, n replica.Notice) (answered []string) {
	ctx, cancel := context.WithTimeout(ctx, noticeLimit)
	defer cancel()
	if n.Generation == 0 {
		n.Generation = s.View(group).Generation
	}
	q := notice{Notice: n, Group: group, Applied: s.own.View().Index}
	ok := make([]bool, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		if slices.Contains(s.View(group).Alive, node) {
			all.Go(func() { ok[i] = s.tell(ctx, node, q) })
		}
	}
	all.Wait()
	for i, node := range nodes {
		if ok[i] {
			answered = append(answered, node)
		}
	}
	return answered
}

// tell calls one node, and gives up as soon as that is called silent.
func (s *Standbys) tell(ctx context.Context, node string, q notice) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for v := s.View(q.Group); ctx.Err() == nil && slices.Contains(v.Alive, node); v = s.View(q.Group) {
			select {
			case <-v.Changed:
			case <-ctx.Done():
			}
		}
	}()
	answer, err := member.Ask[heard](ctx, s.own, node, methodNotice, q)
	if err != nil {
		s.own.Log().Debug("a standby did not take a notice", "group", q.Group, "standby", node, "error", err)
		return false
	}
	s.own.Await(ctx, answer.Applied)
	return s.own.View().Index >= answer.Applied
}

// serveNotice passes a notice to the standby, if it comes from the group's holder and from that generation.
func (s *Standbys) serveNotice(ctx context.Context, from string, q notice) (heard, error) {
	ctx, cancel := context.WithTimeout(ctx, noticeLimit)
	defer cancel()
	s.own.Await(ctx, q.Applied)
	view := s.own.View()
	if i := view.Instance(q.Group, from); !i.Held || i.Generation != q.Generation {
		return heard{}, fmt.Errorf("node %s does not hold group %s under generation %d", from, q.Group, q.Generation)
	}
	w := s.self(view).wish(view, q.Group)
	if w.role != follow {
		return heard{}, fmt.Errorf("node %s keeps no standby of group %s", s.own.Name(), q.Group)
	}
	if err := s.needs.Runner.Blocked(executor.ScopeOf(*w.resource)); err != nil {
		return heard{}, err
	}
	if x, ok := s.needs.Executors[w.resource.Kind].(replica.Listener); ok {
		if err := x.Hear(ctx, *w.resource, q.Notice); err != nil {
			return heard{}, err
		}
	}
	err := s.attributes.flush(ctx, q.Group)
	return heard{Applied: s.own.View().Index}, err
}
