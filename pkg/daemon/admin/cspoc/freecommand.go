package cspoc

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
)

// Free commands (clcmd, cl_nodecmd). A node first agrees to the command, which has no side effects and identifies the
// current run of its daemon. It is then told to run the command, repeatedly until it confirms, and runs it once: it
// remembers the ID, and a daemon that has restarted in between is a different run and refuses. So a broken connection
// never runs a command twice, and a command that may have run is reported as unknown.

// commandPath is the search path for commands given without a directory.
var commandPath = []string{"/usr/sbin", "/usr/bin", "/sbin", "/bin"}

// commandAsk asks a node to run a command. Without Life, it only asks whether the node would.
type commandAsk struct {
	ID      string           `json:"id"`
	Life    string           `json:"life,omitempty"`
	Who     api.Caller       `json:"who"`
	Version uint64           `json:"version"` // the requesting node's definition version
	Timeout int              `json:"timeout"` // seconds
	Command *api.FreeCommand `json:"command"`
}

type commandAnswer struct {
	Life   string           `json:"life"`
	Result api.RemoteResult `json:"result"`
}

// A commandRun is a command, or another part of an operation, on this node.
type commandRun struct {
	from   string
	uid    int
	argv   []string      // a different command under the same ID is refused
	done   chan struct{} // closed when it finishes
	ended  time.Time     // guarded by Operations.mu
	result api.RemoteResult
}

// freeCommandsOff returns the reason why the caller may not run free commands.
func freeCommandsOff(def *cluster.Definition, who api.Caller) string {
	switch {
	case def == nil || !def.Settings.FreeCommands:
		return "free commands are off in this cluster; nothing was run. To let root and the users in access.command of node.yaml run any " +
			"command on all nodes: clmgr modify cluster FREE_COMMANDS=yes"
	case !who.Command:
		return who.String() + " may not run free commands; nothing was run. Only root and the users in access.command of node.yaml may"
	}
	return ""
}

// commandOn runs a command on one node.
func (ops *Operations) commandOn(ctx context.Context, op *remoteOp, node string, who api.Caller, r api.RemoteRequest) {
	_, version := ops.definition()
	q := commandAsk{ID: r.ID, Who: who, Version: version, Timeout: r.Timeout, Command: r.Command}
	a, err := callNode[commandAnswer](ctx, ops, node, rpcCommand, q, ops.agree(node))
	if err != nil {
		op.set(node, func(res *api.RemoteResult) { notAsked(res, err) })
		return
	}
	if a.Result.State.Ended() { // the node refuses, or has already run it
		op.set(node, func(res *api.RemoteResult) { take(res, &a.Result) })
		return
	}
	q.Life = a.Life
	op.set(node, func(res *api.RemoteResult) { res.State = api.RemoteRunning })
	ops.awaitRun(ctx, op, node, rpcCommand, q)
}

// awaitRun repeats the request until the node reports its result or can no longer be reached.
func (ops *Operations) awaitRun(ctx context.Context, op *remoteOp, node, method string, q any) {
	heard := time.Now()
	sent := false // the command may have started
	for {
		a, err := callNode[commandAnswer](ctx, ops, node, method, q, askLimit)
		switch {
		case err == nil && a.Result.State.Ended():
			op.set(node, func(res *api.RemoteResult) { take(res, &a.Result) })
			return
		case err == nil:
			heard, sent = time.Now(), true
			continue
		case ctx.Err() != nil:
			op.set(node, func(res *api.RemoteResult) {
				res.State, res.Detail = api.RemoteUnknown, "this daemon stops; the node may continue with it"
			})
			return
		}
		sent = sent || !errors.Is(err, peer.ErrUnreachable)
		if time.Since(heard) < awayLimit {
			select {
			case <-time.After(500 * time.Millisecond):
			case <-ctx.Done():
			}
			continue
		}
		op.set(node, func(res *api.RemoteResult) {
			notAsked(res, err)
			if sent {
				res.State, res.Detail = api.RemoteUnknown, "the node stopped answering; it may have done nothing, a part, or all of it"
			}
		})
		return
	}
}

// take copies a node's answer into the result, enforcing the size limits.
func take(to, from *api.RemoteResult) {
	to.State, to.Exit, to.Detail = from.State, from.Exit, redact.Bounded(from.Detail, 1000)
	to.Output = from.Output[:min(len(from.Output), api.MaxRemoteOutput)]
	to.Accounts, to.Storage, to.Device = from.Accounts, from.Storage, redact.Bounded(from.Device, 1000)
	to.VolumeGroups = from.VolumeGroups
}

