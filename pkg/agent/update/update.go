// Package update updates the cluster's nodes one after another with a program of the administrator, or from an
// lpp_source of AIX. The rules are those of pkg/update.
//
// The leader does what operators would do: it asks for cluster services to stop and to start, through the same requests, and for groups
// that have failed to move back. Nothing here decides who holds a group.
// What is known of the update is a book, of which each member has a copy before anything is done by it; the replicated log gets lines
// of history.
package update

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/durable"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/state"
	rules "github.com/holdfast-ha/holdfast/pkg/update"
	"github.com/holdfast-ha/holdfast/pkg/worker/orders"
)

// Calls between nodes.
const (
	rpcShare = "update-share" // the leader's book, for a copy
	rpcBook  = "update-book"  // a member's book, for a new leader
	rpcNode  = "update-node"  // a question about the program on that node, or an order
)

// The events of updates.
const (
	eventProgress = "update_progress"
	eventComplete = "update_complete"
	eventFailed   = "update_failed"
)

// How often the leader looks, and how long others may take.
const (
	idlePace    = 5 * time.Second
	busyPace    = time.Second
	quickPace   = 100 * time.Millisecond // after something has changed
	askLimit    = 2 * time.Second
	doLimit     = 10 * time.Second
	verifyLimit = 2 * time.Minute
)

// Updates is this node's part in updates.
type Updates struct {
	*member.Member
	needs    Needs
	path     string // of the book
	wake     chan struct{}
	gathered atomic.Uint64 // the term for which this node has asked for the others' books
	gate     sync.RWMutex  // read-locked while a start of cluster services is checked and committed
	node     sync.Mutex
	reboots  bool   // this node was told to reboot; under node, as the next
	began    string // the directory of the try that this daemon has begun

	mu       sync.Mutex
	book     book
	starting bool
	unshared bool      // members may not have the book yet
	verified *verified // the result that the next look takes
	// findings are the result of a check of the applications, for the next look; nil: there was none.
	findings map[string]rules.Finding
}

type verified struct {
	faults []string
}

// Needs are what updates need of the rest of the daemon.
type Needs struct {
	ClusterID, StateDir, BootID string
	OutputDir                   string // where the runner keeps what programs print
	Status                      func() api.Status
	Do                          func(context.Context, api.Caller, api.Request) (api.Reply, error)
	Verify                      func(context.Context, api.Caller, api.VerifyRequest) (api.VerifyReport, error)
	// Image says whether a backup covers the node, and why its newest image is not good enough.
	Image       func(node string) (covered bool, why string)
	CheckScript func(path string) error
	Run         func(context.Context, executor.Command) executor.Outcome
	// Probe says how an application of a group that is online here is, by its monitors if it has any.
	Probe func(ctx context.Context, view *state.State, group, application string) (executor.Status, string)
	// Reboot has the system reboot this node.
	Reboot func(context.Context) error
	// NIM says where the commands of AIX are.
	NIM orders.NIM
}

// A book is what the cluster knows of its newest update. The one with the higher term, and then the higher number, is newer.
type book struct {
	Cluster string     `json:"cluster"`
	Term    uint64     `json:"term"`
	Number  uint64     `json:"number"`
	Run     *rules.Run `json:"run,omitempty"`
}

func (b *book) newer(o *book) bool {
	return b.Term > o.Term || b.Term == o.Term && b.Number > o.Number
}

// New reads what this node has kept.
func New(own *member.Member, needs Needs) *Updates {
	u := &Updates{Member: own, needs: needs, path: filepath.Join(needs.StateDir, "update.json"), wake: make(chan struct{}, 1), book: book{Cluster: needs.ClusterID}}
	kept, err := os.ReadFile(u.path)
	if err == nil {
		err = u.adopt(kept)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		u.Log().Error("the state of the update cannot be read; this node learns it from the others", "error", err)
	}
	member.Serve(own, rpcShare, func(_ context.Context, _ string, raw []byte) (struct{}, error) {
		if err := u.adopt(raw); err != nil {
			return struct{}{}, err
		}
		u.raise()
		return struct{}{}, u.save()
	})
	member.Serve(own, rpcBook, func(context.Context, string, []byte) ([]byte, error) { return u.encoded() })
	member.Serve(own, rpcNode, u.serveNode)
	member.Serve(own, rpcSurvey, u.serveSurvey)
	member.Serve(own, rpcChoose, u.serveChoose)
	member.Serve(own, rpcHealth, u.serveHealth)
	return u
}

