package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// The tests in test/cluster run this package with real daemons. These cover what those cannot arrange.

// A bench has group db on nodes a and b, and a third node that leads. a holds the group.
type bench struct {
	*membertest.Cluster
	t  *testing.T
	on map[string]*Standbys
}

// idle is a stand-in executor that does nothing, and whose standby writes an attribute for each notice.
type idle struct {
	replica.Replicator
	standbys func() *Standbys
}

func (idle) Kind() executor.Kind { return executor.KindPromotable }

func (idle) Lead(ctx context.Context, _ executor.Resource) { <-ctx.Done() }

func (idle) Probe(context.Context, executor.Resource) executor.Result {
	return executor.Result{Status: executor.Stopped}
}

func (x idle) Hear(_ context.Context, r executor.Resource, n replica.Notice) error {
	return x.standbys().SetAttribute(r.Group, "b", "heard", &copies.Value{Text: n.Lists["word"][0]})
}

func onBench(t *testing.T, test func(b *bench)) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, func(d *cluster.Definition) {
			d.ApplicationControllers = []cluster.ApplicationController{{Name: "pg", Agent: cluster.AgentPgsql, Promotable: true, Params: map[string]string{"pgdata": "/pg"}}}
			d.ResourceGroups = []cluster.ResourceGroup{{Name: "db", Nodes: []string{"a", "b"}, Applications: []string{"pg"}}}
		})
		b.Commit(&state.Command{Copy: &copies.Command{Group: "db", Source: &copies.Source{Node: "a"}}})
		b.Commit(&state.Command{Acquire: &state.Acquire{Group: "db", Node: "a", Incarnation: 1, Reason: "test"}})
		test(b)
	})
}

func newBench(t *testing.T, define func(*cluster.Definition)) *bench {
	b := &bench{Cluster: membertest.New(t, "c", "a", "b"), t: t, on: map[string]*Standbys{}}
	d := membertest.Definition("a", "b", "c")
	define(d)
	b.Found(d)
	b.Commit(&state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}})
	for _, node := range []string{"a", "b"} {
		runner, err := executor.NewRunner(executor.RunnerOptions{Dir: t.TempDir(), Node: node, BootID: "boot-" + node, CgroupRoot: "none"})
		if err == nil {
			x := idle{standbys: func() *Standbys { return b.on[node] }}
			b.on[node], err = New(b.Member(node), Needs{Executors: executor.NewRegistry(x), Runner: runner})
		}
		if err != nil {
			t.Fatal(err)
		}
		b.Member(node).Shared.CaughtUp = true
	}
	return b
}

func (b *bench) view() *state.State { return b.Member("c").View() }

func (b *bench) set(name, text string) {
	b.t.Helper()
	if err := b.on["a"].SetAttribute("db", "a", name, &copies.Value{Text: text}); err != nil {
		b.t.Fatal(err)
	}
}

func TestAttributesCountAtOnceAndAreCommittedLater(t *testing.T) {
	onBench(t, func(b *bench) {
		b.Cut("a", true)
		began, index := time.Now(), b.view().Index
		for i := range 100 {
			b.set("status", fmt.Sprint(i))
			b.set("gone", "soon")
		}
		if err := b.on["a"].SetAttribute("db", "a", "gone", nil); err != nil {
			b.t.Fatal(err)
		}
		status, _ := b.on["a"].Attribute("db", "a", "status")
		if _, left := b.on["a"].Attribute("db", "a", "gone"); status != "99" || left || time.Since(began) > 0 {
			b.t.Errorf("without a leader: status %q, deleted attribute left: %v, after %v", status, left, time.Since(began))
		}
		time.Sleep(time.Minute)
		b.Cut("a", false)
		time.Sleep(time.Minute)
		b.set("status", "99")
		time.Sleep(time.Second)
		stored := b.view().Group("db").Copies.Attributes["a"]
		if entries := b.view().Index - index; len(stored) != 1 || stored["status"].Text != "99" || entries > 3 {
			b.t.Errorf("the log has %v, in %d entries", stored, entries)
		}
	})
}

