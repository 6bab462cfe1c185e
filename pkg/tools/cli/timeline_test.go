package cli

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestQueryTimelineShowsHowLongAnOutageWas(t *testing.T) {
	l := newLab(t)
	at := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	back := at.Add(21230 * time.Millisecond)
	l.backend.Own = []api.Answer{api.CallTimeline.Of(func(context.Context, api.Nothing) (api.Timeline, error) {
		return api.Timeline{Groups: map[string][]api.Span{"db": {{From: at, To: back, State: api.SpanStopped}}, "web": {
			{From: at, To: back, State: api.SpanOutage, Why: "node1 failed"},
			{From: back, To: back.Add(time.Hour), State: api.SpanOnline, Nodes: []string{"node2"}},
			{From: back.Add(61 * time.Minute), To: back.Add(63 * time.Minute), State: api.SpanStopped},
		}}}, nil
	})}
	want := "Group        From                       For  State\n" +
		"web          2026-11-22 12:00:00      21.2s  outage: node1 failed\n" +
		"web          2026-11-22 12:00:21     1h0m0s  online on node2\n" +
		"web          2026-11-22 13:00:21       1m0s  unknown: no running node has a record of this time\n" +
		"web          2026-11-22 13:01:21       2m0s  stopped\n"
	if got := l.run("query", "timeline", "web"); got.status != 0 || got.out != want {
		t.Errorf("%d %q %q", got.status, got.out, got.errors)
	}
	if got := l.run("-a", "GROUP,SECONDS", "query", "timeline"); !strings.Contains(got.out, "GROUP=\"db\"\nSECONDS=\"21.2\"") {
		t.Errorf("%d %q %q", got.status, got.out, got.errors)
	}
	if got := l.run("query", "timeline", "wbe"); got.status == 0 || !strings.Contains(got.errors, "no group") {
		t.Errorf("a mistyped group: %d %q", got.status, got.errors)
	}
	l.backend.Own = []api.Answer{api.CallTimeline.Of(func(context.Context, api.Nothing) (api.Timeline, error) { return api.Timeline{}, nil })}
	if got := l.run("query", "timeline"); got.status != 0 || got.out != "Nothing is recorded yet.\n" {
		t.Errorf("a new cluster: %d %q", got.status, got.out)
	}
}
