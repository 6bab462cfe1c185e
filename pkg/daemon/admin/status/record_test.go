package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

var epoch = time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)

func second(n int) time.Time { return epoch.Add(time.Duration(n) * time.Second) }

// play takes one sample of the group g each second, starting at second from. A digit is the node where g is online, and
// a dot is a second without a sample. A silent node was last heard in second 2.
func play(r *record, from int, script string) *record {
	if r == nil {
		r = &record{Groups: map[string]spans{}}
	}
	for i, c := range script {
		span := api.Span{State: map[rune]api.SpanState{'x': api.SpanOutage, 'p': api.SpanPlanned, '-': api.SpanStopped,
			'^': spanStarting, '0': spanNoNode}[c]}
		switch c {
		case '.':
			continue
		case '1', '2':
			span = api.Span{State: api.SpanOnline, Nodes: []string{"n" + string(c)}}
		case '?':
			span = api.Span{State: api.SpanSilent, Nodes: []string{"n1"}}
		}
		r.take(sample{at: second(from + i), groups: map[string]api.Span{"g": span}, maxGap: 2 * time.Second,
			heard: func(string) time.Time { return second(2) }})
		r.trim()
	}
	return r
}

func describe(list []api.Span) string {
	var out []string
	for _, s := range list {
		out = append(out, fmt.Sprintf("%.0f-%.0f %s%s", s.From.Sub(epoch).Seconds(), s.To.Sub(epoch).Seconds(), s.State,
			strings.TrimSuffix(" "+strings.Join(s.Nodes, "+"), " ")))
	}
	return strings.Join(out, ", ")
}

func TestRecordHasOneSpanPerInterruption(t *testing.T) {
	for _, tc := range []struct{ name, script, want string }{
		{"a crash counts from the last sign of life", "1111??x^22", "1-2 online n1, 2-8 outage, 8-9 online n2"},
		{"a node that answers again", "1111??11", "1-2 online n1, 2-6 silent n1, 6-7 online n1"},
		{"a takeover between two samples", "111??22", "1-2 online n1, 2-5 outage, 5-6 online n2"},
		{"a move", "111pp^22", "1-3 online n1, 3-6 planned, 6-7 online n2"},
		{"a move that fails", "111pxp11", "1-3 online n1, 3-6 outage, 6-7 online n1"},
		{"a stop without a plan", "111^22", "1-3 online n1, 3-4 outage, 4-5 online n2"},
		{"nodes are switched off after a stop", "111--00^11", "1-3 online n1, 3-8 stopped, 8-9 online n1"},
		{"the last node fails", "111000", "1-3 online n1, 3-5 outage"},
		{"a crash of the leader leaves no gap", "111...???22", "1-2 online n1, 2-9 outage, 9-10 online n2"},
		{"a long gap is no outage", "111........???22", "1-2 online n1, 11-14 outage, 14-15 online n2"},
		{"a gap stays a gap, and the replayed log is skipped", "111....1222", "1-2 online n1, 8-10 online n2"},
	} {
		if got := describe(play(nil, 0, tc.script).Groups["g"]); got != tc.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tc.name, got, tc.want)
		}
	}
}

func TestRecordFillsOnlyItsGapsFromAnotherNode(t *testing.T) {
	own := play(nil, 0, "111..........2222")
	own.fill(play(nil, 0, "22222xx22").timeline(second(20)).Groups)
	want := "1-2 online n1, 2-5 online n2, 5-7 outage, 7-8 online n2, 14-16 online n2"
	if got := describe(own.Groups["g"]); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestRecordDoesNotOverlapAfterClockIsSetBack(t *testing.T) {
	r := play(play(nil, 0, "1111111111"), 4, "2222")
	if got := describe(r.Groups["g"]); got != "1-4 online n1, 5-7 online n2" {
		t.Error(got)
	}
}

func TestRecordIsBounded(t *testing.T) {
	r := play(nil, 0, strings.Repeat("1x", maxSpans))
	if list := r.Groups["g"]; len(list) != maxSpans || !list[0].From.Equal(second(maxSpans)) {
		t.Errorf("%d spans from %v", len(list), list[0].From)
	}
	if play(r, 9*24*3600, "222"); len(r.Groups["g"]) != 1 {
		t.Errorf("%d spans are left after more than a week", len(r.Groups["g"]))
	}
}
