package postgres

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// Each node writes these attributes while it is the primary.
const (
	// promiseAttribute is a point that the next primary must have. An anchor may follow it.
	promiseAttribute = "holdfast-confirmed"
	lineageAttribute = "holdfast-lineage" // see pgserver.Layout.Lineage
)

// restoredLineage begins the name of a lineage that no operator has confirmed: the primary was set back by hand.
const restoredLineage = "restored-"

func (a app) announcePromise(v replica.View, p pgserver.Point, anchor pgserver.Anchor) error {
	return a.o.Cluster.SetAttribute(a.r.Group, v.Self, promiseAttribute, &copies.Value{Text: p.String() + " " + string(anchor)})
}

func (a app) promiseOf(node string) pgserver.Point {
	p, _ := a.anchoredPromiseOf(node)
	return p
}

func (a app) anchoredPromiseOf(node string) (pgserver.Point, pgserver.Anchor) {
	text, _ := a.o.Cluster.Attribute(a.r.Group, node, promiseAttribute)
	point, anchor, _ := strings.Cut(text, " ")
	return pgserver.ParsePoint(point), pgserver.Anchor(anchor)
}

// promise returns what this node's copy must have before it serves. An operator who names it as the source waives that.
func (a app) promise(v replica.View) pgserver.Point {
	if v.Copies == nil || v.Copies.Chosen == v.Self {
		return pgserver.Point{}
	}
	return a.promiseOf(v.Copies.Primary)
}

// holdsPromise returns an error unless the copy has replayed what was promised, or has the rest in its WAL.
func (a app) holdsPromise(v replica.View, replayed pgserver.LSN) error {
	promise := a.promise(v)
	wal, err := a.dir.WAL()
	if err != nil || wal.Reaches(replayed, promise) {
		return err
	}
	end, err := wal.Scan(replayed, func(r pgserver.Record) bool { return r.End < promise.At })
	if err != nil || wal.Reaches(end, promise) {
		return err
	}
	short := &shortfall{fmt.Sprintf("it ends at %s on timeline %d, and %s has confirmed up to %s on timeline %d",
		end, wal.Timeline(), v.Copies.Primary, promise.At, promise.Timeline)}
	return fmt.Errorf("%w; let a node that has them serve, or give them up: clmgr confirm data_loss %s NODE=%s", short, a.r.Group, v.Self)
}

// A shortfall is the finding of holdsPromise without its advice.
type shortfall struct{ positions string }

func (s *shortfall) Error() string { return "its copy lacks confirmed writes: " + s.positions }

// announceLineage tells the standbys from which choice of an operator the primary's copy descends.
func (a app) announceLineage(ctx context.Context, v replica.View, s pgserver.Server) error {
	if v.Copies != nil && v.Copies.Chosen == v.Self && v.Copies.Primary != "" && v.Copies.Primary != v.Self {
		if err := s.SetLineage(ctx, rand.Text()); err != nil {
			return err
		}
	}
	return a.o.Cluster.SetAttribute(a.r.Group, v.Self, lineageAttribute, &copies.Value{Text: s.Lineage()})
}

// noticeRestore gives a new lineage to a primary that somebody has started with less than it had confirmed. It will
// write other WAL at the same positions, so the standbys could not tell otherwise that they have the only old data.
// before is the last answer of the server that ran earlier. Without one, the log's record stands in.
func (a app) noticeRestore(ctx context.Context, v replica.View, s pgserver.Server, before, now pgserver.Replication) error {
	reached, anchor := a.anchoredPromiseOf(v.Self)
	if before.Anchor != "" && before.Flushed.Whole() != 0 {
		reached, anchor = pgserver.Point{Timeline: before.Timeline, At: before.Flushed}, before.Anchor
	}
	differs, err := s.Contradicts(ctx, anchor)
	if err != nil {
		return err
	}
	wal, err := a.dir.WAL()
	if err != nil || !differs && wal.Reaches(now.Flushed, reached) {
		return err
	}
	if err := s.SetLineage(ctx, restoredLineage+rand.Text()); err != nil {
		return err
	}
	a.watch.with(func(l *standbyTracker) { l.confirmed, l.unguarded = 0, 0 })
	return errors.Join(a.announceLineage(ctx, v, s), a.announcePromise(v, pgserver.Point{Timeline: now.Timeline, At: now.Flushed.Whole()}, now.Anchor))
}
