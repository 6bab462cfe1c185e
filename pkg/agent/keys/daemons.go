package keys

import (
	"context"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// The log knows which formats a daemon understands, because the daemon reports that when its node boots and after an
// upgrade. A daemon of the first release reports nothing when it is restarted within one boot, so after a downgrade the
// log mistakes it for a newer one. It would exit at the first entry that it cannot read, and the deadman would reset
// its node.
//
// Until the log has the first member's key, the leader therefore asks all live members for their formats and corrects
// the log, on which everything that waits for the last upgrade relies (state.BehindFormat). The leader reports the
// first key once all have just answered that they can read it. After that entry no older daemon can run.
//
// A correction names the boot that the leader knew when it asked, and no preceding incarnation. state.Apply takes only
// the version and the format from it, and refuses it if the node has booted since. It frees and starts nothing.

const (
	// askDaemons is the interval between rounds, and how long their answers stay valid. askOlder is the interval while
	// the log knows of an older daemon.
	askDaemons = 5 * time.Second
	askOlder   = time.Minute
	askLimit   = 10 * time.Second
)

// A Daemon is a node's description of its daemon.
type Daemon struct {
	Version string
	Format  int // the newest format of the log that it understands
}

// daemons holds the leader's knowledge of the members' daemons during one term. It belongs to the loop.
type daemons struct {
	busy  bool
	asked lease.Instant // when the last round ended; 0 if none has
	ready bool          // in that round, all live members understood the list of keys
}

// understand reports whether all live members have just answered that they understand the list of keys.
func (d *daemons) understand(now lease.Instant) bool {
	return d.ready && now.Sub(d.asked) <= askDaemons
}

// reconcileDaemons asks the live members for their formats until the log has a key. Call it only from the leader's loop
// goroutine.
func (ks *Keys) reconcileDaemons(t *member.Term, view *state.State, now lease.Instant) {
	d, pause := ks.daemons, askDaemons
	if len(view.BehindFormat(keysFormat)) > 0 {
		pause = askOlder
	}
	if keys, _ := view.MemberKeys(); keys != nil || d.busy || d.asked != 0 && now.Sub(d.asked) < pause {
		return
	}
	d.busy, d.ready = true, false
	ks.Go(func(context.Context) {
		ctx, cancel := context.WithTimeout(t.Context, askLimit)
		defer cancel()
		ready := ks.askDaemons(ctx, t, view)
		ks.OnLoop(func() { d.busy, d.ready, d.asked = false, ready, ks.Now() })
	})
}

// askDaemons runs one round, and corrects the log if a daemon differs from its record.
func (ks *Keys) askDaemons(ctx context.Context, t *member.Term, view *state.State) (ready bool) {
	var others []string
	for _, name := range view.NodeNames() {
		if name != ks.Name() && view.Node(name).Alive() {
			others = append(others, name)
		}
	}
	if len(others) == 0 {
		return true
	}
	answers := ks.needs.Survey.Daemons(ctx, others)
	ready = true
	for _, name := range others {
		is, answered := answers[name]
		ready = ready && answered && is.Format >= keysFormat
		n := view.Node(name)
		if !answered || is.Format == n.Format && is.Version == n.Version {
			continue
		}
		ks.Log().Info("a node runs another daemon than the log knows: the log is corrected", "node", name, "version", is.Version, "format", is.Format)
		r, err := ks.Commit(ctx, &state.Command{Term: t.Number, By: ks.Name(),
			NodeBoot: &state.NodeBoot{Node: name, BootID: n.BootID, Life: n.Life, Version: is.Version, Format: is.Format}})
		if err != nil || r.Refused != "" {
			ks.Log().Warn("the log still has the wrong version of a node's daemon; it is asked again", "node", name, "refused", r.Refused, "error", err)
		}
	}
	return ready
}
