package syncs

import (
	"strconv"
	"testing"
)

func TestBusyAddressesEvictOnlyEachOther(t *testing.T) {
	for _, addresses := range []int{1, 5} {
		r := Room[int]{Places: 8, PerAddress: 3}
		r.Enter("quiet", -1)
		for i := range 100 {
			if displaced, full := r.Enter(strconv.Itoa(i%addresses), i); full && (displaced == -1 || displaced == i) {
				t.Fatalf("%d addresses: %d has displaced %d", addresses, i, displaced)
			}
		}
		if want := min(8, 1+3*addresses); len(r.guests) != want {
			t.Errorf("%d addresses hold %d places, want %d", addresses, len(r.guests), want)
		}
		r.Leave(99)
		if _, full := r.Enter(strconv.Itoa(99%addresses), 100); full {
			t.Error("a place that was left is not free")
		}
	}
}
