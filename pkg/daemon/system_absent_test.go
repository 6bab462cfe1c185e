package daemon

import (
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestReplicatedResourcesAreRefusedAndStoppedOnAIX(t *testing.T) {
	for _, kind := range []executor.Kind{executor.KindPromotable, executor.KindMirroredDisk} {
		x, r := absent{kind}, executor.Resource{Kind: kind, Name: "data"}
		if res := x.Start(t.Context(), r); res.Err == nil || !strings.Contains(res.Err.Error(), "only on Linux") {
			t.Errorf("start of a %s: %+v", kind, res)
		}
		if res := x.Probe(t.Context(), r); res.Status != executor.Stopped { // Unknown would block the node's boot proof
			t.Errorf("probe of a %s: %+v", kind, res)
		}
	}
}
