package groups

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/events/eventstest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/arming"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// unlicensed is an application that does not start, and whose stop script complains that there is nothing to stop.
type unlicensed struct {
	executor.Executor
	status   executor.Status // the status after the stop
	handover []string
}

func (h *unlicensed) Probe(ctx context.Context, _ executor.Resource) executor.Result {
	if executor.HandedOver(ctx) {
		h.handover = append(h.handover, "probe")
	}
	return executor.Result{Status: h.status}
}

func (h *unlicensed) Start(context.Context, executor.Resource) executor.Result {
	return executor.Result{Status: executor.Unknown, Err: errors.New("no licence")}
}

func (h *unlicensed) Stop(context.Context, executor.Resource) executor.Result {
	return executor.Result{Status: h.status, Err: errors.New("no such process")}
}

// node is one node's groups and their dependencies. Everything is real except the executor and the administrator's
// commands.
type node struct {
	*Groups
	tombstones *executor.Tombstones
	commands   *eventstest.Commands
	leaseOver  atomic.Bool
}

func newNode(t *testing.T, view *state.State, app executor.Executor) *node {
	t.Helper()
	n := &node{commands: eventstest.New()}
	c := membertest.New(t, "n1")
	c.Show(view)
	own := c.Member("n1")
	var err error
	if n.tombstones, err = executor.OpenTombstones(filepath.Join(t.TempDir(), "tombstones")); err != nil {
		t.Fatal(err)
	}
	runner, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), BootID: "b1", CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	history, err := events.New(own, events.Needs{Cluster: "c1", Boot: "b1", StateDir: t.TempDir(), LogDir: t.TempDir(),
		Run: n.commands.Play, Unfinished: n.commands.Unfinished, Ran: func(bool) {}})
	if err != nil {
		t.Fatal(err)
	}
	registry, met := executor.Registry{executor.KindApplication: app}, metrics.New("test")
	worker := resources.New(own, resources.Needs{Executors: registry, Runner: runner, Tombstones: n.tombstones,
		Metrics: met, Scripts: history})
	n.Groups = New(own, Needs{Worker: worker, Scripts: history, Executors: registry, Metrics: met,
		Starts:     OpenStarts(filepath.Join(t.TempDir(), "started.json"), "b1", own.Log()),
		Tombstones: n.tombstones, TellSystem: func(string) {}, Watchdog: fakeWatchdog{&n.leaseOver}})
	return n
}

func oneGroup(events ...cluster.EventCommands) *state.State {
	view := state.New()
	view.Definition = &cluster.Definition{Name: "c1", Nodes: []cluster.Node{{Name: "n1"}}, Events: events,
		ResourceGroups:         []cluster.ResourceGroup{{Name: "rg", Nodes: []string{"n1"}, Applications: []string{"app"}}},
		ApplicationControllers: []cluster.ApplicationController{{Name: "app", StartScript: "/x", StopScript: "/y"}}}
	view.Groups = map[string]*state.Group{"rg": {Name: "rg"}}
	return view
}

// A start fails, and so does the stop script of the clean-up. If everything is seen stopped, the next node may try;
// otherwise the original cause is still reported first.
func TestFailedStartReportsFirstCause(t *testing.T) {
	for _, c := range []struct {
		seen executor.Status
		want state.Outcome
	}{{executor.Stopped, state.OutcomeAcquireFailed}, {executor.Running, state.OutcomeReleaseFailed}} {
		view := oneGroup()
		m := newNode(t, view, &unlicensed{status: c.seen})
		target, err := m.needs.Worker.Target(view.Definition, "rg", 7)
		if err != nil {
			t.Fatal(err)
		}
		target.Events = m.needs.Scripts.Group(t.Context(), view.Definition, "rg")
		d := m.needs.Worker.StartGroup(t.Context(), target)
		if d.Outcome != c.want || !strings.HasSuffix(d.Cause, "no licence") || !strings.HasPrefix(d.Sentence, d.Cause) {
			t.Errorf("%s: %s, %q, %q", c.seen, d.Outcome, d.Cause, d.Sentence)
		}
		m.Get("rg").Job = resources.JobStart
		m.finishWork(Finished{Done: d})
		if g := m.Get("rg").Known; g.StartWhy != d.Cause {
			t.Errorf("%s: %q", c.seen, g.StartWhy)
		}
		if c.seen == executor.Stopped {
			continue
		}
		stop := m.needs.Worker.StopGroup(t.Context(), target) // the node tries once more before it reports
		m.finishWork(Finished{Done: stop})
		if why := m.Get("rg").Known.StopWhy; !strings.HasPrefix(why, d.Cause+"; and then ") || strings.Count(why, "and then") != 1 {
			t.Errorf("it is told: %q", why)
		}
	}
}

// When an operator hands a group back, everything that runs belongs to the group, whoever started it.
func TestHandedBackApplicationsBelongToGroup(t *testing.T) {
	synctest.Test(t, whatAnOperatorGivesBack)
}

