package drbd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

const (
	// secretList and numbersList are the keys of an invitation in a Notice.
	secretList, numbersList = "secret", "numbers"
	// tellLimit bounds one invitation. The next look repeats it.
	tellLimit = 2 * time.Second
)

// A backoff spaces the attempts at something that keeps failing.
type backoff struct {
	attempts int
	next     time.Time
}

func (b *backoff) due() bool { return !time.Now().Before(b.next) }

// tried notes an attempt. The pause doubles from two seconds to about half a minute.
func (b *backoff) tried() {
	b.attempts++
	b.next = time.Now().Add(time.Second << min(b.attempts, 5))
}

// A leader watches the peer from the node that holds the group.
type leader struct {
	mirror
	// secret and ids are those of the connection that this leader has opened.
	secret string
	ids    numbers
	// addressed means that the connection is known to have the definition's addresses.
	addressed bool
	connects  backoff
	seen      status // at the last look, unless that failed
	registrar
}

// Lead lets the primary go on when a copy fails, once the log knows, and invites the peer to catch up.
func (x *Mirrors) Lead(ctx context.Context, r executor.Resource) {
	l := &leader{mirror: x.mirror(r)}
	l.differingKiB.Store(0)
	rung := make(chan struct{}, 1)
	if err := l.system.Listen(ctx, l.bell(), func() { syncs.Wake(rung) }); err != nil {
		l.log.Warn("a lost connection will be noticed up to a second later", "error", err)
	}
	last := ""
	for ctx.Err() == nil {
		changed, invite := l.cluster.View(l.group).Changed, false
		err := l.inTurn(ctx, func() (err error) {
			invite, err = l.reconcile(ctx)
			return err
		})
		trouble := ""
		if err != nil && ctx.Err() == nil {
			l.seen = status{}
			if trouble = err.Error(); trouble != last {
				l.log.Warn("cannot look after the other copy", "error", err)
			}
		}
		last = trouble
		l.trouble.Store(&trouble)
		if invite {
			call, cancel := context.WithTimeout(ctx, tellLimit)
			l.cluster.Tell(call, l.group, []string{l.Peer}, replica.Notice{Lists: map[string][]string{secretList: {l.secret}, numbersList: l.ids.words()}})
			cancel()
		}
		l.pause(ctx, l.seen, changed, rung)
	}
}

// reconcile does what the primary's state asks for, and reports whether the peer should be invited.
func (l *leader) reconcile(ctx context.Context) (invite bool, err error) {
	st, err := l.status(ctx)
	if l.seen = st; err != nil || !st.primary {
		return false, err
	}
	view := l.cluster.View(l.group)
	counted := view.Copies.IsCurrent(l.Peer) || l.vouched.Load()
	l.differingKiB.Store(st.differingKiB())
	defer l.record(l.mirror, st, view) // last, because writes may be waiting
	switch {
	case st.frozen:
		return false, l.goOnAlone(ctx, st, "the connection to it was lost")
	case st.disk != upToDate:
		return false, l.giveUpOwnCopy(ctx, view)
	case counted && !st.mirrored() && st.connected() && !st.copying():
		return false, l.goOnAlone(ctx, st, "its disk has failed")
	case counted && !st.mirrored():
		return false, l.goOnAlone(ctx, st, "it no longer gets each write")
	case view.HandsOff:
		return false, nil
	case st.alone():
	case view.Copies.IsKept(l.Peer):
		return false, l.goOnAlone(ctx, st, "its copy is kept")
	case !l.addressed:
		moved, err := l.moved(ctx)
		if err == nil && moved {
			return false, l.goOnAlone(ctx, st, "the addresses of the mirror have changed")
		}
		l.addressed = err == nil
		return false, err
	}
	if st.connected() {
		if st.mirrored() || st.replication == "SyncSource" {
			l.connects = backoff{}
		}
		return false, nil
	}
	if view.Copies.IsKept(l.Peer) || !slices.Contains(view.Alive, l.Peer) {
		return false, nil
	}
	if (st.alone() || l.secret == "") && l.connects.due() {
		return l.open(ctx, st)
	}
	return !st.alone() && l.secret != "", nil
}

