// Package objection has the table of authority: what a finding may do to a group. A fact is what an executor has seen of something that the
// definition declares. Advice is whatever the comparison of nodes or an assistant infers. It may be wrong, so it never
// holds back a recovery. The package is pure.
package objection

// A Sort is what kind of statement a finding is.
type Sort int

// The sorts.
const (
	Harmless Sort = iota // it says nothing about a move
	Fact                 // the node could not start the group
	Advice               // the group may not work on the node as it does now
	Loss                 // advice that a stop would lose data
	Anchor               // clients could not follow the group to another node
	Held                 // the group could not be released on its node
)

// A Motive is why a group is to stop or move.
type Motive int

// The motives.
const (
	Recovery   Motive = iota // its holder has crashed, or lost a network, a disk or a condition
	Preference               // a fallback, or another move that nobody has asked for
	Operator                 // a move, stop, change or update
)

// An Effect is what a finding does to such a step.
type Effect int

// The effects.
const (
	None    Effect = iota
	Ranks          // other nodes are tried first
	Spares         // a group that still runs does not stop for that node. One that is down tries it last
	Waits          // the step is not planned
	Tells          // the operator is told, and decides
	Refuses        // the operator needs force
)

var table = map[Motive]map[Sort]Effect{
	Recovery:   {Fact: Spares, Advice: Ranks, Loss: None},
	Preference: {Fact: Waits, Advice: Waits, Loss: Waits, Anchor: Waits, Held: Waits},
	Operator:   {Fact: Refuses, Advice: Tells, Loss: Refuses, Anchor: Refuses, Held: Refuses},
}

// Of returns what a finding of that sort does to a step with that motive.
func Of(m Motive, s Sort) Effect { return table[m][s] }
