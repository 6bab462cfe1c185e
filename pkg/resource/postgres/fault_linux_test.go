package postgres

import (
	"context"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// panicky is a cluster that plants a panic in whoever asks for its view.
type panicky struct {
	replica.Arbiter
	off atomic.Bool
}

func (c *panicky) View(group string) replica.View {
	if !c.off.Load() {
		panic("planted")
	}
	return c.Arbiter.View(group)
}

func (*panicky) TestDirectories(context.Context, []string) []executor.DiskTest { panic("planted") }

func (*panicky) EndlessQueuesBelow(context.Context, executor.Resource, []string) []string {
	panic("planted")
}

func planted(text string) bool { return strings.Contains(text, "internal error: planted") }

func TestPanicIsNeverTakenForAnAnswer(t *testing.T) {
	c, ctx := &panicky{Arbiter: &holder{}}, t.Context()
	a := newApp(t, c)
	a.o.Disks = c
	if res := a.Start(ctx, a.r); res.Status != executor.Unknown || !planted(res.Detail) {
		t.Errorf("start: %+v", res)
	}
	if _, err := a.Describe(ctx, a.r, false); err == nil {
		t.Error("a standby with a fault describes itself")
	}
	if err := a.Rest(ctx, a.r); err == nil || !planted(err.Error()) {
		t.Errorf("rest: %v", err)
	}
	if p := a.Peer(ctx, a.r, "b"); p.Current || !planted(p.Sentence) {
		t.Errorf("peer: %+v", p)
	}
	if got := a.TestDisks(ctx, a.r, executor.DiskInUse); len(got) != 1 || got[0].Answer != executor.DiskUntested {
		t.Errorf("disks: %+v", got)
	}
	following, stop := context.WithCancel(ctx)
	a.Follow(following, a.r, func(s copies.Standby) {
		if stop(); s.State != copies.Failed || !planted(s.Sentence) {
			t.Errorf("standby: %+v", s)
		}
	})
	a.o.Runner = nil // now the look at the server panics too
	for name, res := range map[string]executor.Result{"probe": a.Probe(ctx, a.r), "stop": a.Stop(ctx, a.r)} {
		if res.Status != executor.Unknown || res.Err == nil {
			t.Errorf("%s: %+v", name, res)
		}
	}
}

func TestPanicOfAReadThatWasGivenUpIsAFault(t *testing.T) {
	a := newApp(t, &holder{})
	synctest.Test(t, func(t *testing.T) {
		ctx, _ := a.enter(t.Context(), a.r)
		ctx, cancel := context.WithCancel(ctx)
		cancel()
		answers := make(chan struct{})
		if _, err := pgserver.AwaitGuarded(ctx, func() (int, error) { <-answers; panic("planted") }); err == nil {
			t.Error("it has not given up")
		}
		close(answers)
		if synctest.Wait(); a.failure() == nil {
			t.Error("the application has no fault")
		}
	})
}

// realPrimary promotes a new database.
func realPrimary(t *testing.T) (app, *panicky) {
	a, v := realStandby(t)
	v.view.Nodes = []string{"a"}
	c := &panicky{Arbiter: v}
	c.off.Store(true)
	a.o.Cluster = c
	if res := a.Start(t.Context(), a.r); res.Status != executor.Running {
		t.Fatalf("start: %+v", res)
	}
	return a, c
}

func TestPanicFailsThePrimaryWhichIsStillStopped(t *testing.T) {
	a, c := realPrimary(t)
	c.off.Store(false)
	a.Lead(t.Context(), a.r)
	c.off.Store(true)
	if res := a.Monitor(t.Context(), a.r, 0); res.Status != executor.Degraded || !planted(res.Detail) {
		t.Errorf("monitor: %+v", res)
	}
	c.off.Store(false)
	if res := a.Stop(t.Context(), a.r); res.Status != executor.Stopped || len(a.dir.Processes()) > 0 {
		t.Fatalf("stop: %+v", res)
	}
	c.off.Store(true)
	a.Start(t.Context(), a.r)
	if res := a.Monitor(t.Context(), a.r, 0); res.Status != executor.Running {
		t.Errorf("after a new start: %+v", res)
	}
}

func TestNextDaemonStopsAPrimaryWithItsLastGoodSettings(t *testing.T) {
	a, _ := realPrimary(t)
	good := a.server()
	if err := os.WriteFile(good.Config, []byte(strings.Repeat("include 'postgresql.conf'\n", 5)), 0o600); err != nil {
		t.Fatal(err)
	}
	next := New(a.o).app(a.r)
	defer next.session.Close()
	if s := next.server(); s.Unread == nil || s.Incomplete || s.Settings["max_connections"] == "" {
		t.Errorf("%v, with the settings %v", s.Unread, s.Settings)
	}
	if res := next.Stop(t.Context(), a.r); res.Status != executor.Stopped || a.dir.FinalCheckpoint() == 0 {
		t.Errorf("there was no orderly shutdown: %+v", res)
	}
}

// A goroutine or a timer that does not go through pgserver/panics.go could end the daemon.
func TestEveryGoroutineCatchesItsPanics(t *testing.T) {
	own, _ := filepath.Glob("*.go")
	below, _ := filepath.Glob("pgserver/*.go")
	files := token.NewFileSet()
	for _, name := range append(own, below...) {
		text, _ := os.ReadFile(name)
		f, err := parser.ParseFile(files, name, text, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(n ast.Node) bool {
			_, starts := n.(*ast.GoStmt)
			if call, ok := n.(*ast.CallExpr); ok {
				s, ok := call.Fun.(*ast.SelectorExpr)
				starts = ok && (s.Sel.Name == "Go" || s.Sel.Name == "AfterFunc" || s.Sel.Name == "Do")
			}
			if starts && !strings.HasSuffix(name, "_test.go") {
				code := string(text[files.Position(n.Pos()).Offset:files.Position(n.End()).Offset])
				if !strings.Contains(code, "GuardPanic(") && !strings.Contains(code, ".guard(") && !strings.Contains(code, "CatchPanic(") {
					t.Errorf("%s: a panic here is not caught", files.Position(n.Pos()))
				}
			}
			return true
		})
	}
}
