package voting

import "strings"

// This file decides whether a server stands for election. It changes when elections begin, and none of their rules, so
// a wrong answer can cost time or a leader, but cannot give a term two.

// An Occasion is a reason to think of an election.
type Occasion uint8

// The occasions.
const (
	// Timeout means that raft's own timer has run out.
	Timeout Occasion = iota
	// SteppedDown means that this server has lost its lead to nobody, as after a pause of its machine.
	SteppedDown
	// CandidateLags means that a node with a shorter log has asked the repository voter whether it would win.
	CandidateLags
	// CandidateFailed means that such a candidate has ended a term, and has not won the next.
	CandidateFailed
	// LeaderSilent means that enough voters hear the leader on no path.
	LeaderSilent
	// VoterArrived means that the repository voter has come to this node, which is now a majority without the leader.
	VoterArrived
	// EraNeeded means that the admitted voters are no majority.
	EraNeeded
	// Asked means that the leader hands its role to this server.
	Asked

	// Occasions is their number.
	Occasions
)

// Holds is a set of facts that may speak against an election.
type Holds uint16

// The holds.
const (
	NoVote       Holds = 1 << iota
	Leads              // this server does
	HasLeader          // it follows another, or its term has changed since the occasion
	StoreBusy          // it could not write its vote
	Witness            // its lead would be of no use
	NodesFirst         // it is a witness or the repository voter, and the nodes have not failed to elect one of theirs yet
	Yields             // it is giving the lead away, because its link is bad
	HasHeir            // a server that it has asked to stand may still be collecting votes
	LinkExplains       // loss or delay explains the leader's silence

	// AllHolds has each of them.
	AllHolds Holds = 1<<iota - 1
)

// If returns the holds if the fact is true, and otherwise none.
func (h Holds) If(fact bool) Holds {
	if fact {
		return h
	}
	return 0
}

func (h Holds) String() string {
	var list []string
	for i, words := range []string{"this server does not vote", "this server leads", "there is a leader", "its store is busy", "it is a witness",
		"the nodes stand first", "it gives the lead away", "it has asked another server", "its link explains the silence"} {
		if h&(1<<i) != 0 {
			list = append(list, words)
		}
	}
	return strings.Join(list, "; ")
}

// A Step is what a server does on an occasion.
type Step uint8

// The steps.
const (
	Wait Step = iota
	// AskFirst stands only if a majority would vote for this server. Voters that have a leader say no, so nobody is deposed.
	AskFirst
	// StandNow deposes a leader that lives.
	StandNow
)

const (
	unable  = NoVote | Leads | StoreBusy
	patient = NodesFirst | Yields
)

var rules = [Occasions]struct {
	step   Step
	heldBy Holds
}{
	// No hold of the timeout lasts while there is no leader, so some voter always stands in the end.
	Timeout:         {AskFirst, NoVote | patient},
	SteppedDown:     {AskFirst, unable | patient | HasLeader | HasHeir},
	CandidateLags:   {AskFirst, unable | patient | HasLeader},
	CandidateFailed: {StandNow, unable | HasLeader},
	LeaderSilent:    {StandNow, unable | Witness | Yields | LinkExplains},
	VoterArrived:    {StandNow, unable},
	EraNeeded:       {StandNow, NoVote | HasLeader},
	Asked:           {StandNow, NoVote},
}

// Stand returns what a server does on an occasion. If that is to wait, why has the holds that count.
func Stand(o Occasion, h Holds) (step Step, why Holds) {
	if why = h & rules[o].heldBy; why != 0 {
		return Wait, why
	}
	return rules[o].step, 0
}
