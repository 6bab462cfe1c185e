package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Two histories are never merged. A member whose committed entries the leader lacks has parted from the log. It stores
// the state that it knows, stops its groups by the definition that started them, and takes part again with an empty log.
// Once that has caught up, it tells the cluster what was lost.

const (
	// stopsBegin is how long an armed node gives its loop to begin the stops, before it asks whether they are over.
	stopsBegin = time.Second
	// lookForLost is the time between two looks for what a repository voter has left.
	lookForLost = 5 * time.Second
)

// parting is this node's knowledge of histories that the log has lost.
type parting struct {
	since atomic.Int64 // the lease.Instant at which this member parted; 0 if it has not

	// Accessed only from the loop goroutine:
	own     *state.State // the state that this node knew before it was renewed, until that is reported
	busy    bool         // a report is under way
	leaving bool
	looked  lease.Instant
}

// lostFile returns where the state of this node's log, or that of its repository voter, waits to be reported.
func lostFile(dir string, repository bool) string {
	if repository {
		return filepath.Join(dir, "lost-repository.json")
	}
	return filepath.Join(dir, "lost.json")
}

// viewUpTo returns the state to which the log leads at the index.
func viewUpTo(view *state.State, log Entries, last uint64) (*state.State, error) {
	var bad error
	err := log.Tail(func(index, term uint64, data []byte) {
		if len(data) == 0 || index > last || bad != nil {
			return
		}
		c, err := state.DecodeCommand(data)
		if err != nil {
			bad = fmt.Errorf("cannot read entry %d of the log: %w", index, err)
			return
		}
		view, _ = state.Apply(view, state.Entry{Index: index, Term: term, Command: c})
	})
	if err = errors.Join(err, bad); err != nil {
		return nil, fmt.Errorf("read what this node's log leads to: %w", err)
	}
	return view, nil
}

// Continues reports whether a leader's snapshot has everything that the log knows to be committed, as far as their
// histories can be compared.
func Continues(view *state.State, log Entries, snapshot []byte) bool {
	own, err := viewUpTo(view, log, log.Committed())
	theirs, unreadable := state.Decode(snapshot)
	return err != nil || unreadable != nil || len(state.Parted(own, theirs)) == 0
}

// KeepLost stores the state to which a log that has parted leads. That includes its last entries, because after a boot
// it is not known which of them were confirmed.
func KeepLost(dir string, repository bool, view *state.State, log Entries) error {
	own, err := viewUpTo(view, log, math.MaxUint64)
	if err != nil {
		return err
	}
	b, err := own.Encode()
	if err != nil {
		return err
	}
	return durable.Write(lostFile(dir, repository), b, 0o600)
}

// loadLost returns nil if there is no such file, or nothing can be learned from it.
func loadLost(file string, log *slog.Logger) *state.State {
	b, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var lost *state.State
	if err == nil {
		lost, err = state.Decode(b)
	}
	if err != nil {
		log.Error("cannot read which decisions were lost", "file", file, "error", errors.Join(err, os.Remove(file)))
	}
	return lost
}

// Continues is the function Continues for this node's log, which waits for the answer.
func (rec *Recovery) Continues(snapshot []byte) bool {
	log := rec.awaitLog()
	return log == nil || Continues(rec.View(), log, snapshot)
}

// awaitLog returns the log, which receives messages a moment before Begin, or nil if the member does not start.
func (rec *Recovery) awaitLog() Log {
	select {
	case <-rec.opened:
		return *rec.log.Load()
	case <-time.After(rememberOne):
		return nil
	}
}

// Parted is called by the log when the leader's contradicts it.
func (rec *Recovery) Parted() {
	if log := rec.awaitLog(); log != nil {
		if err := KeepLost(rec.needs.StateDir, false, rec.View(), log); err != nil {
			rec.Log().Error("cannot keep the decisions that only this node knows", "error", err)
		}
	}
	rec.parted.since.Store(int64(rec.Now()))
	rec.OnLoop(func() {})
}

// HasParted reports whether this node must stop its groups, because its log is no longer the cluster's.
func (rec *Recovery) HasParted() bool { return rec.parted.since.Load() != 0 }

// KnowsBetter reports whether this node knows a history that the log has yet to hear of. Call it only from the loop.
func (rec *Recovery) KnowsBetter() bool { return rec.HasParted() || rec.parted.own != nil }

// Leave renews the log of a node that has parted, once its groups are stopped or cannot be. Call it only from the loop.
func (rec *Recovery) Leave(stopped bool) {
	since := lease.Instant(rec.parted.since.Load())
	if since != 0 && stopped && !rec.parted.leaving && rec.Now().Sub(since) >= stopsBegin {
		rec.parted.leaving = true
		rec.needs.Daemon.Renew()
	}
}

// reportLost tells the log what it has lost, once the view is that of the present: it has this start.
func (rec *Recovery) reportLost(view *state.State) {
	p := &rec.parted
	rec.memory.mu.Lock()
	current := rec.memory.accepted
	rec.memory.mu.Unlock()
	repository := p.own == nil
	if !current || p.busy || rec.HasParted() || repository && (member.RepositoryServer(view.Definition) == "" || rec.Now().Sub(p.looked) < lookForLost) {
		return
	}
	lost, file := p.own, lostFile(rec.needs.StateDir, repository)
	p.busy, p.looked = true, rec.Now()
	rec.Go(func(ctx context.Context) {
		if repository {
			lost = loadLost(file, rec.Log())
		}
		if lost != nil && rec.report(ctx, lost) == nil {
			if err := os.Remove(file); err != nil {
				rec.Log().Warn("cannot remove the lost state, which is reported again at the next start", "error", err)
			}
		}
		rec.OnLoop(func() { p.busy, p.own = false, nil })
	})
}

// report fails only when ctx ends.
func (rec *Recovery) report(ctx context.Context, lost *state.State) error {
	view := rec.View()
	f := state.Forgot(rec.Name(), lost, view)
	if len(f.Lost.Newest) > 0 && lost.Definition != nil && !reflect.DeepEqual(lost.Definition, view.Definition) {
		name := "lost-" + rec.Wall().Format("20060102-150405")
		if err := rec.needs.Daemon.KeepDefinition(name, "lost when the cluster went back to an older state", lost.Definition, lost.DefinitionVersion); err != nil {
			rec.Log().Error("cannot keep the definition that was lost", "error", err)
		} else {
			f.Lost.Snapshot = name
		}
	}
	c := &state.Command{ID: member.NewID(), Forgotten: f}
	for {
		try, cancel := context.WithTimeout(ctx, lease.Allow(2*rememberOne, 3, rec.RoundTrip(rec.Leader())))
		r, err := rec.Report(try, c)
		if err == nil {
			rec.Await(try, r.Index)
		}
		cancel()
		if err == nil {
			return nil
		}
		if err := sleep.For(ctx, askAheadAgain); err != nil {
			return err
		}
	}
}
