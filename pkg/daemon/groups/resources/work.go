package resources

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/probeport"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// A Worker starts, stops and probes resources of this node. Its methods block until the work is done.
type Worker struct {
	*member.Member
	// Proofs knows which scripts of monitors have passed.
	Proofs *monitor.Proofs

	needs     Needs
	started   sync.Map // the names of the groups that this daemon has begun to start
	mounted   sync.Map // for each group, when this daemon's last start from nothing ended, by the clock of the files
	full      shortages
	slow      slowStarts
	retainers retainers
	// firstStops has, for each failed application, the executor.Ticks of the first stop since its start.
	firstStops sync.Map
	// seeking has, for each application, the turn to adopt or end its other instances.
	seeking sync.Map
}

// Needs lists a Worker's dependencies on the rest of the daemon.
type Needs struct {
	Executors  executor.Registry
	Runner     *executor.Runner
	Tombstones *executor.Tombstones
	Metrics    *metrics.Metrics
	Ports      *probeport.Keeper

	// A break-glass start runs without a daemon, and leaves the rest nil.

	Scripts     *events.Scripts
	Volume      Volume
	Connections Connections
	Replicas    Replicas
	Disks       Disks
	Routes      Routes
}

// Volume shows what other nodes have written on the repository volume.
type Volume interface {
	// HeldByGlass says which node holds the group by a break-glass start, or returns "". It gives up when done closes.
	HeldByGlass(done <-chan struct{}, group string) string
}

// Connections is notified when service addresses come and go. Its methods return promptly.
type Connections interface {
	Acquired(label string)
	Releasing(ctx context.Context, label string)
}

// heldElsewhere says why a group must not start although the log wants it here, or returns "".
func (wk *Worker) heldElsewhere(ctx context.Context, group string) string {
	if wk.needs.Volume == nil {
		return ""
	}
	return wk.needs.Volume.HeldByGlass(ctx.Done(), group)
}

// commandsBlocked returns an error while an event command of an earlier daemon may still be running.
func (wk *Worker) commandsBlocked(group string) error {
	if wk.needs.Scripts == nil {
		return nil
	}
	return wk.needs.Runner.Blocked(events.Scope(group))
}

// tracksConnections reports whether Connections must be told when the resource comes or goes.
func (wk *Worker) tracksConnections(r executor.Resource) bool {
	return r.Kind == executor.KindServiceIP && wk.needs.Connections != nil
}

// New returns a Worker, which also answers other nodes' queries about volume groups.
func New(own *member.Member, needs Needs) *Worker {
	m := &Worker{Member: own, needs: needs, full: shortages{measure: usageOf}}
	if needs.Runner != nil {
		m.Proofs = monitor.NewProofs(filepath.Join(needs.Runner.Dir(), "monitors"))
		m.Proofs.Sourced, m.Proofs.Broken = shellscript.Sourced, shellscript.HasSyntaxError
	}
	m.retainers.lastStart.Store(executor.Ticks())
	member.Serve(own, rpcRetainers, m.serveRetainers)
	member.Serve(own, methodHolds, m.serveHolds)
	member.Serve(own, methodTryMonitor, m.serveTryMonitor)
	return m
}

// Commands runs the administrator's commands around an event that is work on a group.
type Commands interface {
	// Around runs work between the commands of the event. After a failure it runs the recovery command and retries:
	// everything if again is true, otherwise only the part before work.
	Around(ctx context.Context, event, resource string, again bool, work func() error) error
}

func (t *Target) around(ctx context.Context, event, resource string, again bool, work func() error) error {
	if t.Events == nil {
		return work()
	}
	return t.Events.Around(ctx, event, resource, again, work)
}

const (
	stepTimeout  = 30 * time.Second // for a resource without its own timeout
	ProbeLimit   = 10 * time.Second
	checkTimeout = 30 * time.Minute // a file system's check may take long; config_too_long is raised meanwhile
	// A volume group with many disks, some of which do not answer, takes minutes to vary on; config_too_long is raised meanwhile.
	unmountTimeout = 5 * time.Minute // for all file systems of a volume group; each also has its own timeout
	varyonTimeout  = 15 * time.Minute
	stepSlack      = 15 * time.Second // added to a resource's own timeout, for killing and probing
)

// Job is a piece of work on a group.
type Job string

