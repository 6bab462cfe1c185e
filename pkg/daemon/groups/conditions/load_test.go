package conditions

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A URL's check waited behind the clients on whichever node had the address, which then moved every 13 s.
func TestFailureThatFollowsTheGroupMovesItNoMore(t *testing.T) {
	type story struct {
		condition       cluster.Condition
		recovery, quiet time.Duration // after the group has left, and after it has come back
		took            time.Duration
		first, second   result
		other           state.ConditionResult
	}
	silent := failure("no answer")
	for name, c := range map[string]struct {
		change    func(*story)
		tolerated bool
	}{
		"load":                       {func(*story) {}, true},
		"a slow script":              {func(s *story) { s.condition.Script = "/check" }, true},
		"the other is recovering":    {func(s *story) { s.other.Passing = false }, true},
		"a script that fails fast":   {func(s *story) { s.condition.Script, s.took = "/check", 0 }, false},
		"a prompt 503":               {func(s *story) { s.first.answered, s.second.answered, s.took = true, true, 0 }, false},
		"a 503 after a wait":         {func(s *story) { s.first.answered, s.second.answered = true, true }, true},
		"a prompt 503 while busy":    {func(s *story) { s.first.answered, s.first.busy, s.took = true, true, 0; s.second = s.first }, true},
		"required, and busy":         {func(s *story) { s.condition.Required, s.first.busy, s.second.busy = true, true, true }, true},
		"a process":                  {func(s *story) { s.condition.Processes = []string{"haproxy"} }, false},
		"a required condition":       {func(s *story) { s.condition.Required = true }, false},
		"a closed port":              {func(s *story) { s.second.closed = true }, false},
		"another kind of failure":    {func(s *story) { s.second.answered = true }, false},
		"a later repair":             {func(s *story) { s.recovery = 3 * time.Minute }, false},
		"a later failure":            {func(s *story) { s.quiet = 5 * time.Minute }, false},
		"the other has never failed": {func(s *story) { s.other.Index = 1 }, false},
		"the other fails too":        {func(s *story) { s.other.Passing, s.quiet = false, time.Minute }, false},
	} {
		s := story{recovery: 2 * time.Second, quiet: 8 * time.Second, took: 2 * time.Second, first: silent, second: silent,
			other: state.ConditionResult{Passing: true, Index: 20}}
		c.change(&s)
		var tr trail
		now := time.Unix(1e9, 0)
		fails := func(r result) bool {
			tr.see(true, false, 5, now)
			return tr.tolerates(r, loadExplains(&s.condition, r, s.took), []state.ConditionResult{s.other}, now)
		}
		if fails(s.first) {
			t.Errorf("%s: the first failure is kept back", name)
		}
		tr.see(false, false, 10, now)
		now = now.Add(s.recovery)
		tr.see(false, true, 11, now)
		tr.see(true, true, 21, now)
		if now = now.Add(s.quiet); fails(s.second) != c.tolerated || tr.tolerating(now) != c.tolerated {
			t.Errorf("%s: kept back: %v", name, !c.tolerated)
		}
		if name != "load" {
			continue
		}
		for began := now; now.Sub(began) <= toleratedFor; now = now.Add(time.Minute) {
			if got := fails(silent); got != (now.Sub(began) < toleratedFor) {
				t.Errorf("after %v without a success, kept back: %v", now.Sub(began), got)
			}
		}
	}
}

// The hold and its warning outlasted the load, and caught a real fault.
func TestHoldEnds(t *testing.T) {
	now := time.Unix(1e9, 0)
	held := trail{holds: true, came: now, relieved: now, tolerated: now}
	tr := held
	for after := 0 * s; after <= calmFor; after += 2 * s {
		if tr.see(true, true, 1, now.Add(after)); tr.tolerating(now.Add(after)) != (after < calmFor) {
			t.Errorf("wrong after %v of successes", after)
		}
	}
	for _, recovered := range []bool{true, false} {
		tr, later := held, now.Add(endsWithin+s)
		tr.judgeLastMove(func() []state.ConditionResult { return []state.ConditionResult{{Passing: recovered, Index: 9}} }, later)
		if got := tr.tolerates(failure("no answer"), true, []state.ConditionResult{{Passing: true, Index: 10}}, later); got != recovered {
			t.Errorf("the old node recovered promptly: %v; kept back: %v", recovered, got)
		}
	}
}

// One stream from another backend kept the address on a node that had lost the URL's backend.
func TestBusyServerIsExcusedOnlyForAWhile(t *testing.T) {
	var tr trail
	now, busy := time.Unix(1e9, 0), result{why: "no answer", unknown: true, busy: true}
	if tr.waitedOut(busy, now) || tr.waitedOut(busy, now.Add(busyFor-s)) || !tr.waitedOut(busy, now.Add(busyFor)) {
		t.Error("the wait has the wrong length")
	}
	if now = now.Add(time.Hour); tr.waitedOut(result{why: "no name server", unknown: true}, now) ||
		tr.waitedOut(result{}, now) || tr.waitedOut(busy, now) {
		t.Error("another cause counts, or a success does not begin the wait anew")
	}
}
