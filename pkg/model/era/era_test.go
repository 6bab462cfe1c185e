package era

import (
	"testing"
	"time"
)

func TestNextOpensALaterEra(t *testing.T) {
	for _, term := range []uint64{0, 1, length - 1, length, 77*length + 5} {
		for _, random := range []uint64{0, 1, choices - 1, choices, 1<<64 - 1} {
			// The term before it is entered on the way, and must not belong to an era that is in use.
			if next := Next(term, random); !Opens(next) || Of(next-1) <= Of(term) {
				t.Errorf("Next(%d, %d) = %d", term, random, next)
			}
		}
	}
}

// One history goes through cold starts, and the other is restored from before them.
func TestEraThatOpensLaterIsHigher(t *testing.T) {
	now, abandoned := time.Date(2027, 1, 3, 9, 0, 0, 0, time.UTC), uint64(200*choices*length)
	restored := abandoned
	for range 50 {
		abandoned = NextAt(abandoned, now, nearChoices-1)
		now = now.Add(3 * time.Second)
	}
	if restored = NextAt(restored, now, 0); restored <= abandoned {
		t.Errorf("the restored history opens term %d, and the abandoned one is in %d", restored, abandoned)
	}
}

func TestNextAtOpensALaterEraByAnyClock(t *testing.T) {
	right := time.Date(2027, 1, 3, 9, 0, 0, 0, time.UTC)
	for _, term := range []uint64{0, 77*length + 5, NextAt(0, right, 0)} {
		for _, wall := range []time.Time{{}, time.Unix(0, 0), right.Add(-48 * time.Hour), right.Add(-time.Minute), right, right.AddDate(52, 0, 0), right.AddDate(900, 0, 0)} {
			first, second := NextAt(term, wall, 0), NextAt(term, wall, 1<<64-1)
			if first == second || !Opens(first) || !Opens(second) || Of(first-1) <= Of(term) || second >= 1<<53 {
				t.Errorf("after term %d, at %v: %d or %d", term, wall, first, second)
			}
		}
	}
	if term := NextAt(5, time.Time{}, choices-1); term >= 1<<40 {
		t.Errorf("without a clock, term %d is too large for an older daemon's volume", term)
	}
}

func TestVoterCountsOnlyWhereItHasForgottenNothing(t *testing.T) {
	const old, opening, other = 5, 7 * length, 9*length + 1
	end := Position{old, 100}
	v := NewVoter("a", false)
	v.Entered(old)
	v.Voted(old)
	if v.MayVote(old+1, end) || v.Newcomer(old) != "a" || !v.MayVote(opening, end) {
		t.Error("a process that has just started may vote only to open an era")
	}
	v.Take(Admission{Start: "earlier", Floor: end})
	if v.Admitted(old) {
		t.Error("it has taken the admission of another process")
	}
	v.Take(Admission{Start: "a", Floor: end})
	if !v.MayVote(old+1, end) || v.MayVote(old+1, Position{old, 99}) {
		t.Error("an admitted process votes for the logs that reach its floor, and only for those")
	}
	v.Voted(opening)
	if !v.MayVote(opening+1, Position{old, 1}) || v.MayVote(other, end) || v.Admitted(old) {
		t.Error("it counts in the era that it has helped to open, and in no other")
	}
}

func TestUnusedStoreCountsInItsFirstEraOnly(t *testing.T) {
	v := NewVoter("a", true)
	v.Entered(0)
	v.Entered(3*length + 4)
	v.Entered(8*length + 1)
	if !v.Admitted(3*length+5) || v.Admitted(8*length+1) {
		t.Errorf("%+v", v)
	}
}

func TestRollAdmitsOnlyByALaterRound(t *testing.T) {
	var r Roll
	end := Position{4, 40}
	r.Heard("n2", "", 7)
	r.Heard("n3", "a", 7)
	if r.Confirmed(7, end) || r.Admission("n3") != nil {
		t.Fatal("a round that may have begun before the process has admitted it")
	}
	r.Heard("n3", "a", 8)
	if !r.Confirmed(8, end) || *r.Admission("n3") != (Admission{"a", end}) || r.Admission("n2") != nil {
		t.Fatalf("%+v", r)
	}
	r.Heard("n3", "b", 9)
	if r.Confirmed(9, end); r.Admission("n3").Start != "a" {
		t.Fatal("the next process has inherited the admission")
	}
}

func TestContradicts(t *testing.T) {
	terms := map[uint64]uint64{8: 2, 9: 3, 10: 3} // the earlier entries are in a snapshot
	for p, want := range map[Position]bool{
		{}: false, {3, 10}: false, {2, 8}: false, {1, 5}: false, {3, 11}: false, {7, 11}: false,
		{7, 10}: true, {2, 10}: true, {2, 9}: true, {7, 5}: true, {2, 11}: true,
	} {
		if got := p.Contradicts(Position{3, 10}, func(i uint64) uint64 { return terms[i] }); got != want {
			t.Errorf("%+v: %v", p, got)
		}
	}
}
