package voting

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// withWitnesses is parseMembers, with witnesses whose names begin with W. It also returns the number of other nodes.
func withWitnesses(line string) (members []Member, nodes int) {
	members = parseMembers(line)
	for i := range members {
		m := &members[i]
		if m.Witness = strings.HasPrefix(m.ID, "W"); !m.Witness && !m.Repository {
			nodes++
		}
	}
	return members, nodes
}

func TestPlanVotersWithWitnesses(t *testing.T) {
	for _, tc := range []struct{ name, members, want string }{
		{"one node votes alone", "a:VL W:-", ""},
		{"one node votes alone, also beside two witnesses", "a:VL W1:- W2:-", ""},
		{"the other node was removed", "a:VL W:V", "-W"},
		{"a pair waits for its witness", "a:VL b:- W:~", ""},
		{"a pair and its witness", "a:VL b:- W:-", "+b +W"},
		{"a dead witness keeps its vote", "a:VL b:V W:V!", ""},
		{"a second witness is a spare", "a:VL b:- W1:- W2:-", "+b +W1"},
		{"a spare replaces a dead witness", "a:VL b:V W1:V! W2:-", "+W2 -W1"},
		{"a spare does not replace a silent witness", "a:VL b:V W1:V? W2:-", ""},
		{"a dead node of a pair keeps its vote", "a:VL b:V! W1:V W2:-", ""},
		{"a dead node of a pair keeps its vote beside the repository", "a:VL b:V! W:- R:V", ""},
		{"the repository takes the third vote", "a:VL b:V W:V R:-", "+R -W"},
		{"but not while a node is silent", "a:VL b:V? W:V R:-", ""},
		{"a silent repository keeps it", "a:VL b:V W:- R:V?", ""},
		{"a dead repository passes it on", "a:VL b:V W:- R:V!", "+W -R"},
		{"interrupted in between", "a:VL b:V W:V R:V!", "-R"},
		{"three nodes need no witness", "W:- a:VL b:- c:-", "+b +c"},
		{"until one is dead", "a:VL b:V c:V! W:-", "+W -c"},
		{"it is back", "a:VL b:V c:- W:V", "+c -W"},
		{"four nodes and a witness have five votes", "a:VL b:V c:V d:- W:-", "+d +W"},
		{"half of them are dead", "a:VL b:V c:V! d:V! W:V", "-d -c"},
		{"then the repository adds nothing", "a:VL b:V! c:! d:! W:V R:-", ""},
		{"five nodes need no witness", "W:- a:VL b:V c:V d:- e:-", "+d +e"},
	} {
		var got []string
		for _, c := range PlanVoters(withWitnesses(tc.members)) {
			got = append(got, map[VoterOp]string{Promote: "+", Demote: "-"}[c.Op]+c.ID)
		}
		if g := strings.Join(got, " "); g != tc.want {
			t.Errorf("%s: plan %q, want %q", tc.name, g, tc.want)
		}
	}
}

// Members die and return at random, and plans are interrupted. After every step each majority has a node that can lead,
// and the plans come to an end.
func TestWitnessesNeverHaveAMajority(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 6))
	for range 2000 {
		line := "a:VL" + strings.Repeat(" W:-", 1+rng.IntN(3)) + strings.Repeat(" R:-", rng.IntN(2)) + strings.Repeat(" n:-", rng.IntN(6))
		members, nodes := withWitnesses(line)
		for i := range members {
			members[i].ID += fmt.Sprint(i)
		}
		step := func() bool {
			plan := PlanVoters(members, nodes)
			if len(plan) == 0 {
				return false
			}
			members[slices.IndexFunc(members, func(m Member) bool { return m.ID == plan[0].ID })].Voter = plan[0].Op == Promote
			all := &votePlan{members: members}
			if idle := all.count(func(m *Member) bool { return m.Voter && (m.Witness || m.Repository) }); 2*idle > all.count(isVoter) || !members[0].Voter {
				t.Fatalf("%s: after %v the members are %+v", line, plan[0], members)
			}
			return true
		}
		for range 30 {
			m, health := &members[1+rng.IntN(len(members)-1)], rng.IntN(5)
			m.Dead, m.Alive, m.CaughtUp = health < 2, health > 2, health > 2
			for range rng.IntN(4) {
				step()
			}
		}
		for i := 0; step(); i++ {
			if i > 12 {
				t.Fatalf("%s: the plans do not end: %+v", line, members)
			}
		}
	}
}
