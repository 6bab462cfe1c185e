package backup

import (
	"cmp"
	"slices"
	"time"
)

// An ImageState is the known condition of an image.
type ImageState string

// Only images that are good or proven count.
const (
	Incomplete ImageState = "incomplete" // being written, or left by an aborted run
	Good       ImageState = "good"       // read back from the store and identical to the source
	Proven     ImageState = "proven"     // good, and a test has restored it
	Damaged    ImageState = "damaged"    // was good, but no longer reads back correctly
	Unknown    ImageState = "unknown"    // its record could not be read just now
)

// Counts reports whether a node can be restored from such an image.
func (s ImageState) Counts() bool { return s == Good || s == Proven }

// leftovers is how long an incomplete image is kept after its last write.
const leftovers = 24 * time.Hour

// An Image holds the facts about an image that the retention rules need.
type Image struct {
	Number   uint64 // from the store's counter: later images have higher numbers
	State    ImageState
	Keep     bool          // an administrator has marked it (KEEP=yes)
	Accepted bool          // an administrator has confirmed the changed data (ACCEPT=yes)
	Used     bool          // being read or written
	Idle     time.Duration // since the last write
	Begun    time.Time     // by the clock of the node that was read

	Files    int64     // regular files
	Bytes    int64     // size of their content
	Overhead int64     // possible archive overhead in Bytes, if only its length is known
	Stored   int64     // space used in the store
	Torn     int64     // files that changed or vanished while they were read
	Packing  string    // its compression
	Compared bool      // compared with the previous image
	Sudden   bool      // differs sharply from that image
	Baseline *Baseline // nil if an older version created the image
	Unread   bool      // its record is lost, so nothing is known of its content
}

func (i Image) judged() bool { return !i.Unread && (i.State.Counts() || i.State == Damaged) }

func oldestFirst(images []Image) []Image {
	return slices.SortedStableFunc(slices.Values(images), func(a, b Image) int { return cmp.Compare(a.Number, b.Number) })
}

// Prune lists the images of one subject that may be deleted, oldest first, and those that an administrator must check.
//
// It retains the newest keep sound images (at least 1). An image is sound if it counts, has content and has not
// collapsed. After a sudden change, it retains as many again from before the change. Collapsed, empty and damaged
// images never displace sound ones, but have their own quotas so that they cannot fill the store. An incomplete image
// is deleted a day after its last write. Images named by indispensable or elders are always retained.
func Prune(images []Image, keep int) (deletable, suspects []uint64) {
	keep, images = max(keep, 1), oldestFirst(images)
	review := Judge(images)
	stay := indispensable(images, review)
	for _, number := range elders(images, review) {
		stay[number] = true
	}
	// Keep the image that the first alarm named, so that it still exists when the alarm is read.
	stay[review.Next.Changed] = stay[review.Next.Changed] || review.Changed(review.Next.Changed)
	newestSound, _ := last(images, func(i Image) bool { return i.State.Counts() && review.sound(i) })
	if k := slices.IndexFunc(images, func(i Image) bool { return i.Number > newestSound.Number && review.Collapsed[i.Number] != "" }); k >= 0 {
		stay[images[k].Number] = true
	}
	var counting, filled, sound, before, damaged int // counts of newer images of each kind
	for _, i := range slices.Backward(images) {
		goes := false
		switch {
		case i.State == Incomplete:
			goes = i.Idle >= leftovers
		case i.State == Damaged:
			goes = !i.Unread && sound >= keep && damaged >= keep
			damaged++
		case !i.State.Counts():
		case i.Bytes == 0 && !review.sound(i):
			goes = counting >= keep
			counting++
		case !review.sound(i):
			goes = filled >= keep
			counting, filled = counting+1, filled+1
		case i.Number < review.Next.Changed:
			goes = before >= keep
			counting, filled, sound, before = counting+1, filled+1, sound+1, before+1
		default:
			goes = sound >= keep
			counting, filled, sound = counting+1, filled+1, sound+1
		}
		if goes && !stay[i.Number] {
			deletable = append(deletable, i.Number)
		} else if i.State.Counts() && review.Doubt(i.Number) != "" {
			suspects = append(suspects, i.Number)
		}
	}
	slices.Reverse(deletable)
	slices.Reverse(suspects)
	return deletable, suspects
}

