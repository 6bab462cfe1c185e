package monitor

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A patient is an application whose custom monitor fails until the test says otherwise.
type patient struct {
	Config
	well  atomic.Bool
	mu    sync.Mutex
	kinds []Kind
}

func newPatient() *patient {
	p := &patient{}
	p.Config = Config{Memory: &Memory{}, Monitors: []cluster.ApplicationMonitor{{Name: "m", Type: TypeCustom, MonitorMethod: "/check", MonitorInterval: time.Second}},
		Run: func(context.Context, Method) Outcome {
			if p.well.Load() {
				return Outcome{}
			}
			return Outcome{Exit: 1, Err: errors.New("ill")}
		},
		Cleanup: func(context.Context, string) error { return nil }, Restart: func(context.Context, string) error { return nil },
		Report: func(e Event) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.kinds = append(p.kinds, e.Kind)
		}}
	return p
}

// after waits for d and then checks the complete list of events so far.
func (p *patient) after(t *testing.T, d time.Duration, want ...Kind) {
	t.Helper()
	time.Sleep(d)
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Equal(p.kinds, want) {
		t.Errorf("events: %v, want %v", p.kinds, want)
	}
}

func TestNewWatchHonoursStartupTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPatient()
		first := Watch(t.Context(), p.Config)
		time.Sleep(DefaultMethodStabilization / 2)
		first.Stop()
		p.Running = true
		defer Watch(t.Context(), p.Config).Stop()
		p.after(t, DefaultMethodStabilization/2-5*time.Second)
		p.after(t, 10*time.Second, Unhealthy, Restarting)
	})
}

func TestChangedMonitorDoesNotRestartBeforeFirstSuccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPatient()
		p.Running = true
		p.Memory.Expect(nil, true)
		p.Memory.Expect(p.Monitors, true)
		defer Watch(t.Context(), p.Config).Stop()
		if p.after(t, 10*time.Minute); p.Memory.Remarks().Untried != p.Monitors[0].Name {
			t.Errorf("the monitor is not blamed: %+v", p.Memory.Remarks())
		}
		p.well.Store(true)
		if p.after(t, 5*time.Second); p.Memory.Remarks().Untried != "" {
			t.Errorf("the monitor is still blamed: %+v", p.Memory.Remarks())
		}
		p.well.Store(false)
		p.after(t, 5*time.Second, Unhealthy, Restarting)
	})
}

func TestFailedUnitIsNotStillStarting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failed, noticed atomic.Bool
		c := Config{Monitors: []cluster.ApplicationMonitor{{Name: "m", Type: TypeAgent, Mode: ModeBoth, Stabilization: time.Minute}},
			Look:        func(context.Context, int) (State, string) { return StateDegraded, "it is not active" },
			MainProcess: func(context.Context) (int, bool) { return 0, failed.Load() },
			Report:      func(Event) { noticed.Store(true) }}
		defer Watch(t.Context(), c).Stop()
		if time.Sleep(10 * time.Second); noticed.Load() {
			t.Fatal("a unit that starts has got no time for that")
		}
		failed.Store(true)
		if time.Sleep(4 * time.Second); !noticed.Load() {
			t.Error("the failure was not noticed")
		}
		if began := time.Now(); AwaitStartup(t.Context(), c) == nil || time.Since(began) > 0 {
			t.Errorf("the start has not failed at once, but after %v", time.Since(began))
		}
	})
}

func TestNewWatchRemembersEarlierProcess(t *testing.T) {
	var gone atomic.Bool
	events := make(chan Event, 16)
	c := Config{Running: true, Suspect: true, Memory: &Memory{}, Monitors: []cluster.ApplicationMonitor{{Name: "m", Type: TypeProcess}},
		Report: func(e Event) { events <- e },
		Own: func(context.Context) []int {
			if gone.Load() {
				return nil
			}
			return []int{os.Getpid()}
		}}
	for _, want := range []Kind{Recovered, Died} {
		w := Watch(t.Context(), c)
		if e := <-events; e.Kind != want {
			t.Errorf("%+v, want %s", e, want)
		}
		w.Stop()
		gone.Store(true)
	}
}
