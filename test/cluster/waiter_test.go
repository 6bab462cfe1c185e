package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A waiter is a client that keeps a session alive while it waits for a lock.
type waiter struct {
	r       *rig
	node    string
	session string
	lost    chan string // why the session was lost
	got     chan api.LockTaken
	err     error // valid after got is closed
}

func (r *rig) openWaiter(ctx context.Context, node string) *waiter {
	r.t.Helper()
	a := r.machines[node].agent()
	s, err := ask(ctx, a, api.CallLockOpen, operator, api.LockOpen{TTLSeconds: clientTTL.Seconds()})
	must(r.t, err)
	w := &waiter{r: r, node: node, session: s.Session, lost: make(chan string, 1), got: make(chan api.LockTaken, 1)}
	go func() {
		for ctx.Err() == nil {
			kept, err := ask(ctx, a, api.CallLockKeep, operator, api.LockKeep{Session: w.session})
			if err != nil || kept.Lost != "" {
				w.lost <- kept.Lost
				return
			}
		}
	}()
	return w
}

// take asks for the lock in the background.
func (w *waiter) take(ctx context.Context) {
	a := w.r.machines[w.node].agent()
	go func() {
		defer close(w.got)
		taken, err := ask(ctx, a, api.CallLockTake, operator, api.LockTake{Session: w.session, Seq: 1, Name: "backup", Wait: true})
		w.err = err
		if err == nil {
			w.got <- taken
		}
	}()
}

// line returns the lock's holder and waiters, as the leader knows them.
func (r *rig) line() (holder, waiting string) {
	l := r.leader()
	if l == "" {
		return "", ""
	}
	list, err := ask(context.Background(), r.machines[l].agent(), api.CallLocks, operator, api.LocksQuery{Name: "backup"})
	must(r.t, err)
	for _, one := range list.Locks {
		for _, w := range one.Waiters {
			waiting += w.Node
		}
		holder = one.Holders[0].Node
	}
	return holder, waiting
}

// While there is no leader, the holder of a lock is notified that it has lost it. A client that is only waiting keeps
// its place.
func TestLockWaiterSurvivesQuorumLoss(t *testing.T) {
	inBubble(t, options{groups: []string{"g1 n1"}}, func(r *rig) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		first, second := r.openWaiter(ctx, "n2"), r.openWaiter(ctx, "n3")
		first.take(ctx)
		if got := <-first.got; !got.Held {
			r.fatal("a free lock was not given: %+v %v", got, first.err)
		}
		second.take(ctx)
		r.await(5*time.Second, "n3 waits in the line", func() bool { _, w := r.line(); return w == "n3" })
		for _, n := range r.names {
			r.lan.Isolate(n)
		}
		select {
		case <-first.lost:
		case <-time.After(r.expiry()):
			r.fatal("the holder was not told of its loss")
		}
		select {
		case got := <-second.got:
			r.fatal("the waiter was answered without a leader: %+v %v", got, second.err)
		case <-time.After(5 * time.Second): // fake time
		}
		r.lan.Heal()
		select {
		case got := <-second.got:
			if !got.Held {
				r.fatal("the waiter lost its place: %+v %v", got, second.err)
			}
		case <-time.After(30 * time.Second):
			r.fatal("the lock did not come to its waiter")
		}
	})
}

// A cut-off node must not tell its client that its turn has come. The leader has proven the node dead, and gives the
// lock to the next waiter when the session expires. After the cut, the client learns that it has lost its place.
func TestCutOffLockWaiterLosesItsPlace(t *testing.T) {
	inBubble(t, options{groups: []string{"g1 n1"}}, func(r *rig) {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		first, mute, last := r.openWaiter(ctx, "n1"), r.openWaiter(ctx, "n3"), r.openWaiter(ctx, "n2")
		first.take(ctx)
		<-first.got
		mute.take(ctx)
		r.await(5*time.Second, "n3 waits", func() bool { _, w := r.line(); return w == "n3" })
		last.take(ctx)
		r.await(5*time.Second, "n2 waits behind it", func() bool { _, w := r.line(); return w == "n3n2" })
		r.lan.Isolate("n3")
		r.await(8*time.Second, "n3 is proven dead", func() bool { s := r.status(); return s.Node("n3").State == api.NodeDead })
		_, err := ask(ctx, r.machines["n1"].agent(), api.CallLockGive, operator, api.LockGive{Session: first.session, Seq: 2, Name: "backup"})
		must(t, err)
		r.await(5*time.Second, "the lock goes to n3", func() bool { h, _ := r.line(); return h == "n3" })
		select {
		case got := <-mute.got:
			r.fatal("a node without a grant answered: %+v %v", got, mute.err)
		case got := <-last.got:
			if !got.Held {
				r.fatal("n2 did not get the lock: %+v %v", got, last.err)
			}
		case <-time.After(10 * clientTTL):
			r.fatal("the lock did not go on")
		}
		r.lan.Heal()
		if got := <-mute.got; got.Held {
			r.fatal("two clients hold the lock: %+v", got)
		}
	})
}
