package nodeplan

import "testing"

func TestInterruptionVoidsLookInProgress(t *testing.T) {
	var turn CopyTurn
	look, ok := turn.Look("b", 4)
	if !ok {
		t.Fatal("no look although nothing else happens")
	}
	turn.Interrupt()
	if turn.Accept(look) {
		t.Error("accepted during the interruption")
	}
	turn.Resume()
	if turn.Accept(look) {
		t.Error("accepted after the interruption")
	}
	if look, _ = turn.Look("b", 5); !turn.Accept(look) {
		t.Error("a new look is refused")
	}
}

func TestNoLookUntilEveryInterruptionHasEnded(t *testing.T) {
	var turn CopyTurn
	turn.Interrupt()
	turn.Interrupt()
	turn.Resume()
	if _, ok := turn.Look("b", 4); ok {
		t.Error("a look began before the order to resume had taken effect")
	}
	turn.Resume()
	if _, ok := turn.Look("b", 4); !ok {
		t.Error("no look afterwards")
	}
}

func TestStaleNeedsCommitOnceCurrentMayBeOnItsWay(t *testing.T) {
	var turn CopyTurn
	if turn.Out("b") {
		t.Error("a new process cannot know what its predecessor proposed")
	}
	turn.Interrupt()
	turn.Committed("b")
	turn.Resume()
	look, _ := turn.Look("b", 5)
	if !turn.Out("b") || turn.Out("c") {
		t.Errorf("after Stale for b: b out %v, c out %v", turn.Out("b"), turn.Out("c"))
	}
	if turn.Accept(look); turn.Out("b") {
		t.Error("b counts as out although Current was proposed")
	}
}
