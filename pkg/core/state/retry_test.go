package state

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A group's retry state carries over from one failure to the next, and is cleared by an operator's request.
func TestRetryStatePersistsAcrossFailures(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	giveUp := func(tries int) {
		t.Helper()
		l.ok(l.acquire("a", "n1"))
		l.ok(l.report("a", "n1", OutcomeAcquireFailed))
		l.ok(Command{GiveUp: &GiveUp{Group: "a", Node: "n1", Based: l.s.Based("a", "n1"), Reason: "nobody can",
			Retry: &Retry{Tries: tries, Failed: l.at, At: l.at.Add(time.Minute)}}})
	}
	giveUp(1)
	if r := l.s.Groups["a"].Retry; r == nil || r.Tries != 1 || r.At.IsZero() {
		t.Fatalf("%+v", r)
	}
	l.state("a", "n1", Error)
	if _, err := Decode(mustEncode(t, l.s)); err != nil {
		t.Fatal(err)
	}
	l.online("a", "n2")
	if r := l.s.Groups["a"].Retry; r == nil || r.Tries != 1 || !r.At.IsZero() {
		t.Fatalf("after a start that succeeded: %+v", r)
	}
	l.release("a", "n2")
	l.ok(l.report("a", "n2", OutcomeReleased))
	for what, c := range map[string]Command{
		"clear":   {ClearGroup: &ClearGroup{Group: "a"}},
		"online":  {OnlineGroup: &OnlineGroup{Group: "a"}},
		"move":    {MoveGroup: &MoveGroup{Group: "a", Node: "n2"}},
		"offline": {OfflineGroup: &OfflineGroup{Group: "a"}},
	} {
		giveUp(2)
		l.ok(c)
		if r := l.s.Groups["a"].Retry; r != nil {
			t.Errorf("after %s: %+v", what, r)
		}
	}
}

// A boot that could not confirm everything stopped frees each group that it has seen stopped.
func TestBootFreesGroupsIndividually(t *testing.T) {
	d := three()
	d.ResourceGroups[0].Nodes = []string{"n1", "n2", "n3"}
	l := newLog(t, d)
	l.up("n1", "n2", "n3")
	l.online("a", "n1")
	l.online("b", "n1")
	l.boot("n1", "n1-boot2", 1, false)
	word := func(change func(*Report)) Command {
		r := &Report{Node: "n1", Incarnation: 2, Group: "a", Generation: l.s.Instance("a", "n1").Generation, Outcome: OutcomeFoundStopped, Former: 1, Applied: l.s.Index}
		change(r)
		return Command{Report: r}
	}
	if why := l.refused(l.acquire("a", "n2")); !strings.Contains(why, "holds it") {
		t.Fatal(why)
	}
	for what, change := range map[string]func(*Report){
		"the former boot itself":     func(r *Report) { r.Incarnation = 1 },
		"another boot":               func(r *Report) { r.Former = 3 },
		"the present boot":           func(r *Report) { r.Former = 2 },
		"another generation":         func(r *Report) { r.Generation++ },
		"another node":               func(r *Report) { r.Node, r.Incarnation = "n2", 1 },
		"a release that failed":      func(r *Report) { r.Outcome = OutcomeReleaseFailed },
		"a report of something else": func(r *Report) { r.Outcome = OutcomeReleased },
	} {
		if l.refused(word(change)); !l.s.Instance("a", "n1").Held {
			t.Fatalf("%s freed it", what)
		}
	}
	l.ok(word(func(*Report) {}))
	l.ok(l.acquire("a", "n2"))
	if !l.s.Instance("b", "n1").Held || len(l.s.Nodes["n1"].Former) != 1 {
		t.Fatal("the other group is free, too")
	}
	if why := l.refused(l.acquire("b", "n2")); !strings.Contains(why, "holds it") {
		t.Fatal(why)
	}
	l.ok(word(func(r *Report) { r.Group, r.Generation = "b", l.s.Instance("b", "n1").Generation }))
	l.ok(l.acquire("b", "n2"))
	if len(l.s.Nodes["n1"].Former) != 0 {
		t.Errorf("an earlier boot that holds nothing is remembered: %+v", l.s.Nodes["n1"].Former)
	}
	if !slices.ContainsFunc(l.s.Events(0), func(e Event) bool { return e.Name == EventGroupFreed && e.Group == "b" }) {
		t.Error("no event says how the group came to be free")
	}
}

