package standby

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// A primary is read-only on purpose.
func TestWaiverAcceptsOnlyItsOwnRisk(t *testing.T) {
	d := &cluster.Definition{Waivers: []cluster.Waiver{{Check: "V1213", Object: "writes to db"}}}
	got := unwaived(d, "a", []replica.Risk{replica.Risk{}.Waivable("V1213", "writes to db"), replica.Risk{}.Waivable("V1213", "writes to shop"), {Code: "other"}})
	if len(got) != 2 || !strings.Contains(got[0].Command, "CHECK=V1213 OBJECT='writes to shop'") || got[1].Command != "" {
		t.Errorf("%+v", got)
	}
}
