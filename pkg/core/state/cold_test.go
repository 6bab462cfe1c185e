package state

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/era"
)

// cold opens a new era, in which all nodes are marked.
func (l *log) cold(restored ...string) {
	l.t.Helper()
	l.index++
	var r Result
	l.s, r = Apply(l.s, Entry{Index: l.index, Term: era.Next(0, l.index),
		Command: &Command{At: l.at, Cold: &Cold{Nodes: l.s.NodeNames(), Restored: restored}}})
	if r.Refused != "" || len(l.s.Awaited("")) != len(l.s.Nodes) {
		l.t.Fatalf("%s; awaited: %v", r.Refused, l.s.Awaited(""))
	}
}

func (l *log) account(node string, runs ...string) {
	l.t.Helper()
	l.ok(Command{Account: &Account{Node: node, Era: l.s.Era, Runs: runs, Arming: l.s.Nodes[node].Arming}})
}

func (l *log) awaits(group string, want ...string) {
	l.t.Helper()
	if got := l.s.Awaited(group); !slices.Equal(got, want) {
		l.t.Fatalf("group %s waits for %v, want %v", group, got, want)
	}
}

func TestNothingStartsUntilEveryNodeIsAccountedFor(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.cold()
	l.account("n1")
	l.account("n3")
	// What the log says of the node may be old, so none of these count.
	l.ok(Command{Proof: &Proof{Node: "n2", Incarnation: 1, Kind: ProofNeverArmed}})
	l.ok(Command{Account: &Account{Node: "n2", Era: l.s.Era - 1}})
	if why := l.refused(l.acquire("a", "n1")); !strings.Contains(why, "n2 is not accounted for") {
		t.Error(why)
	}
	l.ok(l.acquire("c", "n1")) // it may run everywhere at once
	l.ok(Command{Absent: &Absent{Node: "n2", Sentence: "it is off"}})
	l.ok(l.acquire("a", "n1"))
}

func TestMachineThatIsOffIsAccountedFor(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.cold()
	l.ok(Command{Proof: &Proof{Node: "n2", Incarnation: 1, Kind: ProofFenced}})
	l.ok(Command{Proof: &Proof{Node: "n3", Incarnation: 1, Kind: ProofOperator}})
	l.awaits("a", "n1")
}

func TestAccountHoldsUpOnlyWhatTheLogDoesNotCover(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.online("b", "n2")
	l.cold()
	l.account("n1")
	l.account("n3")
	if h := l.s.Holds("n2", 1); len(h) != 1 || !h[0].Waits {
		t.Errorf("a start that was decided earlier does not wait: %+v", h)
	}
	l.ok(Command{Account: &Account{Node: "n2", Era: l.s.Era, Runs: []string{"a", "b"}, Arming: "one that the log has forgotten"}})
	l.awaits("b", "n2")
	l.account("n2", "a", "b")
	l.awaits("b")
	l.awaits("a", "n2")
	l.account("n2", "b")
	l.account("n2", "a", "b") // late
	l.awaits("a")
	if h := l.s.Holds("n2", 1); h[0].Waits {
		t.Errorf("%+v", h)
	}
}

func TestForgottenGenerationIsNotIssuedAgain(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.cold()
	used := l.s.Generation + 40
	l.account("n1")
	l.account("n3")
	l.ok(Command{Account: &Account{Node: "n2", Era: l.s.Era, Generation: used}})
	if got := l.ok(l.acquire("a", "n2")).Generation; got != used+1 {
		t.Errorf("generation %d after %d", got, used)
	}
}

func TestLocksWaitForUnaccountedNodes(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.cold()
	l.open("n1", 1)
	if r := l.do(acquire("n1", 1, "x", LockExclusive, false)); !r.Busy {
		t.Errorf("%+v", r)
	}
	l.ok(acquire("n1", 1, "x", LockExclusive, true))
	for _, n := range l.s.NodeNames() {
		if got := l.holders("x"); len(l.s.Lock("x").Holders) > 0 {
			t.Fatalf("before the account of %s: %s", n, got)
		}
		l.account(n)
	}
	if l.s.Lock("x").Holder(sid(1)) == nil {
		t.Error("the lock was not granted")
	}
}

func TestLocksDoNotWaitForARemovedNode(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2")
	l.cold()
	l.account("n1")
	l.account("n2")
	l.open("n1", 1)
	l.ok(acquire("n1", 1, "x", LockExclusive, true))
	d := three()
	d.Nodes = d.Nodes[:2]
	for i := range d.ResourceGroups {
		d.ResourceGroups[i].Nodes = slices.DeleteFunc(d.ResourceGroups[i].Nodes, func(n string) bool { return n == "n3" })
	}
	l.ok(l.define(d))
	if l.s.Lock("x").Holder(sid(1)) == nil {
		t.Error("the lock was not granted")
	}
}

func TestArmedLifeEndsOnlyIfItsNodeHasLeftItAndStoppedEverything(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.online("a", "n1")
	boot := func(anew, stopped bool) Command {
		return Command{NodeBoot: &NodeBoot{Node: "n1", BootID: "n1-boot1", Life: "later", Replaces: 1, Anew: anew, AllStopped: stopped}}
	}
	l.refused(boot(false, true))
	l.refused(boot(true, false))
	l.ok(boot(true, true))
	l.ok(l.acquire("a", "n2"))
}

func TestLostDecisionsAreShownUntilCleared(t *testing.T) {
	l := newLog(t, three())
	l.up("n1", "n2", "n3")
	l.online("a", "n1")
	lost := *l
	if got := Parted(l.s, l.s); len(got) > 0 {
		t.Errorf("a history has parted from itself: %+v", got)
	}
	lost.ok(Command{SuspendGroup: &SuspendGroup{Group: "a"}})
	lost.arm("n2", 1)
	l.at = l.at.Add(1 << 40)
	l.online("b", "n1")
	l.ok(Command{Forgotten: Forgot("n2", lost.s, l.s)})
	if got := l.s.Nodes["n2"].Forgotten; got == nil || len(got.Newest) != 1 || !strings.Contains(got.Newest[0].Sentence, "suspend") {
		t.Fatalf("%+v", got)
	}
	if l.ok(Command{ClearNode: &ClearNode{Node: "n2"}}); l.s.Nodes["n2"].Forgotten != nil {
		t.Error("they are still shown")
	}
	for range 2 * maxEvents {
		l.ok(Command{Note: &Note{Event: EventNotify, Sentence: "filler"}})
	}
	if got := Parted(lost.s, l.s); len(got) > 0 {
		t.Errorf("histories that cannot be compared have parted: %+v", got)
	}
}
