package postgres

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// A start as a standby empties the unlogged tables. So a primary that has rows in them, and was stopped on purpose, stays
// down until the group has a holder. If that is its own node, it resumes as the primary, on its old timeline.
//
// That is safe only for the very copy that was stopped, while nobody has written since. Each promotion of another node
// first makes this copy stale in the log, and each start on this node first removes stoppedAttribute from it.

// stoppedAttribute is the checkpoint with which the node's primary has ended in a planned stop.
const stoppedAttribute = copies.StoppedAttribute

// announceStop lets the stopped primary resume, if it has something to gain.
func (a app) announceStop(ctx context.Context, v replica.View) error {
	at, err := unlessHung(ctx, func() (pgserver.LSN, error) {
		if at := a.dir.FinalCheckpoint(); at != 0 && a.dir.HasUnloggedRows() {
			return at, nil
		}
		return 0, nil
	})
	if at == 0 {
		return err
	}
	return a.o.Cluster.SetAttribute(a.r.Group, v.Self, stoppedAttribute, &copies.Value{Text: at.String()})
}

// forgetStop comes before every write of a primary.
func (a app) forgetStop(v replica.View) error {
	if _, set := a.o.Cluster.Attribute(a.r.Group, v.Self, stoppedAttribute); !set {
		return nil
	}
	return a.o.Cluster.SetAttribute(a.r.Group, v.Self, stoppedAttribute, nil)
}

// mayResume reports whether the server that is down has the last word on the group's data, and no other node is after it.
func (a app) mayResume(v replica.View) bool {
	stopped, set := a.o.Cluster.Attribute(a.r.Group, v.Self, stoppedAttribute)
	c := v.Copies
	return set && (v.Holder == "" || v.Holder == v.Self) && c.IsCurrent(v.Self) && c.Primary == v.Self && c.Chosen == "" &&
		stopped == a.dir.FinalCheckpoint().String() && a.sameCopy(v) == nil && !a.files().HalfCopied() && a.files().Unsound() == ""
}

// prepareResume stands in for the start as a standby and its replay. The promise of the stop stays, because a standby
// need not have more if this start fails. The caller has the turn.
func (a app) prepareResume(ctx context.Context) (pgserver.Point, error) {
	v, s := a.view(), a.server()
	if err := errors.Join(s.Check(), s.CheckSettings(), a.halt(ctx), s.Prepare(ctx)); err != nil {
		return pgserver.Point{}, err
	}
	return a.promise(v), a.holdsPromise(v, a.dir.LastCheckpoint())
}

// resume starts the server as the primary. A start that has changed nothing, as after a mistake in the configuration,
// may be tried again.
func (a app) resume(ctx context.Context, v replica.View, s pgserver.Server) error {
	before := a.dir.FinalCheckpoint()
	err := s.Resume(ctx, a.limitOf(ctx, "start"))
	if err != nil && a.dir.Halt(ctx) == nil && a.dir.FinalCheckpoint() == before {
		err = errors.Join(err, a.announceStop(ctx, v))
	}
	return err
}
