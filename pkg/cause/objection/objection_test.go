package objection

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/cause"
)

func TestAdviceHasNoPowerOverARecovery(t *testing.T) {
	for _, k := range cause.Catalogue() {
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
	for k, want := range map[*cause.Kind]bool{cause.DiskBlocksRelease: true, cause.StandbyNotReady: true, cause.NotReady: false, cause.StandbyLacks: false} {
		if IsFact(k) != want {
			t.Errorf("%q: got %v", k.What, !want)
		}
	}
}

// A daemon of an earlier release marks what its comparison finds as blocking.
func TestAdviceOfAnOlderDaemonIsNoFact(t *testing.T) {
	if got := SortOf(cause.StandbyDiffers.Code, true); got != Advice {
		t.Errorf("got the sort %d", got)
	}
}
