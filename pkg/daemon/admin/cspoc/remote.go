// Package cspoc runs an operation on several nodes, and performs this node's part of operations led by others:
// commands, file collections, users and groups, storage, and cluster tests. It needs no leader and does not wait for
// the loop, except for work on a group's disks.
package cspoc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/resource/account"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Operations on several nodes (C-SPOC). The node that receives a request sends it to the affected nodes in parallel,
// and keeps the results for clients that follow it. It needs no leader and writes only a line of history to the log, so
// a leader change does not affect it. Each node checks the request against its own copy of the definition, and keeps
// its own record.
//
// An operation holds no group and grants no lease. Its commands run as root, outside the cluster's control. A free
// command can mount a file system twice, just as a shell on that node can, so free commands are off unless the cluster
// enables them.

// Calls between agents.
const (
	rpcCommand  = "free-command"
	rpcReadFile = "read-collected"
	rpcPutFile  = "put-collected"
	rpcRestore  = "restore-file"
	rpcNodeTest = "node-test"
)

const (
	remoteAtOnce = 8  // concurrent operations that this node leads
	commandsHere = 16 // concurrent free commands on this node
	remoteKept   = 64 // finished operations and runs that are remembered
	remoteKeep   = time.Hour
	remoteMemory = 32 << 20 // bytes of output kept across all operations

	agreeLimit = 5 * time.Second  // for a node to accept or refuse
	deadLimit  = time.Second      // likewise for a node considered dead, which is still asked
	askLimit   = 8 * time.Second  // for each later request
	hangLimit  = 4 * time.Second  // how long a node holds such a request open
	awayLimit  = 30 * time.Second // silence after which a node's result is unknown
	fileLimit  = 15 * time.Second // for one file of a collection
)

// Operations leads multi-node operations and performs this node's part in them. Its function fields are its
// dependencies on the rest of the agent. It is safe for concurrent use.
type Operations struct {
	*member.Member

	life       string // identifies this run of the daemon
	definition func() (*cluster.Definition, uint64)
	run        func(context.Context, executor.Command) executor.Outcome
	audit      func() *slog.Logger
	tell       func(sentence string)            // writes to the history
	record     func(*api.RemoteOperation)       // writes to cspoc.log
	own        func() []string                  // the product's own directories on this node
	backups    string                           // where overwritten copies are kept
	check      func(path string) error          // checks that the program is safe
	inside     func(dir string) (string, error) // resolves links, if the whole path is safe
	test       func(context.Context, api.Caller, *api.NodeTest) api.RemoteResult
	storage    func(context.Context, *storageAsk) api.RemoteResult
	unused     func(context.Context, *cluster.Definition, *cluster.ResourceGroup, []string) error
	known      func(group, path, other string) drift.Known
	lacks      func(ctx context.Context, groups []string) map[string]drift.Lacks
	uses       func(group string) *drift.Description
	ctx        context.Context // cancelled by stop
	stop       context.CancelCauseFunc

	mu     sync.Mutex
	ops    map[string]*remoteOp
	runs   map[string]*commandRun
	guards map[string]*guard // test guards, by name

	accounts *account.Keeper // nil if this daemon changes no users
	users    sync.Mutex      // serialises changes to users

	files sync.Mutex // serialises writes of collected files
	auto  map[string]string
}

func (ops *Operations) init() {
	ops.ops, ops.runs, ops.auto = map[string]*remoteOp{}, map[string]*commandRun{}, map[string]string{}
	ops.guards = map[string]*guard{}
	ops.ctx, ops.stop = context.WithCancelCause(context.Background())
}

// Needs holds the dependencies of operations on the rest of the daemon.
type Needs struct {
	Life     string                                                   // identifies this run of the daemon
	Run      func(context.Context, executor.Command) executor.Outcome // nil if this daemon runs no commands
	Accounts *account.Keeper                                          // nil if this daemon changes no users
	Audit    func() *slog.Logger
	Record   func(*api.RemoteOperation) // writes to cspoc.log
	Own      []string                   // the product's own directories on this node
	Backups  string                     // where overwritten copies are kept

	VolumeGroups executor.Executor // nil if this daemon changes no volume groups

	// Known says how a file of a group differs between this node and another. It may be nil.
	Known func(group, path, other string) drift.Known
	// Lacks compares this node anew with the holders of groups, and Uses describes a group that it holds.
	Lacks func(ctx context.Context, groups []string) map[string]drift.Lacks
	Uses  func(group string) *drift.Description

	Drill  Drill
	Worker Worker
	Groups Groups
}

