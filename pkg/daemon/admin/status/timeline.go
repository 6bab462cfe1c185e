package status

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The events cannot tell where a group ran last week: the state keeps about a thousand, and neither they nor
// cluster.log say when nobody was watching. So each node records the groups while it hears a leader, keeps that record
// in a file, and fills its gaps from the other nodes. The record decides nothing.

const (
	rpcTimeline    = "timeline"
	timelineFormat = 1
	sampleEvery    = time.Second
	restFactor     = 9
	// saveEvery is how much a crash of all nodes may lose. A change is saved after saveAfter, so that the write does
	// not compete with a takeover for the disk.
	saveEvery, saveAfter = time.Minute, 5 * time.Second
	fillAfter            = 5 * time.Second // after a gap; by then the others have recorded all of it
	fillLimit            = 2 * time.Second
)

// A recorder keeps this node's record.
type recorder struct {
	start    sync.Once
	tookOver atomic.Bool // a takeover is not saved yet

	mu     sync.Mutex
	record record
}

// keepTimeline records the groups until the daemon ends.
func (bd *Board) keepTimeline(ctx context.Context) {
	bd.loadTimeline()
	var seen *state.State
	var groups map[string]api.Span
	var filled time.Time // the start of the period whose preceding gap was filled last
	nextSave := time.After(saveEvery)
	unsaved := false
	for {
		changes, view := bd.Changes(), bd.View()
		var took time.Duration
		if at, ok := bd.newestNews(); ok && view.Definition != nil && bd.Incarnation(view) != 0 {
			if seen == nil || view.Index != seen.Index {
				seen, at = view, bd.Wall()
				began := time.Now()
				groups = services(view, at)
				took = time.Since(began)
				bd.missing.of(view, at) // so that the first caller of Status does not start the wait
			}
			changed, since := bd.sample(at, groups)
			if (bd.recorder.tookOver.Swap(false) || changed) && !unsaved {
				unsaved, nextSave = true, time.After(saveAfter)
			}
			if !since.Equal(filled) && at.Sub(since) > fillAfter {
				filled = since
				bd.Go(bd.fillTimeline)
			}
		}
		// While hundreds of groups start, a forecast after each entry would take the processor from them.
		_ = sleep.For(ctx, min(restFactor*took, sampleEvery))
		select {
		case <-changes:
		case <-sleep.Tick(sampleEvery):
		case <-nextSave:
			bd.Save("timeline", bd.saveTimeline)
			unsaved, nextSave = false, time.After(saveEvery)
		case <-ctx.Done():
			bd.Save("timeline", bd.saveTimeline)
			return
		}
	}
}

// newestNews returns when this node last knew its view to be current; ok is false if that is too long ago.
func (bd *Board) newestNews() (at time.Time, ok bool) {
	now := bd.Wall()
	if bd.Term() != nil {
		return now, true
	}
	at = bd.Local().Contact
	return at, !at.IsZero() && now.Sub(at) <= bd.StaleAfter()
}

func (bd *Board) sample(at time.Time, groups map[string]api.Span) (changed bool, since time.Time) {
	heard := func(node string) time.Time {
		if node == bd.Name() {
			return at
		}
		if silence, ok := bd.silence(node, bd.Now()); ok {
			return bd.Wall().Add(-silence)
		}
		return time.Time{}
	}
	bd.recorder.mu.Lock()
	defer bd.recorder.mu.Unlock()
	r := &bd.recorder.record
	changed = r.take(sample{at: at, groups: groups, maxGap: bd.StaleAfter() + sampleEvery, heard: heard})
	r.trim()
	return changed, r.since
}

func (bd *Board) timelinePath() string { return filepath.Join(bd.history.dir, "timeline.json") }

func (bd *Board) loadTimeline() {
	var r record
	_, err := durable.Load(bd.timelinePath(), timelineFormat, &r)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		bd.Log().Warn("the timeline cannot be read, so it is taken from the other nodes", "error", err)
	}
	if err != nil || r.Cluster != bd.needs.ClusterUUID || r.Groups == nil {
		r = record{Cluster: bd.needs.ClusterUUID, Groups: map[string]spans{}}
	}
	bd.recorder.mu.Lock()
	defer bd.recorder.mu.Unlock()
	r.addTakeovers(bd.recorder.record.Takeovers)
	bd.recorder.record = r
}

func (bd *Board) saveTimeline() {
	bd.recorder.mu.Lock()
	r := record{Cluster: bd.recorder.record.Cluster, Groups: map[string]spans{}, Takeovers: bd.recorder.record.Takeovers}
	for name, list := range bd.recorder.record.Groups {
		r.Groups[name] = slices.Clone(list)
	}
	bd.recorder.mu.Unlock()
	if len(r.Groups) == 0 {
		return
	}
	if err := durable.Save(bd.timelinePath(), timelineFormat, r); err != nil {
		bd.Log().Warn("the timeline cannot be written", "error", err)
	}
}

// ownTimeline returns this node's record. It ends with a gap while the node hears no leader.
func (bd *Board) ownTimeline() api.Timeline {
	_, fresh := bd.newestNews()
	bd.recorder.mu.Lock()
	defer bd.recorder.mu.Unlock()
	r := &bd.recorder.record
	if now := bd.Wall(); !fresh || now.Sub(r.until) > bd.StaleAfter()+sampleEvery {
		return r.timeline(now)
	}
	return r.timeline(r.until)
}

// fillTimeline fills the gaps in this node's record from the records of the nodes that answer.
func (bd *Board) fillTimeline(ctx context.Context) {
	if _, fresh := bd.newestNews(); !fresh {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, fillLimit)
	defer cancel()
	answers, _ := member.AskAll[api.Timeline](ctx, bd.Member, bd.livingOthers(), rpcTimeline, struct{}{})
	bd.recorder.mu.Lock()
	defer bd.recorder.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		bd.recorder.record.fill(answers[node].Groups)
		bd.recorder.record.addTakeovers(answers[node].Takeovers)
	}
}

func (bd *Board) livingOthers() []string {
	view := bd.View()
	return slices.DeleteFunc(view.NodeNames(), func(node string) bool { return node == bd.Name() || !view.Node(node).Alive() })
}

// serveTimeline lets the other nodes read this node's record.
func (bd *Board) serveTimeline() {
	member.Serve(bd.Member, rpcTimeline, func(context.Context, string, struct{}) (api.Timeline, error) {
		return bd.ownTimeline(), nil
	})
	member.Serve(bd.Member, rpcTookOver, func(_ context.Context, _ string, t api.Takeover) (struct{}, error) {
		bd.keepTakeover(t)
		return struct{}{}, nil
	})
}

// Timeline answers api.CallTimeline.
func (bd *Board) Timeline(ctx context.Context, _ api.Caller, _ api.Nothing) (api.Timeline, error) {
	bd.fillTimeline(ctx)
	return bd.ownTimeline(), nil
}
