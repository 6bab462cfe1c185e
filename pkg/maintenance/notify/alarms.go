package notify

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// An event says what happened, and clmgr check says what is wrong now. An alarm joins the two: the problems that belong
// to a message are those about its group or node, and those that began at its time.
const (
	sameTime = 10 * time.Second
	// calmFor is how long an alarm's problems must be gone. A recovery has moments between its steps.
	calmFor = 5 * time.Second
	// untoldFor is how long a critical problem waits for an event that tells of it.
	untoldFor   = 15 * time.Second
	maxAlarms   = 256
	maxProblems = 2000
)

// A Problem is a warning or an error of clmgr check.
type Problem struct {
	Key         string // the same for as long as it lasts
	Node, Group string
	Severity    cluster.Severity
	Sentence    string
	// Awaited means that it follows from a step that is under way, so it raises no alarm of its own.
	Awaited bool
}

// An Alarm is a message that waits for its all-clear. It stands for all of one method about one group or node.
type Alarm struct {
	Method   string           `json:"method"`
	ID       string           `json:"id"` // of the message
	Event    string           `json:"event"`
	Node     string           `json:"node,omitempty"`
	Group    string           `json:"group,omitempty"`
	Severity cluster.Severity `json:"severity"`
	At       time.Time        `json:"at"`
	First    time.Time        `json:"first"`         // when its trouble began
	Calm     time.Time        `json:"calm,omitzero"` // since when check is less severe
}

func (a *Alarm) sameSubject(b Alarm) bool {
	return a.Group == b.Group && (a.Group != "" || a.Node == b.Node)
}

// belongs reports whether a problem belongs to an alarm.
func (q *Queue) belongs(p *Problem, a *Alarm, now time.Time) bool {
	if began := cmp.Or(q.Problems[p.Key], now); began.Sub(a.At).Abs() <= sameTime || began.Sub(a.First).Abs() <= sameTime {
		return true
	}
	return p.Group == a.Group && (a.Group != "" || p.Node == a.Node)
}

// worst returns the most severe problem that belongs to an alarm, or nil.
func (q *Queue) worst(a *Alarm, problems []Problem, now time.Time) (found *Problem) {
	for i := range problems {
		if p := &problems[i]; q.belongs(p, a, now) && (found == nil || !found.Severity.AtLeast(p.Severity) || found.Awaited && p.Severity.AtLeast(found.Severity)) {
			found = p
		}
	}
	return found
}

// raise notes that a method is told of something that is wrong.
func (q *Queue) raise(a Alarm) {
	i := slices.IndexFunc(q.Alarms, func(b Alarm) bool { return a.Method == b.Method && a.sameSubject(b) })
	switch {
	case i < 0 && len(q.Alarms) < maxAlarms:
		q.Alarms = append(q.Alarms, a)
	case i < 0:
	case q.Alarms[i].Severity.AtLeast(a.Severity):
		q.Alarms[i].Calm = time.Time{}
	default:
		q.Alarms[i] = a
	}
}

// review compares the alarms with the problems of now, and queues what differs. It reports whether the queue has
// changed, and whether time alone may change it.
func (q *Queue) review(def *cluster.Definition, problems []Problem, by string, now time.Time) (changed, pending bool) {
	problems, began := problems[:min(len(problems), maxProblems)], map[string]time.Time{}
	for i := range problems {
		began[problems[i].Key] = cmp.Or(q.Problems[problems[i].Key], now)
	}
	before := slices.Clone(q.Alarms)
	changed, q.Problems = !maps.EqualFunc(began, q.Problems, time.Time.Equal), began
	var open []Alarm
	for _, a := range before {
		if m := def.Method(a.Method); m != nil && q.follow(m, &a, q.worst(&a, problems, now), by, now) {
			open, pending = append(open, a), pending || !a.Calm.IsZero()
		}
	}
	q.Alarms = open
	for i := range problems {
		if p := &problems[i]; p.Severity == cluster.SeverityError && !p.Awaited {
			// A warning may have come a moment before check knew how bad it is.
			warned := slices.ContainsFunc(q.Alarms, func(a Alarm) bool { return began[p.Key].Sub(a.At).Abs() <= judgeEvery*3 })
			if young := now.Sub(began[p.Key]) < untoldFor; young && !warned {
				pending = true
			} else {
				q.tellCritical(def, p, by, now)
			}
		}
	}
	return changed || !slices.Equal(before, q.Alarms), pending
}

// follow gives an alarm its all-clear once check is less severe, and reports whether it stays open.
func (q *Queue) follow(m *cluster.Method, a *Alarm, left *Problem, by string, now time.Time) (open bool) {
	if left != nil && left.Severity.AtLeast(a.Severity) {
		a.Calm = time.Time{}
		return true
	}
	if a.Calm = cmp.Or(a.Calm, now); now.Sub(a.Calm).Abs() < calmFor {
		return true
	}
	what := fmt.Sprintf("%s of %s", a.Event, a.At.UTC().Format("2006-01-02 15:04:05 UTC"))
	item := Item{ID: a.ID + "-clear", Event: cluster.EventAllClear, At: now, Node: a.Node, Group: a.Group, Severity: cluster.SeverityInfo,
		Reason: "clmgr check finds nothing left of " + what}
	if left != nil {
		item.ID, item.Severity, item.Reason = a.ID+"-eased", left.Severity, cut(line(what+" is no longer critical. This is left: "+left.Sentence), maxReason)
		a.Severity, a.Calm = left.Severity, time.Time{}
	}
	q.enter(m, item, by, now)
	return left != nil && m.Tells(a.Event, a.Node, a.Group, left.Severity)
}

// tellCritical tells the methods that have no alarm for a critical problem.
func (q *Queue) tellCritical(def *cluster.Definition, p *Problem, by string, now time.Time) {
	for i := range def.Methods {
		m := &def.Methods[i]
		told := slices.ContainsFunc(q.Alarms, func(a Alarm) bool {
			return a.Method == m.Name && a.Severity == cluster.SeverityError && q.belongs(p, &a, now)
		})
		if told || len(q.Alarms) >= maxAlarms || !m.Tells(cluster.EventCritical, p.Node, p.Group, p.Severity) {
			continue
		}
		a := Alarm{Method: m.Name, ID: fmt.Sprintf("check-%d-%d", now.UnixMilli(), len(q.Alarms)), Event: cluster.EventCritical, Node: p.Node, Group: p.Group,
			Severity: p.Severity, At: now, First: q.Problems[p.Key]}
		q.raise(a)
		q.enter(m, Item{ID: a.ID, Event: a.Event, At: now, Node: a.Node, Group: a.Group, Severity: a.Severity, Reason: cut(line(p.Sentence), maxReason)}, by, now)
	}
}
