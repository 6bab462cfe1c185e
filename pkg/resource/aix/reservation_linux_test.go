package aix

import (
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

func TestPersistentReservationIsClearedOnlyWithAProof(t *testing.T) {
	for policy, cleared := range map[string]bool{"PR_exclusive": true, "PR_shared": false} {
		t.Run(policy, func(t *testing.T) {
			each(t, "reserved-disks", func(t *testing.T, m *machine) {
				stopped(t, m.sys.VolumeGroups(), vg(0))
				m.change(func(w *fake.World) {
					for _, d := range w.Shared.Disks {
						d.Policy, d.Reserve = policy, "node2"
					}
				})
				x, r := m.sys.VolumeGroups(), vg(0)
				r.VolumeGroup.Forced = true
				refused(t, x, r, "persistent reservation", "devrsrv -f -l hdisk")
				if res := x.Start(executor.WithProof(t.Context(), "node2 is off"), r); (res.Status == executor.Running) != cleared {
					t.Errorf("with a proof: %+v", res)
				}
			})
		})
	}
}