// serveCommand handles a command request on this node. It answers when the command finishes, or with the current state
// after hangLimit.
func (ops *Operations) serveCommand(ctx context.Context, from string, q commandAsk) (commandAnswer, error) {
	if q.Command == nil {
		return commandAnswer{}, errUnreadable
	}
	q.Who = ops.caller(q.Who, from)
	return commandAnswer{Life: ops.life, Result: ops.commandHere(ctx, from, q)}, nil
}

func (ops *Operations) commandHere(ctx context.Context, from string, q commandAsk) api.RemoteResult {
	ops.mu.Lock()
	run := ops.runs[q.ID]
	ops.mu.Unlock()
	if run == nil {
		path, refused := ops.mayRun(ctx, q)
		if refused != "" {
			ops.auditRemote(q.Who, "free command "+q.Command.String(), "refused", refused, 0)
			return api.RemoteResult{State: api.RemoteRefused, Exit: -1, Detail: refused}
		}
		if q.Life == "" {
			return api.RemoteResult{State: api.RemoteWaiting, Exit: -1}
		}
		if q.Life != ops.life {
			return api.RemoteResult{State: api.RemoteUnknown, Exit: -1, Detail: "the daemon was restarted meanwhile; if the command had begun, it ended with the daemon"}
		}
		var why string
		if run, why = ops.beginCommand(from, path, q); run == nil {
			return api.RemoteResult{State: api.RemoteRefused, Exit: -1, Detail: why}
		}
	} else if !run.is(from, q.Who, q.Command.Argv) {
		return anotherRun
	}
	return run.await(ctx)
}

var anotherRun = api.RemoteResult{State: api.RemoteRefused, Exit: -1,
	Detail: "this id belongs to another command, user or node; nothing was run"}

func (run *commandRun) is(from string, who api.Caller, argv []string) bool {
	return run.from == from && run.uid == who.UID && slices.Equal(run.argv, argv)
}

// await returns the result, or reports after hangLimit that the command is still running.
func (run *commandRun) await(ctx context.Context) api.RemoteResult {
	t := time.NewTimer(hangLimit)
	defer t.Stop()
	select {
	case <-run.done:
		return run.result
	case <-t.C:
	case <-ctx.Done():
	}
	return api.RemoteResult{State: api.RemoteRunning, Exit: -1}
}

// mayRun checks the request against this node's own copy of the definition, and finds the program.
func (ops *Operations) mayRun(ctx context.Context, q commandAsk) (path, refused string) {
	if why := freeCommandsOff(ops.definitionAt(ctx, q.Version), q.Who); why != "" {
		return "", why
	}
	r := api.RemoteRequest{Command: q.Command, Timeout: q.Timeout}
	if err := r.Check(); err != nil {
		return "", err.Error()
	}
	if ops.run == nil {
		return "", "this daemon runs no commands"
	}
	path = q.Command.Argv[0]
	if !filepath.IsAbs(path) {
		if path = findCommand(path); path == "" {
			return "", fmt.Sprintf("there is no program %s in %s", api.Printable(q.Command.Argv[0]), strings.Join(commandPath, ", "))
		}
	}
	if err := ops.check(path); err != nil {
		return "", err.Error() + "; nothing was run"
	}
	return path, ""
}

func findCommand(name string) string {
	for _, dir := range commandPath {
		p := filepath.Join(dir, name)
		if info, err := os.Stat(p); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0 {
			return p
		}
	}
	return ""
}

