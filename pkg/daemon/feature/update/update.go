package update

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/ledger"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// Calls between nodes.
const (
	rpcShare = "update-share"
	rpcFetch = "update-book"
	rpcNode  = "update-node" // queries the program on that node, or gives an order
)

// The events of updates.
const (
	eventProgress = state.EventUpdateProgress
	eventComplete = "update_complete"
	eventFailed   = "update_failed"
)

// Intervals between the leader's passes, and timeouts for its calls.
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
	needs     Needs
	ledger    *ledger.Ledger
	wake      chan struct{}
	gate      sync.RWMutex  // read-locked while a start of cluster services is checked and committed
	admitting chan struct{} // see admit
	node      sync.Mutex
	reboots   bool                   // this node was told to reboot; guarded by node, like began
	began     string                 // directory of the try that this daemon started
	reserved  atomic.Pointer[string] // see Reserved

	mu       sync.Mutex
	progress progress
	term     uint64 // the term of verified and findings
	starting bool
	unshared bool      // members may not have the newest progress yet
	verified *verified // for the next pass
	// findings holds the result of an application check for the next pass, or nil if there was no check.
	findings map[string]rules.Finding
}

type verified struct {
	faults []string
}

// Needs holds the dependencies of updates on the rest of the daemon.
type Needs struct {
	feature.Runner
	feature.Operator
	Machine
	Backups
	ClusterID, StateDir, BootID string
	OutputDir                   string // where the runner stores program output
	// NIM locates the AIX commands.
	NIM orders.NIM
}

// Machine is this node.
type Machine interface {
	// Probe checks an application of a group that is online here, with its monitors if it has any.
	Probe(ctx context.Context, view *state.State, group, application string) (executor.Status, string)
	Reboot(context.Context) error
}

// Backups is the part of the backup feature that updates use.
type Backups interface {
	// Image reports whether a backup covers the node, and why its newest image is inadequate, if it is.
	Image(node string) (covered bool, why string)
}

// progress is the content of the ledger: the newest update. Copies are ordered by Term, then Number.
type progress struct {
	Cluster string     `json:"cluster"`
	Term    uint64     `json:"term"`
	Number  uint64     `json:"number"`
	Run     *rules.Run `json:"run,omitempty"`
}

func (p *progress) newer(o *progress) bool {
	return p.Term > o.Term || p.Term == o.Term && p.Number > o.Number
}

// New reads this node's copy of the ledger.
func New(own *member.Member, needs Needs) *Updates {
	u := &Updates{Member: own, needs: needs, wake: make(chan struct{}, 1), admitting: make(chan struct{}, 1),
		progress: progress{Cluster: needs.ClusterID}}
	u.ledger = ledger.Open(own, ledger.Config{What: "the state of the update", ShareCall: rpcShare, FetchCall: rpcFetch,
		Path: filepath.Join(needs.StateDir, ledgerFile), Delivery: ledger.Everyone}, u)
	member.Serve(own, rpcNode, u.serveNode)
	member.Serve(own, rpcSurvey, u.serveSurvey)
	member.Serve(own, rpcChoose, u.serveChoose)
	member.Serve(own, rpcHealth, u.serveHealth)
	return u
}

// Start starts following the update.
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

// Wake triggers a pass. It does not block.
func (u *Updates) Wake() { syncs.Wake(u.wake) }

// Merge implements ledger.Copy. It refuses an older copy, whose sender cannot be the leader any more.
func (u *Updates) Merge(raw []byte) error {
	var o progress
	if err := json.Unmarshal(raw, &o); err != nil {
		return fmt.Errorf("read the state of the update: %w", err)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case o.Cluster != u.progress.Cluster:
		return errors.New("the state of the update belongs to another cluster")
	case u.progress.newer(&o):
		return fmt.Errorf("node %s has a newer state of the update", u.Name())
	}
	u.progress = o
	u.reserve()
	u.Concerns.RaiseForCluster(concernSource, concernsOf(u.progress.Run, u.Wall()))
	return nil
}