// Drill carries out this node's part in a test of the cluster.
type Drill interface {
	// Do performs one action. ctx ends when the operations are closed.
	Do(ctx context.Context, who api.Caller, t *api.NodeTest) api.RemoteResult
}

// Worker inspects the resources of this node.
type Worker interface {
	// Blocked returns an error while an earlier action still runs on the resource.
	Blocked(executor.Resource) error
	// Probe returns the status of a resource, and a sentence about what was seen.
	Probe(context.Context, executor.Resource) (status executor.Status, sentence string)
}

// Groups runs work on the disks of a group that is online here.
type Groups interface {
	// Beside starts the job and waits for it. The state Waiting means that the group is busy.
	Beside(groups.SideJob) api.RemoteResult
}

// New connects the operations to the member, and starts serving other nodes' requests.
func New(own *member.Member, needs Needs) *Operations {
	d := &Operations{Member: own, life: needs.Life, audit: needs.Audit, run: needs.Run, accounts: needs.Accounts, record: needs.Record, known: needs.Known,
		lacks: needs.Lacks, uses: needs.Uses, backups: needs.Backups, check: executor.CheckScript, inside: executor.CheckDirectory,
		own:        func() []string { return needs.Own },
		definition: func() (*cluster.Definition, uint64) { return own.View().Definition, own.View().DefinitionVersion },
		tell: func(sentence string) {
			own.Submit(&state.Command{Note: &state.Note{Event: state.EventRemote, Node: own.Name(), Sentence: sentence}})
		}}
	if d.known == nil {
		d.known = func(_, _, _ string) drift.Known { return drift.Known{} }
	}
	if needs.Drill != nil {
		d.test = needs.Drill.Do
	}
	st := newStorage(own, &needs)
	d.storage, d.unused = st.change, st.unusedDisks
	d.init()
	member.Serve(own, rpcCommand, d.serveCommand)
	member.Serve(own, rpcReadFile, d.serveReadFile)
	member.Serve(own, rpcPutFile, d.servePutFile)
	member.Serve(own, rpcRestore, d.serveRestore)
	member.ServeLong(own, rpcSyncNode, d.serveSyncNode)
	member.Serve(own, rpcRoutes, d.serveRoutes)
	member.Serve(own, rpcPart, d.servePart)
	member.Serve(own, rpcLookAccount, d.serveLookAccount)
	member.Serve(own, rpcChangeAccount, d.serveChangeAccount)
	member.Serve(own, rpcNodeTest, d.serveTest)
	member.Serve(own, rpcExtend, d.serveStorage)
	member.Serve(own, rpcStorage, d.serveStorage)
	member.Serve(own, rpcVolume, d.serveVolume(st))
	return d
}

// dead reports whether the cluster considers the node dead.
func (ops *Operations) dead(node string) bool {
	n := ops.View().Node(node)
	return n != nil && !n.Alive()
}

// holder returns the node on which the group is online, or "" if there is none.
func (ops *Operations) holder(group string) string {
	g := ops.View().Group(group)
	if g == nil {
		return ""
	}
	node, i := g.Holder()
	if i == nil || i.State != state.Online && i.State != state.Unmanaged {
		return ""
	}
	return node
}

// Close cancels the operations that this node leads or takes part in.
func (ops *Operations) Close(why error) { ops.stop(why) }

// A remoteOp is an operation that this node leads.
type remoteOp struct {
	who     api.Caller
	request []byte

	mu      sync.Mutex
	state   api.RemoteOperation
	changed chan struct{} // closed at the next change
	ended   time.Time
}

// set changes a node's result.
func (o *remoteOp) set(node string, change func(*api.RemoteResult)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range o.state.Nodes {
		if r := &o.state.Nodes[i]; r.Node == node {
			change(r)
			o.news()
		}
	}
}

// news notifies the operation's followers. The caller holds the lock.
func (o *remoteOp) news() {
	o.state.Version++
	close(o.changed)
	o.changed = make(chan struct{})
}

func (o *remoteOp) end(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.state.Done, o.ended = true, now
	o.news()
}

