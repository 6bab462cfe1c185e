package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	// secondLook is the pause before a primary's damage is believed. A database may just be being dropped or moved.
	secondLook = time.Second
	// lookLimit bounds the look at a standby. Without an answer, it does not count as broken.
	lookLimit = 2 * time.Second
)

// damage returns why the server can let nobody in, or nil.
func damage(ctx context.Context, s pgserver.Server, limit time.Duration) *pgserver.Damage {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	d, _ := unlessHung(ctx, func() (*pgserver.Damage, error) { return s.Broken(ctx), nil })
	return d
}

// weighDamage fails a primary that is broken for everybody, if a stop can help. Otherwise its open connections are all
// the service that is left, and its open files may be all that is left of the data.
func (a app) weighDamage(ctx context.Context, s pgserver.Server, running executor.Result, refusal error) executor.Result {
	d := damage(ctx, s, describeLimit)
	if d != nil && sleep.For(ctx, secondLook) == nil {
		d = damage(ctx, s, describeLimit)
	}
	v := a.view()
	switch {
	case d == nil || ctx.Err() != nil:
		a.primaryRisks.set(ofLogin, loginRisk(refusal, pgserver.Primary))
	case d.InMemory && couldStart(ctx, s),
		slices.ContainsFunc(others(v), func(node string) bool { return v.Copies.IsCurrent(node) && runs(v, node) }):
		a.primaryRisks.set(ofLogin)
		return a.result(executor.Degraded, "can let no client in: %v", d.Why)
	default:
		a.primaryRisks.set(ofLogin, replica.RiskOf(problem.DatabaseBroken.New().From(d.Why)))
	}
	return running
}

// couldStart reports whether nothing is known against the next start.
func couldStart(ctx context.Context, s pgserver.Server) bool {
	p, _ := s.Profile(ctx) // the lasting session may be gone
	return p.Fault == "" && s.NextStart() == nil
}

// brokenStandby says why a standby whose logins fail should be restarted, or returns "". A restart that has not helped is
// not repeated.
func (f *follower) brokenStandby(ctx context.Context, s pgserver.Server) string {
	if !slices.ContainsFunc(f.standbyRisks.all(), isUnasked) {
		f.standbyRisks.set(ofDamage)
		return ""
	}
	if time.Since(f.judged) < loginEvery {
		return ""
	}
	f.judged = time.Now()
	switch d := damage(ctx, s, lookLimit); {
	case d == nil:
		f.standbyRisks.set(ofDamage)
	case d.InMemory || !f.restartedInVain:
		f.restartedInVain = true // until a login works
		return "it can let no client in: " + d.Why.Error()
	default:
		f.standbyRisks.set(ofDamage, replica.RiskOf(problem.StandbyBroken.New().From(d.Why)))
	}
	return ""
}

// explained drops the advice for a refused login if the server is known to be broken.
func explained(risks []replica.Risk) []replica.Risk {
	if !slices.ContainsFunc(risks, func(r replica.Risk) bool { return r.Code == problem.DatabaseBroken.Code && r.Check == "" }) {
		return risks
	}
	return slices.DeleteFunc(risks, isUnasked)
}

func isUnasked(r replica.Risk) bool { return r.Code == problem.DatabaseUnasked.Code }

// mendStandby restarts a standby that is about to be promoted, if it could let nobody in. The cluster's lasting session
// would not notice that. The caller has the turn.
func (a app) mendStandby(ctx context.Context) error {
	if damage(ctx, a.server(), lookLimit) == nil {
		return nil
	}
	if err := a.startStandby(ctx, 0); err != nil {
		return err
	}
	if d := damage(ctx, a.server(), lookLimit); d != nil {
		return fmt.Errorf("it can let no client in, even after a restart: %w", d.Why)
	}
	return nil
}
