package fencing

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// After a registration, nothing starts until a grant arrives that was requested later. A machine that was paused while
// registering, and whose disks were taken away meanwhile, gets no such grant.
func TestStartRequiresGrantRequestedAfterRegistration(t *testing.T) {
	at := lease.Instant(time.Hour)
	own := &fakeLease{}
	m := New(membertest.New(t, "n1").Member("n1"), Needs{Watchdog: own})
	m.Shared.Incarnation = 3
	view := &state.State{Definition: &cluster.Definition{FenceDevices: []cluster.FenceDevice{{Name: "pr", Agent: "/f", Nodes: []string{"n1"}, Storage: true}}}}
	u := &m.registered
	for _, c := range []struct {
		done      string
		requested lease.Instant
		why       string
		ready     bool
	}{
		{"", at + 1, "", false}, {"", at + 1, "the array is gone", false}, {m.registration(view), at, "", false}, {m.registration(view), at + 1, "", true},
		{"2" + m.registration(view)[1:], at + 1, "", false}, // for the previous incarnation
	} {
		u.done, u.at, u.why, own.requested = c.done, at, c.why, c.requested
		if ready, why := m.MayWrite(view); ready != c.ready || why != c.why {
			t.Errorf("%+v: %v %q", c, ready, why)
		}
	}
	view.Definition.FenceDevices[0].Storage = false
	if ready, _ := m.MayWrite(view); !ready {
		t.Error("a node without such devices waits for a registration")
	}
}

// A fencing cancels a running check, and no check starts during it.
func TestFencingPreemptsDeviceChecks(t *testing.T) {
	var d precedence
	ctx, end := d.begin(t.Context())
	go func() { <-ctx.Done(); end() }()
	done := d.fence()
	if ctx.Err() == nil {
		t.Error("the look goes on beside a fencing")
	}
	beside, endBeside := d.begin(t.Context())
	if beside.Err() == nil {
		t.Error("a look begins beside a fencing")
	}
	endBeside()
	done()
	later, endLater := d.begin(t.Context())
	defer endLater()
	if later.Err() != nil {
		t.Error(context.Cause(later))
	}
}

// A busyFencer blocks in a query until the query is cancelled.
type busyFencer struct{ asked, ended chan struct{} }

func (f busyFencer) Check(ctx context.Context, _ *cluster.FenceDevice, _ string) (fenceagent.Power, error) {
	close(f.asked)
	<-ctx.Done()
	close(f.ended)
	return "", context.Cause(ctx)
}

func (f busyFencer) Off(context.Context, *cluster.FenceDevice, string, func() error) (string, error) {
	select {
	case <-f.ended:
		return "off", nil
	default:
		return "", errors.New("the device has another session")
	}
}

// A verification also queries the devices, and a fencing does not wait for it.
func TestFencingCancelsVerificationChecks(t *testing.T) {
	f := busyFencer{make(chan struct{}), make(chan struct{})}
	m := New(membertest.New(t, "n1").Member("n1"), Needs{Fencer: f})
	d := &cluster.FenceDevice{Name: "ilo", Nodes: []string{"n2"}}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	looked := make(chan error, 1)
	go func() {
		ctx, end := m.Look(ctx)
		defer end()
		_, err := f.Check(ctx, d, "n2")
		looked <- err
	}()
	<-f.asked
	if _, err := m.Off(ctx, d, "n2", nil); err != nil {
		t.Error(err)
	}
	if err := <-looked; !errors.Is(err, errFencingFirst) {
		t.Errorf("the verification says %v", err)
	}
}

// fakeLease implements Watchdog.
type fakeLease struct{ requested lease.Instant }

func (l *fakeLease) Lease() (*lease.Grant, lease.Instant, time.Duration) { return nil, l.requested, 0 }
func (*fakeLease) AskForGrant()                                          {}
