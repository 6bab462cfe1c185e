package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// The log says which nodes have a current copy. These attributes show whether a node still has that copy.
const (
	databaseAttribute   = "holdfast-database"   // its system identifier; the primary writes it
	checkpointAttribute = "holdfast-checkpoint" // a checkpoint that it has passed; each node writes its own
)

// announceDatabase records which database the group serves.
func (a app) announceDatabase(v replica.View) error {
	id := a.dir.SystemID()
	if id == "" {
		return nil
	}
	var errs []error
	for _, node := range v.Nodes {
		errs = append(errs, a.o.Cluster.SetAttribute(a.r.Group, node, databaseAttribute, &copies.Value{Text: id}))
	}
	return errors.Join(errs...)
}

// announceCheckpoint is recordCheckpoint for a copy that may have been replaced.
func (a app) announceCheckpoint(ctx context.Context, v replica.View) {
	if a.sameCopy(v) == nil {
		a.recordCheckpoint(ctx, v)
	}
}

// recordCheckpoint records how far this node's current copy has come. It forgets that while the copy is not current,
// because a repair may set it back. A failure only leaves the record older, so the next call tries again.
func (a app) recordCheckpoint(ctx context.Context, v replica.View) {
	if !v.Copies.IsCurrent(v.Self) {
		_ = a.o.Cluster.SetAttribute(a.r.Group, v.Self, checkpointAttribute, nil)
		return
	}
	a.noteOwn(ctx)
	if a.dir.LastCheckpoint() == a.announcedCheckpoint(v) {
		return
	}
	if at, err := unlessHung(ctx, a.dir.LastingCheckpoint); err == nil && at != 0 {
		_ = a.o.Cluster.SetAttribute(a.r.Group, v.Self, checkpointAttribute, &copies.Value{Text: at.String()})
	}
}

// noteOwn is for a copy that is current, or follows the primary. After a failure the next call tries again.
func (a app) noteOwn(ctx context.Context) {
	if !a.files().IsNoted() {
		_, _ = unlessHung(ctx, func() (struct{}, error) { return struct{}{}, a.server().NoteOwn(ctx) })
	}
}

func (a app) announcedCheckpoint(v replica.View) (at pgserver.LSN) {
	text, _ := a.o.Cluster.Attribute(a.r.Group, v.Self, checkpointAttribute)
	_ = at.UnmarshalText([]byte(text)) // 0 without one
	return at
}

// sameCopy returns an error if the log calls this node's copy current, but other data has taken its place, as after
// initdb, a restore or with a wrong disk. An operator who names the node as the source accepts what it has.
func (a app) sameCopy(v replica.View) error {
	if !v.Copies.IsCurrent(v.Self) || v.Copies.Chosen == v.Self {
		return nil
	}
	accept := fmt.Sprintf("clmgr confirm data_loss %s NODE=%s", a.r.Group, v.Self)
	want, known := a.o.Cluster.Attribute(a.r.Group, v.Self, databaseAttribute)
	id := a.dir.SystemID()
	if known && id != "" && id != want {
		return fmt.Errorf("%s holds another database than the group last served; put the right one back, or accept this one, "+
			"as after pg_upgrade: %s", a.dir, accept)
	}
	passed := a.announcedCheckpoint(v) // first, because a running server moves on
	if at := a.dir.LastCheckpoint(); at != 0 && at < passed {
		return fmt.Errorf("%s holds an older copy than this node had (checkpoint %s, not %s); put the right one back, or accept this one, "+
			"as after a restore: %s", a.dir, at, passed, accept)
	}
	if id != "" && !a.descends(a.files(), v.Copies.Primary) {
		return fmt.Errorf("%s is not part of the data that the group last served; put the right copy back, or accept this one: %s", a.dir, accept)
	}
	return nil
}

// describeCopy completes a report. A current copy that is gone counts as incomplete until it is back, so that the log
// neither offers it nor forgets that it was current.
func (f *follower) describeCopy(s copies.Standby) copies.Standby {
	if s.State != copies.Running {
		v, half, empty := f.view(), f.files().HalfCopied(), f.dir.Empty()
		s.Partial = half || empty && v.Copies.IsCurrent(v.Self)
		s.Whole = !half && !empty && !v.Online && v.Copies.IsPartial(v.Self)
	}
	return s
}

// wroteApart reports whether the stopped copy last ran as a primary, and is not the one that the group goes on from.
// Another node may have begun a timeline of the same number, which a standby would follow without a complaint. So such
// a copy starts only after it has been compared with the primary.
func (a app) wroteApart(v replica.View) bool {
	c := v.Copies
	return !c.IsNew() && a.dir.WasPrimary() && (!c.IsCurrent(v.Self) || c.Primary != v.Self && len(c.Current) > 1)
}

// promotedByHand returns an error for a current copy that has written apart.
func (a app) promotedByHand(v replica.View) error {
	if !v.Copies.IsCurrent(v.Self) || !a.wroteApart(v) {
		return nil
	}
	return fmt.Errorf("it was promoted outside the cluster, and is compared once %s serves; to go on with this copy instead: "+
		"clmgr confirm data_loss %s NODE=%s", v.Copies.Primary, a.r.Group, v.Self)
}
