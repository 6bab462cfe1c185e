package status

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// addRiskySettings names the settings that can lose data, unless a waiver accepts them. It waits for the end of a rolling
// upgrade, because a warning would hold that up, and the last release refuses the remedy.
func addRiskySettings(s *api.Status, view *state.State, onAIX bool, now time.Time) {
	risks := view.Definition.Risks(onAIX)
	if len(risks) == 0 || !view.Upgraded() {
		return
	}
	for _, r := range risks {
		if !r.Waived(view.Definition, now) && (r.Check != problem.CheckSiteCopy || !warnsOfCopies(s.Site(r.Cause.Object))) {
			s.Cluster.Findings = append(s.Cluster.Findings, health.ProblemOf(r.Cause))
		}
	}
}

// warnsOfCopies reports whether the site's own answer says already that it has all current copies.
func warnsOfCopies(site *api.Site) bool {
	if site == nil || site.Loss == nil {
		return false
	}
	a := site.Loss.Answer(api.CopyLeft)
	return a != nil && a.Severity == api.SeverityWarning
}
