package locks

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// stopped is a clock that always shows the same time.
type stopped lease.Instant

func (c stopped) Now() lease.Instant { return lease.Instant(c) }

// A client gets a lock that the log gave it only while its node has a grant for the life that its view of the log
// knows. Without such a grant the client keeps its place, but is not told that it holds the lock.
func TestLockRequiresGrant(t *testing.T) {
	const soft, index = 3 * time.Second, 10
	clock := stopped(time.Hour)
	now := clock.Now()
	for _, c := range []struct {
		name   string
		grant  lease.Instant
		life   string
		seen   uint64 // index of the view
		holder string
		held   bool
	}{
		{"granted", now, "a", index, "s1", true},
		{"granted, the log's answer is ahead of the view", now, "a", index - 1, "", true},
		{"no grant for L_soft", now.Add(-soft), "a", index, "s1", false},
		{"a grant of the next life, which the view does not know yet", now, "b", index, "s1", false},
		{"the lock has gone on meanwhile", now, "a", index, "s2", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			machine := member.NewMachine(func() {}, func(why string) { t.Error(why) })
			own := member.New(member.Config{Name: "n1", Logger: slog.New(slog.DiscardHandler), Clock: clock, Machine: machine,
				BootKey: func() string { return member.BootKey("b1", c.life) }})
			t.Cleanup(func() { own.Close(context.Canceled) })
			m := New(own, Needs{})
			m.Shared.Lease.Store(&member.Lease{Requested: c.grant, Soft: soft})
			view := state.New()
			view.Index = c.seen
			view.Nodes = map[string]*state.Node{"n1": {Name: "n1", BootID: "b1", Life: "a", Incarnation: 1}}
			view.Locks = &state.Locks{Sessions: map[string]*state.LockSession{"s1": {ID: "s1", Node: "n1", Incarnation: 1, TTL: time.Minute}}}
			if c.holder != "" {
				view.Locks.Locks = map[string]*state.Lock{"backup": {Holders: []state.LockShare{{Session: c.holder, Token: 7}}}}
			}
			machine.Show(view)
			s := &session{id: "s1", ttl: time.Minute, heard: now, held: map[string]uint64{}, done: make(chan struct{})}
			m.sessions["s1"] = s
			got, err := m.taken(s, "backup", 7, index)
			if err != nil || got.Held != c.held || len(s.held) > 0 != c.held {
				t.Errorf("%+v %v, want held %v", got, err, c.held)
			}
			m.reconcileLocks(t.Context())
			if s.lost != "" {
				t.Errorf("lost: %s", s.lost)
			}
			if c.held { // and is notified when the grant gets too old
				m.Shared.Lease.Store(&member.Lease{Requested: now.Add(-soft), Soft: soft})
				m.reconcileLocks(t.Context())
				if _, err := m.taken(s, "other", 8, index); s.lost == "" || api.CodeOf(err) != api.CodeNotFound {
					t.Errorf("a holder without a grant: lost %q, %v", s.lost, err)
				}
			}
		})
	}
}
