package readiness

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A machine stands in for the executors of the node n2. Resources are known by their names.
type machine struct {
	executor.Executor
	mu       sync.Mutex
	faults   map[string]error
	reports  map[string]executor.Report
	hangs    map[string]chan struct{} // Validate ignores its context until the channel is closed
	waiting  int                      // probes that block until their context is done
	slow     bool
	commands int      // that a real node would have run
	stopped  []string // by FoundRunning
}

func (x *machine) change(f func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	f()
}

func (x *machine) Validate(_ context.Context, r executor.Resource) (err error) {
	var hang chan struct{}
	x.change(func() {
		err, hang = x.faults[r.Name], x.hangs[r.Name]
		if r.Kind == executor.KindOCF {
			x.commands++
		}
	})
	if hang != nil {
		<-hang
	}
	return err
}

func (x *machine) Probe(ctx context.Context, r executor.Resource) (res executor.Result) {
	slow := false
	x.change(func() {
		x.commands++
		if res.Status, slow = executor.Stopped, x.slow; x.reports[r.Name].Status != "" {
			res.Status = x.reports[r.Name].Status
		}
	})
	if slow {
		x.change(func() { x.waiting++ })
		<-ctx.Done()
		x.change(func() { x.waiting-- })
	}
	return res
}

type units struct{ *machine }

func (x units) Survey(_ context.Context, list []executor.Resource) (out []executor.Report) {
	x.change(func() {
		x.commands++
		for _, r := range list {
			report := x.reports[r.Name]
			if report.Err = x.faults[r.Name]; report.Status == "" {
				report.Status = executor.Stopped
			}
			out = append(out, report)
		}
	})
	return out
}

func newMachine() (*machine, executor.Registry) {
	x := &machine{faults: map[string]error{}, reports: map[string]executor.Report{}, hangs: map[string]chan struct{}{}}
	return x, executor.Registry{executor.KindSystemd: units{x}, executor.KindOCF: x, executor.KindApplication: x,
		executor.KindFileSystem: x, executor.KindServiceIP: x, executor.KindVolumeGroup: x}
}

// shop returns a definition with the group shop, which has one resource of each kind, and the empty group other.
func shop() *cluster.Definition {
	d := membertest.Definition("n1", "n2")
	d.ServiceIPs = []cluster.ServiceIP{{Name: "ip", Address: "192.0.2.100", Network: "net1"}}
	d.FileSystems = []cluster.FileSystem{{Name: "fs", Device: "/dev/shop", MountPoint: "/shop"}}
	d.ApplicationControllers = []cluster.ApplicationController{{Name: "unit", Agent: "systemd:web"},
		{Name: "agent", Agent: "ocf:test:db", Params: map[string]string{"port": "1"}},
		{Name: "script", StartScript: "/opt/none/start", StopScript: "/opt/none/stop"}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "shop", Nodes: []string{"n1", "n2"}, ServiceIPs: []string{"ip"},
		FileSystems: []string{"fs"}, Applications: []string{"unit", "agent", "script"}}, {Name: "other", Nodes: []string{"n1", "n2"}}}
	return d
}

// viewOf returns a state with shop online on holder, and other on n2.
func viewOf(d *cluster.Definition, holder string) *state.State {
	online := func(group, node string) *state.Group {
		return &state.Group{Name: group, Instances: map[string]*state.Instance{node: {State: state.Online, Held: true}}}
	}
	return &state.State{Definition: d, DefinitionVersion: 1, Nodes: map[string]*state.Node{"n1": {}, "n2": {}},
		Groups: map[string]*state.Group{"shop": online("shop", holder), "other": online("other", "n2")}}
}

type standby struct {
	*machine
	t       *testing.T
	cluster *membertest.Cluster
}

func newStandby(t *testing.T, view *state.State, prepare func(*machine)) standby {
	c := membertest.New(t, "n2")
	c.Show(view)
	x, executors := newMachine()
	if prepare != nil {
		prepare(x)
	}
	New(c.Member("n2"), Needs{Executors: executors, FoundRunning: func(r executor.Resource, _ string, _ lease.Instant) {
		x.change(func() { x.stopped = append(x.stopped, r.Name) })
	}}).Start()
	synctest.Wait()
	return standby{x, t, c}
}

// after waits, and expects these concerns: "code object", followed by "blocks" or "critical".
func (s standby) after(d time.Duration, want ...string) {
	s.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	var got []string
	own := s.cluster.Member("n2")
	for _, c := range own.Concerns.All(own.View()) {
		text := c.Code + " " + c.Object
		if c.Blocks {
			text += " blocks"
		}
		if c.Critical {
			text += " critical"
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("got the concerns %q, want %q", got, want)
	}
}

func (s standby) set(name string, status executor.Status) {
	s.change(func() { s.reports[name] = executor.Report{Status: status} })
}

func (s standby) stops() (n int) {
	s.change(func() { n = len(s.stopped) })
	return n
}

func TestStandbyFaultIsShownUntilRepaired(t *testing.T) {
	for _, name := range []string{"ip", "fs", "unit", "script"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStandby(t, viewOf(shop(), "n1"), nil)
			s.after(time.Second)
			s.change(func() { s.faults[name] = errors.New("it is missing") })
			s.after(10*time.Second, "not_ready "+name+" blocks")
			s.change(func() { delete(s.faults, name) })
			s.after(10 * time.Second)
		})
	}
}

