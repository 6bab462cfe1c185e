package backup

import (
	"fmt"
	"slices"
	"strings"
)

// A Guard selects the differences from earlier images that a job treats as suspicious.
type Guard string

// The guards.
const (
	GuardAll  Guard = "all"  // loss of data, and a sudden change of most files
	GuardSize Guard = "size" // loss of data only
	GuardNone Guard = "none"
)

// Guards are the values of Job.Guard.
var Guards = []string{string(GuardAll), string(GuardSize), string(GuardNone)}

// A Baseline summarises the earlier images of a subject. Each image records its own, because earlier images are
// eventually deleted, and data that shrinks a little each night would otherwise go unnoticed.
type Baseline struct {
	Guard Guard  `json:"guard,omitempty"`
	Since uint64 `json:"since,omitempty"` // the accepted image with which this history begins
	Files int64  `json:"files,omitempty"` // the maximum in any image since then
	Bytes int64  `json:"bytes,omitempty"` // likewise, for file content
	// Stored is the most space that an image has used with the compression Packing. Zero-filled files keep their size
	// but use no space.
	Stored  int64  `json:"stored,omitempty"`
	Packing string `json:"packing,omitempty"`
	// Unseen is the space that the last good image used, if that image was unreadable when this one was created.
	Unseen int64 `json:"unseen,omitempty"`
	// Exact means that a file which changes meanwhile spoils the image: a volume group was read without a snapshot, or
	// AIX's programs leave the file out. It holds for this image alone.
	Exact bool `json:"exact,omitempty"`

	Calm     bool   `json:"calm,omitempty"`     // most files usually stay unchanged
	Changing int    `json:"changing,omitempty"` // most files usually change; calm images needed to end that
	Changed  uint64 `json:"changed,omitempty"`  // the image in which most files changed unexpectedly

	// Filled lists the job's paths and file systems that have content in this image. Emptied lists those that had
	// content earlier and have none now.
	Filled  []string `json:"filled,omitempty"`
	Emptied []string `json:"emptied,omitempty"`
}

// Mounted is the prefix of an entry in Filled or Emptied that stands for a mount, regardless of its content.
const Mounted = "the file system at "

// Dropped lists the paths and patterns of before that are neither in now nor below one of its entries.
func Dropped(before, now []string) []string {
	return slices.DeleteFunc(slices.Clone(before), func(part string) bool {
		covers := func(p string) bool { return p == part || !strings.HasPrefix(p, Mounted) && Covers(p, part) }
		return strings.HasPrefix(part, Mounted) || slices.ContainsFunc(now, covers)
	})
}

const (
	// In sets smaller than fewFiles, half of the files can change on a normal day.
	fewFiles = 20
	// Below these sizes, half of the files or bytes can vanish on a normal day, as with a database's journal files or a
	// shortened line of text.
	leastFiles, leastBytes = 8, 512
	// Below this size, headers and compression overhead dominate the space that an image uses.
	leastStored = 16 << 10
	// calmImages is the number of consecutive calm images after which a job no longer counts as changing. A weekend or
	// a holiday must not be enough.
	calmImages = 14
)

// Sudden reports whether an image differs so much from the one before that the data may be lost or encrypted: half of
// that image's files are gone or have other content.
func Sudden(files, goneOrChanged int64) bool {
	return files >= fewFiles && 2*goneOrChanged >= files
}

// Collapse explains why an image does not resemble the data that the baseline describes. It returns "" if it does.
func (b Baseline) Collapse(i Image) string {
	switch {
	case i.Accepted || b.Guard == GuardNone:
		return ""
	case b.Exact && i.Torn > 0:
		return "files changed or vanished while it was made, so it may be incomplete"
	case i.Files == 0 && (b.Files > 0 || b.Since == 0):
		return "it has no files"
	case i.Bytes == 0 && b.Bytes > 0:
		return "all its files are empty"
	case len(b.Emptied) > 0 && strings.HasPrefix(b.Emptied[0], Mounted):
		return b.Emptied[0] + " is no longer mounted"
	case len(b.Emptied) > 0:
		return "there is nothing in " + strings.Join(b.Emptied, ", ") + " any more"
	case 2*i.Bytes <= b.Bytes && b.Bytes >= leastBytes:
		return fmt.Sprintf("its files have %s, and earlier ones had %s", size(i.Bytes), size(b.Bytes))
	case 2*i.Files <= b.Files && b.Files >= leastFiles, 2*i.Files < b.Files && 2*i.Bytes <= b.Bytes:
		return fmt.Sprintf("it has %d of formerly %d files", i.Files, b.Files)
	case i.Packing == b.Packing && i.Stored > 0 && 10*i.Stored <= b.Stored && b.Stored >= leastStored:
		return fmt.Sprintf("it takes %s, and earlier ones took %s: its files may be full of zeros", size(i.Stored), size(b.Stored))
	case 2*i.Stored <= b.Unseen && b.Unseen >= leastStored:
		return fmt.Sprintf("it takes %s, and the last good one, which cannot be read just now, took %s", size(i.Stored), size(b.Unseen))
	}
	return ""
}

