package readiness

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The checks in this file run programs. A round runs those that are due.
const (
	probeEvery    = 20 * time.Second // whether an application runs here, and whether a fault was repaired
	validateEvery = time.Minute
	// fullSlowRound is the number of resources up to which these intervals hold. With more, they grow.
	fullSlowRound = 10
	slowLimit     = 2 * time.Minute
)

// slow reports whether checking an item takes a program of its own.
func (rd *Readiness) slow(it item) bool {
	if it.App != nil {
		return it.App.Agent != "" && it.Kind != executor.KindSystemd
	}
	return it.VolumeGroup != nil || it.Mirror != nil || rd.needs.AIX && it.FileSystem == nil
}

type slowChecks struct {
	m     *Readiness
	known map[key]slowResult
}

// A slowResult is the newest validation of a resource.
type slowResult struct {
	findings          []Finding
	inputs            string
	validated, probed lease.Instant
	// unclear counts the probes in a row that found the application neither stopped nor running, and why is the first's
	// answer.
	unclear int
	why     string
}

// unclearProbes in a row make a finding, because one may meet an action that is just ending.
const unclearProbes = 2

// all returns the findings, with that of the probes unless a validation has found the cause.
//
// A node whose agent cannot say "stopped" is unfit even if a start would work, because it could never release the group.
// After a failed start there, no other node could have it either.
func (r slowResult) all(it item) []Finding {
	if r.unclear < unclearProbes || slices.ContainsFunc(r.findings, func(f Finding) bool { return f.Kind == NotReady }) {
		return r.findings
	}
	return append(slices.Clip(r.findings), Finding{Kind: NotReady, Resource: it.Resource, Why: r.why, Unclear: true})
}

func (r *slowResult) noteProbe(res executor.Result) {
	if res.Status == executor.Stopped || res.Status == executor.Running {
		r.unclear, r.why = 0, ""
	} else {
		r.unclear, r.why = r.unclear+1, cmp.Or(r.why, logTime.ReplaceAllString(resources.SentenceOf(res), ""))
	}
}

// last returns the item's newest result. If an earlier daemon has called the application not ready, one unclear probe
// is enough, so that a restart leaves no gap in the warning.
func (s *slowChecks) last(view *state.State, it item) slowResult {
	r, known := s.known[keyOf(it.Resource)]
	if !known && it.App != nil && slices.ContainsFunc(view.Concerns.From(s.m.Name(), source), func(c concern.Concern) bool {
		return c.Code == problem.StandbyUnclear.Code && c.Group == it.Group && c.Object == it.Name
	}) {
		r.unclear = unclearProbes - 1
	}
	return r
}

func (s *slowChecks) round(ctx context.Context, c *Checker, view *state.State) []Finding {
	items := slices.DeleteFunc(slices.Clone(c.items), func(it item) bool {
		return !s.m.slow(it) || view.Instance(it.Group, s.m.Name()).Held
	})
	stretch := time.Duration(max(1, len(items)/fullSlowRound))
	known := map[key]slowResult{}
	var found []Finding
	for _, it := range items {
		k := keyOf(it.Resource)
		known[k] = s.check(ctx, c, it, s.last(view, it), stretch)
		found = append(found, known[k].all(it)...)
	}
	s.known = known
	return found
}

// check runs the checks that are due for one item.
func (s *slowChecks) check(ctx context.Context, c *Checker, it item, last slowResult, stretch time.Duration) slowResult {
	m, name := s.m, nameOf(it)+" of "+it.Group
	due := func(at lease.Instant, every time.Duration) bool { return at == 0 || m.Now().Sub(at) >= every*stretch }
	ctx, cancel := m.untilHeld(ctx, it.Group)
	defer cancel()

	soon := m.seenRunning(it.Resource) || last.unclear > 0 && last.unclear < unclearProbes
	if it.App != nil && !it.Routes && (m.mayTakeOver(m.View(), it.Group) || last.unclear > 0) && (soon || due(last.probed, probeEvery)) {
		view, began := m.View(), m.Now()
		res, stuck := bounded(ctx, m, name, slowLimit, func(ctx context.Context) executor.Result {
			if x := c.executors[it.Kind]; x != nil {
				return x.Probe(ctx, it.Resource)
			}
			return executor.Result{Status: executor.Unknown}
		})
		if last.probed = began; stuck == nil {
			m.saw(view, it.Resource, executor.Report{Status: res.Status, Detail: res.Detail}, began)
		}
		if stuck == nil && ctx.Err() == nil && c.executors[it.Kind] != nil {
			last.noteProbe(res)
		}
	}

	every := validateEvery
	if slices.ContainsFunc(last.findings, func(f Finding) bool { return f.Kind == NotReady || f.Kind == Unanswered }) {
		every = probeEvery
	}
	inputs, _ := bounded(ctx, m, name, quickLimit, func(ctx context.Context) string { return c.inputs(ctx, it) })
	inputs += fmt.Sprint(m.ableSince(m.View()))
	if inputs == last.inputs && !due(last.validated, every) {
		return last
	}
	err, stuck := bounded(ctx, m, name, slowLimit, func(ctx context.Context) error { return c.validate(ctx, it.Resource) })
	if ctx.Err() == nil {
		last.findings, last.inputs, last.validated = c.ofError(it, cmp.Or(err, stuck)), inputs, m.Now()
	}
	return last
}

// inputs describes what a validation depends on, as far as that is cheap to see. When it changes, the validation is
// repeated at once.
func (c *Checker) inputs(ctx context.Context, it item) string {
	text := resources.Key(it.Resource)
	if it.App == nil {
		return text
	}
	text += fmt.Sprint(c.fit(ctx, it.Resource))
	for _, name := range slices.Sorted(maps.Keys(it.App.Params)) {
		if path := it.App.Params[name]; filepath.IsAbs(path) && !c.absent.has(path) {
			if info, err := os.Stat(path); err == nil {
				text += fmt.Sprint(name, info.Mode())
			}
		}
	}
	return text
}

// untilHeld returns a context that is cancelled when the group is given to this node. An agent does one thing at a
// time, and a takeover must not wait for a check.
func (rd *Readiness) untilHeld(ctx context.Context, group string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		for ctx.Err() == nil {
			news := rd.News()
			if rd.View().Instance(group, rd.Name()).Held {
				return
			}
			select {
			case <-news:
			case <-ctx.Done():
			}
		}
	}()
	return ctx, cancel
}
