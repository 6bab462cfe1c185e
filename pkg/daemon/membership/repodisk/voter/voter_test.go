package voter

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The voter obeys a handover order at once. When its input ends, the daemon has exited; the voter keeps running for a
// while, so that a restarted daemon finds it running.
func TestVoterObeysOrdersAndOutlivesDaemon(t *testing.T) {
	for _, c := range []struct {
		what, orders string
		why          error
		after        time.Duration
		successor    string
	}{
		{"it is handed over", "handover n2\n", errHandedOver, 0, "n2"},
		{"the daemon has ended", "", errOrphaned, OrphanLimit, ""},
		{"an order of a newer daemon", "rest\n", errOrphaned, OrphanLimit, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancelCause(t.Context())
			p := &voterProcess{Orders: strings.NewReader(c.orders), cancel: cancel}
			began := time.Now()
			p.takeOrders(ctx)
			if why, after := context.Cause(ctx), time.Since(began); !errors.Is(why, c.why) || after != c.after {
				t.Errorf("%s: the voter ends after %v: %v", c.what, after, why)
			}
			if successor := p.successor.Load(); (successor != nil) != (c.successor != "") || successor != nil && *successor != c.successor {
				t.Errorf("%s: the voter goes to %v, want %q", c.what, successor, c.successor)
			}
		})
	}
}

func TestVoterFollowsTheLongerTolerance(t *testing.T) {
	c, d := membertest.New(t, "n1", "n2"), membertest.Definition("n1", "n2")
	d.Settings.Tolerance = 20 * time.Second
	c.Found(d)
	for started, want := range map[time.Duration]time.Duration{5 * time.Second: 20 * time.Second, time.Minute: time.Minute} {
		p, _ := lease.Choice{Tolerance: started}.Params()
		longer, _ := lease.Choice{Tolerance: want}.Params()
		if got := limitsOf(p, c.Member("n1").View(), "n1"); got != longer.Limits() {
			t.Errorf("started with a tolerance of %v, it has %+v", started, got)
		}
	}
}