func TestStandbyWhoseMonitorKeepsFailingIsNotReady(t *testing.T) {
	for _, status := range []executor.Status{executor.Degraded, executor.Unknown} {
		synctest.Test(t, func(t *testing.T) {
			s := newStandby(t, viewOf(shop(), "n1"), func(x *machine) { x.reports["agent"] = executor.Report{Status: status} })
			s.after(time.Second) // one probe is not enough
			s.after(10*time.Second, "not_ready agent blocks")
			offline := viewOf(shop(), "n1")
			offline.Groups["shop"].Instances = nil
			s.cluster.Show(offline) // as during a takeover
			s.after(time.Minute, "not_ready agent blocks")
			s.set("agent", executor.Stopped)
			s.after(30 * time.Second)
		})
	}
}

func TestFailingMonitorStaysShownAcrossARestartOfTheDaemon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := viewOf(shop(), "n1")
		view.Concerns, _, _ = view.Concerns.Replace("n2", source, concern.Only(problem.StandbyUnclear.About("agent").In("shop").On("n2")), time.Now())
		s := newStandby(t, view, func(x *machine) { x.reports["agent"] = executor.Report{Status: executor.Degraded} })
		s.after(time.Second, "not_ready agent blocks")
	})
}

func TestAgentsAreRevalidated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStandby(t, viewOf(shop(), "n1"), nil)
		s.change(func() {
			s.faults["agent"] = &executor.RejectedError{Output: "Setup problem: couldn't find command: db", Err: errors.New("not installed")}
		})
		s.after(validateEvery+roundEvery, "not_ready agent blocks")
		s.change(func() { delete(s.faults, "agent") })
		s.after(probeEvery + roundEvery)
	})
}

func TestWaiverAcceptsFinding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := shop()
		d.Waivers = []cluster.Waiver{{Name: "w", Check: "V1210", Object: "application_controller unit"}}
		s := newStandby(t, viewOf(d, "n1"), func(x *machine) { x.faults["unit"], x.faults["fs"] = errors.New("masked"), errors.New("missing") })
		s.after(time.Second, "not_ready fs blocks")
	})
}

func TestWarningsDoNotBlock(t *testing.T) {
	warned := func(x *machine) {
		x.reports["unit"] = executor.Report{Warnings: []executor.Warning{{Kind: executor.StartsAtBoot}, {Kind: executor.NoProcess}}}
	}
	synctest.Test(t, func(t *testing.T) {
		newStandby(t, viewOf(shop(), "n1"), warned).after(time.Second, "starts_at_boot unit")
		newStandby(t, viewOf(shop(), "n2"), warned).after(time.Second, "not_monitored unit", "starts_at_boot unit")
		d := shop()
		d.ApplicationMonitors = []cluster.ApplicationMonitor{{Name: "mon", Type: "process"}}
		d.ApplicationControllers[0].Monitors = []string{"mon"}
		newStandby(t, viewOf(d, "n2"), warned).after(time.Second, "starts_at_boot unit")
	})
}

func TestStuckCheckIsShownWithoutHidingOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := make(chan struct{})
		s := newStandby(t, viewOf(shop(), "n1"), func(x *machine) { x.hangs["fs"] = hang })
		s.after(time.Minute, "readiness_unknown fs")
		s.change(func() { s.faults["unit"] = errors.New("masked") })
		s.after(10*time.Second, "not_ready unit blocks", "readiness_unknown fs")
		close(hang)
		s.after(10*time.Second, "not_ready unit blocks")
	})
}

func TestTakeoverDoesNotWaitForCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStandby(t, viewOf(shop(), "n1"), func(x *machine) { x.slow = true })
		before := s.waiting
		s.cluster.Show(viewOf(shop(), "n2"))
		s.cluster.Member("n2").Changed()
		synctest.Wait()
		if before != 1 || s.waiting != 0 {
			t.Errorf("%d probes ran before the takeover and %d after, want 1 and 0", before, s.waiting)
		}
	})
}

func TestIdleStandbyRunsFewCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStandby(t, viewOf(shop(), "n1"), nil)
		s.after(time.Hour)
		if perMinute := s.commands / 60; perMinute > 11 {
			t.Errorf("a unit and an agent cost %d commands a minute", perMinute)
		}
	})
}

