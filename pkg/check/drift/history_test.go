package drift

import (
	"testing"
	"time"
)

// A world has one file on the nodes a and b. The clock of b is a day ahead.
type world struct {
	t               *testing.T
	pair            Pair
	now             time.Duration
	holder, standby string
	files           map[string]Version
	sort            Difference
	anew            bool
}

func newWorld(t *testing.T, onA, onB string) *world {
	w := &world{t: t, now: time.Hour, holder: "a", standby: "b", files: map[string]Version{}}
	w.write("a", onA)
	w.write("b", onB)
	return w
}

func (w *world) clock(node string) int64 {
	return int64(w.now + map[string]time.Duration{"b": 24 * time.Hour}[node])
}

func (w *world) write(node, text string) {
	w.now += time.Second
	w.files[node] = Version{Digest: text, Changed: w.clock(node)}
}

func (w *world) move() { w.holder, w.standby = w.standby, w.holder }

func (w *world) expect(want Status) {
	w.t.Helper()
	w.now += 8 * time.Second
	d, here, there := w.sort, w.files[w.standby], w.files[w.holder]
	d.Subject, d.Here, d.There, d.Weight, d.Timed = "/f", here, there, Likely, here.Digest != ""
	d.ID = min(here.Digest, there.Digest) + " " + max(here.Digest, there.Digest)
	w.pair = w.pair.Judge(&Comparison{Standby: w.standby, Holder: w.holder, At: Times{"a": w.clock("a"), "b": w.clock("b")}, Anew: w.anew,
		Ahead: w.clock(w.standby) - w.clock(w.holder),
		Now:   &Description{Files: []File{{Path: "/f"}}}, Found: []Difference{d}, Accepted: func(Difference) bool { return false }})
	if r, _ := w.pair.Find("/f"); r.State != want {
		w.t.Fatalf("the file is %q, want %q", r.State, want)
	}
}

func TestChangeOnOneNodeWarnsUntilTheFilesAreEqual(t *testing.T) {
	for _, node := range []string{"a", "b"} {
		w := newWorld(t, "1", "1")
		w.expect("")
		w.write(node, "2")
		w.expect(Drifted)
		w.move()
		w.expect(Drifted)
		w.write(node, "1")
		w.expect("")
	}
}

func TestDifferenceFromTheBeginningIsNotReviewed(t *testing.T) {
	w := newWorld(t, "1", "2")
	w.expect(Unreviewed)
	w.move()
	w.expect(Unreviewed)
	w.write("a", "3")
	w.expect(Drifted)
}

func TestChangeOnBothNodesCountsOnlyWithinMinutes(t *testing.T) {
	for pause, want := range map[time.Duration]Status{time.Minute: Unreviewed, time.Hour: Drifted} {
		for _, seenBetween := range []bool{false, true} {
			w := newWorld(t, "1", "1")
			w.expect("")
			if w.write("a", "2"); seenBetween {
				w.expect(Drifted)
			}
			w.now += pause
			w.write("b", "3")
			w.expect(want)
		}
	}
}

func TestEditOfBothNodesEndsNoWarningAndNoAcceptance(t *testing.T) {
	w := newWorld(t, "1", "1")
	w.expect("")
	w.write("a", "2")
	w.sort.Mark = "the same lines differ"
	for _, want := range []Status{Drifted, Accepted} {
		w.expect(want)
		w.write("a", w.files["a"].Digest+"x")
		w.write("b", w.files["b"].Digest+"x")
		w.expect(want)
		w.pair = w.pair.Accept([]string{w.pair.Records[0].ID})
	}
	w.sort.Mark = "other lines differ"
	w.write("b", "4")
	w.expect(Drifted)
}

func TestMissingFileWarnsAlsoAfterTheGroupHasRunWithoutIt(t *testing.T) {
	w := newWorld(t, "1", "")
	w.expect(Drifted)
	w.move()
	w.expect(Drifted)
}

func TestStandbyThatWasInstalledAnewWarns(t *testing.T) {
	w := newWorld(t, "1", "2")
	w.anew = true
	w.expect(Drifted)
}

func TestEachNodeMayRenewItsOwnKeyButNotACommonOne(t *testing.T) {
	for onB, want := range map[string]Status{"own": OfNode, "1": Drifted} {
		w := newWorld(t, "1", onB)
		w.sort.OfNode = true
		w.expect(map[Status]Status{OfNode: OfNode}[want])
		w.write("a", "2")
		w.expect(want)
	}
}

func TestFileThatTheApplicationMayWriteCountsOnlyOnTheStandby(t *testing.T) {
	w := newWorld(t, "1", "")
	w.sort.Own = true
	w.expect("")
	w.write("a", "2")
	w.expect("")
	w.write("b", "3")
	w.expect(Drifted)
}

// A unit's new file on the standby counted as an old difference, and a fallback started the database without its data.
func TestFileThatTheLastLookLeftOutIsTimedFromTheStart(t *testing.T) {
	for changed, want := range map[int64]Status{50: Unreviewed, 150: Drifted} {
		p := Pair{Looked: Times{"a": 200, "b": 200}}
		next := p.Judge(&Comparison{Standby: "a", Holder: "b", At: Times{"a": 300, "b": 300}, Now: &Description{Started: 100}, Last: &Description{},
			Found: []Difference{{Subject: "/f", ID: "x", Weight: Likely, Timed: true, Here: Version{Digest: "1", Changed: changed},
				There: Version{Changed: 10}}},
			Accepted: func(Difference) bool { return false }})
		if r, _ := next.Find("/f"); r.State != want {
			t.Errorf("changed at %d: %q", changed, r.State)
		}
	}
}

// A change just after the start counted as an old one, because the holder's look was a second older than the standby's.
func TestFirstComparisonTimesChangesFromTheEarliestStart(t *testing.T) {
	const ahead = 5000 // the standby's clock
	for name, c := range map[string]struct {
		ran, here, there int64
		want             Status
	}{
		"both before the start":              {0, ahead + 99, 99, Unreviewed},
		"the standby just after it":          {0, ahead + 101, 10, Drifted},
		"the holder just after it":           {0, ahead + 10, 101, Drifted},
		"both before the standby's own run":  {ahead + 50, ahead + 49, 49, Unreviewed},
		"the standby between the two starts": {ahead + 50, ahead + 51, 10, Drifted},
		"the holder between the two starts":  {ahead + 50, ahead + 10, 51, Drifted},
	} {
		for _, age := range []int64{-40, 0, 40} { // of the holder's look, against the standby's
			next := new(Pair).Judge(&Comparison{Standby: "a", Holder: "b", At: Times{"a": ahead + 300, "b": 300 - age}, Ahead: ahead, Ran: c.ran,
				Now: &Description{Started: 100}, Accepted: func(Difference) bool { return false },
				Found: []Difference{{Subject: "/f", ID: "x", Weight: Likely, Timed: true,
					Here: Version{Digest: "1", Changed: c.here}, There: Version{Digest: "2", Changed: c.there}}}})
			if r, _ := next.Find("/f"); r.State != c.want {
				t.Errorf("%s, with a look of age %d: %q", name, age, r.State)
			}
		}
	}
}