// MakeRoom lists the images that may be deleted, oldest first, when a subject's next image does not fit into the store.
// Only one attempt per subject runs at a time, so its incomplete images are leftovers. It retains keep images, and the
// extra ones that Prune retains now count towards that number. Those kept for their age get at most half of it.
func MakeRoom(images []Image, keep int) (deletable []uint64) {
	keep, images = max(keep, 1), oldestFirst(images)
	review := Judge(images)
	stay := indispensable(images, review)
	newestSound, anySound := last(images, func(i Image) bool { return i.State.Counts() && review.sound(i) })
	if anySound {
		stay[newestSound.Number] = true
	}
	kept := 0
	for _, i := range images {
		if stay[i.Number] && i.State.Counts() && !i.Keep && !i.Used && i.State != Proven {
			kept++
		}
	}
	// A collapsed image may hold the real data after all, in which case no other image has the latest state.
	if i, found := last(images, func(i Image) bool { return i.State.Counts() && i.Bytes > 0 }); found && !stay[i.Number] && kept < keep {
		stay[i.Number] = true
		kept++
	}
	old := elders(images, review)
	for _, number := range old[:min(len(old), keep/2)] {
		if !stay[number] && kept < keep {
			stay[number] = true
			kept++
		}
	}
	for _, doubted := range []bool{false, true} { // images from before an unusual change get their places first
		for _, i := range slices.Backward(images) {
			switch {
			case review.Changed(i.Number) != doubted:
			case stay[i.Number] || i.State == Damaged && (!anySound || i.Unread):
			case i.State.Counts() && review.sound(i) && kept < keep:
				kept++
			case i.judged() || i.State == Incomplete:
				deletable = append(deletable, i.Number)
			}
		}
	}
	slices.Sort(deletable)
	return deletable
}

// sound reports whether the image may take the place of an older one. An empty one may not, even if it was accepted.
func (r Review) sound(i Image) bool {
	return r.Collapsed[i.Number] == "" && (i.Bytes > 0 || r.Next.Bytes == 0) && (i.Files > 0 || r.Next.Files == 0 && !r.anyFiles)
}

// indispensable returns the images that are kept regardless of their number and of how full the store is.
func indispensable(images []Image, review Review) map[uint64]bool {
	stay, b := map[uint64]bool{}, review.Next
	newest := func(is func(Image) bool) {
		i, found := last(images, func(i Image) bool { return i.State.Counts() && is(i) })
		if !found { // most of a damaged image may still be readable
			i, found = last(images, func(i Image) bool { return i.judged() && is(i) })
		}
		if found {
			stay[i.Number] = true
		}
	}
	newest(func(i Image) bool { return i.State == Proven })
	newest(func(i Image) bool { return review.sound(i) && i.Number < b.Changed })
	// Data that shrinks slowly collapses only at half its size. An image of nearly all of it must last until then.
	if b.Guard != GuardNone && b.Bytes >= leastBytes {
		newest(func(i Image) bool { return review.sound(i) && i.Bytes >= b.Bytes-b.Bytes/10 })
	}
	if b.Guard != GuardNone && b.Files >= leastFiles {
		newest(func(i Image) bool { return review.sound(i) && i.Files >= b.Files-b.Files/10 })
	}
	// A path dropped from the job may have been mistyped, or replaced when the user meant to add to the list. The
	// totals may not show that, so its last image is kept until a later one is accepted.
	var newer []string
	for _, i := range slices.Backward(images) {
		if b.Guard == GuardNone || i.Number < b.Since || i.Baseline == nil || !i.State.Counts() || !review.sound(i) {
			continue
		}
		if only := Dropped(i.Baseline.Filled, newer); len(only) > 0 {
			stay[i.Number], newer = true, append(newer, only...)
		}
	}
	// An acceptance is recorded only in its image, until a later one has it in its baseline.
	passedOn := slices.ContainsFunc(images, func(i Image) bool { return i.Baseline != nil && i.Baseline.Since >= b.Since })
	for _, i := range images {
		if i.Used || i.Keep && i.State != Incomplete || i.Accepted && i.Number == b.Since && !passedOn {
			stay[i.Number] = true
		}
	}
	return stay
}

func last(images []Image, is func(Image) bool) (Image, bool) {
	for _, i := range slices.Backward(images) {
		if is(i) {
			return i, true
		}
	}
	return Image{}, false
}

// Room returns the free space that a store needs before a run starts, given the size of the subject's last image.
func Room(last int64) int64 { return last + last/5 }