// snapshot returns the operation's current state, and a channel that is closed at its next change. Outputs are included
// only once it has finished.
func (o *remoteOp) snapshot() (api.RemoteOperation, <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.state
	s.Nodes = slices.Clone(s.Nodes)
	for i := range s.Nodes {
		s.Nodes[i].Files = slices.Clone(s.Nodes[i].Files)
		if !s.Done {
			s.Nodes[i].Output = nil
		}
	}
	return s, o.changed
}

// size returns the approximate memory used by the operation's results, or 0 if it has not finished.
func (o *remoteOp) size() (ended time.Time, bytes int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i := range o.state.Nodes {
		bytes += len(o.state.Nodes[i].Output) + 200*len(o.state.Nodes[i].Files) + 200
	}
	return o.ended, bytes
}

// Begin starts an operation, or returns it if it already exists.
func (ops *Operations) Begin(_ context.Context, who api.Caller, r api.RemoteRequest) (api.RemoteOperation, error) {
	if err := r.Check(); err != nil {
		return api.RemoteOperation{}, err
	}
	def, _ := ops.definition()
	if def == nil {
		return api.RemoteOperation{}, api.Errorf(api.CodeUnavailable, "this node has not received the definition yet; nothing was done")
	}
	request, err := json.Marshal(r)
	if err != nil {
		return api.RemoteOperation{}, fmt.Errorf("keep the request: %w", err)
	}
	ops.mu.Lock()
	old := ops.ops[r.ID]
	ops.mu.Unlock()
	if old != nil {
		return old.again(who, request)
	}
	what, nodes, do, err := ops.plan(def, who, r)
	if err != nil {
		return api.RemoteOperation{}, err
	}
	op := &remoteOp{who: who, request: request, changed: make(chan struct{}),
		state: api.RemoteOperation{ID: r.ID, What: what, By: who.Signature(), Began: time.Now().UTC(), Version: 1}}
	for _, n := range nodes {
		op.state.Nodes = append(op.state.Nodes, api.RemoteResult{Node: n, State: api.RemoteWaiting, Exit: -1})
	}
	if old, err := ops.keep(r.ID, op); err != nil || old != nil {
		if err != nil {
			return api.RemoteOperation{}, err
		}
		return old.again(who, request)
	}
	ops.Go(func(context.Context) {
		do(ops.ctx, op)
		op.end(time.Now())
		s, _ := op.snapshot()
		byItself := who.UID < 0 && who.Node == "" && !who.Remote()
		if (byItself || quietTest(r.Test)) && len(s.Failed()) == 0 && !anyChange(&s) || r.Account != nil && r.Account.Op == api.AccountQuery || r.Disks != nil || r.Volumes != nil {
			return // nothing changed, or it was only a query: nothing to report
		}
		ops.Log().Info("an operation on nodes has ended", "id", s.ID, "by", s.By, "what", s.What, "failed", strings.Join(s.Failed(), ","))
		ops.record(&s)
		if !byItself || anyChange(&s) {
			ops.tell(summary(&s, r))
		}
	})
	s, _ := op.snapshot()
	return s, nil
}

// again answers a repeated request.
func (o *remoteOp) again(who api.Caller, request []byte) (api.RemoteOperation, error) {
	if !o.who.Same(who) || !bytes.Equal(o.request, request) {
		return api.RemoteOperation{}, api.Errorf(api.CodeConflict, "this id belongs to another operation; nothing was done")
	}
	s, _ := o.snapshot()
	return s, nil
}

// keep stores an operation, unless one with that ID exists or there are too many.
func (ops *Operations) keep(id string, op *remoteOp) (old *remoteOp, err error) {
	ops.mu.Lock()
	defer ops.mu.Unlock()
	if o := ops.ops[id]; o != nil {
		return o, nil
	}
	type known struct {
		id    string
		ended time.Time
		bytes int
	}
	var over []known
	running, total := 0, 0
	for k, o := range ops.ops {
		ended, n := o.size()
		if ended.IsZero() {
			running++
			continue
		}
		over = append(over, known{k, ended, n})
		total += n
	}
	if running >= remoteAtOnce {
		return nil, api.Errorf(api.CodeRefused, "%d operations on nodes are under way on %s already: wait for one of them; nothing was done", running, ops.Name())
	}
	slices.SortFunc(over, func(a, b known) int { return a.ended.Compare(b.ended) })
	for i, k := range over {
		if len(over)-i < remoteKept && total <= remoteMemory && time.Since(k.ended) < remoteKeep {
			break
		}
		delete(ops.ops, k.id)
		total -= k.bytes
	}
	ops.ops[id] = op
	return nil, nil
}

