package events

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// User-defined events. Each node checks their conditions in the background, and reports to the log when one becomes
// true. The log notifies every node, and scripts.go runs the programs. No decision depends on any of this.

// How often to check whether a condition is due, and whether there are any conditions.
const (
	userEventPace = time.Second
	noEventPace   = 10 * time.Second
)

// A userWatch is a node's state for one condition.
type userWatch struct {
	next lease.Instant
	told lease.Instant // when the newest event was reported; 0 if none was
	on   bool          // the condition holds, and that was reported
}

// keepUserEvents checks the conditions that are due, one at a time.
func (d *Scripts) keepUserEvents(ctx context.Context) {
	watches := map[string]*userWatch{}
	pause := noEventPace
	for {
		if sleep.For(ctx, pause) != nil {
			return
		}
		view := d.View()
		pause = noEventPace
		if view.Definition == nil || len(view.Definition.UserEvents) == 0 || !view.Node(d.node).Up() || d.Incarnation(view) == 0 {
			clear(watches)
			continue
		}
		pause = userEventPace
		for _, e := range view.Definition.UserEvents {
			w := watches[e.Name]
			if w == nil {
				w = &userWatch{}
				watches[e.Name] = w
			}
			if now := d.Member.Now(); now >= w.next && e.WatchedOn(d.node) && ctx.Err() == nil {
				w.next = now.Add(e.Interval)
				d.watchUserEvent(ctx, &e, w)
			}
		}
	}
}

// watchUserEvent checks one condition, and reports to the log when it has become true. A failed report is repeated
// after the next check.
func (d *Scripts) watchUserEvent(ctx context.Context, e *cluster.UserEvent, w *userWatch) {
	out := d.run(ctx, executor.Command{Scope: executor.Scope{Kind: "condition", Name: e.Name}, Op: "condition", Path: e.Condition,
		Env: []string{"HOLDFAST_NODE=" + d.node, "HOLDFAST_EVENT=" + e.Name}, Timeout: e.Timeout, OutputLimit: maxCommandOutput, Unrecorded: true})
	now := d.Member.Now()
	switch {
	case !out.Executed || out.Exit < 0 || errors.Is(out.Err, executor.ErrTimeout):
		if ctx.Err() == nil {
			d.log.Warn("the condition of an event gave no result", "event", e.Name, "condition", e.Condition, "error", out.Err)
		}
		return
	case out.Exit == 0:
		w.on = false
		return
	case w.on || w.told != 0 && now.Sub(w.told) < e.HoldOff:
		return
	}
	why := fmt.Sprintf("%s ended with exit status %d", e.Condition, out.Exit)
	if first, _, _ := strings.Cut(strings.TrimSpace(out.Output), "\n"); first != "" {
		why = redact.Bounded(redact.Line(phrase.OneLine(first)), maxLine)
	}
	limited, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	r, err := d.Report(limited, userEventNote(e.Name, d.node, why))
	if err != nil || r.Refused != "" {
		d.log.Warn("cannot report an event", "event", e.Name, "error", err, "refused", r.Refused)
		return
	}
	w.on, w.told = true, now
}

// userEventNote returns the entry for the history. The sentence starts with the event's name (cluster.UserEventOf).
func userEventNote(name, node, why string) *state.Command {
	return &state.Command{Note: &state.Note{Event: cluster.UserEventName, Node: node, Sentence: fmt.Sprintf("%s on node %s: %s", name, node, why)}}
}

// Trigger raises an event at the operator's request, as if its condition had become true on the node.
func (d *Scripts) Trigger(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	definition := d.View().Definition
	if definition == nil || definition.UserEvent(r.Event) == nil {
		return api.Reply{}, api.Errorf(api.CodeNotFound, "no user_event %q", r.Event)
	}
	node := r.Node
	if node == "" {
		node = d.node
	}
	if definition.Node(node) == nil {
		return api.Reply{}, api.Errorf(api.CodeNotFound, "no node %q", node)
	}
	c := userEventNote(r.Event, node, "triggered by "+who.Signature())
	c.ID, c.By = member.PartID(r.ID, "0"), who.Signature()
	res, err := d.Commit(ctx, c)
	return api.Reply{Index: res.Index, Refused: res.Refused}, err
}