// definitionAt returns this node's definition, waiting briefly for one at least as new as the requesting node's.
func (ops *Operations) definitionAt(ctx context.Context, version uint64) *cluster.Definition {
	for range 20 {
		if _, v := ops.definition(); v >= version {
			break
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	def, _ := ops.definition()
	return def
}

func (ops *Operations) beginCommand(from, path string, q commandAsk) (*commandRun, string) {
	run := &commandRun{from: from, uid: q.Who.UID, argv: q.Command.Argv, done: make(chan struct{})}
	return ops.beginRun(q.ID, run, func() { ops.runCommand(run, path, q) })
}

// beginRun starts the run in another goroutine, unless a run with that ID exists.
func (ops *Operations) beginRun(id string, run *commandRun, do func()) (*commandRun, string) {
	ops.mu.Lock()
	defer ops.mu.Unlock()
	if run := ops.runs[id]; run != nil {
		return run, ""
	}
	running := 0
	var over []string
	for id, r := range ops.runs {
		if r.ended.IsZero() {
			running++
		} else {
			over = append(over, id)
		}
	}
	if running >= commandsHere {
		return nil, fmt.Sprintf("this node already runs %d operations; nothing was run", running)
	}
	slices.SortFunc(over, func(a, b string) int { return ops.runs[a].ended.Compare(ops.runs[b].ended) })
	for i, id := range over {
		if len(over)-i < remoteKept && time.Since(ops.runs[id].ended) < remoteKeep {
			break
		}
		delete(ops.runs, id)
	}
	ops.runs[id] = run
	ops.Go(func(context.Context) { do() })
	return run, ""
}

// runOnce runs this node's part of an operation in another goroutine, once per ID, and reports its progress. A
// different request under the same ID is refused.
func (ops *Operations) runOnce(ctx context.Context, from string, who api.Caller, id string, question any, do func() api.RemoteResult) (commandAnswer, error) {
	answer := commandAnswer{Life: ops.life}
	asked, err := json.Marshal(question)
	if err != nil {
		return answer, err
	}
	sum := sha256.Sum256(asked)
	argv := []string{"question", hex.EncodeToString(sum[:])}
	mine := &commandRun{from: from, uid: who.UID, argv: argv, done: make(chan struct{})}
	run, why := ops.beginRun(id, mine, func() { ops.endRun(mine, do()) })
	switch {
	case run == nil:
		answer.Result = api.RemoteResult{State: api.RemoteRefused, Exit: -1, Detail: why}
	case !run.is(from, who, argv):
		answer.Result = anotherRun
	default:
		answer.Result = run.await(ctx)
	}
	return answer, nil
}

func (ops *Operations) endRun(run *commandRun, result api.RemoteResult) {
	ops.mu.Lock()
	run.result, run.ended = result, time.Now()
	ops.mu.Unlock()
	close(run.done)
}

// runCommand runs the command, and records its start and its end.
func (ops *Operations) runCommand(run *commandRun, path string, q commandAsk) {
	what := "free command " + q.Command.String()
	ops.auditRemote(q.Who, what, "begun", "", 0)
	def, _ := ops.definition()
	out := ops.run(ops.ctx, executor.Command{Scope: executor.Scope{Kind: "free", Name: q.ID}, Op: "command", Path: path, Args: q.Command.Argv[1:],
		Env:     []string{"HOLDFAST_NODE=" + ops.Name(), "HOLDFAST_CLUSTER=" + def.Name},
		Timeout: time.Duration(q.Timeout) * time.Second, KillSignal: int(syscall.SIGTERM), OutputLimit: api.MaxRemoteOutput - 256,
		Warn: func(executor.Command, time.Duration) {}, // the caller chose how long it may take
		// Keep no record of the output, which goes to the caller. Processes that an earlier daemon left behind are
		// still killed.
		Unrecorded: true, Private: true})
	res := commandResult(out)
	detail := res.Detail
	if detail == "" {
		detail = fmt.Sprintf("exit status %d", res.Exit)
	}
	ops.auditRemote(q.Who, what, string(res.State), detail, out.Duration)
	ops.endRun(run, res)
}

func commandResult(out executor.Outcome) api.RemoteResult {
	r := api.RemoteResult{State: api.RemoteDone, Exit: out.Exit, Output: []byte(out.Output)}
	r.Output = r.Output[:min(len(r.Output), api.MaxRemoteOutput)]
	switch {
	case out.Err == nil:
		return r
	case !out.Executed:
		r.State, r.Detail = api.RemoteRefused, out.Err.Error()
	case errors.Is(out.Err, executor.ErrStuck):
		r.State, r.Detail = api.RemoteUnknown, out.Err.Error()
	case out.Exit >= 0 && !errors.Is(out.Err, executor.ErrTimeout):
		r.State, r.Detail = api.RemoteFailed, fmt.Sprintf("exit status %d", out.Exit)
	default:
		r.State, r.Exit, r.Detail = api.RemoteFailed, -1, out.Err.Error()
	}
	return r
}
