package backupjob

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A survey collects the warnings for a backup's result: anything that is not in the image, or that cannot be restored
// from it.
type survey struct {
	notes                  []string
	skipped, long, undated some
	bytes                  int64 // of the files' content
	local                  bool  // the names refer to files on this machine
}

// some is a count with its first examples.
type some struct {
	count int
	first []string
}

func (s *some) add(name string) {
	if s.count++; len(s.first) < 8 {
		s.first = append(s.first, phrase.ShortenMiddle(name, 100))
	}
}

func (s some) String() string {
	text := strings.Join(s.first, ", ")
	if more := s.count - len(s.first); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

func (s *survey) notef(format string, args ...any) {
	s.notes = append(s.notes, fmt.Sprintf(format, args...))
}

// longestPath is the longest path that Linux system calls accept. tar walks directories one by one, so it can read
// longer ones, but it extracts by the whole path.
const longestPath = 4095

// watch is called for each entry of the image.
func (s *survey) watch(e *listing.Entry) {
	name := strings.TrimPrefix(e.Name, ".")
	if e.Kind == listing.File || e.Kind == listing.Sparse || e.Kind == listing.Stream {
		s.bytes += e.Size
	}
	if len(name) > longestPath {
		s.long.add(name)
	}
	if s.local && e.Modified.Equal(time.Unix(0, 0)) { // tar writes this for a time that does not fit into its header
		if info, err := os.Lstat(name); err == nil && info.ModTime().Unix() != 0 {
			s.undated.add(path.Clean(name))
		}
	}
}

func (s *survey) String() string {
	notes := slices.Clone(s.notes)
	for _, found := range []struct {
		some
		what string
	}{
		{s.skipped, "left out, as other file systems"},
		{some{s.long.count, s.long.first[:min(1, len(s.long.first))]}, "with long paths, which clmgr can restore but plain tar cannot"},
		{s.undated, "stored with the date 1970, because theirs is before that or after 2242"},
	} {
		if found.count > 0 {
			notes = append(notes, found.what+": "+found.some.String())
		}
	}
	return strings.Join(notes, "; ")
}

// short shortens a text for a report, which is stored on all nodes.
func short(text string) string {
	return phrase.ShortenMiddle(strings.Join(strings.Fields(text), " "), 400)
}
