package availability

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A period is the time of one point, or a part of it, with its meaning.
type period struct {
	from, to Moment
	state    api.SpanState // one of the API's, Gap if nothing is known, or Deleted
	fact     *Fact
	parent   string // the parent that has made it worse than its fact, or ""
}

// A Reading gives the points of a record their meaning. The record must not change while it is used.
type Reading struct {
	record   *Record
	from, to Moment // what is asked for
	now      Moment
	parents  map[string][]period // those that do not serve, of each parent
}

// Read reads the time between two moments. The newest points hold until now.
func (r *Record) Read(from, to, now Moment) *Reading {
	return &Reading{record: r, from: from, to: min(to, now), now: now, parents: map[string][]period{}}
}

// periods returns a group's periods in the reading's time. They reach out to whole interruptions.
func (rd *Reading) periods(group string, into []period) []period {
	track, facts := rd.record.tracks[group], rd.record.facts
	track = track[:before(track, rd.now+1)]
	first, last := max(0, before(track, rd.from+1)-1), before(track, rd.to+1)
	for first > 0 && facts[track[first].fact].State != api.SpanOnline {
		first--
	}
	for last > 0 && last < len(track) && facts[track[last-1].fact].State != api.SpanOnline {
		last++
	}
	j := judge{Reading: rd, out: into[:0], own: Deleted}
	for i := first; i < last; i++ {
		p := period{from: track[i].at, to: rd.now, fact: &facts[track[i].fact]}
		if i+1 < len(track) {
			p.to = track[i+1].at
		}
		j.add(p, track[i:])
	}
	return j.out
}

// A judge goes along one track.
type judge struct {
	*Reading
	out []period
	// What was known last of the group itself, whatever its parents did.
	own        api.SpanState
	seen       *Fact
	generation uint32
}

// add gives the first point of the rest of a track its meaning.
func (j *judge) add(p period, rest []point) {
	was := j.own
	if n := len(j.out); n > 0 && j.out[n-1].parent != "" && down(j.out[n-1].state) {
		was = j.out[n-1].state
	}
	if p.fact = j.withoutBlip(rest); p.fact == nil {
		j.out[len(j.out)-1].to = p.to
		return
	}
	switch p.state = p.fact.State; p.state {
	case Gap:
		j.gap(p, rest)
		return
	case api.SpanSilent:
		if kept, known := j.kept(rest, rest[0].generation); known && !kept {
			p.state = api.SpanOutage
		}
	case Starting, FirstStart:
		p.state = j.start(was, rest[0].generation)
	case WithParent:
		if p.state = api.SpanPlanned; was == api.SpanStopped || was == Deleted {
			p.state = api.SpanStopped
		}
	case NoNode:
		if p.state = api.SpanOutage; was == api.SpanPlanned || was == api.SpanStopped || was == Deleted {
			p.state = api.SpanStopped
		}
	case api.SpanOutage: // a move or restart has failed
		for i := len(j.out) - 1; i >= 0 && j.out[i].state == api.SpanPlanned && j.out[i].parent == "" && j.out[i].fact.State != WithParent && j.out[i].fact.State != Gap; i-- {
			j.out[i].state = api.SpanOutage
		}
	}
	if p.state == api.SpanPlanned && was == api.SpanOutage {
		p.state = was
	}
	j.own, j.seen, j.generation = p.state, p.fact, rest[0].generation
	j.withParents(p, p.fact.Parents)
	if p.fact.State == WithParent {
		j.own = j.out[len(j.out)-1].state
	}
}

const (
	// blip is how long two reports of one node may be apart although they tell of one change.
	blip = time.Second
	// lateBy is how long the finding of a fault may outlast the restart that has ended it.
	lateBy = 15 * time.Second
)

// withoutBlip returns the fact of the first point, or another that is truer. With nil, the period before it goes on.
func (j *judge) withoutBlip(rest []point) *Fact {
	facts, next := j.record.facts, 1
	f := &facts[rest[0].fact]
	for next < len(rest) && facts[rest[next].fact].State == f.State {
		next++
	}
	if next == len(rest) || j.seen == nil || rest[0].generation != j.generation || rest[next].generation != j.generation {
		return f
	}
	after, length := &facts[rest[next].fact], rest[next].at.Sub(rest[0].at)
	switch {
	case f.State == api.SpanOnline && length < blip && down(j.own) && j.seen.Step == api.PhaseRestart && after.State != api.SpanSilent && after.State != Gap:
		return nil
	case after.State != api.SpanOnline:
	case f.State == Starting && length < blip && j.own == api.SpanOnline, // a new daemon asks its monitors again
		f.Late && length < lateBy && (j.seen.Step == api.PhaseRestart || j.seen.Step == api.PhaseAnswer):
		return after
	}
	return f
}

func down(s api.SpanState) bool { return s == api.SpanOutage || s == api.SpanPlanned }

// start returns what a start means after another state.
func (j *judge) start(was api.SpanState, generation uint32) api.SpanState {
	switch again := generation == j.generation; {
	case was == Deleted:
		return api.SpanStopped
	case down(was), was == api.SpanStopped, again && was != api.SpanOnline:
		return was
	case again: // somebody has restarted its application
		return api.SpanPlanned
	}
	return api.SpanOutage
}

// kept reports whether a group still runs under a generation after the gaps and silences with which a track begins.
func (j *judge) kept(rest []point, generation uint32) (kept, known bool) {
	for _, p := range rest {
		if state := j.record.facts[p.fact].State; state != Gap && state != api.SpanSilent {
			return p.generation == generation && (state == api.SpanOnline || state == api.SpanUnmanaged || state == api.SpanUnknown), true
		}
	}
	return false, false
}

