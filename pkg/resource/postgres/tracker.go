package postgres

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// A standbyTracker has what the holder concludes from the primary's answers: on which copies it can rely, and how far
// commits have been confirmed. It has no I/O, and lasts for one promotion and one daemon.
type standbyTracker struct {
	synchronous bool
	seen        pgserver.Replication // the last answer
	awaited     string               // the node that the primary is told to wait for
	conns       map[string]*standbyConn

	// confirmed is a position that every current copy must have.
	confirmed pgserver.LSN
	// unguarded is the primary's position when a commit could last end without the standby. guarded says that none can.
	unguarded pgserver.LSN
	guarded   bool

	// A session keeps the synchronous_commit that it began with. exempt has those that may have one that does not wait,
	// and noneExemptAt is the server's time when no role or database had one.
	exempt       map[int]bool
	noneExemptAt float64

	// With asynchronous replication, debts has what each current copy has yet to receive. behind lists the late ones.
	debts  map[string]debt
	behind []string
}

// A debt is a position of the primary, with the server's time when it was there.
type debt struct {
	at    pgserver.LSN
	since float64
}

// behindSeconds is how much of the latest work an asynchronous standby may lack in the ordinary course.
const behindSeconds = 3

// A standbyConn is the replication connection by which a node's copy is known to be current. That knowledge ends with the
// connection, because another server may connect under the same name.
type standbyConn struct {
	sender pgserver.Sender
	// mark is a position from which on the primary confirms only what this connection has.
	mark pgserver.LSN
	// proven means that the node itself has reported the mark.
	proven bool
	// broken says why the copy can no longer be relied on. It is never taken back.
	broken string
}

func (l *standbyTracker) known() bool { return l.seen.Timeline != 0 }

// take enters an answer. fileNames is synchronous_standby_names as the next reload would set it, and runs says whether
// a session still exists.
func (l *standbyTracker) take(v replica.View, seen pgserver.Replication, fileNames string, runs func(pid int) bool) {
	first := !l.known()
	if l.seen = seen; first {
		l.adopt(v)
	}
	for node, b := range l.conns {
		if b.broken == "" {
			b.broken = l.objection(node, b.sender.PID)
		}
	}
	if !l.synchronous {
		l.trackDebts(v)
		return
	}
	l.trackExempt(runs)
	b, senders, was := l.conns[l.awaited], seen.SendersOf(l.awaited), l.guarded
	waits := b != nil && b.proven && seen.Names == pgserver.NamesFor(l.awaited) &&
		!slices.ContainsFunc(senders, func(s pgserver.Sender) bool { return s.Address != b.sender.Address })
	if seen.Names == "" {
		l.confirmed = max(l.confirmed, seen.Flushed.Whole())
	} else if waits {
		for _, s := range senders {
			l.confirmed = max(l.confirmed, s.Flushed.Whole())
		}
	}
	l.guarded = waits && fileNames == seen.Names && !seen.CommitsAlone() && len(seen.Exempt)+len(l.exempt) == 0
	if !l.guarded || !was {
		l.unguarded = seen.Flushed
	}
}

// adopt continues where an earlier daemon has left a running primary.
func (l *standbyTracker) adopt(v replica.View) {
	l.conns, l.exempt = map[string]*standbyConn{}, map[int]bool{}
	for _, node := range others(v) {
		if l.synchronous && l.seen.Names == pgserver.NamesFor(node) {
			l.awaited = node
		}
		if v.Copies.IsCurrent(node) && l.objection(node, 0) == "" {
			l.conns[node] = &standbyConn{sender: l.seen.SendersOf(node)[0], mark: l.seen.Flushed, proven: true}
		}
	}
}

