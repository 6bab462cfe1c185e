package aix

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

func TestVolumeGroupTakeoverFromCrashedHolder(t *testing.T) {
	for _, answer := range fake.Answers("holder-noted") {
		for _, imported := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s,imported=%v", answer, imported), func(t *testing.T) {
				t.Parallel()
				ms := machines(t, 2)
				next, r := ms[1], vg(0)
				next.answer("holder-noted", answer)
				noted := answer != "none"
				next.change(func(w *fake.World) { next.group(w, "vg0").Concurrent = answer == "concurrent-capable" })
				if !imported {
					next.must("exportvg", "vg0")
					r.VolumeGroup.AutoImport, r.VolumeGroup.PhysicalVolumes = true, []string{pvid(0)}
				}
				started(t, ms[0].sys.VolumeGroups(), vg(0))
				ms[0].reboot()
				x := next.sys.VolumeGroups()
				if noted {
					if res := x.Start(t.Context(), r); res.Status != executor.Stopped || !strings.Contains(fmt.Sprint(res.Err), "If that node is certainly down") {
						t.Errorf("without a proof: %+v", res)
					}
				}
				if res := x.Start(executor.WithProof(t.Context(), "node1 was fenced"), r); res.Status != executor.Running || res.Err != nil {
					t.Errorf("with a proof: %+v", res)
				}
				stopped(t, x, r)
				started(t, ms[0].sys.VolumeGroups(), vg(0)) // a planned move needs no proof
			})
		}
	}
}
