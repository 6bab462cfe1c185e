package monitor

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor/portcheck"
)

// asking returns a watch of a port that is in this state between two times, and otherwise well.
func (f *fake) asking(state portcheck.State, from, to time.Duration) Config {
	m := custom()
	m.Type, m.MonitorMethod, m.Port = cluster.MonitorPort, "", 80
	c := f.config(m)
	c.Ask = func(ctx context.Context, _ endpoint.Endpoint) portcheck.Result {
		if at := time.Since(f.began); at < from || at >= to {
			return portcheck.Result{}
		}
		if state == portcheck.Silent {
			<-ctx.Done()
		}
		return portcheck.Result{State: state, Sentence: "no"}
	}
	return c
}

func TestPortMonitor(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		state    portcheck.State
		from, to time.Duration
		want     []string
	}{
		"a slow start":     {portcheck.Closed, 0, 19 * s, nil},
		"a reload":         {portcheck.Closed, 30 * s, 33 * s, []string{"34s lapsed"}},
		"two slow answers": {portcheck.Silent, 30 * s, 50 * s, []string{"54s lapsed"}},
		"a closed port":    {portcheck.Closed, 25 * s, 40 * s, []string{"34s unhealthy", "34s restarting", "40.24s recovered"}},
		"a hang":           {portcheck.Silent, 25 * s, 60 * s, []string{"1m4s hung", "1m4s restarting", "1m4s recovered"}},
		"errors for ever": {portcheck.Wrong, 25 * s, time.Hour,
			[]string{"34s unhealthy", "34s restarting", "59s unhealthy", "59s failed fallover"}},
		"no name server": {portcheck.Unknown, 25 * s, 99 * s, []string{"34s blind", "1m40s recovered"}},
		"a lost address": {portcheck.Absent, 25 * s, 99 * s, []string{"34s blind", "1m40s recovered"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fake{}
				w := Watch(t.Context(), f.asking(c.state, c.from, c.to))
				time.Sleep(5 * time.Minute)
				w.Stop()
				if got := f.seen(); !slices.Equal(got, c.want) {
					t.Errorf("%q, wanted %q", got, c.want)
				}
			})
		})
	}
}

func TestNewPortMonitorWithAMistakeRestartsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{}
		c := f.asking(portcheck.Closed, 0, time.Hour)
		c.Running, c.Memory = true, &Memory{}
		c.Memory.Expect(nil, true)
		c.Memory.Expect(c.Monitors, true)
		w := Watch(t.Context(), c)
		time.Sleep(5 * time.Minute)
		w.Stop()
		if got := f.seen(); len(got) != 0 || f.restarts != 0 || c.Memory.Remarks().Untried == "" {
			t.Errorf("%q, %d restarts, and %+v", got, f.restarts, c.Memory.Remarks())
		}
	})
}

func TestOneLookAtAPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for state, want := range map[portcheck.State]State{portcheck.Well: StateRunning, portcheck.Wrong: StateDegraded,
			portcheck.Closed: StateStopped, portcheck.Absent: StateStopped, portcheck.Silent: StateUnknown} {
			if got, _ := Look(t.Context(), (&fake{}).asking(state, 0, time.Hour)); got != want {
				t.Errorf("state %d is taken for %s, wanted %s", state, got, want)
			}
		}
	})
}
