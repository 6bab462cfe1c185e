package arming

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/lastword"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// How a boot knows that the one before was ended by its own deadman or watchdog, for the restraint of nodes that reset again and
// again (state.NodeBoot.Reset). Three witnesses are asked, and without any the end counts as a crash or a loss of power:
//
//   - a note on this node's disk. It is written when the lease has run out at L_soft, which is before the deadman may reset the node
//     at L_hard, and before this daemon asks the deadman for a reset; it is taken away when the node is granted or disarmed again.
//   - the deadman's last word, which a second process writes shortly before L_hard (package lastword). It covers a daemon that is
//     dead or hung.
//   - the boot status of the watchdog device: it has fired. It covers what left no time for a note: a stopped or starved deadman, a
//     hung kernel. Not every driver tells.
//
// Nothing of this is asked for safety; it is only restraint.

// resetNote says that the boot is about to be reset.
type resetNote struct {
	BootID string `json:"boot_id"`
	Why    string `json:"why"`
}

// resetNoteLimit is how long a reset waits for its note: a hung disk must not keep a node alive.
const resetNoteLimit = 200 * time.Millisecond

// notes are the notes about resets on this node's disk.
type notes struct {
	*member.Member
	dir, bootID string
	former      resetNote // from an older boot, as found at startup
	ranUntil    time.Time // when that boot's deadman spoke for its daemon

	mu sync.Mutex // guards the file

	// Accessed only from the loop goroutine:
	why  string // reason for a possible reset, as stored on disk; empty if none
	busy bool   // it is being written or removed
	old  bool   // the note of an older boot is still on disk
}

// openNotes reads the note that an earlier boot, or an earlier daemon of this boot, has left.
func openNotes(own *member.Member, dir, bootID string) *notes {
	m := &notes{Member: own, dir: dir, bootID: bootID}
	var r resetNote
	_, err := durable.Load(m.file(), member.RecordFormat, &r)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		m.Log().Warn("cannot read the note about the last reset; ignoring it", "file", m.file(), "error", err)
	case r.BootID == bootID:
		m.why = r.Why
	default:
		m.former, m.old = r, true
	}
	return m
}

// takeLastWord lets the deadman speak for an older boot whose daemon could not, and tells it where to write.
func (n *notes) takeLastWord(socket string) {
	path := filepath.Join(n.dir, "deadman-reset")
	if w, err := lastword.Read(path); err == nil && w.BootID != n.bootID && n.former.BootID == "" {
		n.former, n.ranUntil = resetNote{BootID: w.BootID, Why: w.Why}, w.At
	}
	if err := lastword.Direct(socket, path, n.bootID); err != nil {
		n.Log().Warn("the deadman will not be able to leave the reason of a reset", "error", err)
	}
}

// RanUntil returns when the deadman was about to end an earlier boot whose daemon hung or had ended, or zero.
func (wd *Watchdog) RanUntil() time.Time { return wd.notes.ranUntil }

func (n *notes) file() string { return filepath.Join(n.dir, "reset.json") }

// follow writes the note when this node is about to be reset, and removes it when that danger has passed. introduced
// means that the log knows this boot, so the older boot's note is no longer needed. It does not wait for the disk. Call
// it only from the loop goroutine.
func (n *notes) follow(why string, introduced bool) {
	told := n.old && introduced
	if n.busy || (why == "") == (n.why == "") && !(told && why == "") {
		return
	}
	n.busy, n.old = true, false
	n.Go(func(context.Context) {
		err := n.write(why)
		n.OnLoop(func() {
			n.busy = false
			if err != nil {
				n.Log().Warn("cannot store the note about a reset of this node, so the number of resets may be wrong", "error", err)
			}
			n.why = why // not retried for the same state
		})
	})
}

// write replaces the note; an empty why removes it.
func (n *notes) write(why string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if why == "" {
		err := os.Remove(n.file())
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return durable.SyncDir(n.dir)
	}
	return durable.Save(n.file(), member.RecordFormat, resetNote{BootID: n.bootID, Why: why})
}

// writeNow writes the note for an imminent reset, calls flushLog unless it is nil, and waits briefly for both.
func (n *notes) writeNow(why string, flushLog func()) {
	done := make(chan error, 1)
	n.Go(func(context.Context) {
		err := n.write(why)
		if flushLog != nil {
			flushLog()
		}
		done <- err
	})
	select {
	case err := <-done:
		if err != nil {
			n.Log().Warn("cannot record the reset of this node", "error", err)
		}
	case <-time.After(resetNoteLimit):
		n.Log().Warn("cannot record the reset of this node in time", "limit", resetNoteLimit)
	}
}

// FormerEnd reports how the previous boot ended: the note's boot and reason, and whether the watchdog device says that
// it has fired. bootID is empty if there is no note. Call it only from the loop goroutine.
func (wd *Watchdog) FormerEnd() (bootID, why string, fired bool) {
	return wd.notes.former.BootID, wd.notes.former.Why, wd.dm != nil && wd.dm.Info().Fired
}

// ReconcileNote updates the note about a possible reset, and the guard. Call it only from the loop goroutine.
func (wd *Watchdog) ReconcileNote(now lease.Instant) {
	wd.reconcileGuard()
	why := ""
	switch {
	case wd.dm == nil: // nothing is known, so the note stays
		return
	case wd.resetAt != 0 && now.Sub(wd.resetAt) < 2*time.Second:
		return // Reset writes its own note
	case wd.dm.Info().Mode == lease.ModeReset && wd.LeaseEnds(now, 0):
		why = fmt.Sprintf("its lease ran out: no grant for %.1f s", now.Sub(wd.leaseBegan()).Seconds())
	}
	incarnation := wd.Shared.Incarnation
	wd.notes.follow(why, incarnation != 0)
}

// Reset resets this node, because it may hold something that it must not. Call it only from the loop goroutine.
func (wd *Watchdog) Reset(reason string) {
	now := wd.Now()
	if wd.dm == nil || wd.resetAt != 0 && now.Sub(wd.resetAt) < time.Second {
		return
	}
	wd.resetAt = now
	wd.Log().Error("this node resets", "reason", reason)
	dm, resets := wd.dm, wd.dm.Info().Mode == lease.ModeReset
	wd.notes.why = reason
	wd.needs.TellSystem("node " + wd.Name() + " resets: " + reason)
	wd.Go(func(context.Context) {
		if resets { // in mode e the deadman only raises its event
			wd.notes.writeNow(reason, wd.needs.FlushLog)
		}
		if err := dm.Reset(); err != nil {
			wd.Log().Error("the deadman did not accept the reset", "error", err)
		}
	})
}
