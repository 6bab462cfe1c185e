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

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A world is a cluster of dispatchers with one history, and a receiver that can be down.
type world struct {
	t           *testing.T
	mu          sync.Mutex
	def         *cluster.Definition
	list        []Event
	dispatchers map[string]*Dispatcher
	kept        map[string][]byte
	end         map[string]func()
	leads       string
	term        uint64
	stop        context.CancelFunc // ends the leadership

	fail  func(contact string, msg *Message) error
	got   []string // contact and ID, in delivery order
	tries int
	told  map[string]int

	failures []Failure // as last reported by the leader
}

func newWorld(t *testing.T, methods ...cluster.Method) *world {
	w := &world{t: t, def: &cluster.Definition{Name: "demo", Methods: methods}, dispatchers: map[string]*Dispatcher{}, kept: map[string][]byte{}, end: map[string]func(){},
		told: map[string]int{}, fail: func(string, *Message) error { return nil }}
	w.def.Defaults()
	return w
}

// A node is the Host and the Ledger of one dispatcher in a world.
type node struct {
	w    *world
	name string
	d    *Dispatcher
}

func (n *node) Name() string    { return n.name }
func (*node) Wall() time.Time   { return time.Now() }
func (*node) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }
func (*node) Recover()          {}

func (n *node) History(after uint64) View {
	w := n.w
	w.mu.Lock()
	defer w.mu.Unlock()
	v := View{Definition: w.def, Last: uint64(len(w.list)), Ready: w.leads == n.name}
	for _, e := range w.list {
		if e.ID > after {
			v.Events = append(v.Events, e)
		}
	}
	return v
}

func (n *node) Send(ctx context.Context, m *cluster.Method, contact string, msg *Message) error {
	time.Sleep(10 * time.Millisecond)
	w := n.w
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
}

// Problems knows nothing, so no alarm gets its all-clear; see alarms_test.go.
func (*node) Problems() ([]Problem, bool) { return nil, false }

func (n *node) Failing(list []Failure) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	if n.w.leads == n.name {
		n.w.failures = list
	}
}

func (n *node) Count(method, result string) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	n.w.told[method+" "+result]++
}

func (n *node) Save() error { return n.w.save(n.name, n.d) }

func (n *node) Publish(context.Context) error {
	for name, d := range n.w.others(n.name) {
		n.w.merge(d, n.d)
		if err := n.w.save(name, d); err != nil {
			return err
		}
	}
	return n.Save()
}

func (n *node) Gather(context.Context, uint64) bool {
	for _, d := range n.w.others(n.name) {
		n.w.merge(n.d, d)
	}
	return true
}

func (n *node) CatchUp(context.Context) {
	n.w.mu.Lock()
	leader := n.w.dispatchers[n.w.leads]
	n.w.mu.Unlock()
	if leader != nil {
		n.w.merge(n.d, leader)
	}
}

func (w *world) save(name string, d *Dispatcher) error {
	raw, err := d.Encode()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.kept[name] = raw
	return err
}

func (w *world) merge(into, from *Dispatcher) {
	raw, err := from.Encode()
	if err == nil {
		err = into.Merge(raw)
	}
	if err != nil {
		w.t.Error(err)
	}
}

