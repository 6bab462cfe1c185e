package objection

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

func TestAdviceHasNoPowerOverARecovery(t *testing.T) {
	for _, k := range problem.Catalogue() {
		sort := SortOf(k.Code, IsFact(k))
		if e := Of(Recovery, sort); sort != Fact && e != None && e != Ranks {
			t.Errorf("%s has the effect %d on a recovery", k.Code, e)
		}
		if IsFact(k) && sort != Fact {
			t.Errorf("%s is both a fact and advice", k.Code)
		}
	}
}

func TestVariantsOfAFactAreFacts(t *testing.T) {
	for k, want := range map[*problem.Kind]bool{problem.DiskBlocksRelease: true, problem.StandbyNotReady: true, problem.NotReady: false, problem.StandbyLacks: false} {
		if IsFact(k) != want {
			t.Errorf("%q: got %v", k.What, !want)
		}
	}
}

// A daemon of an earlier release marks what its comparison finds as blocking.
func TestAdviceOfAnOlderDaemonIsNoFact(t *testing.T) {
	if got := SortOf(problem.StandbyDiffers.Code, true); got != Advice {
		t.Errorf("got the sort %d", got)
	}
}
