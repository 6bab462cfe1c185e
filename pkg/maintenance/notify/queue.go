package notify

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Limits of the queue. Messages beyond them are given up, with a record that says so.
const (
	maxItems     = 256
	maxRecords   = 128
	maxDetail    = 240
	maxReason    = 512
	maxQueueSize = 900 << 10 // bytes; it must fit in one message between nodes
)

// The pause after a failed attempt doubles each time.
const (
	firstPause = 2 * time.Second
	longPause  = 5 * time.Minute
	testAge    = 10 * time.Minute // age at which a test message is given up
)

// The final states of a message.
const (
	Delivered = "delivered"
	GivenUp   = "given up"
)

// Reasons to give up a message that say nothing about its receiver.
const (
	methodRemoved  = problem.ReleasedMethodRemoved
	contactRemoved = problem.ReleasedContactRemoved
)

// An Item is one message that waits for one contact of a method.
type Item struct {
	Method   string           `json:"method"`
	Contact  string           `json:"contact,omitempty"` // for mail
	ID       string           `json:"id"`                // the event's number, or a test's
	Event    string           `json:"event"`
	EventID  uint64           `json:"event_id,omitempty"`
	At       time.Time        `json:"at"`
	Node     string           `json:"node,omitempty"`
	Group    string           `json:"group,omitempty"`
	Severity cluster.Severity `json:"severity"`
	Reason   string           `json:"reason"`
	Tries    int              `json:"tries,omitempty"`
	Due      time.Time        `json:"due,omitzero"` // not before
	Last     string           `json:"last,omitempty"`
}

func (i *Item) key() string { return i.Method + "\x00" + i.Contact + "\x00" + i.ID }

// A Record is the result of an item.
type Record struct {
	Method  string    `json:"method"`
	Contact string    `json:"contact,omitempty"`
	ID      string    `json:"id"`
	Event   string    `json:"event"`
	Node    string    `json:"node,omitempty"`
	Group   string    `json:"group,omitempty"`
	At      time.Time `json:"at"`
	Ended   time.Time `json:"ended"`
	State   string    `json:"state"` // Delivered or GivenUp
	Tries   int       `json:"tries"`
	By      string    `json:"by"` // the node
	Detail  string    `json:"detail,omitempty"`
}

// A Count sums up the results of a method, including those whose records were dropped.
type Count struct {
	Delivered uint64    `json:"delivered,omitempty"`
	Failed    uint64    `json:"failed,omitempty"` // failed attempts
	GivenUp   uint64    `json:"given_up,omitempty"`
	Last      time.Time `json:"last,omitzero"` // last delivery
	Error     string    `json:"error,omitempty"`
	ErrorAt   time.Time `json:"error_at,omitzero"`
}

// A Queue holds the waiting messages and the latest results. Term and Sequence order the queues of all members: the
// leader's term, and its count of changes.
type Queue struct {
	Cluster  string            `json:"cluster"` // cluster ID; other clusters' queues are ignored
	Term     uint64            `json:"term"`
	Sequence uint64            `json:"sequence"`
	Mark     uint64            `json:"mark"` // the newest event that was processed
	Begun    bool              `json:"begun"`
	Missed   uint64            `json:"missed,omitempty"` // events that left the history before they were processed
	Items    []Item            `json:"items,omitempty"`
	Records  []Record          `json:"records,omitempty"` // oldest first
	Counts   map[string]*Count `json:"counts,omitempty"`
	Alarms   []Alarm           `json:"alarms,omitempty"`
	// Problems says, by key, when the leader first saw each problem of clmgr check.
	Problems map[string]time.Time `json:"problems,omitempty"`
}

// newer reports whether the queue comes from a later leader, or is a later version from the same one.
func (q *Queue) newer(o *Queue) bool {
	return q.Term > o.Term || q.Term == o.Term && q.Sequence > o.Sequence
}

func (q *Queue) count(method string) *Count {
	if q.Counts == nil {
		q.Counts = map[string]*Count{}
	}
	c := q.Counts[method]
	if c == nil {
		c = &Count{}
		q.Counts[method] = c
	}
	return c
}

