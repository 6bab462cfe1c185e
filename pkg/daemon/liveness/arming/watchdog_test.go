package arming

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/liveness/grants"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// aDeadman is a fake that accepts every call, and can reset the node even after it has exited.
type aDeadman struct {
	mu     sync.Mutex
	info   deadman.Info
	holds  bool
	resets []lease.Instant // by ResetNode
	now    func() lease.Instant
	done   chan struct{}
}

func (d *aDeadman) Info() deadman.Info {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.info
}

func (d *aDeadman) set(armed bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.info.Armed = armed
	d.info.ArmedAt++
	return nil
}

func (d *aDeadman) HoldsSomething(started bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.holds = started
	return nil
}

func (d *aDeadman) ResetNode(string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.resets = append(d.resets, d.now())
	return nil
}

func (d *aDeadman) Arm(context.Context) error                                     { return d.set(true) }
func (d *aDeadman) Disarm(context.Context) error                                  { return d.set(false) }
func (d *aDeadman) Requests() <-chan deadman.Request                              { return nil }
func (d *aDeadman) Renew()                                                        {}
func (d *aDeadman) Grant(lease.Nonce, string, lease.Instant, time.Duration) error { return nil }
func (d *aDeadman) Update(context.Context, deadman.Settings) error                { return nil }
func (d *aDeadman) Reset() error                                                  { return errors.New("it is gone") }
func (d *aDeadman) Status() deadman.Status                                        { return deadman.Status{} }
func (d *aDeadman) Done() <-chan struct{}                                         { return d.done }
func (d *aDeadman) Close() error                                                  { return nil }

// connected returns a watchdog that is connected to its deadman.
func connected(t *testing.T) (*Watchdog, *aDeadman) {
	t.Helper()
	own := membertest.New(t, "n1").Member("n1")
	dm := &aDeadman{now: own.Now, done: make(chan struct{})}
	own.Shared.Incarnation, own.Shared.CaughtUp, own.Shared.Defined = 1, true, 1
	m := New(own, Needs{StateDir: t.TempDir(), BootID: "b1", Mode: ModeOf, Requests: idleRequests{},
		Connect: func(context.Context, deadman.Settings) (Deadman, error) { return dm, nil }})
	m.Start()
	synctest.Wait()
	return m, dm
}

// A lease counts from the arming until the first grant, and then from the request of the newest grant. A grant that
// answers an older request does not shorten it.
func TestLeaseCountsFromRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := connected(t)
		if m.LeaseEnds(m.Now(), time.Hour) {
			t.Error("a lease ends although nothing is armed")
		}
		m.SetArmed(true)
		synctest.Wait()
		armed, soft := m.Now(), m.Params().Soft
		ends := func(what string, at lease.Instant) {
			t.Helper()
			if m.LeaseEnds(at-1, 0) || !m.LeaseEnds(at, 0) {
				t.Errorf("%s: the lease does not end at %v", what, at)
			}
		}
		ends("before the first grant", armed.Add(soft))
		time.Sleep(time.Second)
		asked := m.Now()
		time.Sleep(100 * time.Millisecond)
		m.Granted(&lease.Grant{Term: 1, Applied: 2}, asked)
		ends("after a grant", asked.Add(soft))
		m.Granted(&lease.Grant{Term: 1, Applied: 1}, asked.Add(-time.Second))
		ends("after a late grant", asked.Add(soft))
		if g, _, _ := m.Lease(); g.Applied != 2 {
			t.Errorf("an older list replaced a newer one: %+v", g)
		}
	})
}

// If something runs here and the deadman does not reset the node, the guard does so a margin after L_hard, counted from
// the request of the newest grant. A node that has released everything is not reset.
func TestGuardResetsNodeIfDeadmanDoesNot(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			m, dm := connected(t)
			m.SetArmed(true)
			synctest.Wait()
			asked := m.Now()
			m.TookGrant(asked) // nothing starts without a grant
			if err := m.Deadman().HoldsSomething(true); err != nil {
				t.Fatal(err)
			}
			if stopped {
				m.SetArmed(false)
			}
			due := m.Params().Hard + m.Params().Margin
			time.Sleep(due + time.Millisecond)
			synctest.Wait()
			dm.mu.Lock()
			defer dm.mu.Unlock()
			switch {
			case stopped && len(dm.resets) != 0:
				t.Errorf("a node that holds nothing was reset at %v", dm.resets)
			case !stopped && (len(dm.resets) != 1 || dm.resets[0] != asked.Add(due)):
				t.Errorf("resets at %v, want one at %v", dm.resets, asked.Add(due))
			}
		})
	}
}

// idleRequests carries no requests.
type idleRequests struct{}

func (idleRequests) Carry(ctx context.Context, _ grants.Deadman) { <-ctx.Done() }
func (idleRequests) Urgent()                                     {}
