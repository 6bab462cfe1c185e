package postgres

import (
	"context"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// The log keeps and discards by node. An operator decides about the copy that the node had at that time.

// shownAttribute is the stamp of the stopped copy that the node has while the log keeps it. It outlasts a discard, and
// is spent by an overwrite. It ends when the node's copy is current.
const shownAttribute = "holdfast-shown"

// show records which copy a discard would be about. After a failure the copy is only kept once more.
func (a app) show(v replica.View) {
	_ = a.o.Cluster.SetAttribute(a.r.Group, v.Self, shownAttribute, &copies.Value{Text: string(a.dir.Stamp())})
}

// spendShown follows an overwrite, so that the same copy needs a new discard if it comes back.
func (a app) spendShown(v replica.View) {
	_ = a.o.Cluster.SetAttribute(a.r.Group, v.Self, shownAttribute, &copies.Value{Text: "spent"})
}

func (a app) forgetShown(v replica.View) {
	if _, set := a.o.Cluster.Attribute(a.r.Group, v.Self, shownAttribute); set {
		_ = a.o.Cluster.SetAttribute(a.r.Group, v.Self, shownAttribute, nil)
	}
}

// trackShown follows the copy while it is kept. A server that runs has no lasting stamp.
func (a app) trackShown(ctx context.Context, v replica.View) {
	if v.Copies.IsCurrent(v.Self) {
		a.forgetShown(v)
	}
	if !v.Copies.IsKept(v.Self) {
		return
	}
	if s, err := a.sight(ctx); err == nil && s.Role == pgserver.Down {
		a.show(v)
	} else if err == nil {
		a.forgetShown(v)
	}
}

// discarded reports whether an operator has given up this very copy. If the node was away at the time, that was the
// copy which it had when another was chosen.
func (a app) discarded(v replica.View) bool {
	if v.Copies == nil || v.Copies.IsKept(v.Self) {
		return false
	}
	if shown, ok := a.o.Cluster.Attribute(a.r.Group, v.Self, shownAttribute); ok {
		return pgserver.Stamp(shown) == a.dir.Stamp()
	}
	return v.Copies.Left[v.Self].Cause == copies.Overruled && a.files().IsOwn()
}

// keep has the log keep the copy for an operator.
func (a app) keep(ctx context.Context, v replica.View, why string) error {
	if err := a.o.Cluster.Keep(ctx, a.r.Group, why); err != nil {
		return fmt.Errorf("%s (the log cannot keep it: %w); save what you need, then move it away: mv %s %[3]s.old", why, err, a.dir)
	}
	a.show(v)
	return nil
}

func (a app) keptError(v replica.View, why string) error {
	return fmt.Errorf("%s; its copy is kept until: clmgr discard copy %s NODE=%s", why, a.r.Group, v.Self)
}

// admit returns an error if somebody has put an older copy on this node. Even a start as a standby would replace that.
// The caller has the turn, and the server is down.
func (a app) admit(ctx context.Context, v replica.View, s pgserver.Server) error {
	if err := s.AbandonOverwrite(ctx); err != nil {
		return err
	}
	why := s.Older()
	switch {
	case why == "", v.Copies.IsCurrent(v.Self), a.discarded(v): // sameCopy judges a current one
		return nil
	case !v.Copies.IsKept(v.Self):
		if err := a.keep(ctx, v, why); err != nil {
			return err
		}
	}
	return a.keptError(v, why)
}
