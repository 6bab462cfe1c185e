package scheduler

import (
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A backend of both proxies came back, the standby's proxy noticed it some seconds earlier, and the address moved.
func TestHolderGetsTimeToRecoverFromACommonFailure(t *testing.T) {
	failed := time.Unix(1000, 0)
	for _, d := range []*cluster.Condition{{URL: "http://192.0.2.1/health"}, {Script: "/opt/check"}} {
		back := failed.Add(time.Minute)
		if from, period := holdoffOfMove(d, failed, back); !from.Add(period).After(back.Add(10*time.Second + d.Every())) {
			t.Errorf("%+v: the holder gets only %v", d, period)
		}
		if from, period := holdoffOfMove(d, failed, failed.Add(-time.Hour)); !from.Equal(failed) || period != holdoffPeriod(d) {
			t.Errorf("%+v: a failure of the holder alone waits for %v", d, period)
		}
	}
}
