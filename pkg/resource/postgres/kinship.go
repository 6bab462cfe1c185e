package postgres

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// unrelated is the diagnosis of a copy whose timelines say nothing, so that its commits cannot be counted either.
var unrelated = pgserver.Diagnosis{Need: pgserver.NewCopy, Why: "its WAL is not known to be part of the primary's history"}

// prove checks a diagnosis, which rests on the numbers of timelines, against the WAL itself. Streaming would overwrite a
// copy that only seems to be the primary's ancestor, and pg_rewind would mix the two. That concerns a stopped copy which
// is or was kept, or which has run as a primary on a timeline that the cluster did not give it.
func (f *follower) prove(ctx context.Context, v replica.View, s pgserver.Server, d pgserver.Diagnosis) (pgserver.Diagnosis, error) {
	kept, wrote := v.Copies.IsKept(v.Self), f.dir.WasPrimary()
	if d.Need == pgserver.Foreign || !f.sameLineage(v, s) || s.GotOtherWAL() {
		return d, nil
	}
	if !kept && !f.wasKept && s.KeptFor() == "" && (v.Copies == nil || v.Copies.Left[v.Self].Cause != copies.Overruled) {
		if !wrote {
			return d, nil
		}
		if wal, err := f.dir.WAL(); err != nil || wal.Timeline() <= max(f.promiseOf(v.Self).Timeline, s.Tail().After.Timeline) {
			return d, err
		}
	}
	switch kin, err := s.Kinship(ctx); {
	case err != nil:
		return d, err
	case kin == pgserver.Stranger, kin == pgserver.Unproven && (wrote || kept && d.Need == pgserver.Nothing):
		return unrelated, nil
	case kin == pgserver.Branch && d.Need == pgserver.Nothing && (wrote || kept):
		return pgserver.Diagnosis{Need: pgserver.NewCopy, Why: "it has WAL that the primary lacks"}, nil
	}
	return d, nil
}

// weighKept finds out whether a copy that an operator's choice has had kept may have confirmed writes of its own, so
// that showKept reports them. After a failure, the next attempt at a repair asks again.
func (f *follower) weighKept(ctx context.Context, v replica.View, s pgserver.Server, d pgserver.Diagnosis) {
	if v.Copies.IsNew() || d.Need == pgserver.Foreign || s.KeptFor() != "" {
		return
	}
	why, _ := s.Surplus(ctx, s.Tail())
	if why == "" && d == unrelated && f.dir.WasPrimary() {
		why = d.Why
	}
	_ = s.SetKeptFor(ctx, why)
}

// awaitsComparison reports whether this node's copy is kept and no primary serves. Its server must be down then, because
// it would connect to the next primary before anybody has compared the two.
func awaitsComparison(v replica.View) bool {
	return v.Copies.IsKept(v.Self) && !v.Copies.IsNew() && !v.Online
}
