package webconsole

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A period is how far a timeline looks back.
type period struct {
	Name   string
	length time.Duration
	format string // of the times below the chart
}

var periods = []period{{"hour", time.Hour, "15:04 MST"}, {"day", 24 * time.Hour, "Mon 15:04 MST"}, {"week", 7 * 24 * time.Hour, "Mon 2 Jan"}}

// periodOf returns the named period, or the day by default.
func periodOf(name string) period {
	if i := slices.IndexFunc(periods, func(p period) bool { return p.Name == name }); i >= 0 {
		return periods[i]
	}
	return periods[1]
}

// A chart shows the history of some groups.
type chart struct {
	Period  period
	Periods []period
	Unknown string // why there is no chart
	Axis    []string
	Groups  []groupChart // those with the longest outages first
	More    string
}

// A groupChart has a track for each node on which the group ran, and for each other state that it was in.
type groupChart struct {
	Name, Summary string
	Tracks        []track
	Interruptions []row // the newest first
	Spans         []row // all of them, the newest first; folded away
	Earlier       int   // interruptions that only Spans has
}

type track struct {
	Label, Class, Total string
	Bars                []bar
}

// A bar is a span, in percent of the period.
type bar struct{ X, Width, Title string }

const (
	timelineAge         = 5 * time.Second
	listedInterruptions = 5
	mostCharts          = 30
	// noRecord is the state of the time between two spans.
	noRecord api.SpanState = ""
)

// timeline shows where each group ran, and its outages.
func (c *console) timeline(r *http.Request, o *one) (*page, error) {
	var groups []string
	find := searchOf(r)
	for i := range o.status.Groups {
		if find.has(o.status.Groups[i].Name) {
			groups = append(groups, o.status.Groups[i].Name)
		}
	}
	p := periodOf(find.Last)
	return o.page("timeline").addAll("title", "The last "+p.Name, "search", find.ifNeeded(len(o.status.Groups)), "timeline", c.chart(r, o, p, groups), "seen", o.seenBy())
}

func (c *console) chart(r *http.Request, o *one, p period, groups []string) chart {
	out := chart{Period: p, Periods: periods}
	t, err := c.timelines.get(r, o, pageWait, question[api.Timeline]{version: o.version(), maxAge: timelineAge,
		ask: func(ctx context.Context, c *client.Client) (api.Timeline, error) { return c.Timeline(ctx) }})
	if err != nil {
		out.Unknown = whyUnknown(err)
		return out
	}
	for _, before := range []time.Duration{p.length, p.length / 2, 0} {
		out.Axis = append(out.Axis, t.Until.Add(-before).In(o.location).Format(p.format))
	}
	down := map[string]time.Duration{}
	for _, name := range groups {
		for _, s := range t.Groups[name] {
			if s.State == api.SpanOutage && s.To.After(t.Until.Add(-p.length)) {
				down[name] += s.To.Sub(s.From)
			}
		}
	}
	slices.SortStableFunc(groups, func(a, b string) int { return cmp.Compare(down[b], down[a]) })
	out.More = leftOut(len(groups), mostCharts)
	for _, name := range groups[:min(len(groups), mostCharts)] {
		out.Groups = append(out.Groups, o.groupChart(name, withGaps(t.Groups[name], t.Until.Add(-p.length), t.Until), p.length))
	}
	return out
}

// withGaps fills the gaps so that spans cover a period. The first span may begin earlier.
func withGaps(spans []api.Span, from, to time.Time) []api.Span {
	var out []api.Span
	for _, s := range spans {
		if !s.To.After(from) {
			continue
		}
		if s.From.After(from) {
			out = append(out, api.Span{From: from, To: s.From})
		}
		out, from = append(out, s), s.To
	}
	if to.After(from) {
		out = append(out, api.Span{From: from, To: to})
	}
	return out
}

// otherTracks follow those of the nodes.
var otherTracks = []track{{Label: "outage", Class: bad.Class}, {Label: "planned", Class: moving.Class},
	{Label: "stopped", Class: off.Class}, {Label: "not known", Class: unknown.Class}}

