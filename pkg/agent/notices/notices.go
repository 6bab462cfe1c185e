// Package notices tells people what happens in the cluster: it puts the history, the leadership and the other members around the desk
// of package notify. It reads what the log says and writes a book of its own: the loop never waits for it, and nothing that it does or
// fails to do changes a decision.
package notices

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/durable"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/metrics"
	"github.com/holdfast-ha/holdfast/pkg/notify"
)

// Calls between nodes.
const (
	rpcNotices    = "notices"     // the leader's book, for a copy
	rpcNoticeBook = "notice-book" // a member's book, for a new leader
)

// Notices is this node's part in telling people.
type Notices struct {
	*member.Member
	needs Needs
	desk  *notify.Desk
}

// Needs are what notices need of the rest of the daemon.
type Needs struct {
	ClusterID string
	StateDir  string // has the book
	Run       func(context.Context, executor.Command) executor.Outcome
	Metrics   *metrics.Metrics
}

// New reads the book that this node has kept.
func New(own *member.Member, needs Needs) (*Notices, error) {
	m := &Notices{Member: own, needs: needs}
	path := filepath.Join(needs.StateDir, "notifications.json")
	kept, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the queue of notifications: %w", err)
	}
	sender := notify.NewSender(needs.Run, m.runNotify)
	m.desk = notify.New(notify.Config{Node: m.Name(), ClusterID: needs.ClusterID, Kept: kept, Now: m.Wall, Log: m.Log(), View: m.noticed,
		Send: sender.Send, Keep: func(b []byte) error { return durable.Write(path, b, 0o600) },
		Share: m.shareNotices, Gather: m.gatherNotices, Told: needs.Metrics.Notification,
		Failing: func(list []notify.Failure) { m.Concerns.RaiseForCluster("notifications", concernsOf(list)) }})
	member.Serve(own, rpcNotices, func(_ context.Context, _ string, book []byte) (struct{}, error) {
		return struct{}{}, m.desk.Adopt(book)
	})
	member.Serve(own, rpcNoticeBook, func(context.Context, string, []byte) ([]byte, error) { return m.desk.Book() })
	return m, nil
}

// Start begins to follow the history.
func (m *Notices) Start() { m.Go(m.desk.Run) }

// Wake says that the history may have news. It does not block.
func (m *Notices) Wake() { m.desk.Wake() }

// Lead lets this node tell, as long as the term lasts.
func (m *Notices) Lead(t *member.Term) { m.desk.Lead(t.Context, t.Number) }

// noticed is the history after an event, as far as this node knows it.
func (m *Notices) noticed(after uint64) notify.View {
	view, led := m.View(), m.Term()
	v := notify.View{Definition: view.Definition, Last: view.LastEvent(), Ready: led != nil && led.Ready()}
	if v.Last == after {
		return v
	}
	for _, e := range view.Events(after + 1) {
		v.Events = append(v.Events, notify.Event{ID: e.ID, At: e.At, Name: e.Name, Node: e.Node, Group: e.Group, Sentence: e.Sentence})
	}
	return v
}

// shareNotices gives the leader's book to the other members. One that misses it gets the next.
func (m *Notices) shareNotices(ctx context.Context, book []byte) {
	_, silent := member.AskAll[struct{}](ctx, m.Member, m.others(), rpcNotices, book)
	for node, why := range silent {
		m.Log().Debug("a node has not accepted the queue of notifications", "node", node, "error", why)
	}
}

// gatherNotices asks the other members for their books.
func (m *Notices) gatherNotices(ctx context.Context) [][]byte {
	books, silent := member.AskAll[[]byte](ctx, m.Member, m.others(), rpcNoticeBook, nil)
	for node, why := range silent {
		m.Log().Debug("a node has not sent its queue of notifications", "node", node, "error", why)
	}
	return slices.Collect(maps.Values(books))
}

func (m *Notices) others() []string {
	return slices.DeleteFunc(m.View().NodeNames(), func(node string) bool { return node == m.Name() })
}

// maxOutput bounds what is kept of the output of a method's program.
const maxOutput = 8 << 10

