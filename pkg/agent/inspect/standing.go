package inspect

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

// An error that a verification has found ends "All is well" until a later one no longer finds it.

const (
	rpcLookAgain = "verify-again"
	// While errors stand the leader looks more often, so that a repair is seen soon. Errors that nobody repairs must
	// not keep the nodes busy.
	recheckSoon, recheckLater, soonFor = 10 * time.Second, time.Minute, 10 * time.Minute
)

// shownElsewhere are the checks, by the beginning of their numbers, whose faults the status or the checks of readiness
// show within seconds, and those that only a whole verification repeats.
var shownElsewhere = strings.Fields(`V0201 V0203 V0205 V03 V0401 V0402 V0404 V0411 V1201 V1202 V1203 V1205 V1206 V1210
	V20 V2701 V2801 V2803 V30`)

// standing are the errors of the leader's last look. Except for asked, only KeepVerifying uses it.
type standing struct {
	asked  atomic.Bool // somebody's verification may have found other errors
	errors []api.Finding
	since  time.Time
}

func errorsOf(r *api.VerifyReport) []api.Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f api.Finding) bool {
		return f.Severity != api.SeverityError || f.Waived != "" ||
			slices.ContainsFunc(shownElsewhere, func(prefix string) bool { return strings.HasPrefix(f.Check, prefix) })
	})
}

// due reports whether the leader should look again before its regular time.
func (s *standing) due(last, now time.Time) bool {
	pause := recheckSoon
	if now.Sub(s.since) > soonFor {
		pause = recheckLater
	}
	return s.asked.Swap(false) || len(s.errors) > 0 && now.Sub(last) >= pause
}

// take returns the errors that two looks in a row have found. One look may have met a change under way.
func (s *standing) take(r *api.VerifyReport, now time.Time) (list []concern.Concern) {
	found := errorsOf(r)
	for _, f := range found {
		if !slices.ContainsFunc(s.errors, func(old api.Finding) bool { return old.Key() == f.Key() }) {
			s.since = now
			continue
		}
		what := "the verification fails: " + f.Check
		if f.Node != "" {
			what += " on " + f.Node
		}
		list = append(list, concern.Concern{Code: "verification_failed", Class: "cluster", Object: strings.TrimSpace(f.Check + " " + f.Node),
			Quiet: true, What: what, Why: strings.TrimPrefix(f.Object+": "+f.Saw, ": "),
			Advice: "Repair the cause, or waive the finding. To see how", Command: "clmgr verify cluster"})
	}
	s.errors = found
	return list
}

// askForLook has the leader repeat a verification whose result differs from what the status shows.
func (ins *Inspection) askForLook(r *api.VerifyReport) {
	leader := ins.Leader()
	if leader == "" || len(errorsOf(r))+len(ins.View().Concerns.From("", concernSource)) == 0 {
		return
	}
	ins.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, shareLimit)
		defer cancel()
		_, _ = member.Ask[struct{}](ctx, ins.Member, leader, rpcLookAgain, struct{}{}) // the regular look finds it too
	})
}

const concernSource = "verification"