// describe says what a span is, and on which tracks it lies.
func describe(s *api.Span) (mark sign, text string, tracks []string) {
	nodes := strings.Join(s.Nodes, ", ")
	switch s.State {
	case api.SpanOnline:
		return well, "online on " + nodes, s.Nodes
	case api.SpanOutage:
		return bad, "outage", []string{"outage"}
	case api.SpanPlanned:
		return moving, "planned interruption", []string{"planned"}
	case api.SpanStopped:
		return off, "stopped", []string{"stopped"}
	case api.SpanUnmanaged:
		return unknown, "unmanaged on " + nodes, []string{"not known"}
	}
	return unknown, "not known", []string{"not known"}
}

// groupChart draws spans that cover the period.
func (o *one) groupChart(name string, spans []api.Span, length time.Duration) groupChart {
	out := groupChart{Name: name}
	start := spans[len(spans)-1].To.Add(-length)
	percent := func(d time.Duration) string { return fmt.Sprintf("%.2f%%", 100*d.Seconds()/length.Seconds()) }
	bars, total := map[trackKey][]bar{}, map[trackKey]time.Duration{}
	var nodes []string
	for i := range spans {
		s := &spans[i]
		f := o.spanRow(spans, i)
		if s.State == api.SpanOutage || s.State == api.SpanPlanned || s.State == api.SpanSilent {
			f.Buttons = []button{{"Explain", outagePage(name, s.From.Add(s.To.Sub(s.From)/2))}}
			out.Interruptions = append(out.Interruptions, f)
		}
		out.Spans = append(out.Spans, f)
		offset := max(0, s.From.Sub(start))
		shown := s.To.Sub(start) - offset
		width := max(shown, length/5000) // a browser draws nothing of a bar without a width
		_, _, labels := describe(s)
		for _, label := range labels {
			key := trackKey{label, f.Sign.Class}
			bars[key], total[key] = append(bars[key], bar{percent(offset), percent(width), f.Name + " " + f.State}), total[key]+shown
		}
		if s.State == api.SpanOnline {
			nodes = append(nodes, s.Nodes...)
		}
	}
	slices.Sort(nodes)
	var tracks []track
	for _, node := range slices.Compact(nodes) {
		tracks = append(tracks, track{Label: node, Class: well.Class})
	}
	for _, t := range append(tracks, otherTracks...) {
		if key := (trackKey{t.Label, t.Class}); bars[key] != nil {
			t.Bars, t.Total = bars[key], phrase.Lasting(total[key])
			out.Tracks = append(out.Tracks, t)
		}
	}
	outages, notKnown := trackKey{"outage", bad.Class}, total[trackKey{"not known", unknown.Class}]
	switch n := len(bars[outages]); {
	case notKnown == length:
		out.Summary = "nothing is known"
	case n > 0:
		out.Summary = phrase.Count(n, "outage") + ", " + phrase.Lasting(total[outages])
	default:
		out.Summary = "no outage"
	}
	if notKnown > 0 && notKnown < length {
		out.Summary += " in the " + phrase.Lasting(length-notKnown) + " on record"
	}
	slices.Reverse(out.Spans)
	slices.Reverse(out.Interruptions)
	out.Earlier = max(0, len(out.Interruptions)-listedInterruptions)
	out.Interruptions = out.Interruptions[:len(out.Interruptions)-out.Earlier]
	return out
}

// A trackKey names a track. A node may have the same name as a state.
type trackKey struct{ label, class string }

// spanRow says when a span began and how long it was. Next to a gap that is only a lower bound.
func (o *one) spanRow(spans []api.Span, i int) row {
	s := &spans[i]
	mark, text, _ := describe(s)
	length := phrase.Lasting(s.To.Sub(s.From))
	var before, after api.Span
	if i > 0 {
		before = spans[i-1]
	}
	last := i == len(spans)-1
	if !last {
		after = spans[i+1]
	}
	if s.State != noRecord && (i > 0 && before.State == noRecord || !last && after.State == noRecord) {
		length = "at least " + length
	}
	f := row{Sign: mark, Name: o.clock(s.From), State: text + " for " + length, Note: o.local(s.Why)}
	switch {
	case last && s.State != noRecord:
		f.State += " so far"
	case len(s.Nodes) == 0 && s.State != noRecord && after.State == api.SpanOnline:
		f.State += ", then on " + strings.Join(after.Nodes, ", ")
	}
	return f
}