// gap adds a time in which this node did not see the group.
func (j *judge) gap(p period, rest []point) {
	kept, known := j.kept(rest, j.generation)
	switch {
	case j.own == Deleted:
		p.state = Deleted
	case p.fact.Trust == Unseen:
	case j.own == api.SpanStopped:
		p.state = j.own
	case j.own == api.SpanUnmanaged:
		p.state, p.fact = j.own, j.seen
	case j.own == api.SpanPlanned && p.fact.InOrder:
		p.state, j.own = api.SpanStopped, api.SpanStopped
	case !down(j.own) && (kept || !known && j.own == api.SpanSilent):
		p.state, p.fact = j.own, j.seen
		j.withParents(p, j.seen.Parents)
		return
	default:
		p.state, j.own = api.SpanOutage, api.SpanOutage
	}
	j.out = append(j.out, p)
}

// withParents adds a period, and divides it where a parent makes it worse.
func (j *judge) withParents(p period, parents string) {
	fails := p.fact.State == api.SpanOutage && slices.Contains([]api.PhaseName{api.PhaseNoticing, api.PhaseFailed, api.PhaseRestart}, p.fact.Step)
	if parents == "" || p.state != api.SpanOnline && p.fact.State != WithParent && !fails || p.from == p.to {
		j.out = append(j.out, p)
		return
	}
	parent, others, _ := strings.Cut(parents, ",")
	list := j.unserved(parent)
	n, _ := slices.BinarySearchFunc(list, p.from+1, func(q period, at Moment) int { return cmp.Compare(q.to, at) })
	for _, q := range list[n:] {
		if q.from >= p.to {
			break
		}
		if p.state != api.SpanOnline && (q.state != api.SpanOutage || p.state == api.SpanOutage && p.parent != "") {
			continue
		}
		if head := p; q.from > p.from {
			head.to = q.from
			j.withParents(head, others)
		}
		worse := period{from: max(p.from, q.from), to: min(p.to, q.to), state: q.state, fact: p.fact, parent: parent}
		if j.out, p.from = append(j.out, worse), worse.to; p.fact.State == WithParent {
			p.state = api.SpanOutage // it has to start again
		}
	}
	if p.from < p.to {
		j.withParents(p, others)
	}
}

// unserved returns the periods in which a parent did not serve, with the states that they give its children.
func (rd *Reading) unserved(parent string) []period {
	list, known := rd.parents[parent]
	if known {
		return list
	}
	rd.parents[parent] = nil // two groups may have changed places
	for _, p := range rd.periods(parent, nil) {
		switch p.state {
		case api.SpanOnline, Deleted:
			continue
		case api.SpanStopped:
			p.state = api.SpanPlanned
		case Gap, api.SpanUnmanaged:
			p.state = api.SpanUnknown
		}
		if n := len(list); n > 0 && list[n-1].to == p.from && list[n-1].state == p.state {
			list[n-1].to = p.to
		} else {
			list = append(list, p)
		}
	}
	rd.parents[parent] = list
	return list
}

// runs calls f for each run of periods with one state. A silence that lasts until now counts as an outage.
func (rd *Reading) runs(list []period, f func(state api.SpanState, from, to int)) {
	for i := len(list) - 1; i >= 0 && list[i].state == api.SpanSilent && list[len(list)-1].to == rd.now; i-- {
		list[i].state = api.SpanOutage
	}
	for from := 0; from < len(list); {
		to := from + 1
		for to < len(list) && list[to].state == list[from].state {
			to++
		}
		f(list[from].state, from, to)
		from = to
	}
}

func names(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// why returns the period's own reason.
func (p *period) why() string {
	if p.parent != "" {
		return "its parent " + p.parent + " did not serve"
	}
	return p.fact.Why
}

// Spans returns a group's timeline.
func (rd *Reading) Spans(group string) []api.Span {
	out := []api.Span{}
	var last api.SpanState // of the fact that gave the last span its reason
	for _, p := range rd.periods(group, nil) {
		if p.from, p.to = max(p.from, rd.from), min(p.to, rd.to); p.from >= p.to || p.state == Gap || p.state == Deleted {
			continue
		}
		span := api.Span{From: p.from.Time(), To: p.to.Time(), State: p.state, Why: p.why()}
		if !down(p.state) && p.state != api.SpanStopped {
			span.Nodes = names(p.fact.Nodes)
		}
		if p.state == api.SpanStopped || p.fact.State == Starting && !down(p.state) {
			span.Why = ""
		}
		n := len(out) - 1
		if n < 0 || !out[n].To.Equal(span.From) || out[n].State != span.State || !slices.Equal(out[n].Nodes, span.Nodes) {
			out, last = append(out, span), p.fact.State
			continue
		}
		if out[n].To = span.To; (last == api.SpanPlanned || last == Starting) && p.fact.State == api.SpanOutage || out[n].Why == "" {
			out[n].Why, last = span.Why, p.fact.State
		}
	}
	return out
}

// Down reports whether a group has an outage in the reading's time.
func (rd *Reading) Down(group string) (found bool) {
	list := rd.periods(group, nil)
	rd.runs(list, func(state api.SpanState, from, to int) {
		found = found || state == api.SpanOutage && list[from].from <= rd.to && list[to-1].to >= rd.from
	})
	return found
}
