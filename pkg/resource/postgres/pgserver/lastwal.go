package pgserver

import (
	"context"
	"hash/fnv"
	"io"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// A standby that connects anew fetches its last WAL file again from the beginning. From a primary that was set back it
// gets other bytes, which ruin the only copy of the newer commits. So that file is saved while the primary is away.

func (l Layout) savedAt() Point {
	text, _ := readFile(filepath.Join(l.Work(), "lastwal", "position"))
	return ParsePoint(strings.TrimSpace(text))
}

// SaveLastWAL saves the file in which a standby's WAL ends.
func (s Server) SaveLastWAL(ctx context.Context, r Reception) error {
	end := max(r.Replayed, r.Received)
	if s.savedAt().At >= r.Replayed {
		return nil
	}
	wal, err := s.Dir().WAL()
	if err != nil || wal.segment == 0 {
		return err
	}
	return s.edit(ctx, "save_wal", wal.fileName(wal.Timeline(), end-1), Point{wal.Timeline(), end}.String())
}

// DropSavedWAL removes the saved file once the standby has replayed past it.
func (s Server) DropSavedWAL(ctx context.Context, r Reception) error {
	if at := s.savedAt().At; at == 0 || r.Replayed <= at {
		return nil
	}
	return s.edit(ctx, "drop_wal")
}

// overwrittenFile returns the name of the saved file if the copy has got other bytes for it since, or "".
func (l Layout) overwrittenFile() string {
	saved := l.savedAt()
	if saved.At == 0 {
		return ""
	}
	wal, err := l.Dir().WAL()
	if err != nil || saved.Timeline != wal.Timeline() || wal.segment == 0 {
		return ""
	}
	name, size := wal.fileName(saved.Timeline, saved.At-1), int64((saved.At-1)%wal.segment+1)
	was, err1 := checksum(filepath.Join(l.Work(), "lastwal", name), size)
	is, err2 := checksum(l.Dir().file("pg_wal/"+name), size)
	if err1 != nil || err2 != nil || was == is {
		return ""
	}
	return name
}

func checksum(path string, size int64) (uint64, error) {
	f, err := safepath.OpenRegular(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	sum := fnv.New64a()
	_, err = io.CopyN(sum, f, size)
	return sum.Sum64(), err
}

// GotOtherWAL reports whether a primary has sent other bytes for WAL that this copy already had.
func (l Layout) GotOtherWAL() bool {
	return exists(filepath.Join(l.Work(), "lastwal", "replaced")) || l.overwrittenFile() != ""
}

// RestoreSavedWAL puts the saved file back into a stopped copy, if it was overwritten.
func (s Server) RestoreSavedWAL(ctx context.Context) error {
	if name := s.overwrittenFile(); name != "" {
		return s.edit(ctx, "restore_wal", name)
	}
	return nil
}