const (
	JobProbe Job = "probe"
	JobStart Job = "start"
	JobStop  Job = "stop"
	// JobChange brings a group that runs here into line with a new definition, or with its required state.
	JobChange Job = "change"
)

// Done is the result of a job.
type Done struct {
	Group      string
	Generation uint64
	Job        Job
	Outcome    state.Outcome   // for start and stop
	Status     executor.Status // of the group as a whole, as seen last
	Sentence   string
	Cause      string // for a failed start: the first error, regardless of the clean-up
	Down       bool   // for a failed stop: it has already ended the service
	resources  map[string]executor.Result
	Took       time.Duration
	cancelled  bool
	Definition *cluster.Definition // the definition that the job used
}

// Target is a job's copy of a group. It holds values, so that a change of the definition does not affect a job in
// progress.
type Target struct {
	Group      string
	Generation uint64
	Resources  []executor.Resource
	Leftovers  []executor.Resource // removed from the group but possibly still here; released with it, never started
	sequential bool                // file systems are mounted one after another
	order      [][]cluster.Step    // the group's own order; nil means by kind
	sought     bool                // the start has already dealt with other instances of its applications
	Definition *cluster.Definition
	Proof      string   // proof that the last holder is gone without releasing; empty if none
	Events     Commands // may be nil
	Ran        bool     // it was online here, but unmanaged or without a daemon
	Cleanup    bool     // stopped because its start failed; event commands do not see a release
}

// Target returns a group as the definition describes it, for one generation.
func (wk *Worker) Target(d *cluster.Definition, group string, generation uint64) (Target, error) {
	t := Target{Group: group, Generation: generation, Definition: d}
	if d == nil { // another node may ask before this one has read its log
		return t, fmt.Errorf("node %s does not know the definition yet", wk.Name())
	}
	g := d.Group(group)
	if g == nil {
		return t, fmt.Errorf("group %s is not defined", group)
	}
	var err error
	t.Resources, err = Of(d, g, wk.Name())
	for i := range t.Resources {
		t.Resources[i] = wk.WithFailed(t.Resources[i])
	}
	t.sequential = g.RecoveryMethod == cluster.RecoverSequentially
	if g.Ordered() {
		t.order = ownOrder(d, *g)
	}
	return t, err
}

// StartGroup acquires the resources in order, stage by stage, and adopts those that are already running. If one fails,
// it stops everything that may have started. Once a failed acquisition is reported the group may start elsewhere, so it
// is reported only after everything was seen stopped and the tombstone is written.
func (wk *Worker) StartGroup(ctx context.Context, t Target) Done {
	began := wk.Now()
	wk.started.Store(t.Group, true)
	ctx = executor.WithGeneration(ctx, t.Generation)
	if t.Proof != "" {
		ctx = executor.WithProof(ctx, t.Proof)
	}
	if why := wk.heldElsewhere(ctx, t.Group); why != "" {
		return wk.undoStart(ctx, t, began, why)
	}
	acquire := func() error {
		if t.Ran {
			if err := wk.releaseAboveBare(ctx, t); err != nil {
				return err
			}
		}
		if err := wk.settleStrays(ctx, t); err != nil {
			return err
		}
		t := t
		t.sought = true
		return wk.AcquireStages(ctx, t)
	}
	if err := t.around(ctx, "rg_move_acquire", "", false, acquire); err != nil {
		why := err.Error()
		if ctx.Err() == nil {
			why = wk.nameFull(t, why)
		}
		return wk.undoStart(ctx, t, began, why)
	}
	if !t.Ran {
		wk.mounted.Store(t.Group, time.Now())
	}
	_ = wk.OpenProbePort(ctx, t) // Routes tries again, and reports a failure
	return Done{Group: t.Group, Generation: t.Generation, Job: JobStart, Outcome: state.OutcomeOnline, Status: executor.Running,
		Sentence: fmt.Sprintf("group %s is online on node %s", t.Group, wk.Name()), Took: wk.Now().Sub(began)}
}

// AcquireStages acquires the resources, until one fails.
func (wk *Worker) AcquireStages(ctx context.Context, t Target) error {
	for _, stage := range t.Stages() {
		results := SideBySide(stage, func(r executor.Resource) executor.Result {
			return wk.asEvent(ctx, t, r, JobStart, executor.Running, func() executor.Result { return wk.StartResource(ctx, t, r) })
		})
		at := slices.IndexFunc(results, func(res executor.Result) bool { return res.Err != nil || res.Status != executor.Running })
		if at >= 0 {
			return fmt.Errorf("%s %s could not be acquired: %s", stage[at].Kind, stage[at].Name, SentenceOf(results[at]))
		}
	}
	return nil
}

