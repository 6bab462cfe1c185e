package pgserver

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
)

// A Kinship says how a copy's WAL relates to the primary's. Numbers do not show that: two promotions that know nothing
// of each other take the same timeline, often at the same position.
type Kinship int

// The kinds of kinship.
const (
	Unproven Kinship = iota // the primary lacks the file, or the rights of pg_rewind are missing
	Ancestor                // the primary has the same last bytes
	Branch                  // the copy leaves the primary's history where the timelines say so
	Stranger                // the primary has other bytes where the timelines promise the same
)

// Kinship compares the WAL of this stopped copy with the primary's. It changes nothing.
func (s Server) Kinship(ctx context.Context) (Kinship, error) {
	if s.Dir().fresh() { // it has just been copied from a primary
		return Ancestor, nil
	}
	primary, err := s.identify(ctx)
	if err != nil {
		return Unproven, err
	}
	history, err := s.historyOf(ctx, primary.Timeline)
	if err != nil {
		return Unproven, err
	}
	wal, err := s.Dir().WAL()
	if err != nil || wal.segment == 0 {
		return Unproven, err
	}
	fork := wal.forkFrom(history)
	if fork.Timeline != wal.Timeline() || fork.At == endless && s.Dir().WasPrimary() {
		return Branch, nil
	}
	end, err := wal.Scan(s.Dir().LastCheckpoint(), func(r Record) bool { return r.End <= fork.At })
	if err != nil || end == 0 {
		return Unproven, err
	}
	kin, err := s.compareWAL(ctx, wal, history, min(end, fork.At))
	if kin == Ancestor && end > fork.At {
		kin = Branch
	}
	return kin, err
}

// compareWAL compares the last two pages before end. Their records have times, checksums and links to those before.
func (s Server) compareWAL(ctx context.Context, wal WAL, primary History, end LSN) (Kinship, error) {
	r := walReader{WAL: wal, buffer: make([]byte, wal.page)}
	defer func() { r.file.Close() }()
	kin, last := Unproven, (end-1)/wal.page*wal.page
	for _, page := range []LSN{last, last - wal.page} {
		if r.at = page; r.loadPage() != nil {
			break
		}
		size, file := min(wal.page, end-page), page-page%wal.segment
		// The first file of a timeline repeats the end of the one before, whose own file may be gone.
		timeline := primary[slices.IndexFunc(primary, func(p Point) bool { return p.At >= file+wal.segment })].Timeline
		out, err := s.askPrimary(ctx, false, fmt.Sprintf("select pg_catalog.encode(pg_catalog.pg_read_binary_file('pg_wal/%s', %d, %d, true), 'hex')",
			wal.fileName(timeline, page), uint64(page-file), uint64(size)))
		if err != nil {
			return Unproven, s.Reach(ctx)
		}
		theirs, _ := hex.DecodeString(lastLine(out))
		if size < pageHeader || LSN(len(theirs)) != size || LSN(binary.NativeEndian.Uint64(theirs[8:])) != page {
			break
		}
		if !bytes.Equal(theirs[pageHeader:], r.buffer[pageHeader:size]) {
			return Stranger, nil
		}
		kin = Ancestor
	}
	return kin, nil
}
