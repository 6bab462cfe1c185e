package aix

import (
	"slices"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// A volume that was never mirrored, or whose second copy lies partly in the first pool, is not whole in the second.
func TestSpreadFindsVolumesThatAPoolLacks(t *testing.T) {
	for name, c := range map[string]struct {
		copies  [][]string
		lacking []string
	}{
		"mirrored":     {[][]string{{pvid(0)}, {pvid(1)}}, nil},
		"not mirrored": {[][]string{{pvid(0)}}, []string{"log0"}},
		"striped":      {[][]string{{pvid(0), pvid(1)}}, []string{"log0"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := machines(t, 1)[0]
			m.mirror()
			x := m.sys.VolumeGroups()
			started(t, x, vg(0))
			m.change(func(w *fake.World) {
				w.Shared.Disks[pvid(0)].Pool, w.Shared.Disks[pvid(1)].Pool = "north", "south"
				w.Shared.Groups[w.ODM.Groups["vg0"].ID].Volumes["log0"].Copies = c.copies
			})
			s, err := x.Spread(t.Context(), vg(0))
			south := s.DisksIn([]string{"south"})
			if err != nil || len(south) != 1 || len(s.Copies) < 2 || !slices.Equal(s.NotWholeOn(south), c.lacking) {
				t.Errorf("%+v, %v; want the south to lack %v", s, err, c.lacking)
			}
		})
	}
}
