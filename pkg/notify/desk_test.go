package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// A world is a cluster of desks with one history, and a receiver that can be down.
type world struct {
	t     *testing.T
	mu    sync.Mutex
	def   *cluster.Definition
	list  []Event
	desks map[string]*Desk
	kept  map[string][]byte
	end   map[string]func()
	leads string
	term  uint64
	stop  context.CancelFunc // of the leadership

	fail  func(contact string, msg *Message) error
	got   []string // contact and id, in the order in which they were told
	tries int
	told  map[string]int

	failures []Failure // as the leader has reported them last
}

func newWorld(t *testing.T, methods ...cluster.Method) *world {
	w := &world{t: t, def: &cluster.Definition{Name: "demo", Methods: methods}, desks: map[string]*Desk{}, kept: map[string][]byte{}, end: map[string]func(){},
		told: map[string]int{}, fail: func(string, *Message) error { return nil }}
	w.def.Defaults()
	return w
}

func (w *world) start(name string) {
	d := New(Config{Node: name, ClusterID: "c1", Kept: w.kept[name], Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Keep: func(b []byte) error {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.kept[name] = b
			return nil
		},
		View: func(after uint64) View {
			w.mu.Lock()
			defer w.mu.Unlock()
			v := View{Definition: w.def, Last: uint64(len(w.list)), Ready: w.leads == name}
			for _, e := range w.list {
				if e.ID > after {
					v.Events = append(v.Events, e)
				}
			}
			return v
		},
		Send: func(ctx context.Context, m *cluster.Method, contact string, msg *Message) error {
			time.Sleep(10 * time.Millisecond)
			w.mu.Lock()
			defer w.mu.Unlock()
			w.tries++
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := w.fail(contact, msg); err != nil {
				return err
			}
			w.got = append(w.got, m.Name+" "+contact+" "+msg.ID)
			return nil
		},
		Share: func(_ context.Context, book []byte) {
			for _, d := range w.others(name) {
				if err := d.Adopt(book); err != nil {
					w.t.Error(err)
				}
			}
		},
		Gather: func(context.Context) [][]byte {
			var out [][]byte
			for _, d := range w.others(name) {
				b, err := d.Book()
				if err != nil {
					w.t.Error(err)
				}
				out = append(out, b)
			}
			return out
		},
		Failing: func(list []Failure) {
			w.mu.Lock()
			defer w.mu.Unlock()
			if w.leads == name {
				w.failures = list
			}
		},
		Told: func(method, result string) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.told[method+" "+result]++
		}})
	ctx, cancel := context.WithCancel(w.t.Context())
	done := make(chan struct{})
	go func() { defer close(done); d.Run(ctx) }()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.desks[name] = d
	w.end[name] = func() { cancel(); <-done }
}

func (w *world) others(name string) []*Desk {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []*Desk
	for n, d := range w.desks {
		if n != name {
			out = append(out, d)
		}
	}
	return out
}

// crash ends a node without a last word: what it kept is what it had written.
func (w *world) crash(name string) {
	w.mu.Lock()
	kept, end := w.kept[name], w.end[name]
	if w.leads == name {
		w.leads = ""
		w.stop()
	}
	delete(w.desks, name)
	w.mu.Unlock()
	end()
	w.mu.Lock()
	w.kept[name] = kept
	w.mu.Unlock()
}

func (w *world) lead(name string) {
	ctx, cancel := context.WithCancel(w.t.Context())
	w.mu.Lock()
	if w.stop != nil {
		w.stop()
	}
	w.term++
	w.leads, w.stop = name, cancel
	d, term := w.desks[name], w.term
	w.mu.Unlock()
	d.Lead(ctx, term)
}

func (w *world) happens(name, node, group string) {
	w.mu.Lock()
	w.list = append(w.list, Event{ID: uint64(len(w.list) + 1), At: time.Now(), Name: name, Node: node, Group: group, Sentence: "because of " + name})
	w.mu.Unlock()
	for _, d := range w.others("") {
		d.Wake()
	}
}

func (w *world) close() {
	for _, end := range w.end {
		end()
	}
	if w.stop != nil {
		w.stop()
	}
}

func (w *world) has(want ...string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if got := strings.Join(w.got, "; "); got != strings.Join(want, "; ") {
		w.t.Errorf("told:\n%s\nwanted:\n%s", got, strings.Join(want, "; "))
	}
}

var ops = cluster.Method{Name: "ops", Type: cluster.MethodNotify, Contacts: []string{"https://x.example.com"}}

func trio(t *testing.T, methods ...cluster.Method) *world {
	w := newWorld(t, methods...)
	for _, n := range []string{"a", "b", "c"} {
		w.start(n)
	}
	w.lead("a")
	time.Sleep(time.Second)
	return w
}

func TestTheLeaderTellsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		people := cluster.Method{Name: "people", Type: cluster.MethodNotify, Contacts: []string{"x@e", "y@e"}, Events: []string{"node_up"}}
		w := trio(t, ops, people)
		defer w.close()
		w.happens("node_up", "n1", "")   // of no interest to ops
		w.happens("node_dead", "n1", "") //
		time.Sleep(time.Minute)
		w.mu.Lock()
		told := map[string]bool{}
		for _, g := range w.got {
			told[g] = true
		}
		if len(w.got) != 3 || !told["ops  c1.2"] || !told["people x@e c1.1"] || !told["people y@e c1.1"] {
			t.Errorf("told: %q", w.got)
		}
		w.mu.Unlock()
		for _, n := range []string{"a", "b", "c"} {
			b, leads := w.desks[n].Look()
			if len(b.Items) != 0 || len(b.Records) != 3 || leads != (n == "a") || b.Records[0].State != Delivered || b.Records[0].By != "a" {
				t.Errorf("%s: %+v", n, b)
			}
		}
	})
}

// The receiver is down, and the leader dies meanwhile: the next one tells what is left, and nothing twice.
func TestAnotherLeaderGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t, ops)
		defer w.close()
		w.happens("node_dead", "n1", "")
		time.Sleep(10 * time.Second)
		w.mu.Lock()
		w.fail = func(string, *Message) error { return errors.New("connection refused") }
		w.mu.Unlock()
		w.happens("rg_error", "", "g")
		time.Sleep(30 * time.Second)
		w.has("ops  c1.1")
		w.crash("a")
		w.happens("node_dead", "a", "")
		w.lead("b")
		time.Sleep(30 * time.Second)
		w.has("ops  c1.1")
		w.mu.Lock()
		w.fail = func(string, *Message) error { return nil }
		w.mu.Unlock()
		time.Sleep(longPause)
		w.has("ops  c1.1", "ops  c1.2", "ops  c1.3")
		b, _ := w.desks["c"].Look()
		if len(b.Items) != 0 || len(b.Records) != 3 || b.Counts["ops"].Delivered != 3 || b.Counts["ops"].Failed == 0 {
			t.Errorf("%+v", b)
		}
		// The old leader comes back with its old book and leads: it asks the others before it tells.
		w.start("a")
		w.lead("a")
		time.Sleep(time.Minute)
		w.has("ops  c1.1", "ops  c1.2", "ops  c1.3")
	})
}

// A leader that dies at once after an event, before anybody has its book: the others have entered it themselves.
func TestNothingIsLostWithTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t, ops)
		defer w.close()
		w.mu.Lock()
		w.fail = func(string, *Message) error { return errors.New("down") }
		w.mu.Unlock()
		w.happens("rg_error", "", "g")
		w.crash("a")
		w.mu.Lock()
		w.fail = func(string, *Message) error { return nil }
		w.mu.Unlock()
		time.Sleep(time.Second)
		w.lead("c")
		time.Sleep(10 * time.Second)
		w.has("ops  c1.1")
	})
}

// All nodes restart: what waited stands on the disks.
func TestTheBookOutlivesAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t, ops)
		defer w.close()
		w.mu.Lock()
		w.fail = func(string, *Message) error { return errors.New("down") }
		w.mu.Unlock()
		w.happens("rg_error", "", "g")
		time.Sleep(5 * time.Second)
		for _, n := range []string{"a", "b", "c"} {
			w.crash(n)
		}
		w.mu.Lock()
		w.fail = func(string, *Message) error { return nil }
		w.mu.Unlock()
		for _, n := range []string{"a", "b", "c"} {
			w.start(n)
		}
		w.lead("c")
		time.Sleep(10 * time.Second)
		w.has("ops  c1.1")
	})
}

// A receiver that does not want one message gets the others; one that is away is asked ever more seldom.
func TestRefusedAndAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := ops
		m.Retry = 4
		w := trio(t, m)
		defer w.close()
		w.mu.Lock()
		w.fail = func(_ string, msg *Message) error {
			if msg.EventID == 1 {
				return fmt.Errorf("%w: not this", ErrRefused)
			}
			return nil
		}
		w.mu.Unlock()
		w.happens("rg_error", "", "g")
		time.Sleep(time.Second)
		w.happens("rg_error", "", "h")
		time.Sleep(time.Second)
		w.has("ops  c1.2")
		time.Sleep(time.Hour)
		b, _ := w.desks["a"].Look()
		if r := b.Records; len(r) != 2 || r[1].State != GivenUp || r[1].Tries != 4 || !strings.Contains(r[1].Detail, "not this") || w.told["ops given_up"] != 1 {
			t.Errorf("%+v %v", b, w.told)
		}
	})
}

func TestTooOldIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t, ops)
		defer w.close()
		w.mu.Lock()
		w.fail = func(string, *Message) error { return errors.New("connection refused") }
		w.mu.Unlock()
		w.happens("rg_error", "", "g")
		time.Sleep(23 * time.Hour)
		w.mu.Lock()
		if w.tries < 23*12 || w.tries > 24*12+20 {
			t.Errorf("%d tries in 23 hours", w.tries)
		}
		w.mu.Unlock()
		time.Sleep(2 * time.Hour)
		b, _ := w.desks["b"].Look()
		if r := b.Records; len(b.Items) != 0 || len(r) != 1 || r[0].State != GivenUp || !strings.Contains(r[0].Detail, "older than") || !strings.Contains(r[0].Detail, "connection refused") {
			t.Errorf("%+v", b)
		}
	})
}

// A flood fills the book to its bound, and what is given up for it stands there.
func TestTheBookIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t, ops)
		defer w.close()
		w.mu.Lock()
		w.fail = func(string, *Message) error { return errors.New("down") }
		w.mu.Unlock()
		w.happens("rg_error", "", "g")
		for range maxItems + 40 {
			w.happens("server_restart", "n", strings.Repeat("\x01<", 300))
		}
		time.Sleep(time.Minute)
		b, _ := w.desks["b"].Look()
		raw, err := w.desks["b"].Book()
		if err != nil || len(raw) > maxBook {
			t.Errorf("%d bytes, %v", len(raw), err)
		}
		if len(b.Items) > maxItems || len(b.Records) > maxRecords || b.Items[0].Event != "rg_error" || b.Counts["ops"].GivenUp < 40 {
			t.Errorf("%d items, %d records, the first is %s, %+v", len(b.Items), len(b.Records), b.Items[0].Event, b.Counts["ops"])
		}
	})
}

func TestATestIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := ops
		m.Events = []string{"node_up"}
		w := trio(t, m)
		defer w.close()
		if err := w.desks["b"].Test(w.def, "ops", "t1", "me"); err == nil {
			t.Error("a follower tells")
		}
		if err := w.desks["a"].Test(w.def, "opps", "t1", "me"); err == nil {
			t.Error("there is no opps")
		}
		if err := w.desks["a"].Test(w.def, "ops", "t1", "me"); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
		w.has("ops  c1.t1")
	})
}

// Books of strangers and broken ones change nothing.
func TestBadBooks(t *testing.T) {
	d := New(Config{Node: "a", ClusterID: "c1", Kept: []byte("{"), Log: slog.New(slog.DiscardHandler)})
	for _, raw := range []string{"", "[]", `{"counts":{"x":null}}`, `{"cluster":"c2","term":9,"begun":true,"mark":9}`, `{"cluster":"c1","term":9,"mark":9}`,
		`{"cluster":"c1","begun":true,"mark":9}`, `{"term":-1}`} {
		_ = d.Adopt([]byte(raw))
		if b, _ := d.Look(); b.Mark != 0 || b.Term != 0 {
			t.Errorf("%s: %+v", raw, b)
		}
	}
	if err := d.Adopt([]byte(`{"cluster":"c1","term":9,"begun":true,"mark":9}`)); err != nil {
		t.Error(err)
	}
	if b, _ := d.Look(); b.Mark != 9 {
		t.Errorf("%+v", b)
	}
}

// After a forced configuration the terms may begin below those of the leader that was lost: its book is gone on with.
func TestABookOfALaterTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, ops)
		defer w.close()
		w.kept["a"] = []byte(`{"cluster":"c1","term":9,"sequence":4,"mark":2,"begun":true,"items":[{"method":"ops","id":"2","event":"rg_error","event_id":2,"severity":"error",` +
			`"at":"` + time.Now().Format(time.RFC3339) + `"}]}`)
		w.start("a")
		w.lead("a")
		time.Sleep(time.Second)
		w.has("ops  c1.2")
		w.happens("rg_error", "", "g") // the history was cut: its numbers begin again below the mark
		time.Sleep(time.Minute)
		w.has("ops  c1.2", "ops  c1.1")
		w.happens("rg_error", "", "g")
		time.Sleep(time.Minute)
		w.has("ops  c1.2", "ops  c1.1", "ops  c1.2")
		if b, _ := w.desks["a"].Look(); b.Term != 10 || b.Mark != 2 {
			t.Errorf("%+v", b)
		}
	})
}
