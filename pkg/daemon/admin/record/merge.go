package record

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

const (
	rpcRecord = "record"
	askLimit  = 2 * time.Second
	// With these a part fits in a message between nodes, and the largest record in the parts.
	partPoints, maxParts = 10_000, 500
	// overlap is how far back a node may still correct its record: by a monitor's patience, or at its next boot.
	overlap = 10 * time.Minute
	// maxOffset is how far two clocks may differ. Beyond it one is wrong, and its record may have both kinds of times.
	maxOffset = 5 * time.Minute
)

// A part is a node's record from a moment on.
type part struct {
	Tracks []availability.Excerpt `json:"tracks"`
	Until  availability.Moment    `json:"until"`
	More   bool                   `json:"more,omitempty"`
	Now    availability.Moment    `json:"now"`
	// Known is when that node last heard a leader. What follows may get another meaning once it hears one again.
	Known availability.Moment `json:"known"`
}

func (r *Recorder) part(from availability.Moment) part {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, until := part{Now: r.now(), Known: r.watch.known}, r.signOfLife()
	if w := &r.watch; w.recording && p.Now.Sub(w.resumed) < r.Params().Silence+slack { // see fellSilent
		until = w.resumed
	}
	p.Tracks, p.Until = r.record.Excerpts(from, until, partPoints)
	p.More = p.Until < until
	return p
}

// merge adds the records of the other nodes that answer.
func (r *Recorder) merge(ctx context.Context) {
	var all sync.WaitGroup
	for name, n := range r.View().Nodes {
		if name != r.Name() && n.Alive() {
			all.Go(func() { r.mergeFrom(ctx, name) })
		}
	}
	all.Wait()
}

func (r *Recorder) mergeFrom(ctx context.Context, node string) {
	r.mu.Lock()
	from := max(0, r.merged[node].Add(-overlap-r.StaleAfter()))
	r.mu.Unlock()
	for range maxParts {
		ask, cancel := context.WithTimeout(ctx, askLimit)
		p, err := member.Ask[part](ask, r.Member, node, rpcRecord, from)
		if cancel(); err != nil || !r.take(node, &p) || !p.More {
			return
		}
		from = p.Until
	}
}

// take merges a part, and reports whether it could.
func (r *Recorder) take(node string, p *part) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	offset := now.Sub(p.Now).Truncate(slack) // an answer may be that late
	if offset.Abs() > maxOffset {
		return false
	}
	for i := range p.Tracks {
		points, err := p.Tracks[i].Unpack()
		if err != nil {
			r.Log().Warn("another node's record of availability cannot be read", "node", node, "error", err)
			return false
		}
		for k := range points {
			points[k].At = points[k].At.Add(offset)
		}
		r.record.Merge(p.Tracks[i].Group, points, min(p.Until.Add(offset), now))
	}
	r.merged[node], r.unsaved.merged = min(p.Until, p.Known), true
	return true
}

// Weigh raises the warnings that came while their group did not serve, because clmgr check was CRITICAL then.
func (r *Recorder) Weigh(events []api.Event) {
	select {
	case <-r.loaded:
	default:
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	for i := range events {
		if e, at := &events[i], availability.MomentOf(events[i].Time); e.Group != "" && availability.Alarming(e.Kind) &&
			r.record.Read(at, at.Add(lookEvery), now).Down(e.Group) {
			e.Severity = api.SeverityError
		}
	}
}
