package backup

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func text(t interface{ Fatal(...any) }, r Run) string {
	b, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func drawPart(t *rapid.T) Part {
	return Part{
		Of:     rapid.SampledFrom([]string{"node1", "node2", "node3"}).Draw(t, "of"),
		Try:    rapid.IntRange(0, 2).Draw(t, "try"),
		State:  rapid.SampledFrom([]State{Waiting, Running, Lost, Failed, Stopped, Success}).Draw(t, "state"),
		Final:  rapid.Bool().Draw(t, "final"),
		Node:   rapid.SampledFrom([]string{"node1", "node2"}).Draw(t, "node"),
		Read:   rapid.Int64Range(0, 2).Draw(t, "read"),
		Image:  rapid.Uint64Range(0, 2).Draw(t, "image"),
		Reason: rapid.SampledFrom([]string{"", "full"}).Draw(t, "reason"),
	}
}

// Members that receive the same updates end up with the same run, regardless of order, duplicates and route.
func TestRunUpdatesConvergeInAnyOrder(t *testing.T) {
	start := at("2026-03-02 02:00:00")
	rapid.Check(t, func(t *rapid.T) {
		news := rapid.SliceOfN(rapid.Custom(drawPart), 1, 12).Draw(t, "news")
		first := NewRun("system", start, []string{"node2", "node1"}, start)
		second, third := first, first
		for _, p := range news {
			first.Note(p)
		}
		for i, p := range rapid.Permutation(append(slices.Clone(news), news[0])).Draw(t, "order") {
			if i%2 == 0 {
				second.Note(p)
			} else {
				third.Note(p)
			}
		}
		third.Stop = true
		second.Merge(third)
		third.Merge(second)
		if first.Stop = true; text(t, first) != text(t, second) || text(t, second) != text(t, third) {
			t.Fatalf("three copies differ:\n%s\n%s\n%s", text(t, first), text(t, second), text(t, third))
		}
		if second.Merge(first) {
			t.Fatal("the same news is new")
		}
		for _, p := range news {
			if p.State == Success && first.Parts[slices.IndexFunc(first.Parts, func(q Part) bool { return q.Of == p.Of })].State != Success {
				t.Fatalf("the image of %s is forgotten", p.Of)
			}
		}
	})
}

// A simulated cluster follows the leader's requests while nodes fail and return, groups move, leaders change, and an
// operator may stop the run. The run always finishes. Parts respect the concurrency limit and run only on the subject's
// node. No attempt starts twice.
func TestEveryRunTerminates(t *testing.T) {
	subjects := []string{"data", "node1", "node2", "node3"}
	rapid.Check(t, func(t *rapid.T) {
		rules := Rules{Parallel: rapid.IntRange(0, 3).Draw(t, "parallel"), Retry: rapid.IntRange(0, 2).Draw(t, "retry"), Timeout: 3 * time.Hour}
		now := at("2026-03-02 02:00:00")
		run := NewRun("system", now, subjects, now)
		stored := run // another member's older copy
		seen := Seen{Stable: true, Nodes: map[string]NodeState{"node1": Up, "node2": Up, "node3": Up}, Home: map[string]string{"data": "node1", "node1": "node1", "node2": "node2", "node3": "node3"}}
		working := map[string]Part{}                   // work in progress, by subject and attempt
		calm := rapid.IntRange(0, 100).Draw(t, "calm") // nothing changes after this step, for better or worse
		for step := 0; !run.Done(); step++ {
			if step > 400 {
				t.Fatalf("after %s the run has not ended: %s", now.Sub(run.Begun), text(t, run))
			}
			node := rapid.SampledFrom(subjects[1:]).Draw(t, "node")
			if step < calm {
				switch rapid.IntRange(0, 12).Draw(t, "event") {
				case 0:
					seen.Nodes[node] = Silent
				case 1:
					seen.Nodes[node] = Down
					for key, p := range working {
						if p.Node == node {
							delete(working, key)
						}
					}
				case 2, 3:
					seen.Nodes[node] = Up
				case 4:
					seen.Home["data"] = rapid.SampledFrom([]string{"", "node1", "node2"}).Draw(t, "home")
				case 5:
					seen.Stable = !seen.Stable
				case 6:
					run.Merge(stored)
					run, stored = stored, run // the next leader has the older copy, and gathers the others'
					run.Merge(stored)
				case 7:
					run.Stop = run.Stop || rapid.IntRange(0, 9).Draw(t, "stop") == 0
				case 8:
					stored = run
				}
			}
			now = now.Add(10 * time.Minute)
			before := text(t, run)
			ask := run.Advance(rules, seen, now)
			if text(t, run) == before && run.Done() {
				t.Fatal("done without a change")
			}
			running := 0
			for _, p := range run.Parts {
				if p.State == Running {
					running++
				}
				if p.Try > rules.Retry+1 {
					t.Fatalf("%+v is one try too many", p)
				}
			}
			if rules.Parallel > 0 && running > rules.Parallel {
				t.Fatalf("%d parts run at once", running)
			}
			for _, p := range ask {
				key := p.Of + string(rune('0'+p.Try))
				if seen.Nodes[p.Node] != Up {
					t.Fatalf("%s is asked, and does not answer", p.Node)
				}
				work, begun := working[key]
				if !begun {
					if p.Begun.Equal(now) && (p.Node != seen.Home[p.Of] || !seen.Stable) {
						t.Fatalf("%+v begins where the subject is not, or while the cluster is unstable", p)
					}
					work = p
				}
				switch {
				case p.State == Stopped:
					work.State = Stopped
				case work.State == Running:
					work.Read++
					work.State = rapid.SampledFrom([]State{Running, Running, Success, Failed}).Draw(t, "result")
				}
				working[key] = work
				if rapid.Bool().Draw(t, "answered") {
					run.Note(work)
				}
			}
		}
		if s := run.State(); s == Running || len(run.Advance(rules, seen, now)) != 0 {
			t.Fatalf("the run has ended and is %s", s)
		}
	})
}

func TestPartReasonsAndRunState(t *testing.T) {
	now := at("2026-03-02 02:00:00")
	rules := Rules{Retry: 1, Timeout: time.Hour}
	run := NewRun("system", now, []string{"node1", "node3", "data"}, now)
	seen := Seen{Stable: true, Nodes: map[string]NodeState{"node1": Up, "node3": Down}, Home: map[string]string{"node1": "node1", "node3": "node3"}}
	ask := run.Advance(rules, seen, now)
	if len(ask) != 1 || ask[0].Of != "node1" || run.State() != Running {
		t.Fatalf("%+v", run)
	}
	stored := run
	run.Note(Part{Of: "node1", Try: 1, State: Failed, Node: "node1", Reason: "interrupted"})
	if text(t, stored) == text(t, run) {
		t.Error("news changes copies of a run")
	}
	if ask = run.Advance(rules, seen, now); len(ask) != 1 || ask[0].Try != 2 {
		t.Fatalf("no second try: %+v", run)
	}
	run.Note(Part{Of: "node1", Try: 2, State: Success, Node: "node1", Image: 7})
	if !run.Done() || run.State() != Failed || run.ID != "system@20260302T020000Z" {
		t.Errorf("%+v", run)
	}
	var reasons []string
	for _, p := range run.Parts {
		reasons = append(reasons, p.Reason)
	}
	if got := strings.Join(reasons, "|"); got != "data is not online on any node: nothing was done||node3 is down: nothing was done there" {
		t.Error(got)
	}
	if empty := NewRun("system", now, nil, now); !empty.Done() || empty.State() != Failed {
		t.Error("a run of nothing is a success")
	}
}

// A cluster that stays unstable while it waits for an operator is still backed up. A group that runs nowhere may yet
// come online.
func TestUnstableClusterIsStillBackedUp(t *testing.T) {
	now := at("2026-03-02 02:00:00")
	run := NewRun("system", now, []string{"node1", "data"}, now)
	seen := Seen{Nodes: map[string]NodeState{"node1": Up}, Home: map[string]string{"node1": "node1"}}
	if ask := run.Advance(Rules{Timeout: time.Hour}, seen, now); len(ask) != 0 {
		t.Errorf("begun at once: %+v", ask)
	}
	seen.Lasting = true
	if ask := run.Advance(Rules{Timeout: time.Hour}, seen, now); len(ask) != 1 || ask[0].Of != "node1" || run.Done() {
		t.Errorf("not begun: %+v %+v", ask, run)
	}
}