// take queues messages for new events, and reports whether the queue has changed. events are those after the mark,
// oldest first, and last is the id of the newest event.
func (q *Queue) take(def *cluster.Definition, events []Event, last uint64, problems []Problem, by string, now time.Time) bool {
	if !q.Begun { // events from before the queue existed are not sent
		q.Begun, q.Mark = true, last
		return false
	}
	changed := false
	for _, e := range events {
		if e.ID <= q.Mark {
			continue
		}
		if gap := e.ID - q.Mark - 1; gap > 0 {
			q.Missed, changed = q.Missed+gap, true
		}
		q.Mark = e.ID
		severity := def.SeverityOf(e.Name)
		if e.Planned { // a reboot during a maintenance must wake nobody
			severity, e.Sentence = cluster.SeverityWarning, "cluster services are stopped on "+e.Node+", so this may be planned: "+e.Sentence
		}
		listed, alarm := severity, Alarm{ID: fmt.Sprint(e.ID), Event: e.Name, Node: e.Node, Group: e.Group, At: e.At, First: e.At}
		alarms := listed.AtLeast(cluster.SeverityWarning) && e.Name != cluster.UserEventName // check knows nothing of those
		if i := slices.IndexFunc(q.Alarms, alarm.sameSubject); i >= 0 {                      // it goes on
			alarm.First = q.Alarms[i].First
		}
		if p := q.worst(&alarm, problems, now); p != nil && alarms && !e.Planned && !p.Awaited {
			severity = p.Severity
		}
		for i := range def.Methods {
			m := &def.Methods[i]
			if !m.Tells(e.Name, e.Node, e.Group, severity) && !m.Tells(e.Name, e.Node, e.Group, listed) {
				continue
			}
			changed = true
			if alarm.Method, alarm.Severity = m.Name, severity; alarms && (len(m.Events) == 0 || slices.Contains(m.Events, cluster.EventAllClear)) {
				q.raise(alarm)
			}
			q.enter(m, Item{ID: fmt.Sprint(e.ID), EventID: e.ID, Event: e.Name, At: e.At, Node: e.Node, Group: e.Group, Severity: severity,
				Reason: cut(line(e.Sentence), maxReason)}, by, now)
		}
	}
	return changed
}

// contactsOf lists the contacts for which a method has separate items. Only mail has more than one.
func contactsOf(m *cluster.Method) []string {
	if m.Via() == cluster.ViaMail {
		return m.Contacts
	}
	return []string{""}
}

// enter queues an item for each contact of the method.
func (q *Queue) enter(m *cluster.Method, item Item, by string, now time.Time) {
	item.Method = m.Name
	for _, c := range contactsOf(m) {
		item.Contact = c
		q.Items = append(q.Items, item)
	}
	for len(q.Items) > maxItems {
		// Evict the oldest of the least severe items.
		worst := 0
		for i := range q.Items {
			if !q.Items[i].Severity.AtLeast(q.Items[worst].Severity) {
				worst = i
			}
		}
		q.end(worst, GivenUp, "too many messages were waiting", by, now)
	}
}

// end takes an item out of the queue and keeps a record of it.
func (q *Queue) end(at int, state, detail, by string, now time.Time) Record {
	i := q.Items[at]
	q.Items = slices.Delete(q.Items, at, at+1)
	r := Record{Method: i.Method, Contact: i.Contact, ID: i.ID, Event: i.Event, Node: i.Node, Group: i.Group, At: i.At, Ended: now, State: state,
		Tries: i.Tries, By: by, Detail: cut(line(detail), maxDetail)}
	q.Records = append(q.Records, r)
	q.Records = q.Records[max(0, len(q.Records)-maxRecords):]
	c := q.count(i.Method)
	if state == Delivered {
		c.Delivered++
		c.Last = now
	} else {
		c.GivenUp++
	}
	return r
}

// expire gives up the items that are too old or have no receiver any more, and returns their records.
func (q *Queue) expire(def *cluster.Definition, by string, now time.Time) []Record {
	var ended []Record
	for i := 0; i < len(q.Items); {
		why := q.hopeless(def, &q.Items[i], now)
		if why == "" {
			i++
			continue
		}
		ended = append(ended, q.end(i, GivenUp, why, by, now))
	}
	for name := range q.Counts {
		if def.Method(name) == nil && !slices.ContainsFunc(q.Records, func(r Record) bool { return r.Method == name }) {
			delete(q.Counts, name)
		}
	}
	return ended
}

