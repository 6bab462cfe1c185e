package backup

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// A shelf holds the images of one subject.
type shelf struct {
	images []Image
	keep   int
	guard  Guard
	number uint64
}

// add creates an image, prunes, and returns the doubt about the new image.
func (s *shelf) add(files, bytes int64, sudden bool) string {
	b := Judge(s.images).Next
	b.Guard = s.guard
	s.number++
	s.images = append(s.images, Image{Number: s.number, State: Good, Files: files, Bytes: bytes, Compared: s.number > 1, Sudden: sudden, Baseline: &b})
	doubt := Judge(s.images).Doubt(s.number)
	deletable, _ := Prune(s.images, s.keep)
	s.remove(deletable)
	return doubt
}

func (s *shelf) remove(numbers []uint64) {
	s.images = slices.DeleteFunc(s.images, func(i Image) bool { return slices.Contains(numbers, i.Number) })
}

func (s *shelf) has(t *testing.T, want ...uint64) {
	t.Helper()
	var got []uint64
	for _, i := range s.images {
		got = append(got, i.Number)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the images are %v, want %v", got, want)
	}
}

func TestCollapsedImageEvictsNoSoundImages(t *testing.T) {
	for name, c := range map[string]struct{ files, bytes, filesAfter, bytesAfter int64 }{
		"not mounted":            {8, 800_000, 0, 0},
		"one small file is cut":  {1, 20, 1, 0},
		"a dump has only a line": {1, 100_000, 1, 60},
		"empty files are gone":   {30, 0, 2, 0},
		"small files are gone":   {1000, 1 << 30, 10, 1 << 30},
		"few small files":        {5, 50, 1, 10},
	} {
		t.Run(name, func(t *testing.T) {
			s := shelf{keep: 2}
			s.add(c.files, c.bytes, false)
			s.add(c.files, c.bytes, false)
			for range 10 {
				if s.add(c.filesAfter, c.bytesAfter, false) == "" {
					t.Fatalf("no doubt about image %d", s.number)
				}
			}
			s.has(t, 1, 2, 3, 11, 12)
			s.images[2].Accepted = true // the image named by the first alarm
			for range 4 {
				if doubt := s.add(c.filesAfter, c.bytesAfter, false); doubt != "" {
					t.Fatal(doubt)
				}
			}
			if c.filesAfter == 0 {
				s.has(t, 1, 2, 12, 15, 16) // an empty image never replaces one with files, even if accepted
			} else {
				s.has(t, 15, 16)
			}
		})
	}
}

func TestSlowShrinkingIsNoticed(t *testing.T) {
	s, bytes := shelf{keep: 1}, int64(1_000_000)
	for s.add(3, bytes, false) == "" && bytes > 0 {
		bytes -= 10_000
	}
	if bytes != 500_000 || s.images[0].Bytes != 900_000 || len(s.images) != 3 {
		t.Errorf("at %d bytes: %+v", bytes, s.images)
	}
}

func TestChangesAreJudgedAgainstJobBaseline(t *testing.T) {
	dumps, calm, told := shelf{keep: 2}, shelf{keep: 2}, shelf{keep: 2, guard: GuardSize}
	for night := 1; night <= 20; night++ {
		if doubt := dumps.add(20, 1<<20, night%7 < 5) + told.add(20, 1<<20, night%7 == 0); doubt != "" {
			t.Fatalf("night %d: %s", night, doubt)
		}
		if doubt := calm.add(20, 1<<20, night == 5 || night > 10); (doubt != "") != (night >= 5) {
			t.Fatalf("night %d: %q", night, doubt)
		}
	}
	dumps.has(t, 19, 20)
	told.has(t, 19, 20)
	calm.has(t, 3, 4, 5, 19, 20)
}

func TestChangeInNewJobIsJudgedByNextImage(t *testing.T) {
	s := shelf{keep: 1}
	s.add(20, 1<<20, false)
	if s.add(20, 1<<20, true) != "" || s.add(20, 1<<20, false) == "" {
		t.Error("the doubt must come with the third image")
	}
	s.has(t, 1, 2, 3)
}

func TestEmptyImagesEvictNothingEvenWithoutGuard(t *testing.T) {
	s := shelf{keep: 1, guard: GuardNone}
	if doubt := s.add(50, 1<<20, false) + s.add(1, 9, true) + s.add(0, 0, false) + s.add(0, 0, false); doubt != "" {
		t.Error(doubt)
	}
	s.has(t, 2, 4)
}

func TestUnreadableImagesDoNotLowerBaseline(t *testing.T) {
	s := shelf{keep: 1}
	s.add(8, 1<<20, false)
	s.images[0].State = Unknown
	s.add(1, 10, false)
	s.add(1, 10, false)
	s.images[0].State = Good
	if s.add(1, 10, false) == "" || s.images[0].Number != 1 {
		t.Errorf("%+v", s.images)
	}
}

