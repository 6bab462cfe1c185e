package resources

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// seeker stands in for the executor of scripts, and notes what it is told to do with the instances that it finds.
type seeker struct {
	executor.Executor
	executor.Seeker
	found []executor.Instance
	did   []string
}

func (x *seeker) Remember(executor.Resource, []string) error       { return nil }
func (x *seeker) Likenesses(executor.Resource) []executor.Likeness { return nil }
func (x *seeker) Seek(executor.Resource, executor.Clues) []executor.Instance {
	return slices.Clone(x.found)
}

func (x *seeker) Adopt(_ context.Context, _ executor.Resource, _ executor.Clues, least executor.Kinship) error {
	if slices.ContainsFunc(x.found, func(i executor.Instance) bool { return i.Kinship >= least }) {
		x.did, x.found = append(x.did, "adopt"), nil
	}
	return nil
}

func (x *seeker) End(context.Context, executor.Resource, []executor.Instance, string) error {
	x.did, x.found = append(x.did, "end"), nil
	return nil
}

func (x *seeker) Start(context.Context, executor.Resource) executor.Result {
	x.did = append(x.did, "start")
	return executor.Result{Status: executor.Running}
}

func (x *seeker) AwaitRequestedStart(context.Context, executor.Resource) time.Time {
	x.did, x.found = append(x.did, "await"), []executor.Instance{{PID: 7, Kinship: executor.Same}}
	return time.Time{}
}

type mountable struct{ realDirectories }

func (mountable) Start(context.Context, executor.Resource) executor.Result {
	return executor.Result{Status: executor.Running}
}

// withSeeker returns the worker of n2, while n1 runs the group. disk is the status of its file system, if it has one.
func withSeeker(t *testing.T, x *seeker, disk executor.Status) (*Worker, Target) {
	d := membertest.Definition("n1", "n2")
	d.ApplicationControllers = []cluster.ApplicationController{{Name: "app", StartScript: "/start", StopScript: "/stop"}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"n1", "n2"}, Applications: []string{"app"}}}
	if disk != "" {
		d.FileSystems = []cluster.FileSystem{{Name: "data", Device: "/dev/sdb", MountPoint: "/none/data"}}
		d.ResourceGroups[0].FileSystems = []string{"data"}
	}
	view, c := state.New(), membertest.New(t, "n2")
	view.Definition = d
	view.Groups = map[string]*state.Group{"db": {Name: "db", Instances: map[string]*state.Instance{"n1": {Held: true, State: state.Online}}}}
	c.Show(view)
	runner, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), BootID: "b1", CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	wk := New(c.Member("n2"), Needs{Runner: runner, Metrics: metrics.New("test"),
		Executors: executor.Registry{executor.KindApplication: x, executor.KindFileSystem: mountable{realDirectories{status: disk}}}})
	target, err := wk.Target(d, "db", 1)
	if err != nil {
		t.Fatal(err)
	}
	return wk, target
}

func TestStartLooksForAnotherInstanceFirst(t *testing.T) {
	for name, c := range map[string]struct {
		found    executor.Instance
		disk     executor.Status
		returned bool
		want     string
	}{
		"a group without disks":              {found: executor.Instance{Kinship: executor.Alike}, want: "adopt start"},
		"it runs on the disks":               {found: executor.Instance{Kinship: executor.Same}, disk: executor.Running, want: "adopt start"},
		"it runs without them":               {found: executor.Instance{Kinship: executor.Same}, disk: executor.Stopped, want: "end start"},
		"it only resembles it, without them": {found: executor.Instance{Kinship: executor.Alike}, disk: executor.Stopped, want: "start"},
		"it has other options":               {found: executor.Instance{Kinship: executor.Kin}, want: "start"},
		"the operator hands that one over":   {found: executor.Instance{Kinship: executor.Kin}, returned: true, want: "adopt start"},
	} {
		x, ctx := &seeker{found: []executor.Instance{c.found}}, t.Context()
		if c.returned {
			ctx = WithReturn(executor.WithHandover(ctx))
		}
		wk, target := withSeeker(t, x, c.disk)
		if d := wk.StartGroup(ctx, target); d.Outcome != state.OutcomeOnline || strings.Join(x.did, " ") != c.want {
			t.Errorf("%s: %s after %q", name, d.Sentence, x.did)
		}
	}
}

// A person begins to start the application while the cluster cleans up after its stop by hand.
func TestRestartLetsAStartByHandFinish(t *testing.T) {
	x := &seeker{}
	wk, target := withSeeker(t, x, "")
	err := wk.MonitorConfig(target.Definition, target.Resources[0], 1, true).Restart(t.Context(), "")
	if err != nil || len(x.did) < 2 || x.did[0] != "await" || x.did[1] != "adopt" {
		t.Errorf("%v after %q", err, x.did)
	}
}

func TestStandbyEndsOnlyWhatIsCertain(t *testing.T) {
	for name, c := range map[string]struct {
		found        executor.Instance
		suspended    bool
		ended, shown bool
	}{
		"the same":                {found: executor.Instance{Kinship: executor.Same}, ended: true},
		"the group is suspended":  {found: executor.Instance{Kinship: executor.Same}, suspended: true},
		"it has run beside ours":  {found: executor.Instance{Kinship: executor.Same, Apart: true}, shown: true},
		"it has a further flag":   {found: executor.Instance{Kinship: executor.Alike}, shown: true},
		"it has other parameters": {found: executor.Instance{Kinship: executor.Kin}},
	} {
		x := &seeker{found: []executor.Instance{c.found}}
		wk, target := withSeeker(t, x, "")
		wk.View().Groups["db"].Suspended = c.suspended
		first, shown := wk.seekOnce(t.Context(), target.Resources[0], instanceWatch{})
		if len(x.did)+len(shown) > 0 {
			t.Errorf("%s: one look has led to %q and %v", name, x.did, shown)
		}
		if _, shown = wk.seekOnce(t.Context(), target.Resources[0], first); len(x.did) > 0 != c.ended || len(shown) > 0 != c.shown {
			t.Errorf("%s: two looks have led to %q and %v", name, x.did, shown)
		}
	}
}
