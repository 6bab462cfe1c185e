package postgres

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

var pair = replica.View{Self: "a", Holder: "a", Nodes: []string{"a", "b"}, Alive: []string{"a", "b"}, Copies: &copies.Set{Current: []string{"a", "b"}}}

// inStep is the answer of a primary whose standby lacks only the newest commit.
func inStep(at pgserver.LSN) pgserver.Replication {
	return pgserver.Replication{Clock: float64(at), Timeline: 2, Flushed: at + 8, Names: `"b"`, Commit: "on",
		Senders: []pgserver.Sender{{Name: "b", Address: "10.0.0.2", PID: 7, State: "streaming", Sync: "sync", Flushed: at}}}
}

func always(int) bool { return true }

func soundTracker() *standbyTracker {
	l := &standbyTracker{synchronous: true}
	l.take(pair, inStep(104), `"b"`, always)
	l.take(pair, inStep(200), `"b"`, always)
	return l
}

func TestTrackerReliesOnlyOnTheProvenConnection(t *testing.T) {
	stranger := pgserver.Sender{Name: "B", Address: "10.0.0.9", PID: 9, State: "streaming", Sync: "sync", Flushed: 304}
	for name, c := range map[string]struct {
		change func(*pgserver.Replication)
		leaves string
		// expendable is the position after which the primary's WAL may be rewound, or 0 if its commits must be kept.
		expendable pgserver.LSN
	}{
		"all is well":         {func(*pgserver.Replication) {}, "", 304},
		"half a record":       {func(r *pgserver.Replication) { r.Senders[0].Flushed = 8192 }, "", 200},
		"the standby is gone": {func(r *pgserver.Replication) { r.Senders = nil }, "not connected", 200},
		"it connects anew":    {func(r *pgserver.Replication) { r.Senders[0].PID++ }, "interrupted", 304},
		"a namesake beside":   {func(r *pgserver.Replication) { r.Senders = append(r.Senders, stranger) }, "10.0.0.9", 0},
		"a namesake instead":  {func(r *pgserver.Replication) { r.Senders[0] = stranger }, "interrupted", 0},
		"it waits for nobody": {func(r *pgserver.Replication) { r.Names = "" }, "synchronous_standby_names", 0},
		"it waits for any":    {func(r *pgserver.Replication) { r.Names = "*" }, "synchronous_standby_names", 0},
		"it waits for a list": {func(r *pgserver.Replication) { r.Names = "b, c" }, "synchronous_standby_names", 0},
		"commits do not wait": {func(r *pgserver.Replication) { r.Commit = "local" }, "", 0},
		"a role is exempt":    {func(r *pgserver.Replication) { r.Exempt = []string{"ROLE app"} }, "", 0},
	} {
		l, seen := soundTracker(), inStep(304)
		c.change(&seen)
		l.take(pair, seen, `"b"`, always)
		if got := l.tail().After.At; got != c.expendable {
			t.Errorf("%s: the WAL is expendable after %d, want %d", name, got, c.expendable)
		}
		l.take(pair, inStep(400), `"b"`, always) // what was confirmed meanwhile is not known, so this heals nothing
		if why := l.leaving(pair, "b"); !strings.Contains(why, c.leaves) || c.leaves == "" && why != "" {
			t.Errorf("%s: b is left behind for %q, want %q", name, why, c.leaves)
		}
	}
}

func TestNewDaemonLeavesBehindACopyThatNobodyWaitsFor(t *testing.T) {
	l, seen := &standbyTracker{synchronous: true}, inStep(104)
	seen.Names, seen.Senders[0].Sync = "", "async"
	if l.take(pair, seen, "", always); l.leaving(pair, "b") == "" || l.confirmed != seen.Flushed {
		t.Errorf("%+v", l)
	}
}

func TestSessionStaysExemptAfterItsRoleIsReset(t *testing.T) {
	l, seen := soundTracker(), inStep(304)
	seen.Exempt, seen.ExemptSessions = []string{"ROLE app"}, map[int]float64{11: 50, 12: 250}
	l.take(pair, seen, `"b"`, always)
	l.take(pair, inStep(400), `"b"`, always)
	if risks := commitRisks(l); len(risks) != 1 || !strings.Contains(risks[0].Advice, "(12)") || l.guarded {
		t.Errorf("while the session lasts: %+v", risks)
	}
	if l.take(pair, inStep(504), `"b"`, func(pid int) bool { return pid != 12 }); commitRisks(l) != nil || l.tail().After.At != 512 {
		t.Errorf("after its end: %+v", l)
	}
}

func TestStandbysOwnReportMustAgree(t *testing.T) {
	primary, sender := pgserver.Layout{Data: t.TempDir()}, inStep(200).Senders[0]
	for says, r := range map[string]pgserver.Reception{
		"":              {Receiver: 1, Name: "b", Received: 200},
		"not connected": {Name: "b", Received: 200},
		"uses another":  {Receiver: 1, Name: "walreceiver", Received: 200},
		"received less": {Receiver: 1, Name: "b", Received: 192},
	} {
		if got := (description{Reception: r}).contradiction(primary, sender); !strings.Contains(got, says) || says == "" && got != "" {
			t.Errorf("%+v: %q, want %q", r, got, says)
		}
	}
}

func TestLagCountsOnlyWALThatWaitsLong(t *testing.T) {
	var l lag
	for _, c := range []struct {
		second             int64
		received, replayed pgserver.LSN
		want               bool
	}{{0, 200, 104, false}, {3, 304, 200, false}, {6, 400, 200, false}, {7, 504, 200, true}, {8, 600, 400, true}, {9, 704, 600, false},
		{10, 8192, 704, false}, {60, 8192, 704, false}} {
		if got := l.exceeded(pgserver.Reception{Received: c.received, Replayed: c.replayed}, time.Unix(c.second, 0)); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestAsynchronousStandbyThatFallsBehindIsNamed(t *testing.T) {
	l := &standbyTracker{}
	for _, c := range []struct {
		second                       float64
		primary, standby, expendable pgserver.LSN
		named                        bool
	}{{0, 104, 104, 0, false}, {60, 200, 104, 0, false}, {62, 304, 104, 0, false}, {63, 400, 104, 400, true}, {64, 504, 496, 400, false}} {
		seen := inStep(c.standby)
		seen.Clock, seen.Flushed = c.second, c.primary
		if l.take(pair, seen, "", always); l.tail().After.At != c.expendable || (l.behind != nil) != c.named {
			t.Errorf("%+v: expendable after %d, %+v", c, l.tail().After.At, l.behind)
		}
	}
}
