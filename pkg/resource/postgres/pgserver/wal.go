package pgserver

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// A server does not say how much WAL it has on its disk, and pg_waldump tells the end of the WAL from a fault only in
// words. So this file reads the frames of the records, which have been the same since PostgreSQL 9.5.

const (
	pageHeader    = 24
	segmentHeader = 40 // of the first page of a file
	recordHeader  = 24
	recordAlign   = 8

	pageContinues = 0x1 // the page begins with the rest of a record
	pageAbandons  = 0x8 // a crash has left the record before this page incomplete
)

var (
	segmentName = regexp.MustCompile(`^[0-9A-F]{24}$`)
	castagnoli  = crc32.MakeTable(crc32.Castagnoli)

	errAbandoned = errors.New("the record was never completed")
)

// A WAL is the write-ahead log of one copy, as it is on the disk.
type WAL struct {
	History
	dir           Directory
	segment, page LSN // sizes; 0 if there are no files
}

// A Record is a complete entry of the WAL.
type Record struct {
	End LSN
	// Commits means that it commits or prepares a transaction.
	Commits bool
	// EndsRun means that it is the checkpoint of a shutdown, or of the recovery from a crash.
	EndsRun bool
}

// WAL finds the copy's newest timeline that has WAL.
func (d Directory) WAL() (WAL, error) {
	entries, err := os.ReadDir(d.file("pg_wal"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return WAL{}, err
	}
	w, newest := WAL{dir: d}, d.checkpointTimeline()
	for _, e := range entries {
		if !segmentName.MatchString(e.Name()) {
			continue
		}
		if n, _ := strconv.ParseUint(e.Name()[:8], 16, 32); uint32(n) > newest && (n == 1 || exists(d.historyFile(uint32(n)))) {
			newest = uint32(n)
		}
		if w.segment == 0 {
			w.readSizes(e.Name())
		}
	}
	text, err := readFile(d.historyFile(newest))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return WAL{}, err
	}
	w.History = parseHistory(newest, text)
	return w, nil
}

func (d Directory) historyFile(timeline uint32) string {
	return d.file(fmt.Sprintf("pg_wal/%08X.history", timeline))
}

func (w WAL) fileName(timeline uint32, at LSN) string {
	return fmt.Sprintf("%08X%08X%08X", timeline, uint64(at>>32), uint64(at&(1<<32-1)/w.segment))
}

func (w *WAL) readSizes(name string) {
	f, err := safepath.OpenRegular(w.dir.file("pg_wal/" + name))
	if err != nil {
		return
	}
	defer f.Close()
	var header [segmentHeader]byte
	_, _ = f.ReadAt(header[:], 0) // zeros are no sizes
	size := func(offset int, least, most LSN) (LSN, bool) {
		n := LSN(binary.NativeEndian.Uint32(header[offset:]))
		return n, n >= least && n <= most && n&(n-1) == 0
	}
	segment, ok1 := size(32, 1<<20, 1<<30)
	page, ok2 := size(36, 1<<10, 1<<16)
	if ok1 && ok2 {
		w.segment, w.page = segment, page
	}
}

// Scan visits the records from a boundary between two records on, until more returns false or the WAL ends. It returns
// the end of the last record that it has read, or from if there is none.
func (w WAL) Scan(from LSN, more func(Record) bool) (end LSN, err error) {
	r := walReader{WAL: w, at: from, buffer: make([]byte, w.page)}
	defer func() { r.file.Close() }()
	for end = from; w.segment != 0; {
		switch record, err := r.next(); {
		case errors.Is(err, errAbandoned):
		case errors.Is(err, io.EOF):
			return end, nil
		case err != nil:
			return end, err
		case !more(record):
			return record.End, nil
		default:
			end = record.End
		}
	}
	return end, nil
}

// A walReader returns io.EOF for whatever is not a valid record, as the server's recovery ends there too.
type walReader struct {
	WAL
	at, previous LSN  // the next byte, and the beginning of the last record
	unlinked     bool // the first record is taken as it is

	file           *os.File
	buffer         []byte
	fileAt, pageAt LSN
}

