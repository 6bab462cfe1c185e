package postgres

import (
	"context"
	"fmt"
	"strconv"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// A crashed primary gives up its last commits because its successor would have them if they were confirmed. That holds
// unless the successor went back with a snapshot, which needs a boot. After one, nothing tells the two apart.
const (
	// followedAttribute says that the node's standby has streamed from a primary since the node's boot.
	followedAttribute = "holdfast-followed"
	// doubtAttribute is a timeline on which the node was the primary, and which a standby without that attribute has ended.
	doubtAttribute = "holdfast-doubt"
)

func (a app) announceFollowed(v replica.View, now pgserver.Reception) {
	if now.Receiver != 0 && served(v) { // after a failure, a copy is only set aside without need
		_ = a.o.Cluster.SetAttribute(a.r.Group, v.Self, followedAttribute, &copies.Value{Text: "yes", Reboot: true})
	}
}

// announceDoubt precedes the promotion of a standby that ends there.
func (a app) announceDoubt(v replica.View, end pgserver.Point) error {
	_, followed := a.o.Cluster.Attribute(a.r.Group, v.Self, followedAttribute)
	if followed || !a.synchronous() || v.Copies == nil || !v.Copies.IsCurrent(v.Copies.Primary) || v.Copies.Primary == v.Self {
		return nil
	}
	return a.o.Cluster.SetAttribute(a.r.Group, v.Copies.Primary, doubtAttribute, &copies.Value{Text: timelineText(end.Timeline)})
}

func timelineText(timeline uint32) string { return strconv.FormatUint(uint64(timeline), 10) }

// setAsideInDoubt saves a stopped copy whose last commits may have been confirmed after all. If it cannot, it says why
// the copy must be kept.
func (f *follower) setAsideInDoubt(ctx context.Context, v replica.View, s pgserver.Server) (why string, _ error) {
	doubt, _ := f.o.Cluster.Attribute(f.r.Group, v.Self, doubtAttribute)
	if wal, err := f.dir.WAL(); err != nil || doubt != timelineText(wal.Timeline()) {
		return "", err
	}
	why, err := s.Surplus(ctx, pgserver.Tail{})
	if why == "" {
		return "", err
	}
	f.report(copies.Starting, "its copy is being set aside")
	if err := s.SetAside(ctx); err != nil {
		return fmt.Sprintf("%s, and it cannot be set aside: %s", why, err), context.Cause(ctx)
	}
	return "", nil
}

// asideRisks shows such copies until somebody removes them.
func (a app) asideRisks() (out []replica.Risk) {
	for _, path := range a.files().Asides() {
		kind := problem.CopySetAside
		if pgserver.HoldsOnlyFiles(path) {
			kind = problem.FilesSetAside
		}
		out = append(out, replica.RiskOf(kind.New().With("path", path)))
	}
	return out
}
