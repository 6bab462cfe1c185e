package status

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// spans are the record of one group, oldest first. Nothing is known of the time between two spans.
type spans []api.Span

// The meaning of these states depends on the preceding span. They are never stored.
const (
	spanStarting   api.SpanState = "starting"
	spanFirstStart api.SpanState = "first start" // it has never run, so nothing is interrupted
	spanWithParent api.SpanState = "with parent" // it depends on the parent's span instead
	spanNoNode     api.SpanState = "no node"     // an outage, unless nodes are switched off after the group was stopped
)

// add appends a span. One interruption becomes one span, however many steps the cluster has taken in it.
func (list spans) add(next api.Span) spans {
	n := len(list)
	follows := n > 0 && !list[n-1].To.Before(next.From)
	if next.State == spanNoNode {
		if next.State = api.SpanOutage; follows && list[n-1].State == api.SpanStopped {
			next.State = api.SpanStopped
		}
	}
	if next.State == spanFirstStart {
		if next.State = spanStarting; !follows {
			next.State, next.Why = api.SpanStopped, ""
		}
	}
	if !follows {
		if next.State == spanStarting {
			next.State = api.SpanPlanned
		}
		return append(list, next)
	}
	last := &list[n-1]
	sameNodes := slices.Equal(last.Nodes, next.Nodes)
	switch {
	case last.State == api.SpanSilent && next.State != api.SpanSilent && !sameNodes: // the group was lost with its node
		lost := api.Span{From: last.From, To: last.To, State: api.SpanOutage, Why: last.Why}
		return list[:n-1].add(lost).add(next)
	case last.State == api.SpanPlanned && next.State == api.SpanOutage: // the move or restart has failed
		last.State, last.Why = next.State, next.Why
	case last.State == api.SpanOutage && next.State == api.SpanPlanned:
	case next.State == spanStarting && len(last.Nodes) > 0: // it had stopped without a plan
		next.State = api.SpanOutage
		return append(list, next)
	case next.State == spanStarting:
	case last.State != next.State || !sameNodes:
		return append(list, next)
	}
	last.To = next.To
	return list
}

// between returns a copy of the part between two times.
func (list spans) between(from, to time.Time) spans {
	var out spans
	for _, s := range list {
		if s.To.Before(from) || !s.From.Before(to) {
			continue
		}
		if s.From.Before(from) {
			s.From = from
		}
		if s.To.After(to) {
			s.To = to
		}
		if s.To.After(s.From) {
			out = append(out, s)
		}
	}
	return out
}

// fill fills the gaps in this record from another node's, up to a time.
func (list spans) fill(other spans, until time.Time) spans {
	var out spans
	var known time.Time
	gap := func(to time.Time) {
		if to.After(known) {
			for _, s := range other.between(known, to) {
				out = out.add(s)
			}
		}
	}
	for _, s := range list {
		gap(s.From)
		out, known = out.add(s), s.To
	}
	gap(until)
	return out
}