// Encode implements ledger.Copy.
func (u *Updates) Encode() ([]byte, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return json.Marshal(&u.progress)
}

// put makes the run the newest one. The caller holds mu.
func (u *Updates) put(r *rules.Run, term uint64) {
	u.progress.Run, u.progress.Term, u.unshared = r, term, true
	u.progress.Number++
	u.reserve()
}

// publish sends the progress to all live members. The leader must not act on it until this has succeeded.
func (u *Updates) publish(ctx context.Context) error {
	u.mu.Lock()
	number := u.progress.Number
	u.mu.Unlock()
	if err := u.ledger.Publish(ctx); err != nil {
		return err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.unshared = u.unshared && u.progress.Number != number
	return nil
}

// prepared reports whether this leader has the copies of all live members. The leader does nothing until then.
func (u *Updates) prepared(ctx context.Context, term *member.Term) bool {
	if !u.ledger.Gather(ctx, term.Number) {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.term != term.Number {
		u.term, u.verified, u.findings = term.Number, nil, nil
	}
	return true
}

// pass reconciles the update once, on the leader. It returns the time until the next pass.
func (u *Updates) pass(ctx context.Context) time.Duration {
	term := u.Term()
	if term == nil || !term.Ready() || u.View().Definition == nil {
		return idlePace
	}
	if !u.prepared(ctx, term) {
		return busyPace
	}
	u.mu.Lock()
	r, idle := u.progress.Run.Clone(), u.starting || u.progress.Run == nil || u.progress.Run.Told && !u.unshared
	u.mu.Unlock()
	if idle {
		return idlePace
	}
	changed, err := u.advance(term, r)
	if err != nil {
		u.Log().Info("the update waits", "reason", err)
		u.mu.Lock()
		if now := u.progress.Run; now != nil && !now.Ended() {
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

// advance decides the next step, publishes it to all members, and executes it. r is a recent copy of the run.
func (u *Updates) advance(term *member.Term, r *rules.Run) (changed bool, err error) {
	seen := u.see(term.Context, r)
	u.mu.Lock()
	if u.progress.Run == nil || u.progress.Run.ID != r.ID || u.starting {
		u.mu.Unlock()
		return false, nil
	}
	before := u.progress.Run
	r = before.Clone() // an operator may have stopped it meanwhile
	if v := u.verified; v != nil {
		seen.Verified, seen.Faults, u.verified = true, v.faults, nil
	}
	seen.Checked, seen.Findings, u.findings = u.findings != nil, u.findings, nil
	order := r.Advance(seen, u.Wall())
	notes := u.notes(before, r)
	r.Told = r.Ended()
	if changed = !reflect.DeepEqual(before, r); changed {
		u.put(r, term.Number)
	}
	unshared := u.unshared
	u.mu.Unlock()
	u.raise()
	u.Note(notes...)
	if unshared {
		if err := u.publish(term.Context); err != nil {
			return changed, err
		}
	}
	if order == rules.Nothing {
		return changed, nil
	}
	if err := term.Confirm(term.Context); err != nil {
		return changed, fmt.Errorf("this node could not confirm that it leads: %w", err)
	}
	// While checks keep finding problems, do not speed up the next one.
	return changed && (order != rules.Check || !seen.Checked), u.execute(term.Context, r, order)
}

// notes returns the lines of history for a step of the run.
func (u *Updates) notes(before, now *rules.Run) []state.Note {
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

// caller returns the operator who started the update, on whose behalf its requests are made.
func caller(r *rules.Run) api.Caller {
	return api.Caller{User: r.By, UID: -1, Role: api.RoleAdmin}
}

// execute carries out an order.
func (u *Updates) execute(ctx context.Context, r *rules.Run, order rules.Order) error {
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
