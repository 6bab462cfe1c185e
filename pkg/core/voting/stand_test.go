package voting

import (
	"math/bits"
	"strings"
	"testing"
)

// Each occasion is tried with each combination of the holds.
func TestWhoStands(t *testing.T) {
	for o := range Occasions {
		free, _ := Stand(o, 0)
		for h := range AllHolds + 1 {
			step, why := Stand(o, h)
			must := func(holds bool, rule string) {
				if !holds {
					t.Fatalf("occasion %d with %q gives step %d, although %s", o, h, step, rule)
				}
			}
			must(free != Wait && (step == free) == (why == 0) && why&^h == 0, "a hold can only make a server wait, and is named then")
			must(h&NoVote == 0 || step == Wait, "raft would let a server without a vote win")
			must(o != Timeout || h&(NoVote|NodesFirst|Yields) != 0 || step == AskFirst, "nothing else may hold the last resort back")
			must(o != Asked || h&NoVote != 0 || step == StandNow, "a handover must not be refused")
			must(h&Leads == 0 || step != StandNow || o == EraNeeded || o == Asked, "a leader would depose itself")
			must(h&HasLeader == 0 || step != StandNow || o == LeaderSilent || o == VoterArrived || o == Asked,
				"only news of the leader itself may depose it")
			must(h&(Yields|NodesFirst) == 0 || step != AskFirst, "it would compete with the server that should win")
			must(o != LeaderSilent || h&(Witness|Yields|LinkExplains) == 0 || step == Wait, "the leader may live, or is of more use")
			must(o != SteppedDown || h&HasHeir == 0 || step == Wait, "it would depose its heir")
		}
	}
}

func TestEachHoldHasWords(t *testing.T) {
	if got, want := len(strings.Split(AllHolds.String(), "; ")), bits.OnesCount16(uint16(AllHolds)); got != want {
		t.Errorf("%d of %d holds have words", got, want)
	}
}
