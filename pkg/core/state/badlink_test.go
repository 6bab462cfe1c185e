package state

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestBadLinksAreLeftUnlessOnlyAdviceIsWanted(t *testing.T) {
	for choice, want := range map[string]bool{"": true, cluster.BadLinkMove: true, cluster.BadLinkAdvise: false} {
		d := three()
		d.Settings.BadLink = choice
		if got := LeavesBadLinks(newLog(t, d).s); got != want {
			t.Errorf("BAD_LINK=%q: %v", choice, got)
		}
	}
}