// open waits for the peer. A retry keeps the secret: with a new one each time, the peer could stay one invitation behind,
// and DRBD ends the connection on both sides when the secrets differ.
func (l *leader) open(ctx context.Context, st status) (invite bool, err error) {
	l.connects.tried()
	secret := cmp.Or(l.secret, rand.Text())
	l.secret = ""
	if l.ids, err = l.numbersInUse(st); err != nil {
		return false, err
	}
	if err := l.connect(ctx, st, l.ids, secret, false); err != nil {
		return false, err
	}
	l.secret, l.addressed = secret, true
	return true, nil
}

// goOnAlone makes the peer's copy stale, and then lets the primary write without it.
func (l *leader) goOnAlone(ctx context.Context, st status, why string) error {
	done, err := l.staleUnlessHealed(ctx, why, !st.mirrored())
	if errors.Is(err, errHealed) {
		return nil
	}
	if errors.Is(err, replica.ErrLastCopy) && st.frozen && !st.attached() {
		return l.setup(ctx, "resume-io", strconv.Itoa(st.minor)) // without any disk, each write fails
	}
	if err != nil {
		return fmt.Errorf("record that the copy on %s falls behind: %w", l.Peer, err)
	}
	defer done()
	l.vouched.Store(false)
	l.secret = ""
	resume := func() error { return l.setup(ctx, "resume-io", strconv.Itoa(st.minor)) }
	if st.frozen && !st.alone() { // the writes need not wait for the disconnection, which calls DRBD's handler once more
		_ = resume()
	}
	// Ending a connection freezes the disk. The writes must go on even if it cannot be ended.
	err = l.disconnect(ctx, st)
	return errors.Join(err, resume())
}

var errHealed = errors.New("the mirror is in step again")

// staleUnlessHealed is Cluster.Stale for the peer. Without a majority that waits, and DRBD may meanwhile reconnect and
// send the pending writes again. If broken is set, it then gives up with errHealed.
func (l *leader) staleUnlessHealed(ctx context.Context, why string, broken bool) (done func(), err error) {
	wait, giveUp := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for broken && sleep.For(wait, lookEvery) == nil {
			if st, err := l.status(wait); err == nil && st.mirrored() {
				giveUp(errHealed)
			}
		}
	})
	done, err = l.cluster.Stale(wait, l.group, l.Peer, why)
	if err != nil && errors.Is(context.Cause(wait), errHealed) {
		err = errHealed
	}
	giveUp(nil)
	watcher.Wait()
	return done, err
}

// giveUpOwnCopy records that this node's disk has failed. DRBD goes on through the peer until the group has moved.
func (l *leader) giveUpOwnCopy(ctx context.Context, view replica.View) error {
	if !view.Copies.IsCurrent(l.Node) || !view.Copies.IsCurrent(l.Peer) {
		return nil
	}
	done, err := l.cluster.Stale(ctx, l.group, l.Node, "its disk "+l.Disk+" has failed")
	if err != nil {
		return fmt.Errorf("record that %s has failed: %w", l.Disk, err)
	}
	done()
	return nil
}

// Peer says how far the other copy has caught up.
func (x *Mirrors) Peer(ctx context.Context, r executor.Resource, node string) replica.Progress {
	m := x.mirror(r)
	err := m.busyWith("primary", "resume-io", "disk-options", "net-options")
	var st status
	if err == nil {
		st, err = m.status(ctx)
	}
	if trouble := m.trouble.Load(); err == nil && !st.connected() && trouble != nil && *trouble != "" {
		err = errors.New(*trouble)
	}
	switch {
	case err != nil:
		return replica.Progress{Sentence: err.Error()}
	case node != m.Peer || !st.primary || !st.connected():
		return replica.Progress{Sentence: "it is not connected"}
	case st.copying():
		return replica.Progress{Sentence: st.toGo()}
	case !st.mirrored():
		return replica.Progress{Sentence: "DRBD calls its disk " + st.peerDisk}
	}
	if moved, err := m.moved(ctx); err != nil || moved {
		return replica.Progress{Sentence: "it is not connected at its present address"}
	}
	m.vouched.Store(true)
	return replica.Progress{Current: true}
}

// Risks reports copies that differ.
func (x *Mirrors) Risks(r executor.Resource) []replica.Risk {
	m := x.mirror(r)
	if m.differingKiB.Load() == 0 {
		return nil
	}
	return []replica.Risk{replica.RiskOf(problem.CopiesDiffer.About(m.resource()).On(m.Peer))}
}