// Follow waits for an operation to change.
func (ops *Operations) Follow(ctx context.Context, who api.Caller, q api.RemoteQuery) (api.RemoteOperation, error) {
	ops.mu.Lock()
	op := ops.ops[q.ID]
	ops.mu.Unlock()
	if op == nil || !op.who.Same(who) && !who.Role.Allows(api.RoleAdmin) {
		return api.RemoteOperation{}, api.Errorf(api.CodeNotFound, "node %s knows no operation %s of yours: it was begun on another node, or before the daemon "+
			"was restarted, or has been forgotten (after an hour, or earlier when there were many)", ops.Name(), q.ID)
	}
	timer := time.NewTimer(q.Wait)
	defer timer.Stop()
	for {
		s, changed := op.snapshot()
		if s.Version != q.Since || q.Wait <= 0 {
			return s, nil
		}
		select {
		case <-changed:
		case <-timer.C:
			return s, nil
		case <-ctx.Done():
			return s, context.Cause(ctx)
		}
	}
}

// plan resolves a request into its name, its nodes and the function that runs it. Requests that no node could carry out
// are refused here.
func (ops *Operations) plan(def *cluster.Definition, who api.Caller, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	for _, n := range r.Nodes {
		if def.Node(n) == nil {
			return "", nil, nil, api.Errorf(api.CodeNotFound, "no node %q; there are: %s; nothing was done", n, phrase.ListOr(def.ServingNodes(), "none"))
		}
	}
	if err := member.RefuseWitness(def, "runs no commands, and has none of the cluster's files, users and disks", r.Nodes...); err != nil {
		return "", nil, nil, err
	}
	r.Timeout = cmp.Or(r.Timeout, api.DefaultRemoteTimeout)
	if r.Command != nil {
		if why := freeCommandsOff(def, who); why != "" {
			return "", nil, nil, api.Errorf(api.CodeRefused, "%s", why)
		}
		nodes := among(def.ServingNodes(), r.Nodes)
		return "free command " + r.Command.String(), nodes, func(ctx context.Context, op *remoteOp) {
			ops.onEach(op, nodes, func(node string) { ops.commandOn(ctx, op, node, who, r) })
		}, nil
	}
	if r.Account != nil {
		return ops.planAccount(def, who, r)
	}
	if r.Restore != nil {
		return ops.planRestore(def, who, r)
	}
	if r.Disks != nil {
		return ops.planDisks(def, r)
	}
	if r.Volumes != nil {
		return ops.planInventory(def, r)
	}
	if r.Volume != nil {
		return ops.planVolume(def, who, r)
	}
	if r.Storage != nil || r.Make != nil || r.Destroy != nil {
		return ops.planStorage(def, who, r)
	}
	if r.Test != nil {
		// Each node decides for itself whether the cluster can do without it. If asked at the same time, they would all
		// agree.
		if !quietTest(r.Test) && len(r.Nodes) != 1 {
			return "", nil, nil, api.Errorf(api.CodeMissing, "%s is done on one node at a time: name it; nothing was done", testWords(r.Test))
		}
		nodes := among(def.ServingNodes(), r.Nodes)
		return testWords(r.Test), nodes, func(ctx context.Context, op *remoteOp) {
			ops.onEach(op, nodes, func(node string) { ops.testOn(ctx, op, node, who, r.Test) })
		}, nil
	}
	return ops.planCollections(def, who, r)
}

// onEach calls do for each node in parallel, and ensures that each node gets a result.
func (ops *Operations) onEach(op *remoteOp, nodes []string, do func(node string)) {
	var wg sync.WaitGroup
	for _, n := range nodes {
		wg.Go(func() {
			began := time.Now()
			do(n)
			op.set(n, func(r *api.RemoteResult) {
				if !r.State.Ended() { // never leave a node without a result
					r.State, r.Detail = api.RemoteUnknown, "this node did not report a result"
				}
				r.Seconds = time.Since(began).Seconds()
			})
		})
	}
	wg.Wait()
}

// among returns the wanted items of a list, or all of them if wanted is empty.
func among(list, wanted []string) []string {
	if len(wanted) == 0 {
		return list
	}
	return slices.DeleteFunc(slices.Clone(list), func(n string) bool { return !slices.Contains(wanted, n) })
}

