package script

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

var (
	_ executor.RestartWatcher = (*Applications)(nil)
	_ executor.HandWatcher    = (*Applications)(nil)
	_ executor.Evictor        = (*Applications)(nil)
	_ executor.Bequeather     = (*Applications)(nil)
)

const (
	// nextCommand is how long a person gets between the end of the stop script and the start script.
	nextCommand = 5 * time.Second
	handPause   = 250 * time.Millisecond
	// twinLead is how much older than our own start a second instance may be, in Ticks. A process that ran beside the
	// application long before is something else.
	twinLead = 60 * 100
	// handOver is how long after the end of a start script a supervisor may start the server, in Ticks.
	handOver = 3 * 100
)

// alive reports whether the application has live processes or, failing that, has been restarted by hand.
func (x *Applications) alive(r executor.Resource, rec executor.AppRecord, alive bool) bool {
	if rec.State != executor.AppStarted || len(rec.Programs) == 0 {
		return alive
	}
	s := executor.ScopeOf(r)
	if !alive {
		pids := x.run.Reclaim(s, x.distinct(r, rec.Programs), x.Likenesses(r), rec.Began)
		if len(pids) == 0 {
			return false
		}
		x.reclaimed.Store(s, time.Now())
		x.record(r, false, fmt.Sprintf("application %s was started again outside the cluster, which adopts the processes %v", r.Name, pids))
	}
	x.run.KeepVigil(s, rec.Programs)
	return true
}

func (x *Applications) record(r executor.Resource, killed bool, sentence string) {
	x.log.Info("processes that the cluster has not started", "application", r.Name, "group", r.Group, "detail", sentence)
	x.tell(r, killed, sentence)
}

// end kills the application's processes as Runner.EndScope does, and names those that the cluster has not started.
func (x *Applications) end(ctx context.Context, r executor.Resource, signal syscall.Signal, grace time.Duration) error {
	s := executor.ScopeOf(r)
	if _, adopted := x.reclaimed.Load(s); adopted {
		if pids, _ := x.run.Processes(s); len(pids) > 0 {
			x.record(r, true, fmt.Sprintf("the cluster kills the adopted processes %v of application %s, which still run after its stop script", pids, r.Name))
		}
	}
	return x.run.EndScope(ctx, s, signal, grace)
}

// distinct leaves out the programs of other applications that have lost their processes too, because a process that
// runs one of them could belong to either.
func (x *Applications) distinct(r executor.Resource, programs []string) []string {
	programs = slices.Clone(programs)
	for other, rec := range x.records.Others(r) {
		shared := func(p string) bool { return slices.Contains(rec.Programs, p) }
		if !slices.ContainsFunc(programs, shared) {
			continue
		}
		if alive, _ := x.run.Alive(other); !alive {
			programs = slices.DeleteFunc(programs, shared)
		}
	}
	return programs
}

// lives is alive with fresh facts.
func (x *Applications) lives(r executor.Resource) bool {
	rec, alive, err := x.facts(r)
	return err == nil && x.alive(r, rec, alive)
}

// AwaitRequestedStart waits while somebody runs the application's stop or start script, and returns when the
// application was last started by hand.
func (x *Applications) AwaitRequestedStart(ctx context.Context, r executor.Resource) time.Time {
	a, s := r.App, executor.ScopeOf(r)
	if a.Detached { // our own scripts would look like a person's
		return time.Time{}
	}
	var started, stopped time.Time
	for {
		switch {
		case x.run.RunByHand(s, a.StartScript, a.StartArgs, timeoutOr(a.StartTimeout)):
			started = time.Now()
		case x.run.RunByHand(s, a.StopScript, a.StopArgs, timeoutOr(a.StopTimeout)):
			started, stopped = time.Time{}, time.Now()
		case !started.IsZero():
			if rec, _ := x.records.Load(r); rec.Processes && !x.MayBeStarting(r, timeoutOr(a.StartTimeout)) {
				return time.Time{} // that start has failed
			}
			return started
		default:
			var since time.Time
			if x.lives(r) {
				at, _ := x.reclaimed.Load(s)
				since, _ = at.(time.Time)
			}
			if since.After(stopped) || time.Since(stopped) > nextCommand {
				return since
			}
		}
		if sleep.For(ctx, handPause) != nil {
			return time.Time{}
		}
	}
}

// MayBeStarting is false only if the application consists of processes, and no process could be one of them.
func (x *Applications) MayBeStarting(r executor.Resource, within time.Duration) bool {
	rec, alive, err := x.facts(r)
	return err != nil || !rec.Processes || x.alive(r, rec, alive) || x.run.Newcomer(executor.ScopeOf(r), rec.Programs, executor.TicksAgo(within))
}

// Twins lists the processes of a second instance.
func (x *Applications) Twins(r executor.Resource) []int {
	rec, err := x.records.Load(r)
	if err != nil || rec.State != executor.AppStarted {
		return nil
	}
	return x.run.Twins(executor.ScopeOf(r), x.distinct(r, rec.Programs), rec.Began-min(rec.Began, twinLead))
}

// Programs returns the fingerprints of the processes that the start left.
func (x *Applications) Programs(r executor.Resource) []string {
	rec, _ := x.records.Load(r)
	return rec.Programs
}

// Presumed returns the fingerprints of the start's heirs.
func (x *Applications) Presumed(r executor.Resource) (programs []string) {
	rec, _ := x.records.Load(r)
	for _, h := range rec.Heirs {
		programs = append(programs, h.Program)
	}
	slices.Sort(programs)
	return slices.Compact(programs)
}

// Heirless is false for an application that this node has found running, because nobody saw its start.
func (x *Applications) Heirless(r executor.Resource, programs []string) (bool, []int) {
	rec, err := x.records.Load(r)
	if err != nil || rec.State != executor.AppStarted || rec.Ended == 0 {
		return false, nil
	}
	return x.run.Heirless(executor.ScopeOf(r), programs, rec.Began, rec.Ended)
}

// Evict implements executor.Evictor. It ends nothing that an operator has handed over.
func (x *Applications) Evict(ctx context.Context, r executor.Resource, programs []string, bare func() []string) error {
	if len(programs) == 0 || r.App.Detached || executor.HandedOverNow(ctx, r) {
		return nil
	}
	return x.run.Evict(ctx, executor.ScopeOf(r), programs, bare, executor.EvictionReport{
		Ends: func(pids []int, dir string) {
			x.record(r, true, fmt.Sprintf("the cluster ends the processes %v, which run application %s on node %s without its disks; "+
				"what they have written stays in the node's own directory %s, hidden by the mount", pids, r.Name, x.run.Node(), dir))
		},
		Unknown: func(pids []int, dir string, cause error) {
			x.record(r, true, fmt.Sprintf("the processes %v on node %s may run application %s without its disks; end them if "+
				"they do (procfiles -n %d shows their files). They run on, because it is unknown whether they use %s: %v",
				pids, x.run.Node(), r.Name, pids[0], dir, cause))
		},
	})
}
