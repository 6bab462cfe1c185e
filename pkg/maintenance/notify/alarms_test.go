package notify

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A night plays events and problems to a method for warnings, a pager and a method for one event.
type night struct {
	t   *testing.T
	q   Queue
	def cluster.Definition
	now time.Time
}

func newNight(t *testing.T) *night {
	method := func(name, severity string, events ...string) cluster.Method {
		return cluster.Method{Name: name, Type: cluster.MethodNotify, File: "/tell", Severity: severity, Events: events}
	}
	return &night{t: t, q: Queue{Begun: true}, now: time.Date(2027, 1, 4, 3, 0, 0, 0, time.UTC),
		def: cluster.Definition{Methods: []cluster.Method{method("ops", ""), method("pager", "error"), method("ticket", "", "node_dead")}}}
}

// pass lets an event happen, if it has a name, and the problems last for a minute.
func (n *night) pass(e Event, want string, problems ...Problem) {
	n.t.Helper()
	if e.ID, e.At = n.q.Mark+1, n.now; e.Name != "" {
		n.q.take(&n.def, []Event{e}, e.ID, problems, "a", n.now)
	}
	for range 60 {
		n.q.review(&n.def, problems, "a", n.now)
		n.now = n.now.Add(time.Second)
	}
	var got []string
	for _, i := range n.q.Items {
		got = append(got, fmt.Sprint(i.Method, " ", i.Event, " ", i.Severity))
	}
	if n.q.Items = nil; strings.Join(got, ", ") != want {
		n.t.Errorf("got  %s\nwant %s", strings.Join(got, ", "), want)
	}
}

var (
	nodeDown  = Problem{Key: "node_down n1", Node: "n1", Severity: cluster.SeverityWarning}
	groupDown = Problem{Key: "group_nowhere db", Group: "db", Severity: cluster.SeverityError}
	standing  = Problem{Key: "no_takeover web", Group: "web", Severity: cluster.SeverityWarning}
)

func TestCrashPagesAndIsClearedInTwoSteps(t *testing.T) {
	n := newNight(t)
	n.pass(Event{}, "", standing)
	n.pass(Event{Name: "node_lost", Node: "n1"}, "ops node_lost error, pager node_lost error", standing, nodeDown, groupDown)
	n.pass(Event{}, "ops all_clear warning, pager all_clear warning", standing, nodeDown)
	n.pass(Event{}, "ops all_clear info", standing)
	n.pass(Event{}, "")
}

func TestDeadStandbyIsAWarningThatStillReachesThePager(t *testing.T) {
	n := newNight(t)
	n.pass(Event{Name: "node_dead", Node: "n1"}, "ops node_dead warning, pager node_dead warning, ticket node_dead warning", nodeDown)
	n.pass(Event{}, "ops all_clear info, pager all_clear info")
}

func TestCriticalProblemWithoutAnEventIsTold(t *testing.T) {
	n := newNight(t)
	n.pass(Event{}, "", Problem{Key: "service_awaited db", Group: "db", Severity: cluster.SeverityError, Awaited: true})
	n.pass(Event{}, "ops check_critical error, pager check_critical error", groupDown, Problem{Key: "group_nowhere app", Group: "app", Severity: cluster.SeverityError})
	n.pass(Event{}, "ops all_clear info, pager all_clear info")
}

func TestAlarmStaysWhileAProblemOfItsTimeDoes(t *testing.T) {
	n, backup := newNight(t), Problem{Key: "backup_failed nightly", Severity: cluster.SeverityWarning}
	for range 2 {
		n.pass(Event{Name: "backup_failed", Node: "n1"}, "ops backup_failed warning, pager backup_failed warning", backup)
	}
	n.pass(Event{Name: cluster.UserEventName, Node: "n2"}, "ops user_event warning", backup)
	n.pass(Event{}, "ops all_clear info, pager all_clear info")
}

func TestWarningThatTurnsOutCriticalPagesAtOnce(t *testing.T) {
	n := newNight(t)
	n.q.take(&n.def, []Event{{ID: 1, Name: "quorum_interrupted", Node: "n1", At: n.now}}, 1, nil, "a", n.now)
	n.q.review(&n.def, []Problem{groupDown}, "a", n.now.Add(time.Second))
	n.pass(Event{}, "ops quorum_interrupted warning, ops check_critical error, pager check_critical error, ops all_clear info, ops all_clear info, pager all_clear info")
}