// errUnreadable rejects a request that lacks required fields.
var errUnreadable = errors.New("the question cannot be read: the nodes may run different versions")

// callNode sends a request to a node and decodes the answer.
func callNode[T any](ctx context.Context, d *Operations, node, method string, question any, limit time.Duration) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return member.Ask[T](ctx, d.Member, node, method, question)
}

// caller returns the caller as this node sees it. A caller that comes through another node is labelled with that node,
// whatever the request claims.
func (ops *Operations) caller(who api.Caller, from string) api.Caller {
	who.Node = ""
	if from != ops.Name() {
		who.Node = from
	}
	return who
}

// agree returns the timeout for a node's first answer.
func (ops *Operations) agree(node string) time.Duration {
	if ops.dead(node) {
		return deadLimit
	}
	return agreeLimit
}

// notAsked sets the result for a node that certainly did nothing, because the request did not reach it.
func notAsked(r *api.RemoteResult, err error) {
	switch remote := (*peer.RemoteError)(nil); {
	case errors.As(err, &remote):
		r.State, r.Detail = api.RemoteRefused, remote.Text
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, peer.ErrUnreachable):
		r.State, r.Detail = api.RemoteUnreachable, "the node cannot be reached: nothing was done there"
	default:
		r.State, r.Detail = api.RemoteUnreachable, "nothing was done there: "+err.Error()
	}
}

// auditRemote writes this node's own audit record of a request.
func (ops *Operations) auditRemote(who api.Caller, what, result, detail string, took time.Duration) {
	apiserver.Audit(ops.audit(), who, api.AuditRecord{Call: "operation on node " + ops.Name(), What: what, Result: result, Detail: api.Printable(detail)}, took)
}

func anyChange(s *api.RemoteOperation) bool {
	for i := range s.Nodes {
		for _, f := range s.Nodes[i].Files {
			if f.Changed() {
				return true
			}
		}
	}
	return false
}

// summary describes a finished operation in one sentence. Anyone may read the history, so commands appear there without
// their arguments, which are in the record of changes.
func summary(s *api.RemoteOperation, request api.RemoteRequest) string {
	what := s.What
	if request.Command != nil {
		name, _, _ := strings.Cut(request.Command.String(), " ")
		what = "free command " + name
	}
	var bad, replaced []string
	for i := range s.Nodes {
		r := &s.Nodes[i]
		if r.State != api.RemoteDone {
			bad = append(bad, r.Node+" ("+string(r.State)+")")
		}
		for _, f := range r.Files {
			if f.State == api.FileReplaced {
				replaced = append(replaced, f.Path+" on "+r.Node)
			}
		}
	}
	sentence := fmt.Sprintf("%s by %s on %d nodes: done", redact.Bounded(what, 150), s.By, len(s.Nodes))
	if len(bad) > 0 {
		sentence = fmt.Sprintf("%s by %s on %d nodes: not done on %s", redact.Bounded(what, 150), s.By, len(s.Nodes), redact.Bounded(strings.Join(bad, ", "), 250))
	}
	if len(replaced) > 0 { // somebody may have edited the wrong copy
		sentence += "; it replaced " + redact.Bounded(strings.Join(replaced, ", "), 150) + ", and kept the former content in filebackup"
	}
	return sentence
}

// recordText formats a finished operation for cspoc.log: one line for the operation, and one per node with its exit
// status. Command output is omitted.
func recordText(s *api.RemoteOperation) string {
	var b strings.Builder
	stamp := s.Began.Format("2006-01-02 15:04:05")
	fmt.Fprintf(&b, "%s %s %s: %s\n", stamp, s.ID, api.Printable(s.By), api.Printable(s.What))
	for i := range s.Nodes {
		r := &s.Nodes[i]
		word := ""
		if r.State != api.RemoteDone {
			word = " FAIL"
		}
		fmt.Fprintf(&b, "%s %s %s: rc=%d %s%s %.1f s %s\n", stamp, s.ID, r.Node, r.Exit, r.State, word, r.Seconds, api.Printable(redact.Bounded(r.Detail, 500)))
		for _, f := range r.Files {
			if f.State != api.FileSame {
				fmt.Fprintf(&b, "%s %s %s: %s %s %s\n", stamp, s.ID, r.Node, api.Printable(f.Path), f.State, api.Printable(redact.Bounded(f.Detail, 300)))
			}
		}
	}
	return b.String()
}
