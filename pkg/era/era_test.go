package era

import "testing"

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