// trackDebts finds an asynchronous standby that has fallen behind. The commits of that time are not given up.
func (l *standbyTracker) trackDebts(v replica.View) {
	old := l.debts
	l.debts, l.behind = map[string]debt{}, nil
	for _, node := range others(v) {
		if !v.Copies.IsCurrent(node) {
			continue
		}
		d, owes := old[node]
		if !owes || slices.ContainsFunc(l.seen.SendersOf(node), func(s pgserver.Sender) bool { return s.Flushed >= d.at }) {
			d = debt{l.seen.Flushed, l.seen.Clock}
		}
		if l.debts[node] = d; l.seen.Clock-d.since >= behindSeconds {
			l.behind, l.unguarded = append(l.behind, node), l.seen.Flushed
		}
	}
}

func (l *standbyTracker) trackExempt(runs func(pid int) bool) {
	if len(l.seen.Exempt) == 0 {
		l.noneExemptAt = l.seen.Clock
	}
	for pid, began := range l.seen.ExemptSessions {
		if began >= l.noneExemptAt {
			l.exempt[pid] = true
		}
	}
	maps.DeleteFunc(l.exempt, func(pid int, _ bool) bool { return !runs(pid) })
}

// unconnected says why the node has not exactly one connection that streams, or returns "".
func (l *standbyTracker) unconnected(node string) string {
	switch own := l.seen.SendersOf(node); {
	case len(own) == 0:
		return "it is not connected to the primary"
	case len(own) > 1:
		return "several connections use its name, from " + addresses(own)
	case !own[0].Streams():
		return toGo(l.seen.Flushed, own[0].Flushed)
	}
	return ""
}

// objection says why the primary's last answer speaks against relying on a node, or returns "". A sender other than 0
// must still be its connection.
func (l *standbyTracker) objection(node string, sender int) string {
	if why := l.unconnected(node); why != "" {
		return why
	}
	switch own := l.seen.SendersOf(node)[0]; {
	case sender != 0 && own.PID != sender:
		return "its connection to the primary was interrupted"
	case !l.synchronous:
	case l.awaited != "" && l.awaited != node:
		return "it follows, but the primary waits only for " + l.awaited
	case sender != 0 && l.seen.Names != pgserver.NamesFor(node):
		return fmt.Sprintf("somebody has set synchronous_standby_names to '%s' on the primary", l.seen.Names)
	case l.awaited == "" || l.seen.Names != pgserver.NamesFor(node) || own.Sync != "sync":
		return "it follows, but the primary does not wait for it yet"
	}
	return ""
}

// leaving says why a node must be left behind, or returns "" if nothing relies on it or it is sound.
func (l *standbyTracker) leaving(v replica.View, node string) string {
	switch b := l.conns[node]; {
	case b != nil:
		return b.broken
	case v.Copies.IsCurrent(node):
		return "the primary no longer replicates to it"
	case node == l.awaited:
		return l.unconnected(node)
	}
	return ""
}

// forget follows a committed Stale.
func (l *standbyTracker) forget(node string) {
	if delete(l.conns, node); l.awaited == node {
		l.awaited, l.guarded = "", false
	}
}

// tail returns the evidence that lets this copy be rewound after a crash.
func (l *standbyTracker) tail() pgserver.Tail {
	if l.synchronous && !l.guarded {
		return pgserver.Tail{}
	}
	return pgserver.Tail{After: pgserver.Point{Timeline: l.seen.Timeline, At: max(l.confirmed, l.unguarded)}, Standby: l.awaited}
}

// others lists the group's other nodes.
func others(v replica.View) []string {
	return slices.DeleteFunc(slices.Clone(v.Nodes), func(n string) bool { return n == v.Self })
}

func addresses(senders []pgserver.Sender) string {
	var list []string
	for _, s := range senders {
		s.Address = cmp.Or(s.Address, "the primary's own machine")
		list = append(list, s.Address)
	}
	slices.Sort(list)
	return strings.Join(list, " and ")
}

func toGo(primary, standby pgserver.LSN) string {
	if standby == 0 {
		return "it is connecting to the primary"
	}
	const megabyte = 1 << 20
	return fmt.Sprintf("%d MB of WAL to go", (primary-min(primary, standby))/megabyte+1)
}
