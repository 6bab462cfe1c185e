package shipped

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
)

// A recovery of PostgreSQL reads every WAL file from the last checkpoint on, and takes the first gap for the end.

var (
	segmentName = regexp.MustCompile(`^[0-9A-F]{24}$`)
	writerTitle = regexp.MustCompile(`^postgres: (\S+: )?(walwriter|checkpointer)[ \x00]*$`)
)

const headSize = 4096

// unusedAhead is how many files without records of their own end the search. The server keeps many for later use.
const unusedAhead = 3

// A segment is a WAL file, which holds the log from start on.
type segment struct {
	timeline uint32
	start    uint64
}

// A walDir is the pg_wal of a running primary.
type walDir struct {
	path  string
	size  uint64    // of each file
	first segment   // with the last checkpoint
	later []segment // listed from first on, in the order of the log
}

// missingWAL warns if the server lacks a file that a recovery would need.
func (r *run) missingWAL(dir string, titles map[int]string) {
	const version11, smallest, largest = 1100, 1 << 20, 1 << 30
	c, w := controlIn(dir), walDir{path: dir + "/pg_wal"}
	files, err := os.ReadDir(w.path)
	if c.State != inProduction || c.Version < version11 || err != nil {
		return
	}
	if files = slices.DeleteFunc(files, func(e os.DirEntry) bool { return !segmentName.MatchString(e.Name()) }); len(files) == 0 {
		r.warn(problem.StartLosesData, problem.TopicWAL, w.path, "has no WAL files")
		return
	}
	if info, err := files[0].Info(); err == nil {
		w.size = uint64(max(info.Size(), 0))
	}
	if w.size < smallest || w.size > largest || w.size&(w.size-1) != 0 {
		return
	}
	w.first = segment{c.Timeline, c.Redo - c.Redo%w.size}
	for _, e := range files {
		if x, needed := w.parse(e.Name()); needed {
			w.later = append(w.later, x)
		}
	}
	slices.SortFunc(w.later, func(x, y segment) int { return cmp.Compare(x.start, y.start) })
	start, lacks := w.gap(w.knownEnd())
	if !lacks {
		start, lacks = w.openButDeleted(slices.Concat(r.Deleted, deletedAtWriters(titles)))
	}
	if lacks && controlIn(dir) == c { // a checkpoint changes pg_control before it removes files
		r.warn(problem.StartLosesData, problem.TopicWAL, w.path, "lacks the records of "+w.name(segment{c.Timeline, start})+", which a recovery would need")
	}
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
	f, err := os.Open(w.path + "/" + w.name(x))
	if err != nil {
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
		if head := read(w.path+"/"+w.name(x), headSize); x.begins(head) || blank(head) && w.resumes(x) {
			end, unused = x.start, 0
		} else if unused++; unused == unusedAhead {
			break
		}
	}
	return end
}

// openButDeleted finds a needed file that a process still has open after its removal. A new file of that name does not
// help, because the process writes on into the old one, such as the checkpoint at a shutdown.
func (w *walDir) openButDeleted(deleted []drift.Deleted) (uint64, bool) {
	dir := resolved(w.path)
	for _, file := range deleted {
		if x, needed := w.parse(filepath.Base(file.Path)); needed && filepath.Dir(file.Path) == dir {
			if _, head, ok := proc.RemainsOf(file.Descriptor); ok && x.begins(head) {
				return x.start, true
			}
		}
	}
	return 0, false
}

// deletedAtWriters asks the WAL writer and the checkpointer, which outlive the sessions but may not be among the
// processes that are sampled.
func deletedAtWriters(titles map[int]string) (list []drift.Deleted) {
	for pid, title := range titles {
		if !writerTitle.MatchString(title) {
			continue
		}
		links, _ := filepath.Glob(proc.System.Path(pid, "fd/*")) // fails only for a bad pattern
		for _, link := range links {
			target, _ := os.Readlink(link) // one that was just closed has none
			if path, deleted := strings.CutSuffix(target, " (deleted)"); deleted {
				list = append(list, drift.Deleted{Path: path, Descriptor: link})
			}
		}
	}
	return list
}

// gap returns the first place up to end for which no file has the records.
func (w *walDir) gap(end uint64) (uint64, bool) {
	has := func(x segment) bool {
		path := w.path + "/" + w.name(x)
		head := read(path, headSize)
		return exists(path) && (len(head) == 0 || x.begins(head)) // what cannot be read proves nothing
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
