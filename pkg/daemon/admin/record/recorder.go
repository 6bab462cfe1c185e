package record

import (
	"context"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/status"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// Keep is how far the record reaches back.
	Keep = 400 * 24 * time.Hour

	lookEvery  = time.Second
	restFactor = 9
	// smallJump is the largest step of the wall clock that is taken for time.
	smallJump = 2 * time.Second
)

// Board is this node's status.
type Board interface {
	Served(*state.State) map[string]status.Served
	Local() *status.Local
	Version() uint64
	Changes() <-chan struct{}
	Unheard() []string
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	ClusterUUID, LogDir string
	Board               Board
	// RanUntil is when the deadman was about to end the last boot because its daemon hung; zero if it was not.
	RanUntil time.Time
	// Reached reports whether a gateway or a probe target answers this node now. Without any, nobody is asked.
	Reached func(context.Context) (yes, asked bool)
	// Forsaken returns since when neither those nor another node have been there, or 0.
	Forsaken func(*state.State) lease.Instant
	// Audit returns the newest audit records of all nodes.
	Audit func(ctx context.Context, limit int) (api.AuditList, error)
}

// A Recorder keeps the record.
type Recorder struct {
	*member.Member
	needs  Needs
	loaded chan struct{} // closed once the record can be read
	files  files

	mu     sync.Mutex
	record availability.Record
	clock  clock
	watch  watch
	// merged says, by node, until when its record is in this one.
	merged map[string]availability.Moment
	// inherited has the takeovers of the last release's timeline, whose steps are not in the record.
	inherited []api.Takeover
	unsaved   unsaved
}

// New returns a recorder that answers the other nodes.
func New(own *member.Member, needs Needs) *Recorder {
	r := &Recorder{Member: own, needs: needs, loaded: make(chan struct{}), files: files{dir: filepath.Join(needs.LogDir, "adm")},
		merged: map[string]availability.Moment{}}
	r.serve()
	return r
}

// Run records the groups until the daemon ends.
func (r *Recorder) Run(ctx context.Context) {
	r.load()
	for {
		changes, began := r.needs.Board.Changes(), time.Now()
		r.look(ctx)
		// While hundreds of groups start, a look after each entry would take the processor from them.
		_ = sleep.For(ctx, min(restFactor*time.Since(began), lookEvery))
		select {
		case <-changes:
		case <-sleep.Tick(lookEvery):
		case <-ctx.Done():
			r.look(ctx)
			r.mu.Lock()
			r.breakOff(r.signOfLife(), availability.Fact{Step: api.PhaseOff, Why: "the daemons were stopped", InOrder: true})
			r.mu.Unlock()
			r.Save(saveName, func() { r.save(); r.files.closeStamp() })
			return
		}
	}
}

// A clock gives the record times that never go back.
type clock struct {
	last availability.Moment
	wall time.Time
	mono time.Duration
	// gapEnd and gap are of the newest time that may not have passed. owed is how far the whole record was moved back.
	gapEnd    availability.Moment
	gap, owed time.Duration
}

// now reads the clocks, and follows a jump. The caller holds mu.
func (r *Recorder) now() availability.Moment {
	c, wall, mono := &r.clock, r.Wall(), r.Now().Sub(0)
	jump := wall.Sub(c.wall) - (mono - c.mono)
	c.wall, c.mono = wall, mono
	switch {
	case jump > smallJump:
		repaid := min(jump, c.owed)
		r.move(0, repaid)
		if c.owed -= repaid; jump-repaid > smallJump {
			r.breakOff(c.last+1, availability.Fact{})
			c.gapEnd, c.gap = availability.MomentOf(wall), jump-repaid
			r.watch.jumped = c.gapEnd
		}
	case jump < -smallJump:
		closed := min(-jump, c.gap)
		r.move(c.gapEnd, -closed)
		r.move(0, jump+closed)
		c.gap, c.owed = c.gap-closed, c.owed-jump-closed
	}
	c.last = max(c.last, availability.MomentOf(wall))
	return c.last
}

// move moves everything from a moment on. The caller holds mu.
func (r *Recorder) move(from availability.Moment, by time.Duration) {
	if by == 0 {
		return
	}
	if from == 0 {
		from = -availability.Forever
	} else if by < 0 { // what others have put into the gap has no room any more
		r.record.Drop(from.Add(by), from)
	}
	r.record.Move(from, by)
	w := &r.watch
	for _, at := range []*availability.Moment{&r.clock.last, &r.clock.gapEnd, &w.looked, &w.known, &w.current, &w.resumed, &w.jumped, &w.leaderLost, &w.leaderFound, &w.mergeAt, &w.followAt, &w.firstLeader} {
		if *at >= from && *at != 0 {
			*at = at.Add(by)
		}
	}
	clear(r.merged)
	clear(w.quiet)
	r.unsaved.whole = true
}