// Start begins to follow the update.
func (u *Updates) Start() {
	u.raise()
	u.Go(func(ctx context.Context) {
		for {
			timer := time.NewTimer(u.pass(ctx))
			u.raise()
			select {
			case <-ctx.Done():
				timer.Stop()
				return
			case <-u.wake:
				timer.Stop()
			case <-timer.C:
			}
		}
	})
}

// Wake lets the leader look at once. It does not block.
func (u *Updates) Wake() {
	select {
	case u.wake <- struct{}{}:
	default:
	}
}

// adopt takes a newer book, and refuses an older one: whoever sends it does not lead any more.
func (u *Updates) adopt(raw []byte) error {
	var o book
	if err := json.Unmarshal(raw, &o); err != nil {
		return fmt.Errorf("read the state of the update: %w", err)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case o.Cluster != u.book.Cluster:
		return errors.New("the state of the update belongs to another cluster")
	case u.book.newer(&o):
		return fmt.Errorf("node %s has a newer state of the update", u.Name())
	}
	u.book = o
	return nil
}

func (u *Updates) encoded() ([]byte, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return json.Marshal(&u.book)
}

func (u *Updates) save() error {
	raw, err := u.encoded()
	if err != nil {
		return err
	}
	return durable.Write(u.path, raw, 0o600)
}

// put makes the run the newest one. Called with the lock.
func (u *Updates) put(r *rules.Run, term uint64) {
	u.book.Run, u.book.Term, u.unshared = r, term, true
	u.book.Number++
}

func (u *Updates) others() []string {
	return slices.DeleteFunc(u.View().NodeNames(), func(node string) bool { return node == u.Name() || !u.View().Node(node).Alive() })
}

