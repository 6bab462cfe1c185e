package status

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/durable"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// The events cannot tell where a group ran last week: the state keeps about a thousand, and neither they nor
// cluster.log say when nobody was watching. So each node records the groups while it hears a leader, keeps that record
// in a file, and fills its gaps from the other nodes. The record decides nothing.

const (
	rpcTimeline    = "timeline"
	timelineFormat = 1
	sampleEvery    = time.Second
	// saveEvery is how much a crash of all nodes may lose. A change is saved after saveAfter, so that the write does
	// not compete with a takeover for the disk.
	saveEvery, saveAfter = time.Minute, 5 * time.Second
	fillAfter            = 5 * time.Second // after a gap; by then the others have recorded all of it
	fillLimit            = 2 * time.Second
)

// A recorder keeps this node's record.
type recorder struct {
	start sync.Once

	mu     sync.Mutex
	record record
}

// keepTimeline records the groups until the daemon ends.
func (m *Board) keepTimeline(ctx context.Context) {
	m.loadTimeline()
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	var seen *state.State
	var groups map[string]api.Span
	var filled time.Time // the start of the watch whose gap was filled last
	nextSave := time.After(saveEvery)
	unsaved := false
	for {
		changes, view := m.Changes(), m.View()
		if at, ok := m.newestNews(); ok && view.Definition != nil && m.Incarnation(view) != 0 {
			if seen == nil || view.Index != seen.Index {
				seen, at = view, m.Wall()
				groups = services(view, at)
			}
			changed, since := m.sample(at, groups)
			if changed && !unsaved {
				unsaved, nextSave = true, time.After(saveAfter)
			}
			if !since.Equal(filled) && at.Sub(since) > fillAfter {
				filled = since
				m.Go(m.fillTimeline)
			}
		}
		select {
		case <-changes:
		case <-tick.C:
		case <-nextSave:
			m.Save("timeline", m.saveTimeline)
			unsaved, nextSave = false, time.After(saveEvery)
		case <-ctx.Done():
			m.Save("timeline", m.saveTimeline)
			return
		}
	}
}

// newestNews is when this node last knew its view to be the newest; not ok: that is too long ago.
func (m *Board) newestNews() (at time.Time, ok bool) {
	now := m.Wall()
	if m.Term() != nil {
		return now, true
	}
	at = m.Local().Contact
	return at, !at.IsZero() && now.Sub(at) <= m.Params().Stale()
}

func (m *Board) sample(at time.Time, groups map[string]api.Span) (changed bool, since time.Time) {
	heard := func(node string) time.Time {
		if node == m.Name() {
			return at
		}
		if silence, ok := m.silence(node, m.Now()); ok {
			return m.Wall().Add(-silence)
		}
		return time.Time{}
	}
	m.recorder.mu.Lock()
	defer m.recorder.mu.Unlock()
	r := &m.recorder.record
	changed = r.take(sample{at: at, groups: groups, maxGap: m.Params().Stale() + sampleEvery, heard: heard})
	r.trim()
	return changed, r.since
}

func (m *Board) timelinePath() string { return filepath.Join(m.history.dir, "timeline.json") }

func (m *Board) loadTimeline() {
	var r record
	_, err := durable.Load(m.timelinePath(), timelineFormat, &r)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.Log().Warn("the timeline cannot be read, so it is taken from the other nodes", "error", err)
	}
	if err != nil || r.Cluster != m.needs.ClusterUUID || r.Groups == nil {
		r = record{Cluster: m.needs.ClusterUUID, Groups: map[string]spans{}}
	}
	m.recorder.mu.Lock()
	defer m.recorder.mu.Unlock()
	m.recorder.record = r
}

func (m *Board) saveTimeline() {
	m.recorder.mu.Lock()
	r := record{Cluster: m.recorder.record.Cluster, Groups: map[string]spans{}}
	for name, list := range m.recorder.record.Groups {
		r.Groups[name] = slices.Clone(list)
	}
	m.recorder.mu.Unlock()
	if len(r.Groups) == 0 {
		return
	}
	if err := durable.Save(m.timelinePath(), timelineFormat, r); err != nil {
		m.Log().Warn("the timeline cannot be written", "error", err)
	}
}

// ownTimeline is this node's record. It ends with a gap while the node hears no leader.
func (m *Board) ownTimeline() api.Timeline {
	_, fresh := m.newestNews()
	m.recorder.mu.Lock()
	defer m.recorder.mu.Unlock()
	r := &m.recorder.record
	if now := m.Wall(); !fresh || now.Sub(r.until) > m.Params().Stale()+sampleEvery {
		return r.timeline(now)
	}
	return r.timeline(r.until)
}

// fillTimeline closes the gaps of this node's record with those of the nodes that answer.
func (m *Board) fillTimeline(ctx context.Context) {
	if _, fresh := m.newestNews(); !fresh {
		return
	}
	view := m.View()
	others := slices.DeleteFunc(view.NodeNames(), func(node string) bool { return node == m.Name() || !view.Node(node).Alive() })
	ctx, cancel := context.WithTimeout(ctx, fillLimit)
	defer cancel()
	answers, _ := member.AskAll[api.Timeline](ctx, m.Member, others, rpcTimeline, struct{}{})
	m.recorder.mu.Lock()
	defer m.recorder.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		m.recorder.record.fill(answers[node].Groups)
	}
}

// serveTimeline lets the other nodes read this node's record.
func (m *Board) serveTimeline() {
	member.Serve(m.Member, rpcTimeline, func(context.Context, string, struct{}) (api.Timeline, error) {
		return m.ownTimeline(), nil
	})
}

// Timeline answers api.CallTimeline.
func (m *Board) Timeline(ctx context.Context, _ api.Caller, _ api.Nothing) (api.Timeline, error) {
	m.fillTimeline(ctx)
	return m.ownTimeline(), nil
}