// Over a random sequence of days, pruning never deletes an indispensable image and keeps the number of other images
// bounded.
func TestPruneKeepsIndispensableImages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := shelf{keep: rapid.IntRange(1, 4).Draw(t, "keep")}
		for range rapid.IntRange(1, 60).Draw(t, "days") {
			s.number++
			b, size := Judge(s.images).Next, rapid.SampledFrom([]int64{0, 30, 70, 100, 100, 100}).Draw(t, "size")
			s.images = append(s.images, Image{Number: s.number, Baseline: &b, Files: size, Bytes: size << 10, Compared: true,
				State:  rapid.SampledFrom([]ImageState{Good, Good, Good, Incomplete}).Draw(t, "state"),
				Sudden: rapid.IntRange(0, 15).Draw(t, "sudden") == 0})
			for i := range s.images {
				image := &s.images[i]
				image.Idle += 25 * time.Hour
				switch event := rapid.IntRange(0, 40).Draw(t, "event"); {
				case event == 5 && image.State.Counts():
					image.State = Damaged
				case event == 6 && image.State == Good:
					image.State = Proven
				case event == 7:
					image.Keep = !image.Keep
				case event == 8:
					image.Accepted = true
				default:
					image.Used = event == 9
				}
			}
			before, review, full := slices.Clone(s.images), Judge(s.images), rapid.IntRange(0, 5).Draw(t, "full") == 3
			deletable, _ := Prune(s.images, s.keep)
			if full {
				deletable = MakeRoom(s.images, s.keep)
			}
			s.remove(deletable)
			sound, proven, free := 0, 0, 0
			for _, i := range slices.Backward(before) {
				must := i.Used || i.Keep && i.State != Incomplete || i.State == Proven && proven == 0
				if i.State == Proven {
					proven++
				}
				if i.State.Counts() && review.sound(i) {
					sound++
					must = must || sound == 1 || sound <= s.keep && !full
				}
				switch gone := slices.Contains(deletable, i.Number); {
				case gone && must:
					t.Fatalf("%+v was deleted", i)
				case !gone && !must && i.State == Incomplete:
					t.Fatalf("%+v was left", i)
				case !gone && !must && i.State != Damaged:
					free++
				}
			}
			if free > 3*s.keep+5 {
				t.Fatalf("%d images stay without a reason: %+v", free, s.images)
			}
		}
	})
}

func TestSudden(t *testing.T) {
	for _, c := range []struct {
		files, changed int64
		want           bool
	}{{0, 0, false}, {1, 1, false}, {19, 19, false}, {20, 9, false}, {20, 10, true}, {1e6, 499_999, false}, {1e6, 1e6, true}} {
		if Sudden(c.files, c.changed) != c.want {
			t.Errorf("%d of %d: want %v", c.changed, c.files, c.want)
		}
	}
	if Room(100) != 120 {
		t.Error(Room(100))
	}
}

func TestImageUsingNoSpaceIsSuspect(t *testing.T) {
	first := Image{Number: 1, State: Good, Files: 3, Bytes: 300_000, Stored: 300_000, Packing: "none", Baseline: &Baseline{}}
	for name, c := range map[string]struct {
		earlier []Image
		packing string
		unseen  int64
		doubt   bool
	}{
		"files of zeros":                  {[]Image{first}, "none", 0, true},
		"another compression":             {[]Image{first}, "zstd", 0, false},
		"the last good image is not seen": {nil, "none", 300_000, true},
	} {
		b := Judge(c.earlier).Next
		b.Unseen = c.unseen
		next := Image{Number: 2, State: Good, Files: 3, Bytes: 300_000, Stored: 10_000, Packing: c.packing, Baseline: &b}
		if doubt := Judge(append(c.earlier, next)).Doubt(2); (doubt != "") != c.doubt {
			t.Errorf("%s: %q", name, doubt)
		}
	}
}

func TestWeeklyChangeNeedsOnlyOneAcceptance(t *testing.T) {
	s, alarms := shelf{keep: 3}, 0
	for night := range 40 {
		if s.add(100, 1<<20, night%7 == 6) != "" {
			alarms++
			s.images[len(s.images)-1].Accepted = true
		}
	}
	if alarms != 1 {
		t.Errorf("%d alarms", alarms)
	}
}

func TestAcceptingRestoredFilesDoesNotSilenceTheNextAlarm(t *testing.T) {
	s := shelf{keep: 3}
	for night := range 10 {
		doubt := s.add(100, 1<<20, night == 4 || night == 5 || night == 9) // encrypted, restored, encrypted again
		if night == 5 {
			s.images[len(s.images)-1].Accepted = true
		}
		if night == 9 && doubt == "" {
			t.Error("the second change raises no alarm")
		}
	}
}

func TestFullStoreDeletesSuspectImagesFirst(t *testing.T) {
	s := shelf{keep: 5}
	for night := range 9 {
		s.add(30, 1<<20, night == 5)
	}
	s.remove(MakeRoom(s.images, s.keep))
	s.has(t, 2, 3, 4, 5, 9)
}
