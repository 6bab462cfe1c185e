package backup

import (
	"slices"
	"time"
)

// elders returns the sound images that stay for their age, the most important first: the first of the newest month that has
// any, of the month before it, and of the newest week. No guard sees all wrong data, so an image with the right data must
// outlast many nights. Two months are needed so that one image is always four weeks old. A wrong clock can only cost one of
// these, never one of the newest.
func elders(images []Image, review Review) []uint64 {
	dated := slices.DeleteFunc(slices.Clone(images), func(i Image) bool { return !i.State.Counts() || !review.sound(i) || i.Begun.IsZero() })
	month := func(t time.Time) [2]int { return [2]int{t.Year(), int(t.Month())} }
	week := func(t time.Time) (w [2]int) {
		w[0], w[1] = t.ISOWeek()
		return w
	}
	var out []uint64
	firstOfNewest := func(count int, period func(time.Time) [2]int) {
		left := slices.Clone(dated)
		for ; count > 0 && len(left) > 0; count-- {
			newest := period(left[len(left)-1].Begun.UTC())
			within := func(i Image) bool { return period(i.Begun.UTC()) == newest }
			if first := left[slices.IndexFunc(left, within)].Number; !slices.Contains(out, first) {
				out = append(out, first)
			}
			left = slices.DeleteFunc(left, within)
		}
	}
	firstOfNewest(2, month)
	firstOfNewest(1, week)
	return out
}