func size(bytes int64) string {
	value, units := float64(bytes), []string{"bytes", "KiB", "MiB", "GiB", "TiB"}
	for value >= 10240 && len(units) > 1 {
		value, units = value/1024, units[1:]
	}
	return fmt.Sprintf("%.0f %s", value, units[0])
}

// A Review is the assessment of all images of a subject.
type Review struct {
	// Next is the baseline for the next image. Its Filled field lists the paths to check.
	Next Baseline
	// Collapsed maps image numbers to the reason why the image does not resemble the real data.
	Collapsed map[uint64]string

	anyFiles bool // in an image that counts
}

// Changed reports whether the image has changes that are unusual for the job and have not been accepted.
func (r Review) Changed(number uint64) bool {
	return r.Next.Calm && r.Next.Changed != 0 && number >= r.Next.Changed
}

// Doubt returns the reason why an administrator must check the image, or "" if there is none.
func (r Review) Doubt(number uint64) string {
	if r.Collapsed[number] == "" && r.Changed(number) {
		return fmt.Sprintf("half of the files were gone or changed in image %d, which is unusual for this job", r.Next.Changed)
	}
	return r.Collapsed[number]
}

// Judge reviews the images of a subject in numerical order. The guard of the newest image applies to all.
func Judge(images []Image) Review {
	images = slices.DeleteFunc(oldestFirst(images), func(i Image) bool { return !i.judged() })
	images = slices.CompactFunc(images, func(a, b Image) bool { return a.Number == b.Number }) // drop duplicates
	r, guard := Review{Collapsed: map[uint64]string{}}, Guard("")
	for _, i := range images {
		if i.Baseline != nil {
			guard = i.Baseline.Guard
		}
	}
	b, afterCollapse := &r.Next, false
	for _, i := range images {
		own := Baseline{}
		if i.Baseline != nil {
			own = *i.Baseline
			b.adopt(own)
		}
		r.anyFiles = r.anyFiles || i.State.Counts() && i.Files > 0
		b.Guard, b.Emptied, b.Unseen, b.Exact = guard, nil, 0, own.Exact
		if own.Since == b.Since { // otherwise the accepted image defines what is normal
			b.Emptied, b.Unseen = own.Emptied, own.Unseen
		}
		if why := b.Collapse(i); why != "" {
			r.Collapsed[i.Number], afterCollapse = why, true
			continue
		}
		if i.Accepted {
			changing := b.Changing
			// By accepting, the administrator declares such changes normal for this job, unless the image only undoes
			// an earlier change.
			if b.Calm && b.Changed == 0 && i.Sudden && 2*i.Files > b.Files {
				changing = calmImages
			}
			*b = Baseline{Guard: guard, Since: i.Number, Changing: changing}
		} else if i.Compared && (i.Baseline != nil || !afterCollapse) { // older versions compared with collapsed images, too
			b.learn(i)
		}
		b.Files, b.Bytes, b.Filled = max(b.Files, i.Files), max(b.Bytes, i.Bytes-i.Overhead), own.Filled
		b.noteStored(i.Stored, i.Packing)
		afterCollapse = false
	}
	if b.Emptied, b.Unseen, b.Exact = nil, 0, false; guard == GuardSize || guard == GuardNone {
		b.Calm, b.Changed = false, 0
	}
	return r
}

// adopt merges an image's record of its predecessors, which may have been deleted since. The record never lowers the
// bar, because it may have been written while the earlier images were unreadable.
func (b *Baseline) adopt(recorded Baseline) {
	watched := slices.Concat(recorded.Filled, recorded.Emptied)
	switch {
	case recorded.Since > b.Since:
		*b = recorded
		b.Filled = watched
	case recorded.Since == b.Since:
		b.Files, b.Bytes = max(b.Files, recorded.Files), max(b.Bytes, recorded.Bytes)
		b.noteStored(recorded.Stored, recorded.Packing)
		b.Filled = slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.Filled, watched))))
		if known := recorded.Calm || recorded.Changing > 0 || recorded.Changed != 0; known && (!b.Calm || b.Changed == 0) {
			b.Calm, b.Changing, b.Changed = recorded.Calm, recorded.Changing, recorded.Changed
		}
	}
}

func (b *Baseline) noteStored(stored int64, packing string) {
	if stored > 0 && (packing != b.Packing || stored > b.Stored) {
		b.Stored, b.Packing = stored, packing
	}
}

// learn records whether most files changed in an image. For a new job, only the next image shows whether that is
// routine, as with nightly dumps, or a one-off event.
func (b *Baseline) learn(i Image) {
	switch {
	case b.Calm && b.Changed != 0: // until somebody accepts it
	case i.Sudden && (b.Changing > 0 || b.Changed != 0):
		b.Changing, b.Changed = calmImages, 0
	case i.Sudden:
		b.Changed = i.Number
	default:
		b.Changing = max(0, b.Changing-1)
		b.Calm = b.Changing == 0
	}
}