// runNotify runs the program of a method. It is recorded as every action is, so that a daemon that comes after this one ends it; and it
// raises no config_too_long, which it might have to tell.
func (m *Notices) runNotify(ctx context.Context, method, path string, env []string) error {
	out := m.needs.Run(ctx, executor.Command{Scope: executor.Scope{Kind: "notify", Name: method}, Op: "notify", Path: path, Env: append(env, "HOLDFAST_NODE="+m.Name()),
		OutputLimit: maxOutput, Warn: func(executor.Command, time.Duration) {}})
	m.needs.Metrics.ExecutorRun("notify")
	if out.Err == nil {
		return nil
	}
	m.needs.Metrics.ExecutorFailed("notify")
	said := ""
	if first, _, _ := strings.Cut(strings.TrimSpace(out.Output), "\n"); first != "" {
		said = ": " + first
	}
	return fmt.Errorf("%w%s", out.Err, said)
}

// askLimit is how long the leader may take to show its book.
const askLimit = 5 * time.Second

// List is the leader's book, or this node's copy of it.
func (m *Notices) List(ctx context.Context) (api.NotificationList, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	raw, from := []byte(nil), m.Name()
	if node := m.Leader(); node != "" && node != m.Name() {
		if b, err := member.Ask[[]byte](ctx, m.Member, node, rpcNoticeBook, nil); err == nil {
			raw, from = b, node
		}
	}
	book, leads := m.desk.Look()
	if raw != nil {
		leads, book = true, &notify.Book{}
		if err := json.Unmarshal(raw, book); err != nil {
			return api.NotificationList{}, errors.New("cannot read the leader's queue of notifications; the leader may run another version")
		}
	}
	return notificationList(m.View().Definition, book, from, !leads), nil
}

// notificationList is a book for people.
func notificationList(def *cluster.Definition, book *notify.Book, from string, isCopy bool) api.NotificationList {
	out := api.NotificationList{Node: from, Copy: isCopy, Missed: book.Missed, Methods: []api.NotificationMethod{}, Waiting: []api.Notification{}, Records: []api.Notification{}}
	waiting := map[string]int{}
	for _, i := range book.Items {
		waiting[i.Method]++
		out.Waiting = append(out.Waiting, api.Notification{Method: i.Method, Contact: i.Contact, ID: i.ID, Event: i.Event, Node: i.Node, Group: i.Group, Time: i.At,
			State: api.NotificationWaiting, Tries: i.Tries, Detail: i.Last})
	}
	for _, r := range book.Records {
		ended := r.Ended
		out.Records = append(out.Records, api.Notification{Method: r.Method, Contact: r.Contact, ID: r.ID, Event: r.Event, Node: r.Node, Group: r.Group, Time: r.At,
			Ended: &ended, State: r.State, Tries: r.Tries, By: r.By, Detail: r.Detail})
	}
	if def == nil {
		return out
	}
	for i := range def.Methods {
		m := &def.Methods[i]
		if m.Type != cluster.MethodNotify {
			continue
		}
		x := api.NotificationMethod{Name: m.Name, Via: m.Via(), Waiting: waiting[m.Name]}
		if c := book.Counts[m.Name]; c != nil {
			x.Delivered, x.Failed, x.GivenUp, x.Error = c.Delivered, c.Failed, c.GivenUp, c.Error
			x.Last, x.ErrorAt = timeOrNil(c.Last), timeOrNil(c.ErrorAt)
		}
		out.Methods = append(out.Methods, x)
	}
	slices.SortFunc(out.Methods, func(a, b api.NotificationMethod) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func timeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// Test enters a test of a method; its records have the request's id.
func (m *Notices) Test(who api.Caller, r api.Request) (api.Reply, error) {
	view := m.View()
	if view.Definition == nil {
		return api.Reply{}, api.Errorf(api.CodeNotConfigured, "the cluster has no definition yet")
	}
	x := view.Definition.Method(r.Method)
	if x == nil {
		return api.Reply{}, api.Errorf(api.CodeNotFound, "no method %q", r.Method)
	}
	if x.Type != cluster.MethodNotify {
		return api.Reply{}, api.Errorf(api.CodeInvalid, "the method %s sends no notifications, because its type is %s", r.Method, x.Type)
	}
	if err := m.desk.Test(view.Definition, r.Method, r.ID, who.String()); err != nil {
		return api.Reply{}, api.Errorf(api.CodeUnavailable, "%v; try again", err)
	}
	return api.Reply{Index: view.Index}, nil
}

// Waiting is what waits, on the node that tells.
func (m *Notices) Waiting(def *cluster.Definition) []metrics.Waiting {
	book, leads := m.desk.Look()
	if !leads || def == nil {
		return nil
	}
	var out []metrics.Waiting
	for _, x := range notificationList(def, book, m.Name(), false).Methods {
		out = append(out, metrics.Waiting{Method: x.Name, Messages: x.Waiting})
	}
	return out
}
