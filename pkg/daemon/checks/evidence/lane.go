package evidence

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// A round has up to fullRound groups. More take turns, so that the rounds take the same share of the processor.
	fullRound = 20
	// With more, the round after a change or a start waits a little for each.
	settlePerGroup, longestSettling = 20 * time.Millisecond, 5 * time.Second
	// changedFor lets a standby see a change twice after its holder has.
	changedFor = 30 * time.Second
)

// A lane is one of the goroutines.
type lane struct {
	every time.Duration             // between two turns
	wake  chan struct{}             // ends its pause; may be nil
	began atomic.Pointer[time.Time] // nil between two rounds
	ended atomic.Bool               // it has ended a round with nothing left to wait for

	// Only its goroutine uses these.
	view     *state.State         // of the last round
	changed  map[string]time.Time // when a round has last met a change of each group
	next     int                  // the group whose turn is next
	nextTurn time.Time
}

// A round looks at the groups that are due. waits means that one of them could not be looked at yet.
type round func(ctx context.Context, view *state.State, due scope) (pause time.Duration, waits bool)

// A scope has the groups that are due. In a large cluster, they have changed or it is their turn.
type scope struct {
	all    bool
	some   map[string]bool
	turn   bool // some are due by their turn
	passed bool // with these, each group has had its turn
}

func (s scope) has(group string) bool { return s.all || s.some[group] }

func stretch(pause time.Duration, groups int) time.Duration {
	return max(pause, pause*time.Duration(groups)/fullRound)
}

// touches keeps what the last change of the definition has touched, which each lane asks.
type touches struct {
	mu       sync.Mutex
	old, now *cluster.Definition
	groups   []string
}

func (t *touches) between(old, now *cluster.Definition) []string {
	if old == now {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.old != old || t.now != now {
		t.old, t.now, t.groups = old, now, nil
		for i := range now.ResourceGroups {
			if name := now.ResourceGroups[i].Name; now.Touches(old, name) {
				t.groups = append(t.groups, name)
			}
		}
	}
	return t.groups
}

// scope begins a round.
func (l *lane) scope(view *state.State, touched *touches) scope {
	old, d := l.view, view.Definition
	if l.view = view; old == nil || len(d.ResourceGroups) <= fullRound {
		l.changed = map[string]time.Time{}
		return scope{all: true}
	}
	maps.DeleteFunc(l.changed, func(_ string, at time.Time) bool { return time.Since(at) > changedFor })
	if old != view {
		before, now := places(old), places(view)
		for _, some := range []map[place]uint64{before, now} {
			for at := range some {
				if before[at] != now[at] {
					l.changed[at.group] = time.Now()
				}
			}
		}
		for _, name := range touched.between(old.Definition, d) {
			l.changed[name] = time.Now()
		}
	}
	due := scope{all: d.TouchesAll(old.Definition), some: map[string]bool{}, turn: !time.Now().Before(l.nextTurn)}
	for name := range l.changed {
		due.some[name] = true
	}
	for i := 0; due.turn && i < fullRound; i++ {
		l.next %= len(d.ResourceGroups)
		due.some[d.ResourceGroups[l.next].Name] = true
		l.next++
		due.passed = due.passed || l.next == len(d.ResourceGroups)
	}
	return due
}

// pause ends a round, and returns the time until the next.
func (l *lane) pause(due scope, asked time.Duration, waits bool) time.Duration {
	if due.all || due.turn {
		l.nextTurn = time.Now().Add(l.every)
	}
	switch pause := stretch(asked, len(l.changed)); {
	case waits: // a first look is owed once, so putting it off saves nothing, and the other nodes keep asking for it
		return min(pause, max(asked, longestSettling))
	case due.all || pause > asked:
		return pause
	}
	return min(asked, time.Until(l.nextTurn))
}

// repeat runs a round after the pause that the last one has asked for, and soon after a group has started or stopped.
func (e *Evidence) repeat(ctx context.Context, l *lane, look round) {
	defer e.Recover()
	for ctx.Err() == nil {
		view, pause := e.View(), time.Second
		if d := view.Definition; d != nil && d.Node(e.Name()) != nil {
			l.began.Store(new(time.Now()))
			due := l.scope(view, &e.touched)
			asked, waits := look(ctx, view, due)
			if (due.all || due.passed) && !waits {
				l.ended.Store(true)
			}
			l.began.Store(nil)
			pause = l.pause(due, asked, waits)
			e.raise()
		}
		e.wait(ctx, l, view, pause)
	}
}

func (e *Evidence) wait(ctx context.Context, l *lane, view *state.State, pause time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	for seen := view; ; {
		news, now := e.News(), e.View()
		if now != seen && (now.DefinitionVersion != view.DefinitionVersion || !maps.Equal(places(view), places(now))) {
			select { // changes and starts often come in a row, and a round of many groups would slow the next
			case <-time.After(min(time.Duration(len(now.Groups)-fullRound)*settlePerGroup, longestSettling)):
			case <-l.wake:
			case <-ctx.Done():
			}
			return
		}
		seen = now
		select {
		case <-news:
		case <-l.wake:
			return
		case <-ctx.Done():
		}
		if sleep.For(ctx, time.Second/2) != nil {
			return
		}
	}
}

type place struct{ group, node string }

// places returns the generation of each instance that is at rest.
func places(view *state.State) map[place]uint64 {
	out := map[place]uint64{}
	for name, g := range view.Groups {
		for node, i := range g.Instances {
			if atRest(view, name, node) {
				out[place{name, node}] = i.Generation
			}
		}
	}
	return out
}
