package monitor

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestRequestedRestartIsNoFailure(t *testing.T) {
	for name, c := range map[string]struct {
		down, up time.Duration // when the monitor fails, from the start of the watch
		started  time.Duration // when the last requested start ends
		want     []Kind
	}{
		"under way":         {time.Hour, time.Hour + 20*time.Second, time.Hour + 20*time.Second, nil},
		"still warming up":  {time.Hour, time.Hour + 30*time.Second, time.Hour - time.Second, nil},
		"slow":              {time.Hour, 2 * time.Hour, 2 * time.Hour, []Kind{Died, Recovered}},
		"never well again":  {time.Hour, 9 * time.Hour, time.Hour + time.Second, []Kind{Died, Failed}},
		"long ago":          {time.Hour, time.Hour + 20*time.Second, time.Minute, []Kind{Died, Failed}},
		"the cluster's own": {5 * time.Second, 25 * time.Second, -time.Second, []Kind{Died, Failed}},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, none := time.Now(), 0
			var got []Kind
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Hour)
			defer cancel()
			m := cluster.ApplicationMonitor{Name: "m", Type: TypeAgent, MonitorInterval: 10 * time.Second, RestartCount: &none}
			<-Watch(ctx, Config{Monitors: []cluster.ApplicationMonitor{m},
				Report: func(e Event) { got = append(got, e.Kind) },
				Look: func(context.Context, int) (State, string) {
					if now := time.Since(began); now >= c.down && now < c.up {
						return StateStopped, ""
					}
					return StateRunning, ""
				},
				AwaitRequestedStart: func(context.Context) time.Time {
					<-time.After(c.started - time.Since(began))
					return began.Add(c.started)
				}}).Done()
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: events %v, want %v", name, got, c.want)
			}
		})
	}
}
