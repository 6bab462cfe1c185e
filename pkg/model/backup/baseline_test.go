package backup

import "testing"

func TestImageWithoutSomeFilesIsInDoubt(t *testing.T) {
	image := func(number uint64, exact bool, torn int64) Image {
		return Image{Number: number, State: Proven, Files: 100, Bytes: 1 << 20, Torn: torn, Baseline: &Baseline{Exact: exact}}
	}
	r := Judge([]Image{image(1, true, 0), image(2, true, 3), image(3, false, 3), image(4, true, 0)})
	for number, doubted := range map[uint64]bool{1: false, 2: true, 3: false, 4: false} {
		if why := r.Doubt(number); (why != "") != doubted {
			t.Errorf("image %d: %q", number, why)
		}
	}
}
