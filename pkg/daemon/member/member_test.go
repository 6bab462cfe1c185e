package member_test

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

type question struct {
	Word string `json:"word"`
}

// A request reaches every node, including the local one, and each node that does not answer is listed with the reason.
func TestAskAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := []string{"n1", "n2", "n3", "n4", "n5"}
		c := membertest.New(t, names...)
		for _, name := range names {
			member.Serve(c.Member(name), "echo", func(ctx context.Context, from string, q question) (string, error) {
				switch name {
				case "n3":
					return "", errors.New("no")
				case "n5":
					<-ctx.Done()
					return "", ctx.Err()
				}
				return from + " says " + q.Word + " to " + name, nil
			})
		}
		c.Cut("n4", true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		answers, silent := member.AskAll[string](ctx, c.Member("n1"), names, "echo", question{"hello"})
		if want := map[string]string{"n1": "n1 says hello to n1", "n2": "n1 says hello to n2"}; !reflect.DeepEqual(answers, want) {
			t.Errorf("answers: %v", answers)
		}
		if len(silent) != 3 || silent["n3"] != "node n3: echo: no" || !strings.Contains(silent["n4"], "node n4") || !strings.Contains(silent["n5"], "deadline") {
			t.Errorf("silent: %v", silent)
		}
	})
}

// Bytes are passed unchanged, and older daemons may send an empty message where newer ones send a request.
func TestRawAndEmptyMessages(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	member.Serve(c.Member("n2"), "raw", func(_ context.Context, _ string, q []byte) ([]byte, error) { return append(q, '!'), nil })
	member.Serve(c.Member("n2"), "json", func(_ context.Context, _ string, q question) (question, error) { return q, nil })
	if a, err := member.Ask[[]byte](t.Context(), c.Member("n1"), "n2", "raw", []byte("no json")); err != nil || string(a) != "no json!" {
		t.Errorf("%q %v", a, err)
	}
	if a, err := member.Ask[question](t.Context(), c.Member("n1"), "n2", "json", nil); err != nil || a.Word != "" {
		t.Errorf("%v %v", a, err)
	}
	if _, err := member.Ask[question](t.Context(), c.Member("n1"), "n2", "json", []byte("{")); err == nil || !strings.Contains(err.Error(), "cannot be read") {
		t.Errorf("a broken question: %v", err)
	}
}

// A node's fact reaches the log through the current leader, and no node can report facts about another.
func TestReport(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	c.Found(membertest.Definition("n1", "n2"))
	n2 := c.Member("n2")
	random := func(node string) *state.Command {
		return &state.Command{BootRandom: &state.BootRandom{Node: node, Value: "x"}}
	}
	if r, err := n2.Report(t.Context(), random("n2")); err != nil || r.Refused != "" || r.Index != n2.View().Index {
		t.Errorf("%+v %v", r, err)
	}
	if _, err := n2.Report(t.Context(), random("n1")); err == nil || !strings.Contains(err.Error(), "may not report") {
		t.Errorf("a fact of another node: %v", err)
	}
	if _, err := n2.Commit(t.Context(), random("n2")); err == nil {
		t.Error("a node that does not lead committed a command")
	}
	c.Lead("")
	if _, err := n2.Report(t.Context(), random("n2")); !errors.Is(err, member.ErrNoLeader) {
		t.Errorf("without a leader: %v", err)
	}
}

// A note that repeats the last one is left out of the history.
func TestNotesAreNotRepeated(t *testing.T) {
	c := membertest.New(t, "n1")
	c.Found(membertest.Definition("n1"))
	m := c.Member("n1")
	for range 3 {
		if _, err := m.Report(t.Context(), &state.Command{Note: &state.Note{Event: state.EventNotify, Node: "n1", Sentence: "the same"}}); err != nil {
			t.Fatal(err)
		}
	}
	n := 0
	for _, e := range m.View().Events(0) {
		if e.Sentence == "the same" {
			n++
		}
	}
	if n != 1 {
		t.Errorf("the note stands in the history %d times", n)
	}
}

// Await sleeps until the entry is applied here.
func TestAwait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1", "n2")
		m, done := c.Member("n2"), false
		go func() {
			m.Await(t.Context(), 2)
			done = true
		}()
		for i := range 2 {
			synctest.Wait()
			if done {
				t.Errorf("it returned after %d entries", i)
			}
			c.Commit(&state.Command{Noop: &state.Noop{}})
		}
		synctest.Wait()
		if !done {
			t.Error("it did not return")
		}
	})
}

// A term and its work end when another node becomes the leader.
func TestTerm(t *testing.T) {
	c := membertest.New(t, "n1", "n2")
	first := c.Member("n1").Term()
	if first == nil || !first.Ready() || first.Confirm(t.Context()) != nil || c.Member("n2").Term() != nil {
		t.Fatalf("n1 does not lead alone: %+v", first)
	}
	c.Lead("n2")
	if first.Context.Err() == nil || c.Member("n1").Term() != nil || first.Confirm(t.Context()) == nil {
		t.Error("the old term goes on")
	}
	if l := c.Member("n2").Term(); l == nil || l.Number <= first.Number {
		t.Errorf("the new term: %+v", l)
	}
}

// Functions posted to the loop run one at a time and in order. Shutdown waits for the goroutines that Go started.
func TestLoopAndWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := membertest.New(t, "n1")
		m := c.Member("n1")
		var order []int
		for i := range 100 {
			m.OnLoop(func() { order = append(order, i) })
		}
		synctest.Wait()
		if len(order) != 100 || !slices.IsSorted(order) {
			t.Errorf("order: %v", order)
		}
		ended := false
		m.Go(func(ctx context.Context) {
			<-ctx.Done()
			time.Sleep(time.Second)
			ended = true
		})
		m.Close(errors.New("the daemon stops"))
		if !ended {
			t.Error("the daemon did not wait for its work")
		}
	})
}

// A server id is the node's name plus a suffix that distinguishes the machines that have had that name.
func TestNodeOf(t *testing.T) {
	for id, want := range map[string]string{"n1-abc": "n1", "data-base-1-0f": "data-base-1", "plain": "plain", "": "", "-x": "-x"} {
		if got := member.NodeOf(id); got != want {
			t.Errorf("node of server %q: %q", id, got)
		}
	}
}
