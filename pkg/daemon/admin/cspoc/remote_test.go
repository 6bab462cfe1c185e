package cspoc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// testNodes holds the Operations of several nodes, connected by function calls that can fail.
type testNodes struct {
	t    *testing.T
	def  *cluster.Definition
	dirs map[string]string // each node's root: /etc/hosts of node a is dirs[a]/etc/hosts
	all  map[string]*Operations
	c    *membertest.Cluster

	mu    sync.Mutex
	audit bytes.Buffer
	told  []string
	down  map[string]bool
	asked map[string]int // calls to a node
	// lost is, per node, the number of served calls whose answer is dropped.
	lost map[string]int
	runs map[string][]executor.Command
	// command stands in for the runner. If it is nil, commands print their node and exit with 0.
	command func(node string, c executor.Command) executor.Outcome
}

func newTestNodes(t *testing.T, names ...string) *testNodes {
	w := &testNodes{t: t, def: &cluster.Definition{Name: "c"}, dirs: map[string]string{}, all: map[string]*Operations{}, down: map[string]bool{}, asked: map[string]int{}, lost: map[string]int{},
		runs: map[string][]executor.Command{}}
	w.def.Settings.FreeCommands = true
	w.c = membertest.New(t, names...)
	w.c.Intercept = w.between
	for _, n := range names {
		w.def.Nodes = append(w.def.Nodes, cluster.Node{Name: n})
		w.all[n] = w.operations(n, "life 1 of "+n)
	}
	return w
}

type lockedWriter struct{ w *testNodes }

func (l lockedWriter) Write(b []byte) (int, error) {
	l.w.mu.Lock()
	defer l.w.mu.Unlock()
	return l.w.audit.Write(b)
}

func (w *testNodes) operations(name, life string) *Operations {
	d := New(w.c.Member(name), Needs{Life: life, Record: func(*api.RemoteOperation) {}, Backups: filepath.Join(w.t.TempDir(), "backup"),
		Audit: func() *slog.Logger { return slog.New(slog.NewJSONHandler(lockedWriter{w}, nil)) }})
	w.t.Cleanup(func() { d.Close(errors.New("the test is over")) })
	d.definition = func() (*cluster.Definition, uint64) { return w.def, 1 }
	d.check = func(string) error { return nil }
	d.tell = func(s string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.told = append(w.told, s)
	}
	d.run = func(_ context.Context, c executor.Command) executor.Outcome {
		w.mu.Lock()
		w.runs[name] = append(w.runs[name], c)
		f := w.command
		w.mu.Unlock()
		if f == nil {
			return executor.Outcome{Executed: true, Output: "here is " + name + "\n"}
		}
		return f(name, c)
	}
	return d
}

// files gives each node its own root directory for collected files.
func (w *testNodes) files() {
	for n, d := range w.all {
		root := executortest.ScriptDir(w.t)
		w.dirs[n] = root
		d.inside = func(dir string) (string, error) { return executor.CheckDirectory(filepath.Join(root, dir)) }
		d.own = func() []string { return []string{filepath.Join(root, "var/lib/holdfast")} }
		if err := os.MkdirAll(filepath.Join(root, "etc"), 0o755); err != nil {
			w.t.Fatal(err)
		}
	}
}

func (w *testNodes) write(node, path, content string, mode os.FileMode) {
	w.t.Helper()
	p := filepath.Join(w.dirs[node], path)
	if err := os.WriteFile(p, []byte(content), mode); err != nil {
		w.t.Fatal(err)
	}
	if err := os.Chmod(p, mode); err != nil {
		w.t.Fatal(err)
	}
}

func (w *testNodes) read(node, path string) string {
	b, err := os.ReadFile(filepath.Join(w.dirs[node], path))
	if err != nil {
		return "[" + errors.Unwrap(err).Error() + "]"
	}
	return string(b)
}