// hopeless returns the reason why an item must be given up, or "" if there is none.
func (q *Queue) hopeless(def *cluster.Definition, i *Item, now time.Time) string {
	m := def.Method(i.Method)
	last := ""
	if i.Last != "" {
		last = "; last attempt: " + i.Last
	}
	switch {
	case m == nil || m.Type != cluster.MethodNotify:
		return methodRemoved
	case i.Contact != "" && !slices.Contains(m.Contacts, i.Contact):
		return contactRemoved
	case i.Event == TestEvent && now.Sub(i.At) > testAge:
		return "the test took longer than " + cluster.FormatDuration(testAge) + last
	case now.Sub(i.At) > m.MaxAge:
		return "older than " + cluster.FormatDuration(m.MaxAge) + " (MAX_AGE)" + last
	case m.Retry > 0 && i.Tries >= m.Retry:
		return fmt.Sprintf("tried %d times (RETRY)", i.Tries) + last
	}
	return ""
}

// due finds the method's next item: the one with the fewest attempts, then the oldest. If none is due, next says when.
func (q *Queue) due(method string, now time.Time) (at int, next time.Time) {
	at = -1
	for i := range q.Items {
		x := &q.Items[i]
		if x.Method != method {
			continue
		}
		if x.Due.After(now) {
			if next.IsZero() || x.Due.Before(next) {
				next = x.Due
			}
			continue
		}
		if at < 0 || x.Tries < q.Items[at].Tries {
			at = i
		}
	}
	return at, next
}

// hurry cancels the retry delays of a contact's messages.
func (q *Queue) hurry(method, contact string) {
	for i := range q.Items {
		if x := &q.Items[i]; x.Method == method && x.Contact == contact {
			x.Due = time.Time{}
		}
	}
}

func (q *Queue) find(key string) int {
	return slices.IndexFunc(q.Items, func(i Item) bool { return i.key() == key })
}

// has reports whether the queue knows the event for the method, sent or not.
func (q *Queue) has(method, id string) bool {
	return slices.ContainsFunc(q.Items, func(i Item) bool { return i.Method == method && i.ID == id }) ||
		slices.ContainsFunc(q.Records, func(r Record) bool { return r.Method == method && r.ID == id })
}

// pause is the wait after the nth failure.
func pause(n int) time.Duration {
	d := firstPause
	for range n - 1 {
		if d *= 2; d >= longPause {
			return longPause
		}
	}
	return d
}

// clone copies the queue.
func (q *Queue) clone() *Queue {
	c := *q
	c.Items, c.Records, c.Alarms = slices.Clone(q.Items), slices.Clone(q.Records), slices.Clone(q.Alarms)
	c.Counts = make(map[string]*Count, len(q.Counts))
	for k, v := range q.Counts {
		one := *v
		c.Counts[k] = &one
	}
	return &c
}

// encode drops old records until the queue fits into one message. Texts are bounded, so the items alone always fit.
func (q *Queue) encode() ([]byte, error) {
	for c := q; ; {
		var out bytes.Buffer
		e := json.NewEncoder(&out)
		e.SetEscapeHTML(false)
		err := e.Encode(c)
		if err != nil || out.Len() <= maxQueueSize {
			return out.Bytes(), err
		}
		if len(c.Records) == 0 {
			return nil, fmt.Errorf("the notification queue has %d bytes, which is too much", out.Len())
		}
		if c == q {
			c = q.clone()
		}
		c.Records = c.Records[(len(c.Records)+1)/2:]
	}
}

// decode reads a queue. Its bounds are checked, because it may come from another node.
func decode(raw []byte) (*Queue, error) {
	q := &Queue{}
	if len(raw) > 2*maxQueueSize {
		return nil, fmt.Errorf("the notification queue has %d bytes, which is too much", len(raw))
	}
	if err := json.Unmarshal(raw, q); err != nil {
		return nil, fmt.Errorf("read the notification queue: %w", err)
	}
	if len(q.Items) > maxItems || len(q.Records) > maxRecords || len(q.Counts) > 2*maxItems {
		return nil, fmt.Errorf("the notification queue has %d messages and %d records, which is too much", len(q.Items), len(q.Records))
	}
	for k, c := range q.Counts {
		if c == nil || strings.ContainsRune(k, 0) {
			delete(q.Counts, k)
		}
	}
	return q, nil
}