func (w *world) start(name string) {
	n := &node{w: w, name: name}
	d := New(n, "c1")
	n.d = d
	w.mu.Lock()
	kept := w.kept[name]
	w.mu.Unlock()
	if kept != nil {
		if err := d.Load(kept); err != nil {
			w.t.Error(err)
		}
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	done := make(chan struct{})
	go func() { defer close(done); d.Run(ctx, n) }()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dispatchers[name] = d
	w.end[name] = func() { cancel(); <-done }
}

func (w *world) others(name string) map[string]*Dispatcher {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := map[string]*Dispatcher{}
	for n, d := range w.dispatchers {
		if n != name {
			out[n] = d
		}
	}
	return out
}

// crash stops a node without its final save.
func (w *world) crash(name string) {
	w.mu.Lock()
	kept, end := w.kept[name], w.end[name]
	if w.leads == name {
		w.leads = ""
		w.stop()
	}
	delete(w.dispatchers, name)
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
	d, term := w.dispatchers[name], w.term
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

func TestPlannedRebootIsNoError(t *testing.T) {
	pager := cluster.Method{Name: "pager", Type: cluster.MethodNotify, Contacts: ops.Contacts, Severity: string(cluster.SeverityError)}
	q := &Queue{Begun: true}
	q.take(&cluster.Definition{Methods: []cluster.Method{ops, pager}},
		[]Event{{ID: 1, Name: "node_dead", Node: "n1", Planned: true, Sentence: strings.Repeat("silence ", 30)}}, 1, nil, "a", time.Now())
	if len(q.Items) != 1 || q.Items[0].Method != "ops" {
		t.Fatalf("%+v", q.Items)
	}
	if s := (&Message{Reason: q.Items[0].Reason}).Subject(); !strings.Contains(s, "may be planned") || !strings.HasSuffix(s, " silence ...") {
		t.Error("the subject: ", s)
	}
}

// A node reboots, and later the leader crashes. The first message must not say that the survivor is dead.
func TestReturnedNodeDoesNotRepeatWhatWasSentInItsAbsence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t, ops)
		defer w.close()
		w.happens("node_dead", "c", "")
		time.Sleep(time.Minute)
		w.crash("c")
		w.crash("b")
		w.happens("node_dead", "b", "")
		time.Sleep(time.Minute)
		w.start("b")
		time.Sleep(10 * time.Second)
		w.crash("a")
		w.lead("b")
		w.happens("node_dead", "a", "")
		time.Sleep(time.Minute)
		w.has("ops  c1.1", "ops  c1.2", "ops  c1.3")
	})
}

func TestOnlyLeaderSendsEachMessageOnce(t *testing.T) {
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
			b, leads := w.dispatchers[n].Snapshot()
			if len(b.Items) != 0 || len(b.Records) != 3 || leads != (n == "a") || b.Records[0].State != Delivered || b.Records[0].By != "a" {
				t.Errorf("%s: %+v", n, b)
			}
		}
	})
}

// If the leader dies while the receiver is down, the next leader sends the remaining messages, and none twice.
func TestNewLeaderSendsRemainingMessages(t *testing.T) {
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
		b, _ := w.dispatchers["c"].Snapshot()
		if len(b.Items) != 0 || len(b.Records) != 3 || b.Counts["ops"].Delivered != 3 || b.Counts["ops"].Failed == 0 {
			t.Errorf("%+v", b)
		}
		// The old leader returns with its old queue and leads again. It asks the others before it sends.
		w.start("a")
		w.lead("a")
		time.Sleep(time.Minute)
		w.has("ops  c1.1", "ops  c1.2", "ops  c1.3")
	})
}

// If a leader dies right after an event, before sharing its queue, the others have already queued the event themselves.
func TestEventSurvivesLeaderThatNeverSharedIt(t *testing.T) {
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

func TestQueueSurvivesRestartOfAllNodes(t *testing.T) {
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

func TestRefusedMessageDoesNotBlockOthersAndRetriesBackOff(t *testing.T) {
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
		b, _ := w.dispatchers["a"].Snapshot()
		if r := b.Records; len(r) != 2 || r[1].State != GivenUp || r[1].Tries != 4 || !strings.Contains(r[1].Detail, "not this") || w.told["ops given_up"] != 1 {
			t.Errorf("%+v %v", b, w.told)
		}
	})
}

func TestExpiredMessageIsGivenUp(t *testing.T) {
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
		b, _ := w.dispatchers["b"].Snapshot()
		if r := b.Records; len(b.Items) != 0 || len(r) != 1 || r[0].State != GivenUp || !strings.Contains(r[0].Detail, "older than") || !strings.Contains(r[0].Detail, "connection refused") {
			t.Errorf("%+v", b)
		}
	})
}