func (r *walReader) next() (Record, error) {
	opensPage := r.at%r.page == 0
	if opensPage {
		r.skipHeader()
	}
	begin, header := r.at, make([]byte, 0, recordHeader)
	if err := r.read(recordHeader, func(b []byte) { header = append(header, b...) }); err != nil {
		return Record{}, err
	}
	size, previous := LSN(binary.NativeEndian.Uint32(header)), LSN(binary.NativeEndian.Uint64(header[8:]))
	// After the end of the WAL, a page can have valid records from a recycled file or from another page.
	if size < recordHeader || previous >= begin || r.previous != 0 && previous != r.previous ||
		r.previous == 0 && !opensPage && !r.unlinked && !r.precedes(previous, begin) {
		return Record{}, io.EOF
	}
	var sum uint32
	if err := r.read(size-recordHeader, func(b []byte) { sum = crc32.Update(sum, castagnoli, b) }); err != nil {
		return Record{}, err
	}
	if crc32.Update(sum, castagnoli, header[:20]) != binary.NativeEndian.Uint32(header[20:]) {
		return Record{}, io.EOF
	}
	const ofLog, lastCheckpoint, switchFile = 0, 0x00, 0x40
	const ofTransaction, commit, prepare, commitPrepared = 1, 0x00, 0x10, 0x30
	kind, manager, unit := header[16], header[17], LSN(recordAlign)
	if manager == ofLog && kind&0xF0 == switchFile {
		unit = r.segment
	}
	r.previous, r.at = begin, (r.at+unit-1)/unit*unit
	return Record{End: r.at, EndsRun: manager == ofLog && kind&0xF0 == lastCheckpoint,
		Commits: manager == ofTransaction && slices.Contains([]byte{commit, prepare, commitPrepared}, kind&0x70)}, nil
}

// precedes reports whether the record at previous ends where the next begins. If its file is gone, it must at least be
// nearer than any record of a recycled file.
func (w WAL) precedes(previous, begin LSN) bool {
	r := walReader{WAL: w, at: previous, buffer: make([]byte, w.page), unlinked: true}
	defer func() { r.file.Close() }()
	if _, err := r.next(); err != nil {
		return r.file == nil && begin-previous <= w.segment
	}
	if r.at%r.page == 0 {
		r.skipHeader()
	}
	return r.at == begin
}

func (r *walReader) skipHeader() {
	if r.at%r.segment == 0 {
		r.at += segmentHeader
	} else {
		r.at += pageHeader
	}
}

// read passes the next n bytes of a record to use.
func (r *walReader) read(n LSN, use func([]byte)) error {
	for n > 0 {
		if err := r.loadPage(); err != nil {
			return err
		}
		if r.at%r.page == 0 {
			if flags := binary.NativeEndian.Uint16(r.buffer[2:]); flags&pageAbandons != 0 {
				return errAbandoned
			} else if flags&pageContinues == 0 {
				return io.EOF
			}
			r.skipHeader()
		}
		part := r.buffer[r.at%r.page:]
		part = part[:min(n, LSN(len(part)))]
		use(part)
		r.at, n = r.at+LSN(len(part)), n-LSN(len(part))
	}
	return nil
}

func (r *walReader) loadPage() error {
	page, file := r.at-r.at%r.page, r.at-r.at%r.segment
	if r.file != nil && page == r.pageAt {
		return nil
	}
	if r.file == nil || file != r.fileAt {
		if err := r.openSegment(file); err != nil {
			return err
		}
	}
	if _, err := r.file.ReadAt(r.buffer, int64(page-file)); err != nil {
		return err
	}
	if r.pageAt = page; LSN(binary.NativeEndian.Uint64(r.buffer[8:])) != page {
		return io.EOF
	}
	return nil
}

// openSegment takes the newest timeline that has begun. Its first file repeats the end of the timeline before.
func (r *walReader) openSegment(at LSN) (err error) {
	r.file.Close()
	for i, p := range slices.Backward(r.History) {
		if i > 0 && r.History[i-1].At >= at+r.segment {
			continue
		}
		name := "pg_wal/" + r.fileName(p.Timeline, at)
		r.fileAt = at
		if r.file, err = safepath.OpenRegular(r.dir.file(name)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		break
	}
	return io.EOF
}
