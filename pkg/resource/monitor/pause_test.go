package monitor

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A start that fails immediately must not use up all restarts in an instant.
func TestRestartsThatFailAtOnceArePaced(t *testing.T) {
	for _, c := range []struct {
		action   string
		min, max time.Duration
	}{{ActionNotify, 15 * time.Second, 20 * time.Second}, {ActionFallover, 2 * time.Second, 4 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			f := &fake{health: func(time.Duration) Outcome { return Outcome{Exit: 1, Err: errors.New("no database")} }, fail: errors.New("licence expired")}
			conf := f.config(cluster.ApplicationMonitor{Name: "m", Type: TypeCustom, MonitorMethod: "/m", FailureAction: c.action})
			conf.Running = true
			w := Watch(t.Context(), conf)
			<-w.Done()
			if took := time.Since(f.began); f.restarts != 3 || took < c.min || took > c.max {
				t.Errorf("%s: %d restarts were used up in %s, wanted 3 in %s to %s", c.action, f.restarts, took, c.min, c.max)
			}
		})
	}
}

// An event is reported when a suspect application is found healthy.
func TestSuspectApplicationIsReportedWhenHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{health: func(time.Duration) Outcome { return Outcome{} }}
		conf := f.config(cluster.ApplicationMonitor{Name: "m", Type: TypeCustom, MonitorMethod: "/m"})
		conf.Running, conf.Suspect = true, true
		w := Watch(t.Context(), conf)
		synctest.Wait()
		w.Stop()
		if got := f.seen(); len(got) != 1 || got[0] != "0s recovered" {
			t.Errorf("it said %q", got)
		}
	})
}

// A monitor that only looks for one kind of fault passes while nothing runs. It once ended the fault of a database that had
// failed to start, and clmgr restart reported success.
func TestSuspectApplicationRecoversOnlyWhenAllMonitorsAgree(t *testing.T) {
	for name, c := range map[string]struct {
		wellAfter time.Duration // of the second monitor
		recovers  bool
	}{"it starts late": {5 * time.Second, true}, "it never starts": {time.Hour, false}} {
		synctest.Test(t, func(t *testing.T) {
			f := &fake{}
			conf := f.config(cluster.ApplicationMonitor{Name: "lax", Type: TypeCustom, MonitorMethod: "/lax"},
				cluster.ApplicationMonitor{Name: "strict", Type: TypeCustom, MonitorMethod: "/strict"})
			conf.Run = func(_ context.Context, m Method) Outcome {
				if m.Path == "/strict" && time.Since(f.began) < c.wellAfter {
					return Outcome{Exit: 1, Err: errors.New("no database")}
				}
				return Outcome{}
			}
			conf.Suspect = true
			w := Watch(t.Context(), conf)
			time.Sleep(4 * time.Second)
			early := f.seen()
			time.Sleep(10 * time.Minute)
			w.Stop()
			if got := f.seen(); len(early) > 0 || strings.Contains(strings.Join(got, " "), "recovered") != c.recovers {
				t.Errorf("%s: it said %q", name, got)
			}
		})
	}
}

func TestStartThatLeavesNothingIsNotWell(t *testing.T) {
	for _, m := range []cluster.ApplicationMonitor{{Name: "m", Type: TypeProcess}, {Name: "m", Type: TypeCustom, MonitorMethod: "/m"}} {
		synctest.Test(t, func(t *testing.T) {
			f := &fake{health: func(time.Duration) Outcome { return Outcome{Exit: 1, Err: errors.New("no database")} }}
			conf := f.config(m)
			conf.Own = func(context.Context) []int { return nil }
			if err := AwaitWell(t.Context(), conf); err == nil || time.Since(f.began) != Stabilization(&m) {
				t.Errorf("a %s monitor says after %s: %v", m.Type, time.Since(f.began), err)
			}
		})
	}
}

func TestNoRestartIsMadeOrCountedWithoutStorage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{health: func(time.Duration) Outcome { return Outcome{Exit: 1, Err: errors.New("no database")} }}
		conf := f.config(cluster.ApplicationMonitor{Name: "m", Type: TypeCustom, MonitorMethod: "/m"})
		conf.Running, conf.AwaitStorage = true, func(ctx context.Context) { <-ctx.Done() }
		w := Watch(t.Context(), conf)
		time.Sleep(time.Hour)
		w.Stop()
		if got := f.seen(); len(got) != 1 || f.restarts != 0 {
			t.Errorf("it made %d restarts, and said %q", f.restarts, got)
		}
	})
}
