package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// attributes are this node's writes of agents' attributes that its view of the log does not show yet.
type attributes struct {
	own     *member.Member
	shorter member.Signal // fires when a write leaves the queue

	mu      sync.Mutex
	queue   []write // the first is being committed
	refused map[string]string
}

type write struct {
	copies.Attribute
	group string
	// incarnation is that of the writer, or 0 if the log did not know its boot yet.
	incarnation uint64
}

func (w write) is(group, node, name string) bool {
	return w.group == group && w.Node == node && w.Name == name
}

// Attribute implements replica.Cluster.
func (s *Standbys) Attribute(group, node, name string) (value string, ok bool) {
	a := &s.attributes
	a.mu.Lock()
	defer a.mu.Unlock()
	if v := a.read(group, node, name); v != nil {
		return v.Text, true
	}
	return "", false
}

func (a *attributes) read(group, node, name string) *copies.Value {
	for _, w := range slices.Backward(a.queue) {
		if w.is(group, node, name) {
			return w.Value
		}
	}
	if g := a.own.View().Group(group); g != nil && g.Copies != nil {
		if v, ok := g.Copies.Attributes[node][name]; ok {
			return &v
		}
	}
	return nil
}

// SetAttribute implements replica.Cluster.
func (s *Standbys) SetAttribute(group, node, name string, value *copies.Value) error {
	v := s.View(group)
	if why := v.Copies.Refuses(&copies.Attribute{Node: node, Name: name, Value: value}); why != "" {
		return errors.New(why)
	}
	if !slices.Contains(v.Nodes, node) {
		return fmt.Errorf("node %s is not in the list of group %s", node, group)
	}
	if value != nil {
		value = new(*value)
	}
	a := &s.attributes
	a.mu.Lock()
	defer a.mu.Unlock()
	if old := a.read(group, node, name); old == value || old != nil && value != nil && *old == *value {
		return nil
	}
	if len(a.queue) == 0 {
		a.own.Go(a.send)
	} else { // only the last value matters, which bounds the queue while there is no leader
		a.queue = append(a.queue[:1], slices.DeleteFunc(a.queue[1:], func(w write) bool { return w.is(group, node, name) })...)
	}
	a.queue = append(a.queue, write{Node: node, Name: name, Value: value, group: group,
		incarnation: a.own.Incarnation(a.own.View())})
	return nil
}

// send commits the writes in order, until none is left.
func (a *attributes) send(ctx context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.queue) > 0 && ctx.Err() == nil {
		w := a.queue[0]
		a.mu.Unlock()
		refused := a.commit(ctx, w)
		a.mu.Lock()
		if a.queue = a.queue[1:]; a.refused == nil {
			a.refused = map[string]string{}
		}
		a.refused[w.group] = refused
		a.shorter.Fire()
	}
}

// commit returns once the view shows the write, or with the reason why it never will.
func (a *attributes) commit(ctx context.Context, w write) (refused string) {
	for ; ctx.Err() == nil; _ = sleep.For(ctx, retryPause) {
		view := a.own.View()
		from := copies.Sender{Node: a.own.Name(), Incarnation: a.own.Incarnation(view), Applied: view.Index}
		if from.Incarnation == 0 {
			continue
		}
		if w.incarnation != 0 && w.incarnation != from.Incarnation {
			return "" // the cluster has gone on without this node since
		}
		res, err := try(ctx, a.own, &state.Command{Copy: &copies.Command{Group: w.group, From: from, Attribute: &w.Attribute}})
		if err != nil {
			continue
		}
		a.own.Await(ctx, res.Index)
		if g := a.own.View().Group(w.group); res.Refused != "" && g != nil && g.Copies != nil && g.Copies.Written[from.Node] > from.Applied {
			continue // an earlier attempt, or an earlier daemon's write, has overtaken this one
		}
		if res.Refused != "" && a.own.View().Current(from.Node, from.Incarnation) {
			return fmt.Sprintf("%s of node %s: %s", w.Name, w.Node, res.Refused)
		}
		break
	}
	return ""
}

// Flush implements replica.Arbiter.
func (s *Standbys) Flush(ctx context.Context, group string) error {
	return s.attributes.flush(ctx, group)
}

// flush waits until the view shows the group's writes so far.
func (a *attributes) flush(ctx context.Context, group string) error {
	for {
		shorter := a.shorter.Wait()
		a.mu.Lock()
		waits := slices.ContainsFunc(a.queue, func(w write) bool { return w.group == group })
		a.mu.Unlock()
		if !waits {
			return nil
		}
		select {
		case <-shorter:
		case <-ctx.Done():
			return fmt.Errorf("its attributes are not committed: %w", context.Cause(ctx))
		}
	}
}

// concern reports that the log refused the group's last write.
func (a *attributes) concern(group string) (concern.Concern, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return concern.Of(problem.AttributeRefused.About(group).In(group).On(a.own.Name()).Because(a.refused[group])), a.refused[group] != ""
}
