package backup

import (
	"slices"
	"strings"
	"testing"

	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
)

func TestAlarmKeepsItsReasonInLargeCluster(t *testing.T) {
	parts := slices.Repeat([]rules.Part{{Of: "n1", State: rules.Success, Reason: "kept on n2"}}, reasonsTold)
	parts = append(parts, rules.Part{Of: "n9", State: rules.Failed, Reason: "the store is full"})
	if text := summary(rules.Run{Parts: parts}); !strings.Contains(text, "n9: the store is full") {
		t.Error(text)
	}
}
