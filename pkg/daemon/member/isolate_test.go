package member_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

type supervisor struct{}

func (supervisor) Failed(cause error) error { return errors.New("stopped by " + cause.Error()) }

// This test runs in real time, because fake time stands still while a goroutine waits for a mutex.
func TestMutexLeftLockedByPanicBlocksNeitherCallersNorShutdown(t *testing.T) {
	core := membertest.New(t, "n1").Member("n1")
	m := core.Isolate(supervisor{})
	var mu sync.Mutex
	mu.Lock()
	defer mu.Unlock()
	var blocked sync.WaitGroup
	blocked.Add(2)
	wait := func() {
		blocked.Done()
		mu.Lock()
		defer mu.Unlock()
	}
	m.Go(func(context.Context) { wait() })
	m.Go(func(context.Context) {
		blocked.Wait()
		panic("planted")
	})
	_, err := member.Guard(t.Context(), m, func(context.Context) (int, error) {
		wait()
		return 1, nil
	})
	if err == nil || err.Error() != "stopped by panic: planted" {
		t.Errorf("the blocked call returned %v", err)
	}
	if core.Context().Err() != nil || core.Term() == nil {
		t.Error("the core was affected")
	}
	core.Close(context.Canceled)
}

func TestPanicInHandlerStopsOnlyIsolatedMember(t *testing.T) {
	fail := func(context.Context, string, int) (int, error) { panic("planted") }
	for name, kind := range map[string]struct {
		serve func(*member.Member, string, func(context.Context, string, int) (int, error))
		ask   func(context.Context, *member.Member, string, string, any) (int, error)
	}{
		"call":      {member.Serve[int, int], member.Ask[int]},
		"inline":    {member.ServeInline[int, int], member.Ask[int]},
		"long work": {member.ServeLong[int, int], member.AskLong[int]},
	} {
		t.Run(name, func(t *testing.T) {
			c := membertest.New(t, "n1", "n2")
			c.Found(membertest.Definition("n1", "n2"))
			m := c.Member("n1").Isolate(supervisor{})
			kind.serve(m, "fail", fail)
			member.Serve(c.Member("n2"), "echo", func(_ context.Context, _ string, n int) (int, error) { return n, nil })
			for range 2 {
				if _, err := kind.ask(t.Context(), c.Member("n2"), "n1", "fail", 1); err == nil || !strings.Contains(err.Error(), "stopped by panic") {
					t.Errorf("the caller got %v", err)
				}
			}
			note := &state.Command{Note: &state.Note{Event: state.EventNotify, Sentence: "hello"}}
			_, asked := member.Ask[int](t.Context(), m, "n2", "echo", 1)
			_, committed := m.Commit(t.Context(), note)
			if asked == nil || committed == nil || m.Term() != nil {
				t.Errorf("the stopped member still acts: %v, %v, %v", asked, committed, m.Term())
			}
			if _, err := c.Member("n1").Commit(t.Context(), note); err != nil {
				t.Errorf("the core cannot commit: %v", err)
			}
		})
	}
}

func TestResultIsDiscardedIfHelperGoroutinePanicked(t *testing.T) {
	m := membertest.New(t, "n1").Member("n1").Isolate(supervisor{})
	healthy, err := member.Guard(t.Context(), m, func(context.Context) (bool, error) {
		var probes sync.WaitGroup
		probes.Go(func() {
			defer m.Recover()
			panic("planted")
		})
		probes.Wait()
		return true, nil
	})
	if healthy || err == nil {
		t.Errorf("got %v, %v", healthy, err)
	}
}

func TestCoreDoesNotRecoverFromPanics(t *testing.T) {
	core := membertest.New(t, "n1").Member("n1")
	defer func() {
		if recover() == nil {
			t.Error("the panic was swallowed")
		}
	}()
	defer core.Recover()
	panic("planted")
}
