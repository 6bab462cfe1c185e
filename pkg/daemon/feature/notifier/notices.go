// Package notifier is the notification feature: it connects the dispatcher of package notify to the history, the
// leadership and the other members. The loop never waits for it, and no decision depends on it.
package notifier

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/ledger"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// Calls between nodes.
const (
	rpcShare = "notices"
	rpcFetch = "notice-book"
)

// Notices is the notification feature on this node. It implements notify.Host for the dispatcher.
type Notices struct {
	*member.Member
	needs      Needs
	sender     *notify.Sender
	dispatcher *notify.Dispatcher
	ledger     *ledger.Ledger
	screen     atomic.Pointer[definedScreen]
}

// Needs holds the dependencies of notices on the rest of the daemon.
type Needs struct {
	feature.Runner
	ClusterID string
	StateDir  string
	Metrics   *metrics.Metrics
	Status    func() api.Status
}

// New reads the queue that this node has saved.
func New(own *member.Member, needs Needs) *Notices {
	n := &Notices{Member: own, needs: needs}
	n.sender = notify.NewSender(needs.Run, n.runNotify)
	n.dispatcher = notify.New(n, needs.ClusterID)
	n.ledger = ledger.Open(own, ledger.Config{What: "the queue of notifications", ShareCall: rpcShare, FetchCall: rpcFetch,
		Path: filepath.Join(needs.StateDir, queueFile), Delivery: ledger.BestEffort}, n.dispatcher)
	return n
}

// Start starts following the history.
func (n *Notices) Start() {
	n.Go(func(ctx context.Context) { n.dispatcher.Run(ctx, n.ledger) })
	n.Go(n.follow)
}

// follow notifies the dispatcher of new events and new terms.
func (n *Notices) follow(ctx context.Context) {
	var led *member.Term
	for {
		news := n.News()
		if term := n.Term(); term != nil && term != led {
			led = term
			n.dispatcher.Lead(term.Context, term.Number)
		}
		n.dispatcher.Wake()
		select {
		case <-ctx.Done():
			return
		case <-news:
		}
	}
}

// History implements notify.Host.
func (n *Notices) History(after uint64) notify.View {
	view, led := n.View(), n.Term()
	v := notify.View{Definition: view.Definition, Last: view.LastEvent(), Ready: led != nil && led.Ready()}
	if v.Definition == nil {
		return v
	}
	screen := n.screenOf(v.Definition)
	if v.Last == after {
		return v
	}
	for _, e := range view.Events(after + 1) {
		v.Events = append(v.Events, notify.Event{ID: e.ID, At: e.At, Name: e.Name, Node: e.Node, Group: e.Group,
			Sentence: screen.Message(e.Sentence), Planned: planned(view, e.Name, e.Node)})
	}
	return v
}

// A definedScreen is the screen of one definition.
type definedScreen struct {
	of *cluster.Definition
	redact.Screen
}

// screenOf returns what hides arguments, parameters and output, because whoever gets a mail or a chat message has no role.
func (n *Notices) screenOf(d *cluster.Definition) redact.Screen {
	s := n.screen.Load()
	if s == nil || s.of != d {
		s = &definedScreen{d, redact.NewScreen(d.PrivateValues())}
		n.screen.Store(s)
		for i := range d.Methods {
			if d.Methods[i].Type == cluster.MethodNotify {
				n.needs.Metrics.ExpectNotifications(d.Methods[i].Name)
			}
		}
	}
	return s.Screen
}

// planned reports whether an event is the silence of a node that an operator has taken out of the cluster's work.
func planned(view *state.State, event, node string) bool {
	n := view.Nodes[node]
	return n != nil && n.Services == state.ServicesOff && (event == state.EventNodeLost || event == state.EventNodeDead)
}

// Send implements notify.Host.
func (n *Notices) Send(ctx context.Context, method *cluster.Method, contact string, msg *notify.Message) error {
	return n.sender.Send(ctx, method, contact, msg)
}

