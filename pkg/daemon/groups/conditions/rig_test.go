package conditions

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
)

// A machine stands in for scripts, processes and ping targets. Each is known by its name, and works unless it is broken.
type machine struct {
	mu     sync.Mutex
	broken map[string]int // the exit status
	hung   map[string]bool
	forks  bool // each script leaves a process
	ended  map[string]chan struct{}
	checks map[string]int
	blind  error // why the process table cannot be read
}

func (m *machine) with(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *machine) set(name string, exit int) {
	m.with(func() {
		if m.broken[name] = exit; exit != 0 && m.ended[name] != nil {
			close(m.ended[name])
			delete(m.ended, name)
		}
	})
	synctest.Wait()
}

func (m *machine) count(name string) (n int) {
	m.with(func() { n = m.checks[name] })
	return n
}

func (m *machine) Run(ctx context.Context, c executor.Command) executor.Outcome {
	var exit int
	var hung, forks bool
	m.with(func() { m.checks[c.Path]++; exit, hung, forks = m.broken[c.Path], m.hung[c.Path], m.forks })
	switch {
	case hung:
		select {
		case <-ctx.Done():
		case <-time.After(c.Timeout):
		}
		return executor.Outcome{Exit: -1, Err: fmt.Errorf("%s %w", c.Path, executor.ErrTimeout)}
	case exit != 0:
		return executor.Outcome{Exit: exit, Err: fmt.Errorf("%s ended with exit status %d: at %s", c.Path, exit, time.Now())}
	}
	return executor.Outcome{Leftovers: forks && c.FindLeftovers && !c.Detached}
}

func (m *machine) Ping(ctx context.Context, addresses []string, wait time.Duration) error {
	if m.Run(ctx, executor.Command{Path: addresses[0], Timeout: wait}).Err != nil {
		return errors.New(addresses[0] + " does not answer")
	}
	return nil
}

func (m *machine) Find(s monitor.Search) (monitor.Presence, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	name := s.Names[0]
	if m.checks[name]++; m.blind != nil {
		return monitor.Presence{}, m.blind
	}
	if m.broken[name] != 0 {
		return monitor.Presence{Missing: "process " + name + " is not running"}, nil
	}
	if m.ended[name] == nil {
		m.ended[name] = make(chan struct{})
	}
	ended := m.ended[name]
	return monitor.Presence{AwaitEnd: func(ctx context.Context) error {
		select {
		case <-ended:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}}, nil
}

// A rig watches conditions on node b of a cluster that a leads.
type rig struct {
	*membertest.Cluster
	*machine
	t  *testing.T
	cs *Conditions // accessed only from b's loop
}

func definition(list ...cluster.Condition) *cluster.Definition {
	d := membertest.Definition("a", "b", "c")
	d.Conditions = list
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "web", Nodes: []string{"b", "a"}}}
	for _, c := range list {
		d.ResourceGroups[0].Conditions = append(d.ResourceGroups[0].Conditions, c.Name)
	}
	return d
}

// inRig runs a test in fake time. Nothing is checked before start.
func inRig(t *testing.T, d *cluster.Definition, test func(r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{Cluster: membertest.New(t, "a", "b", "c"), t: t, machine: &machine{broken: map[string]int{}, hung: map[string]bool{},
			ended: map[string]chan struct{}{}, checks: map[string]int{}}}
		r.Found(d)
		test(r)
	})
}

// start does what a new daemon does.
func (r *rig) start() {
	r.Loop("b", func() {
		r.cs = New(r.Member("b"), Checker{Node: "b", Runner: r.machine, Processes: r.machine, Pinger: r.machine,
			Asker: r.machine})
	})
	r.wait(0)
}

// wait lets time pass while the loop makes its passes.
func (r *rig) wait(d time.Duration) {
	for end := time.Now().Add(d); ; time.Sleep(min(50*time.Millisecond, time.Until(end))) {
		for range 2 {
			synctest.Wait()
			r.Loop("b", func() { r.cs.Pass(r.cs.View()) })
		}
		if synctest.Wait(); !time.Now().Before(end) {
			return
		}
	}
}

func (r *rig) view() *state.State { return r.Member("b").View() }

func (r *rig) logged(name string) state.ConditionResult { return r.view().Node("b").Conditions[name] }

// expect waits, and then checks what the log has: "passes", "fails" or "unknown".
func (r *rig) expect(after time.Duration, name, want string) {
	r.t.Helper()
	r.wait(after)
	got := "unknown"
	if result, ok := r.view().Node("b").Conditions[name]; ok {
		got = map[bool]string{true: "passes", false: "fails"}[result.Passing]
	}
	if got != want {
		r.t.Fatalf("condition %s: the log says %q, want %q", name, got, want)
	}
}

func (r *rig) define(d *cluster.Definition) {
	r.Commit(&state.Command{SetDefinition: &state.SetDefinition{Base: r.view().DefinitionVersion, Definition: d}})
}

func (r *rig) report(name string, passing bool) {
	r.Commit(&state.Command{ConditionState: &state.ConditionState{Node: "b", Incarnation: r.view().Node("b").Incarnation,
		Condition: name, Passing: passing}})
}
