package pgserver

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// People move, restore and put back data directories. This file tells one copy from another.

// A Stamp identifies a stopped copy as it lies on the disk. Each run of a server, and each other copy, has another.
// copy.sh finds it in the same way.
type Stamp string

// The stamps of directories without a pg_control.
const (
	noData    Stamp = "empty"
	otherData Stamp = "other"
)

// Stamp returns the inode and the time of pg_control.
func (d Directory) Stamp() Stamp {
	if info, err := os.Stat(d.file("global/pg_control")); err == nil {
		return Stamp(fmt.Sprintf("%d.%d", info.Sys().(*syscall.Stat_t).Ino, info.ModTime().Unix()))
	}
	stamp := noData
	_ = filepath.WalkDir(string(d)+"/", func(_ string, e fs.DirEntry, err error) error { // the script would fail where this does
		if err != nil || !e.Type().IsRegular() {
			return nil
		}
		if info, err := e.Info(); err == nil && info.Size() > 0 {
			stamp = otherData
			return fs.SkipAll
		}
		return nil
	})
	return stamp
}

// An ownCopy is what the node noted of its copy while that was current or followed the primary. The note lies beside
// the data, so it goes back with a snapshot of the machine, but not with the data directory.
type ownCopy struct {
	system, lineage string
	checkpoint      Point
}

func (l Layout) ownFile() string { return filepath.Join(l.Work(), "own") }

func (l Layout) noted() ownCopy {
	text, _ := readFile(l.ownFile())
	words := append(strings.Fields(text), "", "", "")
	return ownCopy{words[0], words[2], ParsePoint(words[1])}
}

func (l Layout) found() ownCopy {
	d := l.Dir()
	return ownCopy{d.SystemID(), l.Lineage(), Point{d.checkpointTimeline(), d.LastCheckpoint()}}
}

// IsNoted reports whether NoteOwn has nothing to do.
func (l Layout) IsNoted() bool { return l.noted() == l.found() }

// NoteOwn notes that this is the cluster's copy.
func (s Server) NoteOwn(ctx context.Context) error {
	c := s.found()
	if at, err := s.Dir().LastingCheckpoint(); err != nil || at == 0 || at != c.checkpoint.At {
		return err
	}
	return s.edit(ctx, "note_own", c.system+" "+c.checkpoint.String()+" "+c.lineage)
}

// IsOwn reports whether the copy continues the one that was noted.
func (l Layout) IsOwn() bool {
	was, is := l.noted(), l.found()
	return was.system != "" && is.system == was.system && is.lineage == was.lineage &&
		is.checkpoint.Timeline == was.checkpoint.Timeline && is.checkpoint.At >= was.checkpoint.At
}

// Older says how the copy shows that somebody has put it in place of the one that was noted, or returns "". A new copy
// from a later primary may have a lower position than one that had diverged.
func (l Layout) Older() string {
	was, is := l.noted(), l.found()
	if is.system == "" || is.system != was.system || is.checkpoint.At >= was.checkpoint.At || l.HalfCopied() ||
		l.Dir().fresh() && is.checkpoint.Timeline > was.checkpoint.Timeline {
		return ""
	}
	return fmt.Sprintf("%s holds an older copy than this node had (checkpoint %s, not %s)", l.Data, is.checkpoint.At, was.checkpoint.At)
}
