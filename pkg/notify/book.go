package notify

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// Bounds of the book. What is over them is given up, and the record says so.
const (
	maxItems   = 256
	maxRecords = 128
	maxDetail  = 240
	maxReason  = 512
	maxBook    = 900 << 10 // bytes: it travels in one message between nodes
)

// How long it waits after a failure: twice as long each time.
const (
	firstPause = 2 * time.Second
	longPause  = 5 * time.Minute
	testAge    = 10 * time.Minute // after which a test is given up
)

// What became of a message.
const (
	Delivered = "delivered"
	GivenUp   = "given up"
)

// Reasons to give up a message that say nothing about its receiver.
const (
	methodRemoved  = "the method was removed"
	contactRemoved = "the contact was removed"
)

// An Item is one event that is to be told to one contact of a method.
type Item struct {
	Method   string           `json:"method"`
	Contact  string           `json:"contact,omitempty"` // of mail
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

// A Record says what became of an item.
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

// A Count is what became of all items of a method, those of which no record is left too.
type Count struct {
	Delivered uint64    `json:"delivered,omitempty"`
	Failed    uint64    `json:"failed,omitempty"` // tries
	GivenUp   uint64    `json:"given_up,omitempty"`
	Last      time.Time `json:"last,omitzero"` // delivery
	Error     string    `json:"error,omitempty"`
	ErrorAt   time.Time `json:"error_at,omitzero"`
}

// A Book is what is to be told, and what was. Term and Sequence order the books of all members: a leader's term, and its count of changes.
type Book struct {
	Cluster  string            `json:"cluster"` // its id: another cluster's book is not read
	Term     uint64            `json:"term"`
	Sequence uint64            `json:"sequence"`
	Mark     uint64            `json:"mark"` // the newest event that was looked at
	Begun    bool              `json:"begun"`
	Missed   uint64            `json:"missed,omitempty"` // events that the history had lost before they were looked at
	Items    []Item            `json:"items,omitempty"`
	Records  []Record          `json:"records,omitempty"` // oldest first
	Counts   map[string]*Count `json:"counts,omitempty"`
}

// newer reports whether the book is of a later leader, or later of the same.
func (b *Book) newer(o *Book) bool {
	return b.Term > o.Term || b.Term == o.Term && b.Sequence > o.Sequence
}

func (b *Book) count(method string) *Count {
	if b.Counts == nil {
		b.Counts = map[string]*Count{}
	}
	c := b.Counts[method]
	if c == nil {
		c = &Count{}
		b.Counts[method] = c
	}
	return c
}

// take enters what is new in the history; events are those after the mark, oldest first, and last is the newest event's id. It
// reports whether something was entered.
func (b *Book) take(def *cluster.Definition, events []Event, last uint64, by string, now time.Time) bool {
	if !b.Begun { // what was before this node's book is past
		b.Begun, b.Mark = true, last
		return false
	}
	changed := false
	for _, e := range events {
		if e.ID <= b.Mark {
			continue
		}
		if gap := e.ID - b.Mark - 1; gap > 0 {
			b.Missed, changed = b.Missed+gap, true
		}
		b.Mark = e.ID
		severity := def.SeverityOf(e.Name)
		for i := range def.Methods {
			m := &def.Methods[i]
			if !m.Tells(e.Name, e.Node, e.Group, severity) {
				continue
			}
			changed = true
			b.enter(m, Item{ID: fmt.Sprint(e.ID), EventID: e.ID, Event: e.Name, At: e.At, Node: e.Node, Group: e.Group, Severity: severity,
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

// enter makes an item for each contact of the method.
func (b *Book) enter(m *cluster.Method, item Item, by string, now time.Time) {
	item.Method = m.Name
	for _, c := range contactsOf(m) {
		item.Contact = c
		b.Items = append(b.Items, item)
	}
	for len(b.Items) > maxItems {
		// The oldest of the least severe makes room.
		worst := 0
		for i := range b.Items {
			if !b.Items[i].Severity.AtLeast(b.Items[worst].Severity) {
				worst = i
			}
		}
		b.end(worst, GivenUp, "too many messages were waiting", by, now)
	}
}

// end takes an item out of the book and keeps a record of it.
func (b *Book) end(at int, state, detail, by string, now time.Time) Record {
	i := b.Items[at]
	b.Items = slices.Delete(b.Items, at, at+1)
	r := Record{Method: i.Method, Contact: i.Contact, ID: i.ID, Event: i.Event, Node: i.Node, Group: i.Group, At: i.At, Ended: now, State: state,
		Tries: i.Tries, By: by, Detail: cut(line(detail), maxDetail)}
	b.Records = append(b.Records, r)
	b.Records = b.Records[max(0, len(b.Records)-maxRecords):]
	c := b.count(i.Method)
	if state == Delivered {
		c.Delivered++
		c.Last = now
	} else {
		c.GivenUp++
	}
	return r
}

// expire gives up what is too old, and what nobody is to be told any more. It returns how many by method.
func (b *Book) expire(def *cluster.Definition, by string, now time.Time) []Record {
	var ended []Record
	for i := 0; i < len(b.Items); {
		why := b.hopeless(def, &b.Items[i], now)
		if why == "" {
			i++
			continue
		}
		ended = append(ended, b.end(i, GivenUp, why, by, now))
	}
	for name := range b.Counts {
		if def.Method(name) == nil && !slices.ContainsFunc(b.Records, func(r Record) bool { return r.Method == name }) {
			delete(b.Counts, name)
		}
	}
	return ended
}

// hopeless says why an item is given up; "": it is not.
func (b *Book) hopeless(def *cluster.Definition, i *Item, now time.Time) string {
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

// due finds what is to be told by the method next: what was tried the least, then the oldest. Without one it says when there will be.
func (b *Book) due(method string, now time.Time) (at int, next time.Time) {
	at = -1
	for i := range b.Items {
		x := &b.Items[i]
		if x.Method != method {
			continue
		}
		if x.Due.After(now) {
			if next.IsZero() || x.Due.Before(next) {
				next = x.Due
			}
			continue
		}
		if at < 0 || x.Tries < b.Items[at].Tries {
			at = i
		}
	}
	return at, next
}

// hurry ends the pauses of a contact's messages.
func (b *Book) hurry(method, contact string) {
	for i := range b.Items {
		if x := &b.Items[i]; x.Method == method && x.Contact == contact {
			x.Due = time.Time{}
		}
	}
}

func (b *Book) find(key string) int {
	return slices.IndexFunc(b.Items, func(i Item) bool { return i.key() == key })
}

// has reports whether the book knows the event for the method, told or not.
func (b *Book) has(method, id string) bool {
	return slices.ContainsFunc(b.Items, func(i Item) bool { return i.Method == method && i.ID == id }) ||
		slices.ContainsFunc(b.Records, func(r Record) bool { return r.Method == method && r.ID == id })
}

// pause is how long it waits after the nth failure.
func pause(n int) time.Duration {
	d := firstPause
	for range n - 1 {
		if d *= 2; d >= longPause {
			return longPause
		}
	}
	return d
}

// clone copies the book.
func (b *Book) clone() *Book {
	c := *b
	c.Items, c.Records = slices.Clone(b.Items), slices.Clone(b.Records)
	c.Counts = make(map[string]*Count, len(b.Counts))
	for k, v := range b.Counts {
		one := *v
		c.Counts[k] = &one
	}
	return &c
}

// encode gives the book's bytes. Its texts have no control characters and are bounded, so that all items have room; records make some.
func (b *Book) encode() ([]byte, error) {
	for c := b; ; {
		var out bytes.Buffer
		e := json.NewEncoder(&out)
		e.SetEscapeHTML(false)
		err := e.Encode(c)
		if err != nil || out.Len() <= maxBook {
			return out.Bytes(), err
		}
		if len(c.Records) == 0 {
			return nil, fmt.Errorf("the notification queue has %d bytes, which is too much", out.Len())
		}
		if c == b {
			c = b.clone()
		}
		c.Records = c.Records[(len(c.Records)+1)/2:]
	}
}

// decode reads a book. Its bounds are checked, because it may come from another node.
func decode(raw []byte) (*Book, error) {
	b := &Book{}
	if len(raw) > 2*maxBook {
		return nil, fmt.Errorf("the notification queue has %d bytes, which is too much", len(raw))
	}
	if err := json.Unmarshal(raw, b); err != nil {
		return nil, fmt.Errorf("read the notification queue: %w", err)
	}
	if len(b.Items) > maxItems || len(b.Records) > maxRecords || len(b.Counts) > 2*maxItems {
		return nil, fmt.Errorf("the notification queue has %d messages and %d records, which is too much", len(b.Items), len(b.Records))
	}
	for k, c := range b.Counts {
		if c == nil || strings.ContainsRune(k, 0) {
			delete(b.Counts, k)
		}
	}
	return b, nil
}
