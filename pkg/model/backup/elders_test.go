package backup

import (
	"slices"
	"testing"
	"time"
)

var newYear = time.Date(2027, 1, 1, 2, 0, 0, 0, time.UTC)

// at adds an image that no guard can tell from the others.
func (s *shelf) at(begun time.Time, full bool) {
	b := Judge(s.images).Next
	s.number++
	s.images = append(s.images, Image{Number: s.number, State: Good, Files: 3, Bytes: 1 << 20, Baseline: &b, Begun: begun})
	deletable, _ := Prune(s.images, s.keep)
	if full {
		deletable = MakeRoom(s.images, s.keep)
	}
	s.remove(deletable)
}

func TestWrongNightsLeaveAnOlderImage(t *testing.T) {
	for full, most := range map[bool]int{false: 8, true: 5} {
		s := shelf{keep: 5}
		for night := range 400 {
			now := newYear.AddDate(0, 0, night)
			s.at(now, full)
			if age := int(now.Sub(s.images[0].Begun).Hours() / 24); age < min(night, 28) || age > 62 || len(s.images) > most {
				t.Fatalf("full %v, night %d: the oldest of %d images has %d days", full, night, len(s.images), age)
			}
		}
	}
}

func TestFirstImageOfTheWeekStays(t *testing.T) {
	s := shelf{keep: 1}
	for night := range 49 { // until Thursday, 18 February
		s.at(newYear.AddDate(0, 0, night), false)
	}
	s.has(t, 1, 32, 46, 49)
	s.at(newYear.AddDate(0, 0, 49), true)
	s.has(t, 50)
}

func TestWrongClockLeavesThisMonthsImage(t *testing.T) {
	for _, years := range []int{-30, 30} {
		s := shelf{keep: 2}
		for night := range 20 {
			s.at(newYear.AddDate(years*min(1, night/10), 0, night), false)
		}
		if numbers := []uint64{s.images[0].Number, s.images[len(s.images)-1].Number}; !slices.Equal(numbers, []uint64{1, 20}) {
			t.Errorf("%+v", s.images)
		}
	}
}