// A flood fills the queue to its limit. The messages that it displaces are recorded as given up.
func TestQueueIsBounded(t *testing.T) {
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
		b, _ := w.dispatchers["b"].Snapshot()
		raw, err := w.dispatchers["b"].Encode()
		if err != nil || len(raw) > maxQueueSize {
			t.Errorf("%d bytes, %v", len(raw), err)
		}
		if len(b.Items) > maxItems || len(b.Records) > maxRecords || b.Items[0].Event != "rg_error" || b.Counts["ops"].GivenUp < 40 {
			t.Errorf("%d items, %d records, the first is %s, %+v", len(b.Items), len(b.Records), b.Items[0].Event, b.Counts["ops"])
		}
	})
}

func TestLeaderSendsTestMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := ops
		m.Events = []string{"node_up"}
		w := trio(t, m)
		defer w.close()
		if err := w.dispatchers["b"].Test(w.def, "ops", "t1", "me"); err == nil {
			t.Error("a follower tells")
		}
		if err := w.dispatchers["a"].Test(w.def, "opps", "t1", "me"); err == nil {
			t.Error("there is no opps")
		}
		if err := w.dispatchers["a"].Test(w.def, "ops", "t1", "me"); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
		w.has("ops  c1.t1")
	})
}

func TestForeignAndDamagedQueuesAreIgnored(t *testing.T) {
	d := New(&node{name: "a"}, "c1")
	if d.Load([]byte("{")) == nil {
		t.Error("a truncated file was loaded")
	}
	for _, raw := range []string{"", "[]", `{"counts":{"x":null}}`, `{"cluster":"c2","term":9,"begun":true,"mark":9}`, `{"cluster":"c1","term":9,"mark":9}`,
		`{"cluster":"c1","begun":true,"mark":9}`, `{"term":-1}`} {
		_ = d.Merge([]byte(raw))
		if b, _ := d.Snapshot(); b.Mark != 0 || b.Term != 0 {
			t.Errorf("%s: %+v", raw, b)
		}
	}
	if err := d.Merge([]byte(`{"cluster":"c1","term":9,"begun":true,"mark":9}`)); err != nil {
		t.Error(err)
	}
	if b, _ := d.Snapshot(); b.Mark != 9 {
		t.Errorf("%+v", b)
	}
}

// After a forced configuration, terms may restart below the term of the lost leader.
func TestQueueOfLaterTermIsContinued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, ops)
		defer w.close()
		w.kept["a"] = []byte(`{"cluster":"c1","term":9,"sequence":4,"mark":2,"begun":true,"items":[{"method":"ops","id":"2","event":"rg_error","event_id":2,"severity":"error",` +
			`"at":"` + time.Now().Format(time.RFC3339) + `"}]}`)
		w.start("a")
		w.lead("a")
		time.Sleep(time.Second)
		w.has("ops  c1.2")
		w.happens("rg_error", "", "g") // the history was truncated, so its IDs restart below the mark
		time.Sleep(time.Minute)
		w.has("ops  c1.2", "ops  c1.1")
		w.happens("rg_error", "", "g")
		time.Sleep(time.Minute)
		w.has("ops  c1.2", "ops  c1.1", "ops  c1.2")
		if b, _ := w.dispatchers["a"].Snapshot(); b.Term != 10 || b.Mark != 2 {
			t.Errorf("%+v", b)
		}
	})
}

func TestTestMessageDoesNotWaitBehindFailingOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := trio(t, cluster.Method{Name: "people", Type: cluster.MethodNotify, Contacts: []string{"x@e", "y@e"}})
		defer w.close()
		w.mu.Lock()
		w.fail = func(string, *Message) error { return errors.New("clworker cannot be run") }
		w.mu.Unlock()
		for range 10 {
			w.happens("rg_error", "", "g")
		}
		time.Sleep(time.Minute)
		if err := w.dispatchers["a"].Test(w.def, "people", "test-1", "root"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		q, _ := w.dispatchers["a"].Snapshot()
		tries := map[string]int{}
		for _, x := range q.Items {
			if x.ID == "test-1" {
				tries[x.Contact] = x.Tries
			}
		}
		if tries["x@e"] != 1 || tries["y@e"] != 1 {
			t.Errorf("attempts by contact: %v", tries)
		}
	})
}