func TestStrayIsStoppedAndShownIfItPersists(t *testing.T) {
	for _, name := range []string{"unit", "agent"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStandby(t, viewOf(shop(), "n1"), nil)
			s.set(name, executor.Running)
			s.after(time.Minute, "runs_twice "+name+" critical")
			if s.stops() < 2 || s.stopped[0] != name {
				t.Errorf("stops: %v", s.stopped)
			}
			s.set(name, executor.Stopped)
			s.after(10 * time.Second)
		})
	}
}

func TestNonStrayApplicationsAreLeftAlone(t *testing.T) {
	alsoHere := func(view *state.State, app cluster.ApplicationController) {
		view.Definition.ApplicationControllers = append(view.Definition.ApplicationControllers, app)
		view.Definition.Group("other").Applications = []string{app.Name}
	}
	twin := cluster.ApplicationController{Name: "twin", Agent: "systemd:web.service"}
	second := cluster.ApplicationController{Name: "second", Agent: "systemd:second"}
	running := executor.Report{Status: executor.Running}
	for what, c := range map[string]struct {
		change  func(*state.State)
		reports map[string]executor.Report
		want    string
	}{
		"suspended":  {change: func(v *state.State) { v.Groups["shop"].Suspended = true }},
		"unmanaged":  {change: func(v *state.State) { v.Groups["shop"].Instances["n1"].State = state.Unmanaged }},
		"offline":    {change: func(v *state.State) { v.Groups["shop"].Instances = nil }},
		"concurrent": {change: func(v *state.State) { v.Definition.Group("shop").Startup = "OAAN" }},
		"an agent that only fails": {change: func(*state.State) {},
			reports: map[string]executor.Report{"agent": {Status: executor.Degraded}}, want: "not_ready agent blocks"},
		"the unit of another group": {change: func(v *state.State) { alsoHere(v, twin) },
			reports: map[string]executor.Report{"unit": running}},
		"an alias of it": {change: func(v *state.State) { alsoHere(v, second) },
			reports: map[string]executor.Report{"unit": {Status: executor.Running, Names: []string{"systemd:second.service"}}}},
		"a stray whose group shares a unit": {change: func(v *state.State) { alsoHere(v, twin) },
			reports: map[string]executor.Report{"unit": running, "agent": running}, want: "runs_twice agent"},
		"a unit that another group needs": {change: func(v *state.State) { alsoHere(v, second) },
			reports: map[string]executor.Report{"unit": {Status: executor.Running, StopsToo: []string{"systemd:second.service"}}}, want: "runs_twice unit"},
		"an agent that may see another group": {change: func(v *state.State) { alsoHere(v, cluster.ApplicationController{Name: "db2", Agent: "ocf:test:db"}) },
			reports: map[string]executor.Report{"agent": running}, want: "runs_twice agent"},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				view := viewOf(shop(), "n1")
				c.change(view)
				s := newStandby(t, view, func(x *machine) {
					if x.reports = c.reports; c.reports == nil {
						x.reports = map[string]executor.Report{"unit": running, "agent": running}
					}
				})
				s.after(time.Minute, slices.Collect(strings.Lines(c.want))...)
				if s.stops() > 0 {
					t.Errorf("stops: %v", s.stopped)
				}
			})
		})
	}
}

func TestAgentThatDistinguishesInstancesIsTrusted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := shop()
		d.ApplicationControllers = append(d.ApplicationControllers, cluster.ApplicationController{Name: "db2", Agent: "ocf:test:db"})
		d.Group("other").Applications = []string{"db2"}
		s := newStandby(t, viewOf(d, "n1"), nil)
		s.set("agent", executor.Running)
		s.after(probeEvery + roundEvery)
		if s.stops() != 1 {
			t.Errorf("stops: %v", s.stopped)
		}
	})
}

// An agent with shared state reports the other node's application, which would be restarted there after every stop
// here.
func TestAgentWithSharedStateIsStoppedOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStandby(t, viewOf(shop(), "n1"), func(x *machine) { x.reports["agent"] = executor.Report{Status: executor.Running} })
		s.set("agent", executor.Stopped)
		s.after(10 * time.Second)
		s.set("agent", executor.Running)
		s.after(time.Hour, "runs_twice agent critical")
		if s.stops() != 1 {
			t.Errorf("stops: %v", s.stopped)
		}
	})
}

// Things that the start itself provides raise no concern, because a false alarm would also block moves to this node.
func TestPrerequisitesProvidedByStartAreNotFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := shop()
		d.VolumeGroups = []cluster.VolumeGroup{{Name: "datavg"}}
		d.ResourceGroups[0].VolumeGroups, d.ResourceGroups[0].AllFileSystems = []string{"datavg"}, true
		s := newStandby(t, viewOf(d, "n1"), nil) // it has no executor for all file systems, so a check of them would fail
		s.after(time.Minute)

		d = d.Clone()
		d.Dependencies = []cluster.Dependency{{Parent: "other", Child: "shop"}}
		s = newStandby(t, viewOf(d, "n1"), func(x *machine) { x.faults["datavg"] = errors.New("its disks are missing") })
		s.after(time.Minute)
	})
}
