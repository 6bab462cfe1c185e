package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// descends is true unless that primary is known to descend from another choice of an operator than this node's copy.
func (a app) descends(l pgserver.Layout, primary string) bool {
	lineage, _ := a.o.Cluster.Attribute(a.r.Group, primary, lineageAttribute)
	return lineage == "" || lineage == l.Lineage()
}

func (f *follower) sameLineage(v replica.View, s pgserver.Server) bool {
	return f.descends(s.Layout, v.Holder)
}

// diagnose says what a copy that does not follow the primary needs.
func (f *follower) diagnose(ctx context.Context, v replica.View, s pgserver.Server, replayed pgserver.LSN) (pgserver.Diagnosis, error) {
	if !f.sameLineage(v, s) || s.GotOtherWAL() {
		return pgserver.Diagnosis{Need: pgserver.NewCopy, Why: "an operator has chosen or restored another copy as the source"}, nil
	}
	d, err := s.Diagnose(ctx, replayed)
	if err != nil && s.Reach(ctx) != nil {
		f.stuckSince = time.Time{}
		return d, err
	}
	if f.stuckSince.IsZero() {
		f.stuckSince = time.Now()
	}
	if d.Need == pgserver.Nothing && f.slotRefusal(ctx, s) != nil { // a new copy would be refused too
		f.stuckSince = time.Time{}
		return d, err
	}
	// A new copy may not help, so this is tried once with each primary.
	if d.Need == pgserver.Nothing && time.Since(f.stuckSince) > patience<<f.stretch && f.copiedIn != v.Generation &&
		f.r.App.CopyMethod != cluster.NoCopyMethod {
		return unexplained, nil
	}
	return d, err
}

var unexplained = pgserver.Diagnosis{Need: pgserver.NewCopy, Why: "it has not followed the primary for a minute"}

// examine repairs a stopped copy if it cannot follow the primary as it is.
func (f *follower) examine(ctx context.Context, v replica.View, s pgserver.Server) error {
	if err := errors.Join(f.halt(ctx), s.Prepare(ctx)); err != nil {
		return err
	}
	if err := f.admit(ctx, v, s); err != nil {
		return err
	}
	shown, recovers := f.discarded(v) || v.Copies.IsKept(v.Self), s.NeedsRecovery()
	recovery := f.recoverPrimary(ctx, s)
	if shown && recovers { // it is the same copy, with another stamp
		f.show(v)
	}
	examined := f.dir.Stamp()
	d, err := f.diagnose(ctx, v, s, 0)
	if err == nil {
		d, err = f.prove(ctx, v, s, d)
	}
	if err != nil && (f.wroteApart(v) || v.Copies.IsKept(v.Self)) {
		return fmt.Errorf("its copy cannot be compared with the primary's: %w", err)
	}
	if err != nil && s.Unsound() != "" { // it would only be stopped again
		return fmt.Errorf("%s, and the primary cannot be asked for a new copy: %w", s.Unsound(), err)
	}
	if err != nil || d.Need == pgserver.Nothing { // without the primary's answer, it is diagnosed again while it runs
		return recovery
	}
	return f.replace(ctx, v, s, d, examined)
}

// repair fills a directory that is empty or half copied.
func (f *follower) repair(ctx context.Context, v replica.View, s pgserver.Server, d pgserver.Diagnosis) error {
	examined := f.dir.Stamp()
	if !f.dir.Empty() && !s.HalfCopied() {
		return fmt.Errorf("somebody has just put data into %s", s.Data)
	}
	return f.replace(ctx, v, s, d, examined)
}

