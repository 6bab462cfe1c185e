package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// loginEvery is the pause between the new logins of a standby's node.
const loginEvery = 10 * time.Second

// inspect asks the running standby for its positions, and notes what would go wrong in a takeover.
func (f *follower) inspect(ctx context.Context, v replica.View, s pgserver.Server) (pgserver.Reception, error) {
	prompt, cancel := context.WithTimeoutCause(ctx, 2*blindLimit, fmt.Errorf("the query %w", executor.ErrTimeout))
	defer cancel()
	now, err := s.Reception(prompt)
	if err != nil {
		if time.Since(f.answered) >= blindLimit && ctx.Err() == nil {
			f.standbyRisks.set(ofReplay, blocking(loginRisk(err, pgserver.Standby))...)
			f.standbyRisks.set(ofLogin)
		}
		return now, err
	}
	if f.answered = time.Now(); f.lag.exceeded(now, f.answered) && (v.Copies.IsCurrent(v.Self) || now.Paused) {
		f.standbyRisks.set(ofReplay, lagRisk(now))
	} else {
		f.standbyRisks.set(ofReplay)
	}
	if !v.Online { // no holder would take its finding back
		f.standbyRisks.set(ofHolder)
	}
	// A copy that has diverged gets a receiver too, and must keep the evidence of its time as the primary.
	follows := now.Receiver != 0 && now.Receiver == f.inspected.Receiver && now.Replayed > f.inspected.Replayed
	if f.inspected = now; follows && v.Online && f.sameLineage(v, s) {
		f.standbyRisks.set(ofEvidence, evidenceRisk(s.SetTail(ctx, f.tailOf(v, now)))...)
		f.noteOwn(ctx)
	}
	if time.Since(f.surveyed) >= surveyEvery {
		f.surveyed = time.Now()
		if profile, err := s.Profile(ctx); err == nil {
			f.profile.Store(&profile)
			found := blocking(append(configurationRisk(profile), addressRisk(s.Layout, false)...)...)
			f.standbyRisks.set(ofSurvey, append(found, nextAddressRisk(ctx, s.Layout, profile)...)...)
		}
	}
	if time.Since(f.loggedIn) >= loginEvery {
		f.loggedIn = time.Now()
		f.standbyRisks.set(ofLogin, f.tryLogins(ctx, s, v.Online, now.Receiver != 0)...)
	}
	return now, nil
}

// tryLogins opens the connections anew that would otherwise hide a changed password or rule until they break.
func (f *follower) tryLogins(ctx context.Context, s pgserver.Server, online, follows bool) (risks []replica.Risk) {
	if err := s.Login(ctx); err != nil {
		risks = append(risks, loginRisk(err, pgserver.Standby))
	} else {
		f.restartedInVain = false
	}
	if !online {
		return risks
	}
	return append(risks, reachRisks(ctx, s, follows)...)
}

// tailOf returns a following standby's evidence. One that nobody waits for may be ahead of the next primary, with commits
// that were never confirmed.
func (f *follower) tailOf(v replica.View, now pgserver.Reception) pgserver.Tail {
	if f.synchronous() && v.Copies.IsCurrent(v.Self) {
		return pgserver.Tail{}
	}
	return pgserver.Tail{After: pgserver.Point{Timeline: now.Timeline, At: f.promiseOf(v.Holder).At}}
}

// forgetServer drops the findings about a server that no longer runs.
func (f *follower) forgetServer() {
	f.standbyRisks.set(ofDamage)
	f.lag, f.answered, f.loggedIn = lag{}, time.Now(), time.Now()
	f.profile.Store(nil)
	for _, by := range []finder{ofSurvey, ofLogin, ofReplay, ofHolder, ofFiles} {
		f.standbyRisks.set(by)
	}
}

func blocking(risks ...replica.Risk) []replica.Risk {
	for i := range risks {
		risks[i].Blocks = true
	}
	return risks
}
