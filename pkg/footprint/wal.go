package footprint

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

// A recovery of PostgreSQL reads every WAL file from the last checkpoint on, and takes the first gap for the end.

var (
	segmentName = regexp.MustCompile(`^[0-9A-F]{24}$`)
	writerTitle = regexp.MustCompile(`^postgres: (\S+: )?(walwriter|checkpointer)[ \x00]*$`)
)

// unusedAhead is how many files without records of their own end the search. The server keeps many for later use.
const unusedAhead = 3

// A segment is a WAL file, which holds the log from start on.
type segment struct {
	timeline uint32
	start    uint64
}

// A walDir is the pg_wal of a running primary.
type walDir struct {
	s     *Storage
	path  string
	size  uint64    // of each file
	first segment   // with the last checkpoint
	later []segment // listed from first on, in the order of the log
}

// MissingWAL finds the servers that lack a file which a recovery would need.
func (s *Storage) MissingWAL() (found []Difference) {
	const version11, smallest, largest = 1100, 1 << 20, 1 << 30
	for _, a := range s.applications() {
		dir := s.dataDirectory(a)
		if dir == "" {
			continue
		}
		c, w := s.control(dir), walDir{s: s, path: dir + "/pg_wal"}
		if c.State != inProduction || c.Version < version11 {
			continue
		}
		var names []string
		files := s.list(s.at(w.path))
		for _, e := range files {
			if segmentName.MatchString(e.Name()) {
				names = append(names, e.Name())
			}
		}
		if len(names) == 0 {
			if len(files) > 0 && len(files) < maxListed { // a directory that can be read has archive_status
				found = append(found, Difference{Subject: w.path, Fault: "has no WAL files"})
			}
			continue
		}
		w.size = uint64(max(s.at(w.path+"/"+names[0]).size, 0))
		if w.size < smallest || w.size > largest || w.size&(w.size-1) != 0 {
			continue
		}
		w.first = segment{c.Timeline, c.Redo - c.Redo%w.size}
		for _, name := range names {
			if x, needed := w.parse(name); needed {
				w.later = append(w.later, x)
			}
		}
		slices.SortFunc(w.later, func(x, y segment) int { return cmp.Compare(x.start, y.start) })
		start, lacks := w.gap(w.knownEnd())
		if !lacks {
			start, lacks = w.openButDeleted(a)
		}
		if lacks && s.control(dir) == c { // a checkpoint changes pg_control before it removes files
			found = append(found, Difference{Subject: w.path,
				Fault: "lacks the records of " + w.name(segment{c.Timeline, start}) + ", which a recovery would need"})
		}
	}
	return found
}

func (w *walDir) name(x segment) string {
	return fmt.Sprintf("%08X%08X%08X", x.timeline, x.start>>32, x.start%(1<<32)/w.size)
}

// parse also reports whether the name is that of a WAL file from the last checkpoint on.
func (w *walDir) parse(name string) (segment, bool) {
	if !segmentName.MatchString(name) {
		return segment{}, false
	}
	part := func(i int) uint64 {
		n, _ := strconv.ParseUint(name[8*i:8*i+8], 16, 32) // the pattern has checked it
		return n
	}
	x := segment{uint32(part(0)), part(1)<<32 + part(2)*w.size} //nolint:gosec // it has eight hexadecimal digits
	return x, x.timeline >= w.first.timeline && x.start >= w.first.start
}

// begins reports whether a file's first page names this place in the log. A file that waits for its reuse names an
// older one. A server that misses the file which it is writing makes a new one of zeros, and goes on in its middle.
func (x segment) begins(head []byte) bool { return isPageOf(head, x.start) }

// pageHeader is the part of a page up to the end of its address.
const pageHeader = 16

func isPageOf(page []byte, place uint64) bool {
	return len(page) >= pageHeader && binary.NativeEndian.Uint64(page[pageHeader-8:]) == place
}

func blank(head []byte) bool { return isPageOf(head, 0) }

// resumes reports whether any later page of a file is in its place, as in a file that the server has made anew.
func (w *walDir) resumes(x segment) bool {
	const pageSize = 8 << 10
	f := w.s.open(w.path + "/" + w.name(x))
	if f == nil {
		return false
	}
	defer f.Close()
	page := make([]byte, pageHeader)
	for at := uint64(pageSize); at < w.size; at += pageSize {
		if _, err := f.ReadAt(page, int64(at)); err != nil { //nolint:gosec // a file has at most 1 GiB
			return false
		}
		if isPageOf(page, x.start+at) {
			return true
		}
	}
	return false
}

// knownEnd returns the start of the last file that the server is seen to have written.
func (w *walDir) knownEnd() uint64 {
	end, unused := w.first.start, 0
	for _, x := range w.later {
		if head := w.s.head(w.path + "/" + w.name(x)); x.begins(head) || blank(head) && w.resumes(x) {
			end, unused = x.start, 0
		} else if unused++; unused == unusedAhead {
			break
		}
	}
	return end
}

// openButDeleted finds a needed file that a process still has open after its removal. A new file of that name does not
// help, because the process writes on into the old one, such as the checkpoint at a shutdown.
func (w *walDir) openButDeleted(a *Application) (uint64, bool) {
	dir := w.s.look.m.Root + w.s.at(w.path).real
	for _, file := range slices.Concat(a.Running.Deleted, w.deletedAtWriters(a)) {
		if x, needed := w.parse(filepath.Base(file.Path)); needed && filepath.Dir(file.Path) == dir {
			if _, head, ok := remainsOf(file.Descriptor); ok && x.begins(head) {
				return x.start, true
			}
		}
	}
	return 0, false
}

// deletedAtWriters asks the WAL writer and the checkpointer, which outlive the sessions but may not be among the
// processes that are sampled.
func (w *walDir) deletedAtWriters(a *Application) []Deleted {
	if a.Processes == nil {
		return nil
	}
	var writers []int
	for _, pid := range slices.Sorted(slices.Values(a.Processes())) { // they start early
		title, _ := os.ReadFile(fmt.Sprintf("%s/proc/%d/cmdline", w.s.look.m.Root, pid)) // one that has ended has none
		if writerTitle.Match(title) {
			if writers = append(writers, pid); len(writers) == 2 {
				break
			}
		}
	}
	return Processes{}.Inspect(writers).Deleted
}

// gap returns the first place up to end for which no file has the records.
func (w *walDir) gap(end uint64) (uint64, bool) {
	has := func(x segment) bool {
		path := w.path + "/" + w.name(x)
		head := w.s.head(path)
		return w.s.at(path).exists && (len(head) == 0 || x.begins(head)) // what cannot be read proves nothing
	}
	for start := w.first.start; start <= end; start += w.size {
		// After a promotion, the file may be one of a later timeline.
		if !has(segment{w.first.timeline, start}) && !has(segment{w.first.timeline + 1, start}) &&
			!slices.ContainsFunc(w.later, func(x segment) bool { return x.start == start && has(x) }) {
			return start, true
		}
	}
	return 0, false
}