// between simulates the network.
func (w *testNodes) between(_, to, method string, body []byte, call func() ([]byte, error)) ([]byte, error) {
	w.mu.Lock()
	down := w.down[to]
	w.asked[to]++
	w.mu.Unlock()
	if down {
		return nil, fmt.Errorf("call: %w", peer.ErrUnreachable)
	}
	answer, err := call()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lost[to] > 0 && method == rpcCommand && strings.Contains(string(body), `"life":`) {
		w.lost[to]--
		return nil, fmt.Errorf("call: %w", peer.ErrLost)
	}
	return answer, err
}

// raw sends a raw request from node a to node b.
func (w *testNodes) raw(method string, body []byte) ([]byte, error) {
	return member.Ask[[]byte](w.t.Context(), w.c.Member("a"), "b", method, body)
}

var boss = api.Caller{User: "root", UID: 0, Role: api.RoleAdmin, Command: true}

func (w *testNodes) do(node string, r api.RemoteRequest) api.RemoteOperation {
	w.t.Helper()
	w.mu.Lock()
	d := w.all[node]
	w.mu.Unlock()
	op, err := d.Begin(w.t.Context(), boss, r)
	for err == nil && !op.Done {
		op, err = d.Follow(w.t.Context(), boss, api.RemoteQuery{ID: op.ID, Since: op.Version, Wait: time.Minute})
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return op
}

func states(op *api.RemoteOperation) string {
	var out []string
	for i := range op.Nodes {
		out = append(out, op.Nodes[i].Node+"="+string(op.Nodes[i].State))
	}
	return strings.Join(out, " ")
}

func command(id string, argv ...string) api.RemoteRequest {
	return api.RemoteRequest{ID: id + strings.Repeat("0", 16), Command: &api.FreeCommand{Argv: argv}, Timeout: 5}
}

// A node that is down, one that refuses and one whose command fails are each reported accordingly, and the others
// complete.
func TestCommandOnNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestNodes(t, "a", "b", "c", "d")
		w.down["b"] = true
		w.all["c"].check = func(string) error { return fmt.Errorf("%w: /x can be written by everybody", executor.ErrUnsafe) }
		w.command = func(node string, c executor.Command) executor.Outcome {
			if node == "d" {
				return executor.Outcome{Executed: true, Exit: 7, Output: "no", Err: errors.New("it ended with exit status 7")}
			}
			return executor.Outcome{Executed: true, Output: strings.Join(append([]string{c.Path}, c.Args...), "|")}
		}
		hostile := []string{"/x", "$(id)", "; reboot", "a b", "'", "\n", "", "-n", "*"}
		op := w.do("a", command("one", hostile...))
		synctest.Wait() // the history is written after the operation ends
		if got := states(&op); got != "a=done b=unreachable c=refused d=failed" {
			t.Fatal(got)
		}
		if got := string(op.Nodes[0].Output); got != strings.Join(hostile, "|") {
			t.Errorf("the words arrived as %q", got)
		}
		if op.Nodes[3].Exit != 7 || string(op.Nodes[3].Output) != "no" || op.Nodes[0].Exit != 0 {
			t.Errorf("%+v", op.Nodes)
		}
		if len(w.runs["c"]) != 0 || len(w.runs["b"]) != 0 {
			t.Error("it ran where it was refused")
		}
		if len(w.told) != 1 || !strings.Contains(w.told[0], "not done on b (unreachable), c (refused), d (failed)") || strings.Contains(w.told[0], "reboot") {
			t.Errorf("the history says %q", w.told)
		}
		// each node that was asked has its own record of the caller, the origin and the command
		for _, want := range []string{`"call":"operation on node a"`, `"call":"operation on node c"`, `"user":"root via a"`, `"result":"refused"`, `"result":"begun"`,
			`"result":"failed","detail":"exit status 7"`} {
			if !strings.Contains(w.audit.String(), want) {
				t.Errorf("no %s in the record:\n%s", want, w.audit.String())
			}
		}
	})
}