// keep saves the book here and gives it to all members that live. Until they have it, nothing is done by it.
func (u *Updates) keep(ctx context.Context) error {
	u.mu.Lock()
	number := u.book.Number
	u.mu.Unlock()
	if err := u.save(); err != nil {
		return err
	}
	raw, err := u.encoded()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	_, silent := member.AskAll[struct{}](ctx, u.Member, u.others(), rpcShare, raw)
	for node, why := range silent {
		return fmt.Errorf("node %s did not accept the state of the update: %s", node, why)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.unshared = u.unshared && u.book.Number != number
	return nil
}

// prepared takes the newest book of all members that live, once in each term. Before that the leader does nothing.
func (u *Updates) prepared(ctx context.Context, term *member.Term) bool {
	if u.gathered.Load() == term.Number {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	books, silent := member.AskAll[[]byte](ctx, u.Member, u.others(), rpcBook, nil)
	for _, raw := range books {
		if err := u.adopt(raw); err != nil {
			u.Log().Debug("not using the state of the update of another node", "reason", err)
		}
	}
	if len(silent) > 0 {
		return false
	}
	u.mu.Lock()
	u.verified, u.findings = nil, nil // from an earlier term
	u.mu.Unlock()
	u.gathered.Store(term.Number)
	return true
}

// pass is one look of the leader. It returns when to look again.
func (u *Updates) pass(ctx context.Context) time.Duration {
	term := u.Term()
	if term == nil || !term.Ready() || u.View().Definition == nil {
		return idlePace
	}
	if !u.prepared(ctx, term) {
		return busyPace
	}
	u.mu.Lock()
	r, idle := u.book.Run.Clone(), u.starting || u.book.Run == nil || u.book.Run.Told && !u.unshared
	u.mu.Unlock()
	if idle {
		return idlePace
	}
	changed, err := u.advance(term, r)
	if err != nil {
		u.Log().Info("the update waits", "reason", err)
		u.mu.Lock()
		if now := u.book.Run; now != nil && !now.Ended() {
			now = now.Clone()
			now.Refused(err.Error(), u.Wall())
			u.put(now, term.Number)
		}
		u.mu.Unlock()
		return busyPace
	}
	if changed {
		return quickPace
	}
	return busyPace
}

// advance decides what comes next, lets all members know it, and does it. r is the run as it was a moment ago.
func (u *Updates) advance(term *member.Term, r *rules.Run) (changed bool, err error) {
	seen := u.see(term.Context, r)
	u.mu.Lock()
	if u.book.Run == nil || u.book.Run.ID != r.ID || u.starting {
		u.mu.Unlock()
		return false, nil
	}
	before := u.book.Run
	r = before.Clone() // an operator may have stopped it meanwhile
	if v := u.verified; v != nil {
		seen.Verified, seen.Faults, u.verified = true, v.faults, nil
	}
	seen.Checked, seen.Findings, u.findings = u.findings != nil, u.findings, nil
	order := r.Advance(seen, u.Wall())
	notes := u.news(before, r)
	r.Told = r.Ended()
	if changed = !reflect.DeepEqual(before, r); changed {
		u.put(r, term.Number)
	}
	unshared := u.unshared
	u.mu.Unlock()
	u.raise()
	u.Note(notes...)
	if unshared {
		if err := u.keep(term.Context); err != nil {
			return changed, err
		}
	}
	if order == rules.Nothing {
		return changed, nil
	}
	if err := term.Confirm(term.Context); err != nil {
		return changed, fmt.Errorf("this node could not confirm that it leads: %w", err)
	}
	// While a check keeps finding something, the next one is not hurried.
	return changed && (order != rules.Check || !seen.Checked), u.obey(term.Context, r, order)
}

// news are the lines of history that a decision is worth.
func (u *Updates) news(before, now *rules.Run) []state.Note {
	var out []state.Note
	for i := range now.Parts {
		p := &now.Parts[i]
		if p.Step == before.Parts[i].Step {
			continue
		}
		switch p.Step {
		case rules.Leaving:
			out = append(out, state.Note{Event: eventProgress, Node: u.Name(), Sentence: "the update of node " + p.Node + " begins"})
		case rules.Done:
			out = append(out, state.Note{Event: eventProgress, Node: u.Name(), Sentence: "node " + p.Node + " is updated"})
		}
	}
	if before.Told || !now.Ended() {
		return out
	}
	n := state.Note{Event: eventComplete, Node: u.Name(), Sentence: "all nodes are updated"}
	switch now.State() {
	case rules.Failed:
		n.Event, n.Sentence = eventFailed, "the update has stopped: "+now.FailedPart().Failed
	case rules.Stopped:
		n.Event, n.Sentence = eventProgress, "an operator has stopped the update"
	}
	return append(out, n)
}

// caller is who asks for what an update needs: the operator who has started it.
func caller(r *rules.Run) api.Caller {
	return api.Caller{User: r.By, UID: -1, Role: api.RoleAdmin}
}

// obey carries out an order.
func (u *Updates) obey(ctx context.Context, r *rules.Run, order rules.Order) error {
	switch order {
	case rules.Verify:
		return u.verify(ctx, r)
	case rules.Check:
		u.checkHealth(ctx)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, doLimit)
	defer cancel()
	p := r.Current()
	switch order {
	case rules.StopNode:
		return u.request(ctx, r, api.Request{Op: api.OpStop, Nodes: []string{p.Node}, Manage: api.ManageMove, Reason: "update"})
	case rules.Start:
		return u.request(ctx, r, api.Request{Op: api.OpStart, Nodes: []string{p.Node}, Manage: api.ManageAuto, Reason: "update"})
	case rules.MoveBack:
		return u.moveBack(ctx, r)
	case rules.Begin:
		if err := u.stillStopped(p.Node); err != nil {
			return err
		}
		q := question{Run: r.ID, Try: p.Try, Begin: r.Command, Install: r.Source, Disk: p.Disk}
		_, err := member.Ask[answer](ctx, u.Member, p.Node, rpcNode, q)
		return err
	case rules.Reboot:
		_, err := member.Ask[answer](ctx, u.Member, p.Node, rpcNode, question{Run: r.ID, Try: p.Try, Reboot: p.Boot})
		return err
	}
	return nil
}

func (u *Updates) request(ctx context.Context, r *rules.Run, q api.Request) error {
	reply, err := u.needs.Do(ctx, caller(r), q)
	if err == nil && reply.Refused != "" {
		err = errors.New(reply.Refused)
	}
	return err
}

func (u *Updates) verify(ctx context.Context, r *rules.Run) error {
	ctx, cancel := context.WithTimeout(ctx, verifyLimit)
	defer cancel()
	report, err := u.needs.Verify(ctx, caller(r), api.VerifyRequest{Active: true, Quick: true})
	if err != nil {
		return fmt.Errorf("the cluster cannot be verified: %w", err)
	}
	v := &verified{}
	for i := range report.Findings {
		if f := &report.Findings[i]; f.Severity == api.SeverityError && f.Waived == "" {
			v.faults = append(v.faults, strings.TrimSpace(f.Check+" "+f.Title+" "+f.Node+" "+f.Object))
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.verified = v
	return nil
}
