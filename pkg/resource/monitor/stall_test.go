package monitor

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
)

// stalledBetween returns disks that do not respond between two times, both measured from now.
func stalledBetween(t *testing.T, from, to time.Duration) *iostall.Disks {
	began := time.Now()
	return iostall.New(iostall.DataLimit, func() {
		if now := time.Since(began); now >= from && now < to {
			select {
			case <-time.After(to - now):
			case <-t.Context().Done():
			}
		}
	})
}

func TestMonitorFailuresDuringDiskStall(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		stallFrom, stallTo, sickFrom, sickTo time.Duration
		first                                []string
	}{
		"well again with the disks":   {stallFrom: 35 * s, stallTo: 95 * s, sickFrom: 35 * s, sickTo: 95 * s},
		"slow to come up in a stall":  {stallFrom: 5 * s, stallTo: 65 * s, sickTo: 75 * s},
		"still sick after the stall":  {stallFrom: 35 * s, stallTo: 95 * s, sickFrom: 35 * s, sickTo: time.Hour, first: []string{"1m35s unhealthy"}},
		"a disk that stays away":      {stallFrom: 35 * s, stallTo: time.Hour, sickFrom: 35 * s, sickTo: time.Hour, first: []string{"2m40s unhealthy"}},
		"sick with disks that answer": {sickFrom: 35 * s, sickTo: time.Hour, first: []string{"40s unhealthy"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fake{health: func(at time.Duration) Outcome {
					if at >= c.sickFrom && at < c.sickTo {
						return sick
					}
					return Outcome{}
				}}
				config := f.config(custom())
				config.Data = stalledBetween(t, c.stallFrom, c.stallTo)
				w := Watch(t.Context(), config)
				time.Sleep(5 * time.Minute)
				w.Stop()
				if got := f.seen(); !slices.Equal(got[:min(1, len(got))], c.first) {
					t.Errorf("%q, want them to begin with %q", got, c.first)
				}
			})
		})
	}
}
