package pgserver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// A Tail is a node's evidence that the end of its WAL may be given up. A crashed primary usually has commits that its
// standby lacks, and the WAL does not say that their clients were still waiting. With the zero Tail, any commit may have
// been confirmed.
type Tail struct {
	// After is the last point that is known to be promised. A later commit on that timeline was promised only if the
	// next primary has it.
	After Point
	// Standby is the node that a running primary waits for, if the evidence rests on that.
	Standby string
}

// tailSize fits into one sector, so the file is replaced in place, even on a full disk.
const tailSize = 128

func (l Layout) tailFile() string { return filepath.Join(l.Work(), "tail") }

// Tail returns the node's evidence.
func (l Layout) Tail() Tail {
	text, _ := readFile(l.tailFile())
	after, standby, _ := strings.Cut(strings.TrimSpace(text), " ")
	return Tail{ParsePoint(after), standby}
}

// SetTail stores the evidence. Only SyncTail makes it outlast a power cut.
func (s Server) SetTail(ctx context.Context, t Tail) error {
	if s.Tail() == t {
		return nil
	}
	if !exists(s.tailFile()) { // the cluster has not started this server
		if err := errors.Join(s.give(s.Work(), fs.ModeDir|0o700), s.edit(ctx, "store", s.tailFile(), "")); err != nil {
			return err
		}
	}
	return s.writeTail(t)
}

// writeTail runs too often for a process of the database's user, so it makes sure that the file is that user's.
func (l Layout) writeTail(t Tail) error {
	u, err := l.account()
	if err != nil {
		return err
	}
	name, release, err := safepath.Pin(safepath.Place(l.tailFile()))
	if err != nil {
		return err
	}
	defer release()
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() || int(info.Sys().(*syscall.Stat_t).Uid) != u.ID {
		return fmt.Errorf("%s is not a file of the user %s; remove it", l.tailFile(), l.User)
	}
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%-*s\n", tailSize-1, t.After.String()+" "+t.Standby)
	return errors.Join(err, f.Close())
}

// SyncTail writes the evidence to the disk.
func (l Layout) SyncTail() error {
	if !exists(l.tailFile()) {
		return nil
	}
	return syncFile(l.tailFile())
}

// closeTail voids the evidence of a primary that is down, if it was told in its last moment not to wait for its standby.
func (l Layout) closeTail() error {
	t := l.Tail()
	if t.Standby == "" {
		return nil
	}
	if names, _ := l.Dir().FileNames(); names != NamesFor(t.Standby) {
		t.After = Point{}
	}
	return errors.Join(l.writeTail(Tail{After: t.After}), l.SyncTail())
}

// Surplus says why this stopped copy may have confirmed writes that the primary lacks, or returns "" if it has none.
func (s Server) Surplus(ctx context.Context, tail Tail) (string, error) {
	primary, err := s.identify(ctx)
	if err != nil {
		return "", err
	}
	history, err := s.historyOf(ctx, primary.Timeline)
	if err != nil {
		return "", err
	}
	wal, err := s.Dir().WAL()
	if err != nil {
		return "", err
	}
	return wal.surplus(history, primary.At, tail)
}

// surplus takes the primary's history and position.
func (w WAL) surplus(primary History, end LSN, tail Tail) (string, error) {
	fork, checkpoint := w.forkFrom(primary), w.dir.LastCheckpoint()
	switch {
	case fork.At != endless:
	case w.dir.WasPrimary(): // each promotion begins a timeline, so these are two with the same number
		fork = w.History[:len(w.History)-1].forkFrom(primary)
	default:
		last, err := w.dir.LastCommit(0)
		if err != nil || last.At <= end {
			return "", err
		}
		return fmt.Sprintf("it has reached %s, and the primary only %s", last.At, end), nil
	}
	expendable := fork.Timeline == w.Timeline() && fork.Timeline == tail.After.Timeline && tail.After.At <= fork.At
	commits := 0
	last, err := w.Scan(fork.At, func(r Record) bool {
		// The evidence says nothing about a server that somebody has started since.
		if expendable = expendable && !r.EndsRun; r.Commits && !expendable {
			commits++
		}
		return true
	})
	switch {
	case err != nil:
		return "", err
	case commits > 0:
		return fmt.Sprintf("it has commits that the primary lacks and that clients may have seen (%d after %s)", commits, fork.At), nil
	case last < checkpoint:
		return fmt.Sprintf("it went on after %s without the primary, and no longer has the WAL that would show its commits", fork.At), nil
	}
	return "", nil
}

func (l Layout) keptFile() string { return filepath.Join(l.Work(), "kept") }

// KeptFor returns why this node has had its copy kept, or "". Once the log no longer keeps it, an operator has decided.
func (l Layout) KeptFor() string {
	text, _ := readFile(l.keptFile())
	return strings.TrimSpace(text)
}

// SetKeptFor stores that reason, or forgets it if it is "".
func (s Server) SetKeptFor(ctx context.Context, why string) error {
	switch why {
	case s.KeptFor():
		return nil
	case "":
		return s.edit(ctx, "remove", s.keptFile())
	}
	return s.edit(ctx, "store", s.keptFile(), why)
}
