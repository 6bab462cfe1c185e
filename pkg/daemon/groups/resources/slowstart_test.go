package resources

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// recovering stands in for the executor of scripts. Its start needs a time, and is killed at its limit.
type recovering struct {
	executor.Executor
	needs  time.Duration
	limits []time.Duration
}

func (x *recovering) Start(ctx context.Context, r executor.Resource) executor.Result {
	x.limits = append(x.limits, r.App.StartTimeout)
	if err := sleep.For(ctx, min(x.needs, r.App.StartTimeout)); err != nil {
		return executor.Result{Status: executor.Unknown, Err: err}
	}
	if x.needs > r.App.StartTimeout {
		return executor.Result{Status: executor.Unknown, Err: fmt.Errorf("the script %w", executor.ErrTimeout)}
	}
	return executor.Result{Status: executor.Running}
}

func (x *recovering) Cleanup(context.Context, executor.Resource, string) error { return nil }

func (x *recovering) Restart(ctx context.Context, r executor.Resource, _ string) error {
	return x.Start(ctx, r).Err
}

// A crash recovery that needed longer than the default limit was killed at every retry, so the service never returned.
func TestStartGetsLongerAfterTimeout(t *testing.T) {
	const m = time.Minute
	for name, c := range map[string]struct {
		limit, needs, pause time.Duration
		want                []time.Duration
	}{
		"a recovery":      {m, 5 * m, 0, []time.Duration{m, 4 * m, 16 * m, m}},
		"a hang":          {m, time.Hour, 0, []time.Duration{m, 4 * m, 16 * m, 16 * m}},
		"a chosen limit":  {30 * time.Second, m, 0, []time.Duration{m / 2, m / 2}},
		"another day":     {m, 5 * m, 24 * time.Hour, []time.Duration{m, m}},
		"no time to lose": {m, time.Second, 0, []time.Duration{m, m}},
	} {
		for _, byMonitor := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				x, d := &recovering{needs: c.needs}, membertest.Definition("n1")
				wk := New(membertest.New(t, "n1").Member("n1"), Needs{Executors: executor.Registry{executor.KindApplication: x},
					Runner: runnerOf(t), Metrics: metrics.New("0")})
				r := executor.Resource{Kind: executor.KindApplication, Name: "db", Group: "shop", App: &cluster.ApplicationController{Name: "db", StartTimeout: c.limit}}
				view := &state.State{Groups: map[string]*state.Group{"shop": {}}}
				for range c.want {
					var err error
					if byMonitor {
						err = wk.MonitorConfig(d, r, 1, true).Restart(t.Context(), "")
					} else {
						err = wk.Step(t.Context(), r, JobStart).Err
					}
					const command = "clmgr modify application_controller db START_TIMEOUT="
					shown := wk.SlowStarts(view)
					if err == nil && len(shown) > 0 || err != nil && (!strings.Contains(err.Error(), command) || len(shown) != 1 || !strings.HasPrefix(shown[0].Command, command)) {
						t.Errorf("%s: %v; shown: %+v", name, err, shown)
					}
					time.Sleep(c.pause)
				}
				if !slices.Equal(x.limits, c.want) {
					t.Errorf("%s: the limits were %v, want %v", name, x.limits, c.want)
				}
			})
		}
	}
}

func runnerOf(t *testing.T) *executor.Runner {
	r, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), Node: "n1", CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// ownLimit stands in for the executor of units, with systemd's default limit and a start that never ends.
type ownLimit struct {
	executor.Executor
	limits []time.Duration
}

func (*ownLimit) Limit(context.Context, executor.Resource, string) time.Duration {
	return 24 * time.Hour
}

func (x *ownLimit) Start(_ context.Context, r executor.Resource) executor.Result {
	limit := max(90*time.Second, r.LeastStart)
	x.limits = append(x.limits, limit)
	time.Sleep(limit + time.Second)
	return executor.Result{Status: executor.Stopped, Err: executor.ErrTimeout}
}

// The limit did not grow for units, so a Redis that loaded for 100 s never came back.
func TestUnitsStartGetsLongerAfterTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := &ownLimit{}
		wk := New(membertest.New(t, "n1").Member("n1"), Needs{Executors: executor.Registry{executor.KindSystemd: x},
			Runner: runnerOf(t), Metrics: metrics.New("0")})
		for range 4 {
			wk.Step(t.Context(), executor.Resource{Kind: executor.KindSystemd, Name: "db", Group: "shop", App: &cluster.ApplicationController{}}, JobStart)
		}
		if want := []time.Duration{90 * time.Second, 6 * time.Minute, 16 * time.Minute, 16 * time.Minute}; !slices.Equal(x.limits, want) {
			t.Errorf("the limits were %v, want %v", x.limits, want)
		}
	})
}
