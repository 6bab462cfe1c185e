package member

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// The code in timings*.go holds the timings that this node uses: those of the cluster's definition or, until the log is open,
// those that it used last. It keeps them in a file, because they are needed to open the log before its content can be
// read.

// TimingsFile returns the path of the timings file in a node's state directory.
func TimingsFile(stateDir string) string { return filepath.Join(stateDir, "timings.json") }

// keepTimings stores timings for the next start.
func keepTimings(stateDir string, p lease.Params) error {
	if err := durable.Save(TimingsFile(stateDir), RecordFormat, p); err != nil {
		return fmt.Errorf("keep the timings: %w", err)
	}
	return nil
}

// TimingsOf returns the timings of a definition.
func TimingsOf(d *cluster.Definition) (lease.Params, error) { return cluster.TimingChoice(d).Params() }

// Timings holds the timings in effect on this node. Any goroutine may read them; only the loop goroutine changes them.
type Timings struct {
	dir    string
	log    *slog.Logger
	now    atomic.Pointer[lease.Params]
	opened lease.Params // used to open the log; raft's own timings do not change after that
	seen   *state.State // the state that Follow saw last
}

// NewTimings returns the timings from the file, or those of the default profile.
func NewTimings(stateDir string, log *slog.Logger) *Timings {
	t := &Timings{dir: stateDir, log: log}
	t.Set(t.kept())
	t.opened = t.Params()
	return t
}

func (t *Timings) kept() lease.Params {
	fallback, _ := lease.Profile("")
	var p lease.Params
	_, err := durable.Load(TimingsFile(t.dir), RecordFormat, &p)
	if errors.Is(err, fs.ErrNotExist) {
		return fallback
	}
	if err == nil {
		err = errors.Join(p.Validate()...)
	}
	if err != nil {
		t.log.Warn("cannot read the stored timings; using the default profile until the log is open", "error", err)
		return fallback
	}
	return p
}

// Params returns the timings in effect.
func (t *Timings) Params() lease.Params { return *t.now.Load() }

// Limits returns the waits that follow from the timings in effect.
func (t *Timings) Limits() lease.Limits { return t.Params().Limits() }

// Set puts timings into effect. The zero value selects the default profile.
func (t *Timings) Set(p lease.Params) {
	if p.Watchdog == 0 {
		p, _ = lease.Profile("")
	}
	t.now.Store(&p)
}

// Follow applies the log's timings for this node, and reports whether they have changed. They change with the
// definition, with the versions of the daemons, and with a migration. It does not store them: see Store.
func (t *Timings) Follow(view *state.State, node string) (changed bool) {
	if view.Definition == nil || view == t.seen {
		return false
	}
	t.seen = view
	p, was, o := state.Timings(view, node), t.Params(), t.opened
	if p == was {
		return false
	}
	t.Set(p)
	if p.Profile != was.Profile && (o.RaftHeartbeat != p.RaftHeartbeat || o.RaftElection != p.RaftElection || o.RaftLease != p.RaftLease) {
		t.log.Warn("elections use the new timings after the next start of this daemon",
			"election_now", o.RaftElection, "election_then", p.RaftElection)
	}
	return true
}

// Store saves the current timings for the next start. It waits for the disk, so the loop must not call it.
func (t *Timings) Store() {
	if err := keepTimings(t.dir, t.Params()); err != nil {
		t.log.Warn("the next start of this daemon will begin with older timings", "error", err)
	}
}
