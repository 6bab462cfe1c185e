package inspect

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/readiness"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// An error found by a verification suppresses "All is well" until a later verification no longer finds it.

const (
	rpcLookAgain = "verify-again"
	// While there are errors, the leader checks more often, so that it notices a repair soon. Errors that stay
	// unrepaired must not keep the nodes busy.
	recheckSoon, recheckLater, soonFor = 10 * time.Second, time.Minute, 10 * time.Minute
)

// shownElsewhere lists the prefixes of checks whose faults show within seconds in the status or the readiness checks,
// and of checks that only a full verification repeats.
var shownElsewhere = strings.Fields(`V0201 V0203 V0205 V03 V0401 V0402 V0404 V1201 V1202 V1203 V1205 V1206 V1210
	V20 V2701 V2801 V2803 V30`)

// perhapsShown lists the checks whose faults the readiness checks find only in part: not on the holder, and not in the
// file systems of FILESYSTEM=ALL. So it is looked up whether such a fault is shown.
var perhapsShown = []string{"V0411", "V0412"}

// withoutShown returns the report without the errors that a node's own concern shows already, and without those that
// a start may put right.
func withoutShown(ctx context.Context, r api.VerifyReport, view *state.State) *api.VerifyReport {
	r.Findings = slices.DeleteFunc(slices.Clone(r.Findings), func(f api.Finding) bool {
		if !slices.Contains(perhapsShown, f.Check) || view.Definition == nil {
			return false
		}
		_, name, _ := strings.Cut(f.Object, " ")
		return slices.ContainsFunc(view.Concerns, func(c concern.Raised) bool { return c.Node == f.Node && c.Object == name && !c.Informs() }) ||
			readiness.NewChecker(ctx, view.Definition, f.Node, nil, nil).MayComeLater(f.Object)
	})
	return &r
}

// standing holds the errors from the leader's last check. Except for asked, only KeepVerifying uses it.
type standing struct {
	asked  atomic.Bool // a manual verification may have found different errors
	errors []api.Finding
	since  time.Time
}

func errorsOf(r *api.VerifyReport) []api.Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f api.Finding) bool {
		return f.Severity != api.SeverityError || f.Waived != "" ||
			slices.ContainsFunc(shownElsewhere, func(prefix string) bool { return strings.HasPrefix(f.Check, prefix) })
	})
}

// due reports whether the leader should check again ahead of schedule.
func (s *standing) due(last, now time.Time) bool {
	pause := recheckSoon
	if now.Sub(s.since) > soonFor {
		pause = recheckLater
	}
	return s.asked.Swap(false) || len(s.errors) > 0 && now.Sub(last) >= pause
}

// take returns the errors found by two consecutive checks. A single check may have caught a change in progress.
func (s *standing) take(r *api.VerifyReport, now time.Time) (list []concern.Concern) {
	found := errorsOf(r)
	for _, f := range found {
		if !slices.ContainsFunc(s.errors, func(old api.Finding) bool { return old.Key() == f.Key() }) {
			s.since = now
			continue
		}
		check := f.Check
		if f.Node != "" {
			check += " on " + f.Node
		}
		list = append(list, concern.Of(problem.VerificationFailed.About(strings.TrimSpace(f.Check+" "+f.Node)).With("check", check).
			Because(strings.TrimPrefix(f.Object+": "+f.Saw, ": "))))
	}
	s.errors = found
	return list
}

// askForLook asks the leader to repeat a verification whose result differs from the status.
func (ins *Inspection) askForLook(r *api.VerifyReport) {
	leader := ins.Leader()
	if leader == "" || len(errorsOf(r))+len(ins.View().Concerns.From("", concernSource)) == 0 {
		return
	}
	ins.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, shareLimit)
		defer cancel()
		_, _ = member.Ask[struct{}](ctx, ins.Member, leader, rpcLookAgain, struct{}{}) // the regular check finds it too
	})
}

const concernSource = "verification"