func TestAttributeThatTheLogWouldRefuseFailsAtOnce(t *testing.T) {
	onBench(t, func(b *bench) {
		for _, c := range [][3]string{{"a", "", "x"}, {"a", "big", strings.Repeat("x", copies.MaxValue+1)}, {"c", "status", "x"}} {
			if err := b.on["a"].SetAttribute("db", c[0], c[1], &copies.Value{Text: c[2]}); err == nil {
				b.t.Errorf("attribute %q of node %s was accepted", c[1], c[0])
			}
		}
	})
}

func TestOnlyTheHolderOfThisGenerationIsHeard(t *testing.T) {
	onBench(t, func(b *bench) {
		generation := b.on["a"].View("db").Generation
		tell := func(from string, generation uint64, word string) []string {
			return b.on[from].Tell(context.Background(), "db", []string{"b"}, replica.Notice{Generation: generation, Lists: map[string][]string{"word": {word}}})
		}
		answered := tell("a", generation, "right")
		if word, _ := b.on["a"].Attribute("db", "b", "heard"); !slices.Equal(answered, []string{"b"}) || word != "right" {
			b.t.Errorf("answered: %v, with the attribute %q", answered, word)
		}
		answered = slices.Concat(tell("a", generation+1, "other generation"), tell("b", generation, "other node"))
		if word, _ := b.on["b"].Attribute("db", "b", "heard"); len(answered) > 0 || word != "right" {
			b.t.Errorf("answered: %v, and heard %q", answered, word)
		}
	})
}

func TestStaleWaitsForTheLogOnlyOnce(t *testing.T) {
	onBench(t, func(b *bench) {
		stale := func(node string) error {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			done, err := b.on["a"].Stale(ctx, "db", node, "test")
			if err == nil {
				done()
			}
			return err
		}
		b.Cut("a", true)
		if err := stale("b"); !errors.Is(err, context.DeadlineExceeded) { // an earlier daemon's Current may be on its way
			b.t.Errorf("without a leader: %v", err)
		}
		version := b.view().Group("db").Copies.Version
		time.AfterFunc(20*time.Second, func() { b.Cut("a", false) })
		if err := stale("b"); err != nil || b.view().Group("db").Copies.Version == version {
			b.t.Errorf("with a leader that comes back: %v", err)
		}
		if err := stale("a"); !errors.Is(err, replica.ErrLastCopy) {
			b.t.Errorf("for the only current copy: %v", err)
		}
		b.Cut("a", true)
		if err := stale("b"); err != nil {
			b.t.Errorf("for a copy that is certainly out: %v", err)
		}
		if _, err := b.on["b"].Stale(context.Background(), "db", "a", "test"); err == nil {
			b.t.Error("a standby has made the holder's copy stale")
		}
	})
}

func TestOnlyTheHolderOfCurrentCopyPromotes(t *testing.T) {
	onBench(t, func(b *bench) {
		promotes := func(node string) (started bool) {
			b.Loop(node, func() { b.on["a"].Pass(b.view()) })
			b.on[node].Promote(context.Background(), *replica.Of(b.view().Definition, "db", node), func(context.Context) executor.Result {
				started = true
				return executor.Result{Status: executor.Running}
			})
			return started
		}
		if !promotes("a") || promotes("b") {
			b.t.Error("the holder must promote, and the standby must not")
		}
		// The holder's own disk has failed, and a monitor restarts the resource.
		view, group, set := *b.view(), *b.view().Group("db"), *b.view().Group("db").Copies
		set.Current, group.Copies, view.Groups = []string{"b"}, &set, map[string]*state.Group{"db": &group}
		if b.Show(&view); promotes("a") {
			b.t.Error("a stale copy was promoted")
		}
	})
}

func TestChangingSentenceDoesNotFillTheLog(t *testing.T) {
	var r report
	var logged copies.Standby
	now, sent := time.Now(), 0
	for second := range 3600 {
		r.set(copies.Standby{State: copies.Starting, Sentence: fmt.Sprint(3600-second, " MiB to go")})
		if now = now.Add(time.Second); r.due(logged, now) {
			logged, sent = r.now, sent+1
		}
	}
	if sent < 5 || sent > 25 {
		t.Errorf("%d reports in an hour", sent)
	}
	if r.set(copies.Standby{State: copies.Running}); !r.due(logged, now) {
		t.Error("a new state has to wait")
	}
}
