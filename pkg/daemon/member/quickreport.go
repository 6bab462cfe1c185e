package member

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Across a link that loses packets, a small report is a quick call, so that datagrams carry it too. It may then arrive
// twice. Its time tells it from all other reports, and the leader commits only the first copy.

const (
	// MethodQuickReport is known to every daemon that sends datagrams.
	MethodQuickReport = "quick-report"
	// copiesWithin is longer than a silent connection lasts.
	copiesWithin = 2 * time.Minute
)

// quickReports remembers the reports of which another copy may arrive.
type quickReports struct {
	mu   sync.Mutex
	seen map[reportKey]quickReport
}

type reportKey struct{ from, body string }

type quickReport struct {
	at     lease.Instant
	answer func() ([]byte, error)
}

// reportMethod chooses the way of a report to the leader.
func reportMethod(m *Member, leader string) string {
	if m.cfg.ByDatagram != nil && m.cfg.ByDatagram(leader) {
		return MethodQuickReport
	}
	return methodReport
}

// once returns a function that serves the first copy of a report, and gives the others its answer.
func (q *quickReports) once(key reportKey, now lease.Instant, serve func() ([]byte, error)) func() ([]byte, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	r, again := q.seen[key]
	if !again {
		maps.DeleteFunc(q.seen, func(_ reportKey, old quickReport) bool { return now.Sub(old.at) > copiesWithin })
		turn, first := make(chan struct{}, 1), sync.OnceValues(serve)
		r = quickReport{now, func() ([]byte, error) {
			turn <- struct{}{} // fake time advances while a copy waits for a channel, but not while it waits for a mutex
			defer func() { <-turn }()
			return first()
		}}
		q.seen[key] = r
	}
	return r.answer
}

func serveQuickReports(m *Member) {
	q := quickReports{seen: map[reportKey]quickReport{}}
	m.Serve(MethodQuickReport, false, func(ctx context.Context, from string, body []byte) ([]byte, error) {
		return q.once(reportKey{from, string(body)}, m.Now(), func() ([]byte, error) { return m.serveReport(ctx, from, body) })()
	})
}