// Count implements notify.Host.
func (n *Notices) Count(method, result string) { n.needs.Metrics.Notification(method, result) }

// Failing implements notify.Host.
func (n *Notices) Failing(list []notify.Failure) {
	n.Concerns.RaiseForCluster("notifications", concernsOf(list))
}

// maxOutput caps the output kept from a method's program.
const maxOutput = 8 << 10

// runNotify runs a method's program. The runner records it, so that the next daemon can kill it. It raises no
// config_too_long event, because that could trigger the same program again.
func (n *Notices) runNotify(ctx context.Context, method, path string, env []string) error {
	out := n.needs.Run(ctx, executor.Command{Scope: executor.Scope{Kind: "notify", Name: method}, Op: "notify", Path: path, Env: append(env, "HOLDFAST_NODE="+n.Name()),
		OutputLimit: maxOutput, Warn: func(executor.Command, time.Duration) {}})
	n.needs.Metrics.ExecutorRun("notify")
	if out.Err == nil {
		return nil
	}
	n.needs.Metrics.ExecutorFailed("notify")
	said := ""
	if first, _, _ := strings.Cut(strings.TrimSpace(out.Output), "\n"); first != "" {
		said = fmt.Sprintf(": %q", first)
	}
	return fmt.Errorf("%w%s", out.Err, said)
}

// List returns the leader's queue, or this node's copy of it.
func (n *Notices) List(ctx context.Context) (api.NotificationList, error) {
	r, err := n.ledger.Read(ctx)
	if err != nil {
		return api.NotificationList{}, err
	}
	var queue notify.Queue
	if err := json.Unmarshal(r.Raw, &queue); err != nil {
		return api.NotificationList{}, errors.New("cannot read the leader's queue of notifications; the leader may run another version")
	}
	return notificationList(n.View().Definition, &queue, r.Node, !r.OfLeader), nil
}

// notificationList converts a queue for the API.
func notificationList(def *cluster.Definition, queue *notify.Queue, from string, isCopy bool) api.NotificationList {
	out := api.NotificationList{Node: from, Copy: isCopy, Missed: queue.Missed, Methods: []api.NotificationMethod{}, Waiting: []api.Notification{}, Records: []api.Notification{}}
	waiting := map[string]int{}
	for _, i := range queue.Items {
		waiting[i.Method]++
		out.Waiting = append(out.Waiting, api.Notification{Method: i.Method, Contact: i.Contact, ID: i.ID, Event: i.Event, Node: i.Node, Group: i.Group, Time: i.At,
			State: api.NotificationWaiting, Tries: i.Tries, Detail: i.Last})
	}
	for _, r := range queue.Records {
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
		if c := queue.Counts[m.Name]; c != nil {
			x.Delivered, x.Failed, x.GivenUp, x.Error = c.Delivered, c.Failed, c.GivenUp, c.Error
			x.Last, x.ErrorAt = unset.TimeOrNil(c.Last), unset.TimeOrNil(c.ErrorAt)
		}
		out.Methods = append(out.Methods, x)
	}
	slices.SortFunc(out.Methods, func(a, b api.NotificationMethod) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// Test queues a test message. Its records have the request's id.
func (n *Notices) Test(_ context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	view := n.View()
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
	if err := n.dispatcher.Test(view.Definition, r.Method, r.ID, who.String()); err != nil {
		return api.Reply{}, api.Errorf(api.CodeUnavailable, "%v; try again", err)
	}
	return api.Reply{Index: view.Index}, nil
}

// Waiting counts the waiting messages of each method, on the leader.
func (n *Notices) Waiting(def *cluster.Definition) []metrics.Waiting {
	queue, leads := n.dispatcher.Snapshot()
	if !leads || def == nil {
		return nil
	}
	var out []metrics.Waiting
	for _, x := range notificationList(def, queue, n.Name(), false).Methods {
		out = append(out, metrics.Waiting{Method: x.Name, Messages: x.Waiting})
	}
	return out
}
