package cli

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

func TestQueryTakeoverShowsWhereTheSecondsWent(t *testing.T) {
	l := newLab(t)
	var line api.Timeline
	l.backend.Own = []api.Answer{api.CallTimeline.Of(func(context.Context, api.Nothing) (api.Timeline, error) { return line, nil })}
	if got := l.run("query", "takeover"); got.status != 0 || !strings.HasPrefix(got.out, "No takeover") {
		t.Errorf("a new cluster: %d %q", got.status, got.out)
	}
	if got := l.run("-o", "json", "query", "takeover"); strings.TrimSpace(got.out) != "[]" {
		t.Errorf("a new cluster, as JSON: %q", got.out)
	}
	at := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	early := []api.Phase{{Name: api.PhaseNoticing, Seconds: 0.4}, {Name: api.PhaseElection, Seconds: 0.1}, {Name: api.PhaseProof, Seconds: 7.5}}
	line.Takeovers = []api.Takeover{{Node: "node2", At: at.Add(-time.Hour), Leader: "node1", Proof: "fenced", Left: []string{"db"}, UnsteadySeconds: 12, Phases: early},
		{Node: "node1", At: at, Leader: "node2", Proof: "time", Groups: []string{"db", "web"},
			Phases: append(early, api.Phase{Name: api.PhaseCommit, Seconds: 0.01}, api.Phase{Name: api.PhaseStart, Seconds: 1.25})}}
	want := `node1 fell silent at 2026-11-22 12:00:00.
Online again after 9.26 s: db and web

  noticing    0.40 s  until node2 missed it
  election    0.10 s  until node2 led the cluster
  proof       7.50 s  until its watchdog must have reset it
  commit      0.01 s  until the log had given the first group to a node
  start       1.25 s  until the last group was online
`
	if got := l.run("query", "takeover"); got.status != 0 || got.out != want {
		t.Errorf("%d %s%s", got.status, got.out, got.errors)
	}
	if got := l.run("-v", "query", "takeover"); !strings.Contains(got.out, "Not taken over: db.") || strings.Count(got.out, "Online again") != 1 {
		t.Errorf("all takeovers: %s", got.out)
	}
	if got := l.run("-v", "query", "takeover"); strings.Count(got.out, "12.0 s before that it was already missed") != 1 {
		t.Errorf("a node that came and went: %s", got.out)
	}
	if got := l.run("-a", "NODE,START", "query", "takeover"); !strings.Contains(got.out, "NODE=\"node1\"\nSTART=\"1.250\"") {
		t.Errorf("chosen attributes: %q %q", got.out, got.errors)
	}
	line.Takeovers[1].Unseen, line.Takeovers[1].Phases[1].Seconds = true, 0
	got := l.run("query", "takeover")
	for _, words := range []string{"12:00:00 or earlier", "after at least 9.16 s", "none was seen"} {
		if !strings.Contains(got.out, words) {
			t.Errorf("a failure that the leader did not see lacks %q: %s", words, got.out)
		}
	}
}
