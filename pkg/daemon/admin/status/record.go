package status

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

const (
	timelineAge = 7*24*time.Hour + time.Hour
	// All groups share maxSpans. The oldest spans are dropped first, and their time is unknown from then on.
	maxSpans, minGroupSpans = 4000, 40
	// catchUp is how long a view is not trusted after a gap: the log may still be replaying what this node has missed.
	catchUp = time.Second
)

// A record is one node's history of all groups. It has no clock and does no I/O.
type record struct {
	Cluster string           `json:"cluster"` // UUID
	Groups  map[string]spans `json:"groups"`
	// Takeovers is replaced as a whole, so a reader may keep it.
	Takeovers []api.Takeover `json:"takeovers,omitempty"`

	since, until time.Time // of the current unbroken period of observation
}

// A sample is the state of all groups at one moment.
type sample struct {
	at     time.Time
	groups map[string]api.Span
	// maxGap is the longest time since the last sample in which nothing can have been missed.
	maxGap time.Duration
	// heard returns when a node last gave a sign of life, or zero if it has not since the daemon started.
	heard func(node string) time.Time
}

// take adds a sample, and reports whether a span has started or changed its state.
func (r *record) take(s sample) (changed bool) {
	switch step := s.at.Sub(r.until); {
	case r.until.IsZero() || step > s.maxGap || step < -s.maxGap: // the last case is a clock that was set back
		r.since = s.at
		for name, list := range r.Groups {
			r.Groups[name] = list.between(time.Time{}, s.at)
		}
	case step < 0:
		s.at = r.until
	}
	before := r.until
	r.until = s.at
	if s.at.Sub(r.since) < catchUp {
		return false
	}
	watched := before.Sub(r.since) >= catchUp
	maps.DeleteFunc(r.Groups, func(name string, _ spans) bool { _, ok := s.groups[name]; return !ok })
	for name, next := range s.groups {
		list := r.Groups[name]
		next.From, next.To = s.at, s.at
		var last api.Span
		if n := len(list); n > 0 {
			if watched {
				list[n-1].To = s.at
			}
			last = list[n-1]
		}
		if next.State == api.SpanSilent && last.State == api.SpanOnline && slices.Equal(last.Nodes, next.Nodes) {
			next.From = r.silentSince(last, s)
			list = list.between(time.Time{}, next.From)
		}
		list = list.add(next)
		now := list[len(list)-1]
		changed = changed || now.State != last.State || !now.From.Equal(last.From)
		r.Groups[name] = list
	}
	return changed
}

// silentSince returns the last sign of life of an online group's nodes. The cluster notices their silence only later.
func (r *record) silentSince(online api.Span, s sample) time.Time {
	from := online.From
	for _, node := range online.Nodes {
		heard := s.heard(node)
		if r.since.Sub(heard) > 2*s.maxGap { // longer than an election: the node may have served while this one was away
			heard = r.since
		}
		if heard.After(from) {
			from = heard
		}
	}
	if from.After(s.at) {
		return s.at
	}
	return from
}

// fill closes gaps with the record of another node.
func (r *record) fill(other map[string][]api.Span) {
	for name, list := range r.Groups {
		r.Groups[name] = list.fill(other[name], r.until)
	}
}

// trim drops spans that are too old or too many.
func (r *record) trim() {
	most := max(minGroupSpans, maxSpans/max(1, len(r.Groups)))
	for name, list := range r.Groups {
		for len(list) > most || len(list) > 0 && r.until.Sub(list[0].To) > timelineAge {
			list = list[1:]
			r.Groups[name] = list
		}
	}
}

// timeline returns a copy of the record that ends at until.
func (r *record) timeline(until time.Time) api.Timeline {
	out := api.Timeline{Until: until, Groups: map[string][]api.Span{}, Takeovers: r.Takeovers}
	for name, list := range r.Groups {
		out.Groups[name] = append([]api.Span{}, list.between(until.Add(-timelineAge), until)...)
	}
	return out
}
