package state

import "testing"

func found(l *log, group, node string) Command {
	c := l.acquire(group, node)
	c.Acquire.Found = true
	return c
}

func TestFoundGroupBelongsToOneNodeOnly(t *testing.T) {
	l := newLog(t, three())
	l.up("n1")
	l.boot("n2", "n2-1", 0, true)
	l.boot("n3", "n3-1", 0, true)
	l.refused(found(l, "a", "n1")) // its services run, so it has stopped what it found
	l.ok(found(l, "a", "n2"))
	l.state("a", "n2", Unmanaged)
	l.refused(found(l, "a", "n3"))
	l.refused(l.acquire("a", "n1"))

	// No lease covers it yet, so silence proves nothing.
	l.ok(Command{NodeLost: &NodeLost{Node: "n2", Incarnation: 1, Sentence: "silent"}})
	l.ok(Command{Proof: &Proof{Node: "n2", Incarnation: 1, Kind: ProofNeverArmed}})
	l.refused(l.acquire("a", "n1"))
}

func TestGroupThatClusterHasStartedCannotBeFound(t *testing.T) {
	l := newLog(t, three())
	l.up("n1")
	l.boot("n2", "n2-1", 0, true)
	l.online("a", "n1")
	l.refused(found(l, "a", "n2"))
	l.ok(l.release("a", "n1"))
	l.ok(l.report("a", "n1", OutcomeReleased))
	l.refused(found(l, "a", "n2"))
}
