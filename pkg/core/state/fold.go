package state

import (
	"slices"
	"time"
)

// The history holds about a thousand events. Repetitive events must not push out those that explain them.

// retryEvents recur with each retry of a group that no node can take.
var retryEvents = []string{EventGroupAcquire, EventGroupAcquireFailed, EventGroupError, EventNodeArmed, EventNodeDisarmed}

const (
	loudTries = 4             // rounds over all nodes that are recorded in full
	foldFor   = 6 * time.Hour // after that, each event is recorded once in this period
)

// folds reports whether an event is omitted.
func (t *tx) folds(e *Event) bool {
	if !slices.Contains(retryEvents, e.Name) {
		return false
	}
	groups := t.s.Groups
	if e.Group != "" { // events of other groups are always recorded
		groups = map[string]*Group{e.Group: groups[e.Group]}
	}
	tiresome := false
	for _, g := range groups {
		if g == nil {
			continue
		}
		tiresome = tiresome || g.Retry.tiresome()
		for _, i := range g.Instances {
			tiresome = tiresome || i.Again.tiresome()
		}
	}
	if !tiresome {
		return false
	}
	said := false
	t.s.events.Each(func(o *Event) { said = said || o.says(e) && e.At.Sub(o.At) < foldFor })
	return said
}

func (r *Retry) tiresome() bool { return r != nil && !r.At.IsZero() && r.Tries > loudTries }

// says reports whether two events have the same content.
func (e *Event) says(o *Event) bool {
	return e.Name == o.Name && e.Node == o.Node && e.Group == o.Group && e.Sentence == o.Sentence
}

// Noted reports whether the latest event about the note's node and group equals the note and is not older than since,
// so that it need not be recorded again. A condition that comes and goes, such as an interface that fails and recovers,
// is recorded each time.
func (s *State) Noted(n *Note, since time.Time) bool {
	same := false
	e := Event{Name: bounded(n.Event), Node: n.Node, Group: n.Group, Sentence: bounded(n.Sentence)}
	s.events.Each(func(o *Event) {
		if o.Node == e.Node && o.Group == e.Group {
			same = o.says(&e) && o.At.After(since)
		}
	})
	return same
}