// undoStart cleans up after a failed start, and reports why it failed. The clean-up must happen even if the start was
// cancelled.
func (wk *Worker) undoStart(ctx context.Context, t Target, began lease.Instant, why string) Done {
	t.Cleanup = true
	d := wk.StopGroup(context.WithoutCancel(ctx), t)
	d.Job, d.cancelled = JobStart, ctx.Err() != nil
	d.Took, d.Cause = wk.Now().Sub(began), why
	if d.Outcome == state.OutcomeReleased {
		d.Outcome, d.Sentence = state.OutcomeAcquireFailed, why
	} else {
		d.Sentence = AndThen(why, d.Sentence)
	}
	return d
}

// AndThen joins the original failure and its consequence into one message.
func AndThen(first, second string) string {
	if first == "" {
		return second
	}
	return first + "; and then " + second
}

// StartResource starts one resource. For an application, it then asks the startup monitors whether it has come up.
func (wk *Worker) StartResource(ctx context.Context, t Target, r executor.Resource) executor.Result {
	if !t.sought {
		wk.adopt(ctx, t.Definition, r, executor.Alike)
	}
	if r.App == nil || len(r.App.Monitors) == 0 || t.Definition == nil {
		return wk.Step(ctx, r, JobStart)
	}
	c := wk.MonitorConfig(t.Definition, r, t.Generation, false)
	if err := wk.Blocked(r); err != nil {
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	res := wk.Step(ctx, r, JobStart)
	if res.Err != nil {
		return res
	}
	if err := monitor.AwaitStartup(ctx, c); err != nil {
		return executor.Result{Status: executor.Degraded, Err: err}
	}
	return res
}

// IsTimeout reports whether a command was killed because it timed out.
func IsTimeout(err error) bool { return errors.Is(err, executor.ErrTimeout) }

// StopGroup releases the resources in reverse order, and reports released only when it has seen all of them stopped and the
// tombstone is on disk: a release is a promise (attack A7).
func (wk *Worker) StopGroup(ctx context.Context, t Target) Done {
	began := wk.Now()
	ctx = executor.WithGeneration(ctx, t.Generation)
	d := Done{Group: t.Group, Generation: t.Generation, Job: JobStop}
	d.Status = executor.Unknown
	release := func() error {
		ctx, cancel := wk.untilHopeless(ctx, t.Group)
		defer cancel()
		_ = wk.CloseProbePort(ctx, t.Group) // Routes tries again, and reports a failure
		err := wk.ReleaseStages(ctx, t, &d)
		for range triesAfterStalls {
			if err == nil || !wk.stallHasPassed(ctx, t.Group) {
				break
			}
			err = wk.ReleaseStages(ctx, t, &d)
		}
		if why := context.Cause(ctx); err != nil && why != nil {
			return fmt.Errorf("%w, so %w", why, err)
		}
		return err
	}
	var why error
	if t.Cleanup {
		why = release()
	} else {
		why = t.around(ctx, "rg_move_release", "", false, release)
	}
	if why == nil {
		why = wk.needs.Scripts.Ended(t.Group) // a command that still runs could be doing anything
	}
	if why != nil {
		d.Outcome, d.Sentence, d.Took = state.OutcomeReleaseFailed, why.Error(), wk.Now().Sub(began)
		return d
	}
	if p := wk.ProbeGroup(ctx, t); p.Status != executor.Stopped {
		p.Job, p.Outcome, p.Down = JobStop, state.OutcomeReleaseFailed, d.Down && p.Status != executor.Running
		p.Sentence = "after the release: " + p.Sentence
		return p
	}
	d.Took = wk.Now().Sub(began)
	if err := wk.needs.Tombstones.Write(t.Group, t.Generation); err != nil {
		d.Outcome, d.Status = state.OutcomeReleaseFailed, executor.Stopped
		d.Sentence = fmt.Sprintf("group %s is stopped, but this node cannot store that it must not start the group again: %v", t.Group, err)
		return d
	}
	d.Outcome, d.Status = state.OutcomeReleased, executor.Stopped
	d.Sentence = fmt.Sprintf("group %s is released on node %s", t.Group, wk.Name())
	return d
}

// everything returns all resources that a release must stop, in the order of acquisition.
func (t *Target) everything() []executor.Resource {
	if len(t.Leftovers) == 0 {
		return t.Resources
	}
	return InOrder(t.Definition, t.Group, slices.Concat(t.Resources, t.Leftovers))
}

// ReleaseStages releases the resources until one fails, and notes in d how far it came. A resource that is
// seen stopped counts as released despite any errors, because a stop script that finds nothing to stop often fails.
func (wk *Worker) ReleaseStages(ctx context.Context, t Target, d *Done) error {
	for _, stage := range slices.Backward(t.releaseOrder()) {
		results := SideBySide(stage, func(r executor.Resource) executor.Result {
			return wk.asEvent(ctx, t, r, JobStop, executor.Stopped, func() executor.Result { return wk.Step(ctx, r, JobStop) })
		})
		for k, r := range stage {
			d.Down = d.Down || (r.App != nil || r.IP != nil) && results[k].Status == executor.Stopped
		}
		at := slices.IndexFunc(results, func(res executor.Result) bool { return res.Status != executor.Stopped })
		if at >= 0 { // never stop a resource that a running one depends on
			d.Status = results[at].Status
			return fmt.Errorf("%s %s could not be released: %s", stage[at].Kind, stage[at].Name, SentenceOf(results[at]))
		}
	}
	return nil
}

// ProbeGroup probes each resource. The group is stopped only if all are seen stopped, including its leftovers, and
// running only if all run. Unknown overrides everything else.
func (wk *Worker) ProbeGroup(ctx context.Context, t Target) Done {
	d := Done{Group: t.Group, Generation: t.Generation, Job: JobProbe, resources: map[string]executor.Result{}}
	var running, stopped, other, unknown, lost int
	var here []string
	if err := wk.commandsBlocked(t.Group); err != nil {
		unknown++
		d.Sentence = "an event command that an earlier daemon started is still running: " + err.Error()
	}
	all := slices.Concat(t.Resources, t.Leftovers)
	results := SideBySide(all, func(r executor.Resource) executor.Result { return wk.Step(ctx, r, JobProbe) })
	for i, r := range all[len(t.Resources):] {
		switch res := results[len(t.Resources)+i]; res.Status {
		case executor.Stopped:
		case executor.Running, executor.Degraded:
			lost++
			d.Sentence = fmt.Sprintf("%s %s no longer belongs to the group, but is still here", r.Kind, r.Name)
		default:
			unknown++
			d.Sentence = fmt.Sprintf("%s %s no longer belongs to the group, and its state is unknown: %s", r.Kind, r.Name, SentenceOf(res))
		}
	}
	for i, r := range t.Resources {
		res := results[i]
		d.resources[string(r.Kind)+" "+r.Name] = res
		switch res.Status {
		case executor.Running:
			running++
			here = append(here, string(r.Kind)+" "+r.Name)
		case executor.Stopped:
			stopped++
		case executor.Degraded:
			other++
			d.Sentence = fmt.Sprintf("%s %s is degraded: %s", r.Kind, r.Name, SentenceOf(res))
		default:
			unknown++
			d.Sentence = fmt.Sprintf("the state of %s %s is unknown: %s", r.Kind, r.Name, SentenceOf(res))
		}
	}
	switch {
	case unknown > 0:
		d.Status = executor.Unknown
	case stopped == len(t.Resources) && lost == 0:
		d.Status = executor.Stopped
	case running == len(t.Resources) && running > 0:
		d.Status = executor.Running
	default:
		d.Status = executor.Degraded
		if d.Sentence == "" {
			d.Sentence = fmt.Sprintf("%d of %d resources run (%s)", running, len(t.Resources), strings.Join(here, ", "))
		}
	}
	return d
}

// Step runs one action on one resource, with a timeout.
func (wk *Worker) Step(ctx context.Context, r executor.Resource, j Job) executor.Result {
	e := wk.needs.Executors[r.Kind]
	if e == nil {
		return executor.Result{Status: executor.Unknown, Err: fmt.Errorf("this system cannot manage %s", r.Kind)}
	}
	if err := wk.Blocked(r); err != nil {
		return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
	}
	wk.adoptReturned(ctx, r)
	tried := wk.forAttempt(r, j)
	ctx, cancel := iostall.WithTimeout(ctx, wk.limitOf(ctx, tried, j))
	defer cancel()
	if j == JobStart {
		ctx = executor.WithExpected(ctx, wk.expected(r))
	} else {
		ctx = executor.WithTenure(ctx, wk.tenure(r))
	}
	do := func(op func(context.Context, executor.Resource) executor.Result) executor.Result {
		return wk.act(ctx, r, j, func(ctx context.Context) executor.Result { return op(ctx, tried) })
	}
	began := wk.Now()
	var res executor.Result
	switch j {
	case JobProbe:
		return do(e.Probe)
	case JobStart:
		res = do(e.Start)
		if _, routed := executor.RouterOf(r); routed && res.Status == executor.Running && wk.needs.Routes != nil {
			wk.needs.Routes.Arrived(r)
		} else if res.Status == executor.Running && wk.tracksConnections(r) {
			wk.needs.Connections.Acquired(r.Name)
		}
		res.Err = wk.attempted(ctx, r, tried, wk.Now().Sub(began), res.Err)
		if _, ok := wk.seekerOf(r); ok {
			wk.Go(func(context.Context) { wk.remember(r) }) // no takeover waits for that
		}
	default:
		if err := wk.withdraw(r); err != nil {
			return executor.Result{Status: executor.Unknown, Detail: err.Error(), Err: err}
		}
		if wk.tracksConnections(r) {
			wk.needs.Connections.Releasing(ctx, r.Name)
		}
		if failed, _ := ctx.Value(failedKey{}).([]string); slices.Contains(failed, r.Name) {
			ctx = executor.WithHaste(ctx)
		}
		res = wk.withDoubles(ctx, r, func() executor.Result { return do(e.Stop) })
	}
	took := wk.Now().Sub(began)
	wk.needs.Metrics.ExecutorRun(string(r.Kind))
	wk.needs.Metrics.ExecutorTook(string(r.Kind), string(j), took)
	if res.Err != nil {
		wk.needs.Metrics.ExecutorFailed(string(r.Kind))
		wk.Log().Warn(string(j)+" failed", "kind", r.Kind, "resource", r.Name, "group", r.Group, "took", took, "status", res.Status, "error", res.Err)
	} else {
		wk.Log().Info(string(j), "kind", r.Kind, "resource", r.Name, "group", r.Group, "took", took, "detail", res.Detail)
	}
	return res
}

// limitOf returns a step's timeout: the executor's if it has one, otherwise the definition's.
func (wk *Worker) limitOf(ctx context.Context, r executor.Resource, j Job) time.Duration {
	x, ok := wk.needs.Executors[r.Kind].(executor.Timed)
	if !ok {
		return limitOf(r, j)
	}
	ctx, cancel := iostall.WithTimeout(ctx, stepTimeout)
	defer cancel()
	op := map[Job]string{JobProbe: executor.OpProbe, JobStart: executor.OpStart}[j]
	if op == "" {
		op = executor.OpStop
	}
	if d := x.Limit(ctx, r, op); d > 0 {
		return max(d+stepSlack, limitOf(r, j))
	}
	return limitOf(r, j)
}

func limitOf(r executor.Resource, j Job) time.Duration {
	if j == JobProbe {
		return ProbeLimit
	}
	d := stepTimeout
	switch {
	case r.App != nil && j == JobStart && r.App.StartTimeout > 0:
		d = r.App.StartTimeout
	case r.App != nil && j == JobStop && r.App.StopTimeout > 0:
		d = r.App.StopTimeout
	case r.App != nil:
		d = time.Minute
	case r.VolumeGroup != nil && j == JobStart:
		d = varyonTimeout
	case (r.FileSystem != nil || r.All != nil) && j == JobStart:
		d = checkTimeout
	case r.All != nil:
		d = unmountTimeout
	case r.FileSystem != nil && r.FileSystem.StopTimeout > d:
		d = r.FileSystem.StopTimeout
	}
	return d + stepSlack
}

// SentenceOf describes the result of a step.
func SentenceOf(r executor.Result) string {
	switch {
	case r.Err != nil && r.Detail != "" && !errors.Is(r.Err, context.Canceled):
		return r.Err.Error()
	case r.Err != nil:
		return r.Err.Error()
	case r.Detail != "":
		return r.Detail
	}
	return string(r.Status)
}
