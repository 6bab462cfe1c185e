package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A UserEvent is a user-defined event: a condition that is checked on nodes, and the action to take when it becomes
// true.
type UserEvent struct {
	Name string `json:"name"`
	// Condition is the path of a program. A non-zero exit status means that the condition holds, and 0 that it does
	// not. A timeout is inconclusive.
	Condition string   `json:"condition"`
	Nodes     []string `json:"nodes,omitempty"` // where it is checked; empty means everywhere
	// Interval is the time between two checks, default 60 s. HoldOff is the minimum time between two such events on one
	// node, default none.
	Interval time.Duration `json:"interval,omitempty"`
	HoldOff  time.Duration `json:"hold_off,omitempty"`
	// Recovery is the path of a program to run when the event happens. If it is empty, the event is only reported.
	Recovery string `json:"recovery,omitempty"`
	RunOn    string `json:"run_on,omitempty"` // RunOnNode (default) or RunOnAll
	// Timeout bounds each of the programs; default 30 s.
	Timeout time.Duration `json:"timeout,omitempty"`
}

// Where the recovery program of a user event runs.
const (
	RunOnNode = "node" // on the node where the condition holds
	RunOnAll  = "all"  // on every node that is up
)

// DefaultUserEventInterval is the time between two checks of a condition.
const DefaultUserEventInterval = time.Minute

// WatchedOn reports whether the node checks the condition.
func (e *UserEvent) WatchedOn(node string) bool {
	return len(e.Nodes) == 0 || slices.Contains(e.Nodes, node)
}

// UserEvent finds a user-defined event by name.
func (d *Definition) UserEvent(name string) *UserEvent {
	return find(d.UserEvents, name, func(e *UserEvent) string { return e.Name })
}

// UserEventOf finds the user event of a history entry by the entry's sentence. It returns nil if the entry is not about
// one, or if the event no longer exists.
func (d *Definition) UserEventOf(event, sentence string) *UserEvent {
	if event != UserEventName {
		return nil
	}
	name, _, _ := strings.Cut(sentence, " ")
	return d.UserEvent(name)
}

func (v methodRules) userEvents() {
	for i := range v.d.UserEvents {
		e, p := &v.d.UserEvents[i], fmt.Sprintf("user_events[%d].", i)
		v.script(p+"condition", e.Condition, true)
		v.script(p+"recovery", e.Recovery, false)
		v.distinct(p+"nodes", e.Nodes)
		v.within(p+"interval", e.Interval, 24*time.Hour)
		v.within(p+"timeout", e.Timeout, MaxEventTimeout)
		if e.Interval < time.Second {
			v.add(p+"interval", "1s or more", "the interval %s is too short", FormatDuration(e.Interval))
		}
		if e.HoldOff < 0 || e.HoldOff > 7*24*time.Hour {
			v.add(p+"hold_off", "at most 7d", "%s is too long", FormatDuration(e.HoldOff))
		}
		v.oneOf(p+"run_on", e.RunOn, RunOnNode, RunOnAll)
	}
}