// If the platform may run a second copy of a node, its boot proves nothing for any group.
func TestBootOfPossibleSecondCopyFreesNothing(t *testing.T) {
	d := three()
	d.Nodes[0].PlatformRestart = true
	l := newLog(t, d)
	l.up("n1", "n2", "n3")
	l.online("a", "n1")
	l.boot("n1", "n1-boot2", 1, true)
	l.refused(Command{Report: &Report{Node: "n1", Incarnation: 2, Group: "a", Generation: l.s.Instance("a", "n1").Generation, Outcome: OutcomeFoundStopped,
		Former: 1, Applied: l.s.Index}})
}

// A resource that was added to a group without the node's knowledge was not probed, so the boot does not free the
// group.
func TestBootWithStaleGroupDefinitionFreesNothing(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.online("a", "n1")
	d := l.s.Definition.Clone()
	d.FileSystems = append(d.FileSystems, cluster.FileSystem{Name: "new", Device: "/dev/new", MountPoint: "/new", Type: "ext4"})
	d.Group("a").FileSystems = append(d.Group("a").FileSystems, "new")
	before := l.s.Index
	l.ok(Command{SetDefinition: &SetDefinition{Base: l.s.DefinitionVersion, Definition: d, Keep: true}})
	l.boot("n1", "n1-boot2", 1, false)
	said := &Report{Node: "n1", Incarnation: 2, Group: "a", Generation: l.s.Instance("a", "n1").Generation, Outcome: OutcomeFoundStopped, Former: 1, Applied: before}
	l.refused(Command{Report: said})
	now := *said
	now.Applied = l.s.Index
	l.ok(Command{Report: &now})
}

// If no node can take a group for days, the history keeps how it began, plus an occasional event.
func TestRetriesDoNotFloodHistory(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	for tries := 1; tries < 1000; tries++ {
		l.at = l.at.Add(5 * time.Minute)
		for _, n := range []string{"n1", "n2", "n3"} {
			l.arm(n, 1)
			l.ok(l.acquire("a", n))
			l.ok(l.report("a", n, OutcomeAcquireFailed))
			l.ok(Command{Disarmed: &Disarmed{Node: n, Incarnation: 1, Arming: l.s.Nodes[n].Arming}})
			l.s.Nodes[n].OldArmings = nil // the helper reuses one arming name
		}
		l.ok(Command{GiveUp: &GiveUp{Group: "a", Node: "n3", Based: l.s.Based("a", "n3"), Reason: "nobody can",
			Retry: &Retry{Tries: tries, Failed: l.at, At: l.at.Add(5 * time.Minute)}}})
	}
	events := l.s.Events(0)
	if events[0].Name != EventConfiguration {
		t.Errorf("%d events are left, the oldest is %+v", len(events), events[0])
	}
	if at := events[len(events)-1].At; l.at.Sub(at) > foldFor {
		t.Errorf("the last word is of %v, now it is %v", at, l.at)
	}
}

// Events of other groups are still recorded every time.
func TestEventsOfOtherGroupsAreNotFolded(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.ok(l.acquire("a", "n1"))
	l.ok(l.report("a", "n1", OutcomeAcquireFailed))
	l.ok(Command{GiveUp: &GiveUp{Group: "a", Node: "n1", Based: l.s.Based("a", "n1"), Reason: "nobody can", Retry: &Retry{Tries: 50, Failed: l.at, At: l.at.Add(time.Minute)}}})
	for range 3 {
		l.ok(l.acquire("b", "n2"))
		l.ok(l.report("b", "n2", OutcomeAcquireFailed))
	}
	told := 0
	for _, e := range l.s.Events(0) {
		if e.Group == "b" && e.Name == EventGroupAcquire {
			told++
		}
	}
	if told != 3 {
		t.Errorf("told %d times", told)
	}
}

func TestRepeatedNoteIsDetected(t *testing.T) {
	l := newLog(t, three())
	say := func(event string) bool {
		n := &Note{Event: event, Node: "n1", Group: "a", Sentence: "so"}
		said := l.s.Noted(n, l.at.Add(-10*time.Minute))
		l.ok(Command{Note: n})
		l.ok(Command{Note: &Note{Event: "other", Node: "n2", Sentence: "of another node"}})
		return said
	}
	if say("fail") || say("join") || say("fail") || !say("fail") {
		t.Error("only the last is a repetition")
	}
	if l.at = l.at.Add(time.Hour); say("fail") {
		t.Error("after an hour it is news")
	}
}