func whatAnOperatorGivesBack(t *testing.T) {
	h := &unlicensed{status: executor.Running}
	view := oneGroup()
	m := newNode(t, view, h)
	look := func(what string, want int, change func()) {
		t.Helper()
		h.handover = nil
		m.OnLoop(func() {
			change()
			m.ReconcileHandovers(view)
		})
		synctest.Wait()
		if len(h.handover) != want {
			t.Errorf("%s: %v", what, h.handover)
		}
	}
	g := m.Get("rg")
	g.Known.Started = 7
	look("it runs", 0, func() {})
	look("suspended", 0, func() { view.Groups["rg"].Suspended = true })
	look("resumed", 1, func() { view.Groups["rg"].Suspended = false })
	look("and that is all", 0, func() {})
	look("managed again", 1, func() {
		view.Groups["rg"].Instances = map[string]*state.Instance{"n1": {State: state.Acquiring, Held: true, Outside: true}}
		m.BeginJob(view, "rg", 0, resources.JobProbe)
	})
	look("adopted", 0, func() {
		view.Groups["rg"].Instances["n1"] = &state.Instance{State: state.Online, Held: true}
		m.BeginJob(view, "rg", 0, resources.JobProbe)
	})
}

// hand is an executor whose stops succeed at once.
type hand struct {
	executor.Executor
	commands *eventstest.Commands
	runs     bool
}

func (h *hand) Probe(context.Context, executor.Resource) executor.Result {
	return executor.Result{Status: map[bool]executor.Status{true: executor.Running, false: executor.Stopped}[h.runs]}
}

func (h *hand) Stop(context.Context, executor.Resource) executor.Result {
	h.commands.Note("STOP")
	h.runs = false
	return executor.Result{Status: executor.Stopped}
}

// When the lease runs out, the loop itself unblocks a release that hangs in a pre-command. The group is not reported as
// released while any of its commands is still alive.
func TestReleaseAtSoftLimitSkipsHangingPreCommand(t *testing.T) {
	for _, stuck := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			h := &hand{runs: true}
			view := oneGroup(cluster.EventCommands{Name: "rg_move_release", Pre: []string{"/hang"}, Timeout: time.Hour})
			m := newNode(t, view, h)
			h.commands, m.commands.Stuck = m.commands, stuck
			m.BeginJob(view, "rg", 7, resources.JobStop)
			time.Sleep(time.Second)
			m.HurryEvents(m.Now())
			synctest.Wait()
			if got := m.commands.Noted(); got != "rg_move_release/pre:hang" {
				t.Errorf("while the lease lasts: %s", got)
			}
			m.leaseOver.Store(true)
			m.HurryEvents(m.Now())
			synctest.Wait()
			if got := m.commands.Noted(); !strings.HasSuffix(got, " STOP") {
				t.Errorf("after the lease: %s", got)
			}
			time.Sleep(time.Minute)
			if g := m.Known("rg"); g.Job != "" || g.Known.StopFailed != stuck || (m.tombstones.Highest()["rg"] == 7) == stuck {
				t.Errorf("stuck: %v; %+v", stuck, g)
			}
		})
	}
}

// A daemon that is shutting down cannot notice the lease running out, so a release in progress is unblocked at once.
func TestShutdownDoesNotWaitForCommands(t *testing.T) {
	view := oneGroup()
	m := newNode(t, view, &hand{})
	run := m.needs.Scripts.Group(t.Context(), view.Definition, "rg")
	m.Get("rg").Events = run
	m.Get("other")
	m.Close()
	if run.Around(t.Context(), "rg_move_acquire", "", false, func() error { return nil }) == nil {
		t.Error("the work goes on waiting for commands")
	}
}

// Extending a file system may keep its group busy for minutes. An address that must leave its interface does not wait
// for that.
func TestFileSystemExtensionYieldsToAddressSwap(t *testing.T) {
	for _, extending := range []bool{true, false} {
		ended, view := false, oneGroup()
		m := newNode(t, view, &hand{})
		*m.Get("rg") = Group{Job: resources.JobChange, Extending: extending, Cancel: func() { ended = true }, SwapSince: 1}
		m.ReconcileSwaps(view, 5)
		if ended != extending {
			t.Errorf("a change that is an extension (%v) was broken off (%v)", extending, ended)
		}
	}
}

// A failed attempt to move an address off a failed interface is retried while the network has other interfaces, even if
// a test declares the network lost.
func TestSwapFromFailedInterfaceIsRetried(t *testing.T) {
	m := newNode(t, oneGroup(), &unlicensed{status: executor.Running})
	for _, lost := range []bool{false, true} {
		m.needs.Networks = downNetwork{lost}
		g := m.Get("rg")
		g.Known.Started, g.SwapSince = 7, 0
		m.finishWork(Finished{Group: "rg", Generation: 7, Job: resources.JobChange, Status: executor.Running, stuck: []string{"net"}})
		if again := g.SwapSince != 0; again == lost {
			t.Errorf("lost: %v, tried again: %v", lost, again)
		}
	}
}

// fakeWatchdog has no deadman, and a lease that the test can end.
type fakeWatchdog struct{ leaseOver *atomic.Bool }

func (w fakeWatchdog) LeaseEnds(lease.Instant, time.Duration) bool { return w.leaseOver.Load() }
func (fakeWatchdog) CutOff() bool                                  { return false }
func (fakeWatchdog) Deadman() arming.Deadman                       { return nil }
func (fakeWatchdog) Reset(why string)                              { panic("unexpected reset: " + why) }

// downNetwork reports the network "net" as down, in fact or only for a test.
type downNetwork struct{ inFact bool }

func (downNetwork) Down(string, lease.Instant) (string, bool) { return "a test", true }

func (n downNetwork) Lost() map[string]string {
	if n.inFact {
		return map[string]string{"net": "no carrier"}
	}
	return nil
}