// replace overwrites the copy with that stamp, if nothing speaks against it.
func (f *follower) replace(ctx context.Context, v replica.View, s pgserver.Server, d pgserver.Diagnosis, examined pgserver.Stamp) error {
	switch {
	case f.r.App.CopyMethod == cluster.NoCopyMethod:
		return fmt.Errorf("%s, and the application has no copy method; copy %s from the primary, for example with pg_basebackup", d.Why, s.Data)
	case v.Copies.IsKept(v.Self) && !f.dir.Empty() && !s.HalfCopied():
		f.weighKept(ctx, v, s, d)
		return f.keptError(v, d.Why)
	case d.Need == pgserver.Foreign && !f.discarded(v): // nobody has said that it may go
		return fmt.Errorf("%s; if you do not need it, move it away: mv %s %[2]s.old", d.Why, s.Data)
	}
	if err := f.halt(ctx); err != nil {
		return err
	}
	if err := f.protect(ctx, v, s, d); err != nil {
		return err
	}
	if err := f.sourceReadable(v); err != nil {
		return err
	}
	f.archive(ctx, s) // a failure stays on show, and must not leave the group with one copy
	if d == pgserver.WALRemoved {
		if err := f.futile(ctx, v, s); err != nil {
			return err
		}
	}
	err := f.rejoin(ctx, s, d, examined, func() { f.report(copies.Starting, "it is being copied from the primary, because "+d.Why) })
	if err != nil {
		return fmt.Errorf("%s, and it cannot be copied from the primary on %s: %w", d.Why, v.Holder, err)
	}
	if f.spendShown(v); d == unexplained {
		f.copiedIn = v.Generation
	}
	f.stuckSince, f.tried = time.Time{}, attempts{copies: f.tried.copies + 1, copied: time.Now()}
	return nil
}

// protect returns nil if the stopped copy may be overwritten. If it may have the only instance of a confirmed write, the
// log keeps it for an operator.
func (f *follower) protect(ctx context.Context, v replica.View, s pgserver.Server, d pgserver.Diagnosis) error {
	if f.discarded(v) || f.dir.Empty() || s.HalfCopied() {
		return nil
	}
	why := "it is not part of the data that an operator has chosen"
	if lineage, _ := f.o.Cluster.Attribute(f.r.Group, v.Holder, lineageAttribute); strings.HasPrefix(lineage, restoredLineage) || s.GotOtherWAL() {
		why = "the primary was set back to older data"
	}
	if d == unrelated {
		why = d.Why
	} else if f.sameLineage(v, s) && !s.GotOtherWAL() {
		var err error
		if why, err = s.Surplus(ctx, s.Tail()); err != nil {
			return fmt.Errorf("its copy is left alone, because it cannot be compared with the primary's: %w", err)
		}
	} else if err := s.RestoreSavedWAL(ctx); err != nil {
		return fmt.Errorf("%s, and this copy's last WAL file cannot be put back: %w", why, err)
	}
	var err error
	if why == "" {
		why, err = f.lastIntact(v)
	}
	if why == "" && err == nil {
		why, err = f.setAsideInDoubt(ctx, v, s)
	}
	if err != nil {
		return err
	}
	if f.surplus = why; why == "" {
		return nil
	}
	if err := f.keep(ctx, v, why); err != nil {
		return err
	}
	return errors.Join(errors.New(why), s.SetKeptFor(ctx, why))
}

// showKept shows that protect has found writes, for as long as no operator has decided about them.
func (f *follower) showKept(ctx context.Context, v replica.View) {
	f.trackShown(ctx, v)
	f.standbyRisks.set(ofAside, f.asideRisks()...)
	stored := f.files().KeptFor()
	if v.Copies.IsCurrent(v.Self) && stored != "" { // it was chosen instead
		_ = f.server().SetKeptFor(ctx, "") // the next pass tries again
	}
	if v.Copies.IsKept(v.Self) {
		f.surplus = cmp.Or(stored, f.surplus)
	} else if f.surplus != "" && (f.wasKept || v.Copies.IsCurrent(v.Self) || f.dir.Empty()) {
		f.surplus = ""
	}
	if f.surplus == "" {
		f.standbyRisks.set(ofKept)
		return
	}
	f.standbyRisks.set(ofKept, replica.RiskOf(problem.WritesStranded.New().In(f.r.Group).Because(f.surplus)))
}
