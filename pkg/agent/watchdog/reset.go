package watchdog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/durable"
	"github.com/holdfast-ha/holdfast/pkg/lease"
)

// How a boot knows that the one before was ended by its own deadman or watchdog, for the restraint of nodes that reset again and
// again (state.NodeBoot.Reset). Two witnesses are asked, and without either the end counts as a crash or a loss of power:
//
//   - a note on this node's disk. It is written when the lease has run out at L_soft, which is before the deadman may reset the node
//     at L_hard, and before this daemon asks the deadman for a reset; it is taken away when the node is granted or disarmed again.
//     The deadman itself touches no disk.
//   - the boot status of the watchdog device: it has fired. It covers what left no time for a note: a stopped or starved deadman, a
//     hung kernel. Not every driver tells.
//
// What neither sees: a deadman that resets a node at L_hard whose daemon is dead or hung, where the device does not tell. Nothing of
// this is asked for safety; it is only restraint.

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
	former      resetNote // of an older boot, as found at the start

	mu sync.Mutex // over the file

	// Of the loop alone:
	why  string // of a reset that may come, as it lies on the disk; empty: none
	busy bool   // it is being written or removed
	old  bool   // the note of an older boot still lies there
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

func (m *notes) file() string { return filepath.Join(m.dir, "reset.json") }

// follow writes the note when this node is about to be reset, and takes it away when it is not any more. introduced says that the log knows
// this boot, so that the older boot's note has served. The disk is not waited for. Of the loop.
func (m *notes) follow(why string, introduced bool) {
	told := m.old && introduced
	if m.busy || (why == "") == (m.why == "") && !(told && why == "") {
		return
	}
	m.busy, m.old = true, false
	m.Go(func(context.Context) {
		err := m.write(why)
		m.OnLoop(func() {
			m.busy = false
			if err != nil {
				m.Log().Warn("cannot store the note about a reset of this node, so the number of resets may be wrong", "error", err)
			}
			m.why = why // not tried again for the same state
		})
	})
}

// write replaces the note; an empty why removes it.
func (m *notes) write(why string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if why == "" {
		err := os.Remove(m.file())
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return durable.SyncDir(m.dir)
	}
	return durable.Save(m.file(), member.RecordFormat, resetNote{BootID: m.bootID, Why: why})
}

// writeNow writes the note of a reset that comes now, calls flushLog unless it is nil, and waits a moment for both.
func (m *notes) writeNow(why string, flushLog func()) {
	done := make(chan error, 1)
	m.Go(func(context.Context) {
		err := m.write(why)
		if flushLog != nil {
			flushLog()
		}
		done <- err
	})
	select {
	case err := <-done:
		if err != nil {
			m.Log().Warn("cannot record the reset of this node", "error", err)
		}
	case <-time.After(resetNoteLimit):
		m.Log().Warn("cannot record the reset of this node in time", "limit", resetNoteLimit)
	}
}

// FormerEnd is what the note and the device say of the end of the boot before: the note's boot and reason, and whether the watchdog device
// says that it has fired. bootID is empty without a note. Of the loop.
func (m *Watchdog) FormerEnd() (bootID, why string, fired bool) {
	return m.notes.former.BootID, m.notes.former.Why, m.dm != nil && m.dm.Info().Fired
}

// TendNote keeps the note about a reset that may come, and the guard. Of the loop.
func (m *Watchdog) ReconcileNote(now lease.Instant) {
	m.reconcileGuard()
	why := ""
	switch {
	case m.dm == nil: // nothing is known: what was noted stands
		return
	case m.resetAt != 0 && now.Sub(m.resetAt) < 2*time.Second:
		return // Reset writes its own
	case m.dm.Info().Mode == lease.ModeReset && m.LeaseEnds(now, 0):
		why = fmt.Sprintf("its lease ran out: no grant for %.1f s", now.Sub(max(m.requested, m.armedAt)).Seconds())
	}
	incarnation := m.Shared.Incarnation
	m.notes.follow(why, incarnation != 0)
}

// Reset ends this node: it must not hold what it may hold. Of the loop.
func (m *Watchdog) Reset(reason string) {
	now := m.Now()
	if m.dm == nil || m.resetAt != 0 && now.Sub(m.resetAt) < time.Second {
		return
	}
	m.resetAt = now
	m.Log().Error("this node resets", "reason", reason)
	dm, resets := m.dm, m.dm.Info().Mode == lease.ModeReset
	m.notes.why = reason
	m.needs.TellSystem("node " + m.Name() + " resets: " + reason)
	m.Go(func(context.Context) {
		if resets { // in mode e the deadman only raises its event
			m.notes.writeNow(reason, m.needs.FlushLog)
		}
		if err := dm.Reset(); err != nil {
			m.Log().Error("the deadman did not accept the reset", "error", err)
		}
	})
}