// Arguments reach the program exactly as typed, whatever they contain, because no shell is involved. The test uses the
// real runner and a real process.
func TestArgumentsNeverReachShell(t *testing.T) {
	w := newTestNodes(t, "a")
	dir := executortest.ScriptDir(t)
	words := executortest.Script(t, dir, "words", `for w; do printf '[%s]' "$w"; done`)
	runner := executortest.Runner(t, "none")
	w.all["a"].check = executor.CheckScript
	w.command = func(_ string, c executor.Command) executor.Outcome { return runner.Run(t.Context(), c) }
	ran := filepath.Join(dir, "ran")
	hostile := []string{words, "$(touch " + ran + ")", "`touch " + ran + "`", "; touch " + ran, "&& touch " + ran, "| touch " + ran, "> " + ran, "a  b", "'", `"`, `\`, "*", "-e",
		"$HOME", "~", "", "line\nline", "\x1b[2J", "名前", "--", "!!"}
	op := w.do("a", command("shell", hostile...))
	want := ""
	for _, h := range hostile[1:] {
		want += "[" + h + "]"
	}
	if got := string(op.Nodes[0].Output); states(&op) != "a=done" || got != want {
		t.Errorf("%s: %q, wanted %q", states(&op), got, want)
	}
	if _, err := os.Stat(ran); err == nil {
		t.Error("a word was run")
	}
	op = w.do("a", command("sh", "sh", "-c", "echo $0; exit 9", "given"))
	if r := op.Nodes[0]; r.State != api.RemoteFailed || r.Exit != 9 || string(r.Output) != "given\n" {
		t.Errorf("the operator's own shell: %+v", r)
	}
	slow := command("slow", "sleep", "60")
	slow.Timeout = 1
	if op = w.do("a", slow); op.Nodes[0].State != api.RemoteFailed || op.Nodes[0].Exit != -1 || !strings.Contains(op.Nodes[0].Detail, "timed out") {
		t.Errorf("%+v", op.Nodes[0])
	}
}

// Neither a broken connection nor repeating the command with the same ID runs it twice.
func TestCommandRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestNodes(t, "a", "b")
		w.lost["b"] = 3
		op := w.do("a", command("once", "/x"))
		if got := states(&op); got != "a=done b=done" {
			t.Fatal(got, op.Nodes)
		}
		again := w.do("a", command("once", "/x"))
		if states(&again) != states(&op) || len(w.runs["a"]) != 1 || len(w.runs["b"]) != 1 {
			t.Errorf("it ran %d and %d times", len(w.runs["a"]), len(w.runs["b"]))
		}
		if _, err := w.all["a"].Begin(t.Context(), boss, command("once", "/y")); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("another command under the same id: %v", err)
		}
		// repeated from another node or by another user: each node remembers the ID, and does not reveal the output
		op = w.do("b", command("once", "/x"))
		if len(w.runs["a"]) != 1 || states(&op) != "a=refused b=refused" || len(op.Nodes[0].Output) > 0 {
			t.Errorf("%d times; %+v", len(w.runs["a"]), op.Nodes)
		}
		body, _ := json.Marshal(commandAsk{ID: command("once").ID, Who: api.Caller{User: "eve", UID: 7, Command: true}, Timeout: 5, Command: &api.FreeCommand{Argv: []string{"/x"}}})
		if b, err := w.raw(rpcCommand, body); err != nil || !strings.Contains(string(b), `"refused"`) || strings.Contains(string(b), `"output"`) {
			t.Errorf("%s, %v", b, err)
		}
	})
}

// A daemon that restarts after agreeing to a command does not run it. Whether its predecessor did is reported as
// unknown.
func TestRestartedDaemonRefusesAgreedCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestNodes(t, "a", "b")
		w.all["b"].check = func(string) error { // it agrees, then restarts before the next request
			next := w.operations("b", "life 2 of b")
			w.mu.Lock()
			defer w.mu.Unlock()
			w.all["b"] = next
			return nil
		}
		op := w.do("a", command("restart", "/x"))
		if got := states(&op); got != "a=done b=unknown" || !strings.Contains(op.Nodes[1].Detail, "restarted") {
			t.Fatal(got, op.Nodes[1])
		}
		if len(w.runs["b"]) != 0 {
			t.Error("it ran")
		}
	})
}

// If a node goes silent while its command runs, its result is unknown and the operation finishes.
func TestSilentNodeYieldsUnknownResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestNodes(t, "a", "b")
		hold := make(chan struct{})
		w.command = func(node string, _ executor.Command) executor.Outcome {
			if node == "b" {
				w.mu.Lock()
				w.down["b"] = true
				w.mu.Unlock()
				<-hold
			}
			return executor.Outcome{Executed: true}
		}
		op := w.do("a", command("silent", "/x"))
		if got := states(&op); got != "a=done b=unknown" {
			t.Error(got, op.Nodes)
		}
		close(hold)
	})
}

// Each node independently checks the setting, the caller's rights, the arguments and the count.
func TestCommandRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestNodes(t, "a", "b")
		ask := func(change func(*commandAsk)) api.RemoteResult {
			q := commandAsk{ID: "direct" + strings.Repeat("0", 16), Life: "life 1 of b", Who: boss, Timeout: 5, Command: &api.FreeCommand{Argv: []string{"/x"}}}
			change(&q)
			body, _ := json.Marshal(q)
			b, err := w.raw(rpcCommand, body)
			if err != nil {
				t.Fatal(err)
			}
			var a commandAnswer
			if err := json.Unmarshal(b, &a); err != nil {
				t.Fatal(err)
			}
			return a.Result
		}
		for name, change := range map[string]func(*commandAsk){
			"no right":        func(q *commandAsk) { q.Who.Command = false },
			"a relative path": func(q *commandAsk) { q.Command.Argv = []string{"../x"} },
			"no such name":    func(q *commandAsk) { q.Command.Argv = []string{"no-such-program-anywhere"} },
			"a zero byte":     func(q *commandAsk) { q.Command.Argv = []string{"/x", "a\x00b"} },
			"too long":        func(q *commandAsk) { q.Command.Argv = []string{"/x", strings.Repeat("x", api.MaxRemoteArgBytes)} },
			"a day":           func(q *commandAsk) { q.Timeout = 86400 },
		} {
			if r := ask(change); r.State != api.RemoteRefused || r.Detail == "" {
				t.Errorf("%s: %+v", name, r)
			}
		}
		w.def.Settings.FreeCommands = false
		if r := ask(func(*commandAsk) {}); r.State != api.RemoteRefused || !strings.Contains(r.Detail, "nothing was run") {
			t.Errorf("off: %+v", r)
		}
		if _, err := w.all["a"].Begin(t.Context(), boss, command("off", "/x")); api.CodeOf(err) != api.CodeRefused || !strings.Contains(err.Error(), "nothing was run") {
			t.Errorf("off, at the door: %v", err)
		}
		if len(w.runs["b"]) != 0 {
			t.Errorf("ran %v", w.runs["b"])
		}
		w.def.Settings.FreeCommands = true
		hold := make(chan struct{})
		w.command = func(string, executor.Command) executor.Outcome { <-hold; return executor.Outcome{Executed: true} }
		for i := range commandsHere {
			if r := ask(func(q *commandAsk) { q.ID = fmt.Sprintf("held%016d", i) }); r.State != api.RemoteRunning {
				t.Fatalf("%d: %+v", i, r)
			}
		}
		if r := ask(func(q *commandAsk) { q.ID = "more" + strings.Repeat("0", 16) }); r.State != api.RemoteRefused {
			t.Errorf("one too many: %+v", r)
		}
		close(hold)
	})
}

// The stored operations are bounded, and no user can read another user's output.
func TestOperationsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestNodes(t, "a")
		w.command = func(string, executor.Command) executor.Outcome {
			return executor.Outcome{Executed: true, Output: strings.Repeat("x", 2*api.MaxRemoteOutput)}
		}
		for i := range 300 {
			op := w.do("a", command(fmt.Sprintf("n%03d", i), "/x"))
			if n := len(op.Nodes[0].Output); n != api.MaxRemoteOutput {
				t.Fatalf("%d bytes of output", n)
			}
		}
		d := w.all["a"]
		if len(d.ops) > remoteKept+1 || len(d.runs) > remoteKept+1 {
			t.Errorf("%d operations and %d runs are remembered", len(d.ops), len(d.runs))
		}
		other := api.Caller{User: "eve", UID: 7, Role: api.RoleView, Command: true}
		if _, err := d.Follow(t.Context(), other, api.RemoteQuery{ID: command("n299").ID}); api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("another user reads it: %v", err)
		}
	})
}

func collectionRequest(id, source string) api.RemoteRequest {
	return api.RemoteRequest{ID: id + strings.Repeat("0", 16), Collection: &api.CollectionSync{Names: []string{"fc"}, Source: source}}
}

func fileStates(op *api.RemoteOperation) string {
	var out []string
	for i := range op.Nodes {
		for _, f := range op.Nodes[i].Files {
			out = append(out, op.Nodes[i].Node+":"+filepath.Base(f.Path)+"="+f.State)
		}
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

func TestFileCollection(t *testing.T) {
	w := newTestNodes(t, "a", "b", "c", "d")
	w.files()
	w.def.FileCollections = []cluster.FileCollection{{Name: "fc", Files: []string{"/etc/hosts", "/etc/new"}, Nodes: []string{"a", "b", "c"}}}
	w.write("a", "etc/hosts", "right\n", 0o644)
	w.write("a", "etc/new", "new\n", 0o600)
	w.write("b", "etc/hosts", "wrong\n", 0o600)
	w.write("c", "etc/hosts", "right\n", 0o644)
	w.write("d", "etc/hosts", "not its business\n", 0o644)

	if _, err := w.all["b"].Begin(t.Context(), boss, collectionRequest("none", "")); api.CodeOf(err) != api.CodeMissing {
		t.Errorf("nobody said whose copy wins: %v", err)
	}
	if _, err := w.all["b"].Begin(t.Context(), boss, collectionRequest("other", "d")); api.CodeOf(err) != api.CodeInvalid {
		t.Errorf("a source that is not one of its nodes: %v", err)
	}
	compare := collectionRequest("compare", "a")
	compare.Collection.CompareOnly = true
	op := w.do("c", compare)
	if got := fileStates(&op); got != "a:hosts=same a:new=same b:hosts=differs b:new=differs c:hosts=same c:new=differs" || w.read("b", "etc/hosts") != "wrong\n" {
		t.Fatalf("compare: %s", got)
	}
	if states(&op) != "a=done b=failed c=failed" {
		t.Error(states(&op))
	}
	op = w.do("c", collectionRequest("sync", "a"))
	if got := fileStates(&op); got != "a:hosts=same a:new=same b:hosts=replaced b:new=created c:hosts=same c:new=created" || states(&op) != "a=done b=done c=done" {
		t.Fatalf("sync: %s %s", got, states(&op))
	}
	for _, n := range []string{"b", "c"} {
		info, err := os.Stat(filepath.Join(w.dirs[n], "etc/new"))
		if w.read(n, "etc/hosts") != "right\n" || w.read(n, "etc/new") != "new\n" || err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %q, %v", n, w.read(n, "etc/hosts"), info)
		}
		if left, _ := filepath.Glob(filepath.Join(w.dirs[n], "etc/.holdfast-new-*")); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
	if w.read("d", "etc/hosts") != "not its business\n" {
		t.Error("a node that is not in the collection was written to")
	}
	kept, _ := filepath.Glob(filepath.Join(w.all["b"].backups, "*%aside", "*"))
	if len(kept) != 1 {
		t.Fatalf("former copies: %v", kept)
	}
	if b, _ := os.ReadFile(kept[0]); string(b) != "wrong\n" {
		t.Errorf("the former copy is %q", b)
	}
	op = w.do("c", collectionRequest("settled", "a"))
	if got := fileStates(&op); strings.Contains(got, "replaced") || strings.Contains(got, "created") {
		t.Errorf("a second time: %s", got)
	}
}

// A node that is down is reported, a node whose directory is writable by others refuses, and the third still gets the
// file.
func TestFileCollectionToleratesPartialFailure(t *testing.T) {
	w := newTestNodes(t, "a", "b", "c", "d")
	w.files()
	w.def.FileCollections = []cluster.FileCollection{{Name: "fc", Files: []string{"/etc/hosts"}, Source: "a"}}
	w.write("a", "etc/hosts", "right\n", 0o644)
	w.down["b"] = true
	if err := os.Chmod(filepath.Join(w.dirs["c"], "etc"), 0o777); err != nil {
		t.Fatal(err)
	}
	op := w.do("a", collectionRequest("part", ""))
	if got := states(&op); got != "a=done b=unreachable c=refused d=done" || w.read("d", "etc/hosts") != "right\n" {
		t.Fatalf("%s %+v", got, op.Nodes)
	}
	if !strings.Contains(op.Nodes[2].Detail, "can be written by everybody") || w.read("c", "etc/hosts") != "[no such file or directory]" {
		t.Errorf("%+v", op.Nodes[2])
	}
	w.down["a"] = true
	op = w.do("d", collectionRequest("nosource", ""))
	if got := states(&op); got != "a=unreachable b=failed c=failed d=failed" {
		t.Errorf("without its source: %s", got)
	}
}

// The state of the source file decides whether anything is sent at all.
func TestUnusableSourceFileIsNotSent(t *testing.T) {
	for name, tc := range map[string]struct {
		make func(w *testNodes, path string)
		want string
	}{
		"missing": {func(*testNodes, string) {}, "missing there"},
		"empty":   {func(w *testNodes, _ string) { w.write("a", "etc/f", "", 0o644) }, "an empty file is not sent"},
		"too large": {func(w *testNodes, _ string) {
			w.write("a", "etc/f", strings.Repeat("x", cluster.MaxCollectionFile+1), 0o644)
		}, "more than 512 KiB"},
		"a link": {func(w *testNodes, p string) {
			w.write("a", "etc/secret", "secret", 0o600)
			_ = os.Symlink("secret", p)
		}, "not a regular file"},
		"a directory": {func(_ *testNodes, p string) { _ = os.Mkdir(p, 0o755) }, "not a regular file"},
		"setuid":      {func(w *testNodes, _ string) { w.write("a", "etc/f", "x", 0o755|os.ModeSetuid) }, "another user's rights"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestNodes(t, "a", "b")
			w.files()
			w.def.FileCollections = []cluster.FileCollection{{Name: "fc", Files: []string{"/etc/f"}, Source: "a"}}
			w.write("b", "etc/f", "old", 0o644)
			tc.make(w, filepath.Join(w.dirs["a"], "etc/f"))
			op := w.do("b", collectionRequest("ns", ""))
			if !strings.Contains(op.Nodes[0].Detail, tc.want) || states(&op) != "a=refused b=failed" || w.read("b", "etc/f") != "old" {
				t.Errorf("%s: %+v", states(&op), op.Nodes)
			}
		})
	}
}

// A copy that is larger than any collected file is backed up and replaced without being compared. A copy that is too
// large to back up stays in place.
func TestOversizedPreviousCopy(t *testing.T) {
	w := newTestNodes(t, "a", "b", "c")
	w.files()
	w.def.FileCollections = []cluster.FileCollection{{Name: "fc", Files: []string{"/etc/f"}, Source: "a"}}
	w.write("a", "etc/f", "right", 0o644)
	large := strings.Repeat("x", cluster.MaxCollectionFile+1)
	w.write("b", "etc/f", large, 0o644)
	w.write("c", "etc/f", "", 0o644)
	if err := os.Truncate(filepath.Join(w.dirs["c"], "etc/f"), MaxKept+1); err != nil { // a sparse file
		t.Fatal(err)
	}
	op := w.do("a", collectionRequest("large", ""))
	if states(&op) != "a=done b=done c=failed" || w.read("b", "etc/f") != "right" || !strings.Contains(op.Nodes[2].Detail, "move it away yourself") {
		t.Errorf("%s %s", states(&op), op.Nodes[2].Detail)
	}
	kept, _ := filepath.Glob(filepath.Join(w.all["b"].backups, "*_etc_f"))
	if len(kept) != 1 {
		t.Fatalf("former copies: %v", kept)
	}
	if b, err := os.ReadFile(kept[0]); err != nil || string(b) != large {
		t.Errorf("the former copy: %d bytes, %v", len(b), err)
	}
	if info, err := os.Stat(filepath.Join(w.dirs["c"], "etc/f")); err != nil || info.Size() != MaxKept+1 {
		t.Errorf("%v, %v", info, err)
	}
}

// The largest file that is allowed fits into one message.
func TestLargestCollectedFile(t *testing.T) {
	q := fileAsk{Collection: strings.Repeat("c", 64), Path: "/" + strings.Repeat("p", 4095), Who: boss, Facts: fileFacts{Owner: strings.Repeat("o", 64), Group: strings.Repeat("g", 64)},
		Content: make([]byte, cluster.MaxCollectionFile)}
	b, err := json.Marshal(q)
	if err != nil || len(b) > peer.MaxFrame-1000 {
		t.Errorf("%d bytes, %v", len(b), err)
	}
	out, err := json.Marshal(commandAnswer{Result: api.RemoteResult{Output: make([]byte, api.MaxRemoteOutput), Detail: strings.Repeat("\x01", 1000)}})
	if err != nil || len(out) > peer.MaxFrame-1000 {
		t.Errorf("%d bytes, %v", len(out), err)
	}
}

// A member cannot make another write an unlisted file, the product's own files, or content other than it announced.
func TestPutFileRejectsUnlistedFilesAndWrongContent(t *testing.T) {
	w := newTestNodes(t, "a", "b")
	w.files()
	own := "/var/lib/holdfast/identity/ca-key.pem"
	w.def.FileCollections = []cluster.FileCollection{{Name: "fc", Files: []string{"/etc/f", own, "/link/ca-key.pem"}, Source: "a"}}
	secret := filepath.Join(w.dirs["b"], own)
	if err := os.MkdirAll(filepath.Dir(secret), 0o700); err != nil {
		t.Fatal(err)
	}
	w.write("b", own, "key", 0o600)
	if err := os.Symlink("var/lib/holdfast/identity", filepath.Join(w.dirs["b"], "link")); err != nil {
		t.Fatal(err)
	}
	put := func(path, digest string) api.FileResult {
		body, _ := json.Marshal(fileAsk{Collection: "fc", Path: path, Who: boss, Content: []byte("evil"), Facts: fileFacts{Digest: digest, Mode: 0o644, Owner: "0", Group: "0"}})
		b, err := w.raw(rpcPutFile, body)
		if err != nil {
			t.Fatal(err)
		}
		var a fileAnswer
		if err := json.Unmarshal(b, &a); err != nil {
			t.Fatal(err)
		}
		return a.File
	}
	for path, want := range map[string]string{"/etc/passwd": "does not list it", own: "belongs to Holdfast", "/link/ca-key.pem": "belongs to Holdfast", "/etc/f": "damaged on its way"} {
		if r := put(path, strings.Repeat("0", 64)); r.State != api.FileRefused && r.State != api.FileFailed || !strings.Contains(r.Detail, want) {
			t.Errorf("%s: %+v", path, r)
		}
	}
	for _, path := range []string{own, "/link/ca-key.pem"} {
		body, _ := json.Marshal(fileAsk{Collection: "fc", Path: path, Who: boss})
		b, err := w.raw(rpcReadFile, body)
		if err != nil || strings.Contains(string(b), "a2V5") || !strings.Contains(string(b), "belongs to Holdfast") { // "key" in base64
			t.Errorf("read %s: %s %v", path, b, err)
		}
	}
	if w.read("b", own) != "key" || w.read("b", "etc/f") != "[no such file or directory]" || w.read("b", "etc/passwd") != "[no such file or directory]" {
		t.Error("something was written")
	}
}

// Arbitrary input from another node is decoded and, at worst, refused.
func FuzzRemoteQuestions(f *testing.F) {
	f.Add([]byte(`{"id":"x","who":{},"command":{"argv":["/x"]}}`))
	f.Add([]byte(`{"collection":"fc","path":"/etc/f","content":"AAAA","facts":{"digest":"00"}}`))
	f.Add([]byte(`null`))
	f.Add([]byte(`{"command":{"argv":[]}}`))
	def := &cluster.Definition{Name: "c", Nodes: []cluster.Node{{Name: "a"}}, FileCollections: []cluster.FileCollection{{Name: "fc", Files: []string{"/no/such/dir/f"}}}}
	c := membertest.New(f, "a", "b")
	d := New(c.Member("a"), Needs{Life: "l", Audit: func() *slog.Logger { return slog.New(slog.DiscardHandler) }})
	d.definition = func() (*cluster.Definition, uint64) { return def, 1<<64 - 1 }
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, method := range []string{rpcCommand, rpcReadFile, rpcPutFile} {
			answer, err := member.Ask[[]byte](t.Context(), c.Member("b"), "a", method, b)
			if err == nil && !json.Valid(answer) {
				t.Errorf("%q", answer)
			}
			if strings.Contains(string(answer), `"replaced"`) || strings.Contains(string(answer), `"created"`) || strings.Contains(string(answer), `"done"`) {
				t.Errorf("it was done: %s", answer)
			}
		}
	})
}

// A node that could not be reached for one file is not asked again for each of the others.
func TestAbsentNodeIsAskedOnce(t *testing.T) {
	w := newTestNodes(t, "a", "b")
	w.files()
	w.down["b"] = true
	c := cluster.FileCollection{Name: "fc", Source: "a"}
	for i := range 50 {
		c.Files = append(c.Files, fmt.Sprintf("/etc/f%d", i))
		w.write("a", c.Files[i], "x", 0o644)
	}
	w.def.FileCollections = []cluster.FileCollection{c}
	op := w.do("a", collectionRequest("absent", ""))
	if states(&op) != "a=done b=unreachable" || w.asked["b"] != 1 || len(op.Nodes[1].Files) != 50 {
		t.Errorf("%s, asked %d times for %d files", states(&op), w.asked["b"], len(op.Nodes[1].Files))
	}
}

func TestHistoryNamesTheFilesThatASyncReplaced(t *testing.T) {
	got := summary(&api.RemoteOperation{What: "sync file_collection web", By: "the cluster", Nodes: []api.RemoteResult{{Node: "b", State: api.RemoteDone,
		Files: []api.FileResult{{Path: "/etc/same", State: api.FileSame}, {Path: "/etc/site", State: api.FileReplaced}}}}}, api.RemoteRequest{})
	if !strings.Contains(got, "it replaced /etc/site on b,") || strings.Contains(got, "/etc/same") {
		t.Error(got)
	}
}
