// Package routes makes a platform lead clients to the node that holds their group: it calls the agents of ROUTED_BY, and
// keeps the probe ports open. Nothing here holds or frees a group, and no release waits for a platform.
package routes

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/probeport"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Routes has one job for each routed address and probe port of the groups that run here.
type Routes struct {
	*member.Member
	needs Needs

	mu   sync.Mutex
	jobs map[key]*job

	// Accessed only from the loop.
	defined  *cluster.Definition
	groups   []*cluster.ResourceGroup // those of defined that have work on this node
	leftover []string                 // groups whose port an earlier daemon has opened
	raised   bool
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Executors   executor.Registry
	Ports       *probeport.Keeper
	Connections Connections
}

// Connections resets the connections that clients had with an address's former holder.
type Connections interface{ Acquired(label string) }

// Groups knows what this daemon does with each group. It is asked only from the loop.
type Groups interface {
	// Runs reports whether a group is started and is to stay, and whether some work on it is in progress.
	Runs(group string) (runs, busy bool)
}

// A key names a job. That of the probe port has no label.
type key struct{ group, label string }

// A task is what a job does. It is replaced when that changes.
type task struct {
	address executor.Resource
	port    int
	asItIs  bool // the operator has the group, so a port that is closed stays so
}

func (t task) is(other task) bool {
	agent, _ := executor.RouterOf(t.address)
	theirs, _ := executor.RouterOf(other.address)
	return t.port == other.port && t.asItIs == other.asItIs && reflect.DeepEqual(agent, theirs)
}

// A job runs until it is cancelled. Routes.mu guards the fields that change.
type job struct {
	task
	cancel  context.CancelFunc
	done    chan struct{}
	doubted chan struct{} // asks for a check now
	ended   bool

	set     bool   // the agent has succeeded
	failure string // it has failed often enough to try another node
	trouble []concern.Concern
}

// New returns Routes without jobs.
func New(own *member.Member, needs Needs) *Routes {
	rt := &Routes{Member: own, needs: needs, jobs: map[key]*job{}}
	member.Serve(own, rpcLook, rt.serveLook)
	return rt
}

// begin replaces the job of a key. The new one waits for the end of the old. The caller holds the lock.
func (rt *Routes) begin(k key, t task, run func(context.Context, *job)) {
	ctx, cancel := context.WithCancel(rt.Context())
	old, j := rt.jobs[k], &job{task: t, cancel: cancel, done: make(chan struct{}), doubted: make(chan struct{}, 1)}
	rt.jobs[k] = j
	old.end()
	go func() { // not Go, which may drop it during a shutdown, and so leave Withdraw waiting
		defer close(j.done)
		if old != nil {
			<-old.done
		}
		run(ctx, j)
	}()
}

func (j *job) end() {
	if j != nil {
		j.ended = true
		j.cancel()
	}
}

// Arrived implements resources.Routes.
func (rt *Routes) Arrived(address executor.Resource) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	k := key{address.Group, address.Name}
	hasLed := rt.jobs[k] != nil && rt.jobs[k].set && rt.isConfirmed(rt.View(), k.group) // it was lost, and is put back
	rt.begin(k, task{address: address}, func(ctx context.Context, j *job) { rt.keepRoute(ctx, j, arrived, hasLed) })
}

// Withdraw implements resources.Routes.
func (rt *Routes) Withdraw(group, label string) {
	rt.await(func(k key) bool { return k.group == group && (label == "" || k.label == label) })
}

// Close ends all jobs. The ports stay open.
func (rt *Routes) Close() { rt.await(func(key) bool { return true }) }

func (rt *Routes) await(concerned func(key) bool) {
	var list []*job
	rt.mu.Lock()
	for k, j := range rt.jobs {
		if concerned(k) {
			j.end()
			list = append(list, j)
		}
	}
	rt.mu.Unlock()
	for _, j := range list {
		<-j.done
	}
}

// Pass makes the jobs follow the groups and the definition, and tells the log of their results. Call it only after an
// earlier daemon's commands have been ended.
func (rt *Routes) Pass(view *state.State, groups Groups) {
	if view.Definition == nil || !rt.Shared.CaughtUp {
		return
	}
	if rt.defined != view.Definition {
		rt.follow(view.Definition)
	}
	rt.mu.Lock()
	defer rt.mu.Unlock()
	wanted := map[key]bool{}
	for _, g := range rt.groups {
		runs, busy := groups.Runs(g.Name)
		switch i := view.Instance(g.Name, rt.Name()); {
		case !i.Held:
		case i.State == state.Unmanaged || view.Group(g.Name).Suspended:
			if g.ProbePort != 0 {
				rt.ensure(key{group: g.Name}, task{port: g.ProbePort, asItIs: true}, busy, wanted, rt.portKeeper(g.Name))
			}
		case runs || busy:
			rt.want(view, g, busy, wanted)
			rt.report(view, g, &i)
		}
	}
	rt.dropOthers(view, groups, wanted)
	rt.raise(wanted)
}

// raise shows the jobs' troubles. Those of an earlier daemon stay in the log until each agent has answered this one.
func (rt *Routes) raise(wanted map[key]bool) {
	var troubles []concern.Concern
	for _, j := range rt.jobs {
		if !j.ended {
			troubles = append(troubles, j.trouble...)
		}
	}
	for k := range wanted {
		if j := rt.jobs[k]; !rt.raised && len(troubles) == 0 && k.label != "" && (j == nil || !j.set) {
			return
		}
	}
	if rt.raised = rt.raised || len(wanted)+len(troubles) > 0; rt.raised {
		rt.Concerns.Raise("routes", troubles)
	}
}

func (rt *Routes) follow(d *cluster.Definition) {
	rt.defined, rt.groups = d, nil
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; g.Has(rt.Name()) && (g.ProbePort != 0 || len(d.RoutedByAgent(g, rt.Name())) > 0) {
			rt.groups = append(rt.groups, g)
		}
	}
}

// ensure begins a job that is missing, unless its group is busy: then a release may be about to withdraw it.
func (rt *Routes) ensure(k key, t task, busy bool, wanted map[key]bool, run func(context.Context, *job)) {
	wanted[k] = true
	if j := rt.jobs[k]; !busy && (j == nil || j.ended || !j.is(t)) {
		rt.begin(k, t, run)
	}
}

// want ensures the jobs of a group that runs here.
func (rt *Routes) want(view *state.State, g *cluster.ResourceGroup, busy bool, wanted map[key]bool) {
	if g.ProbePort != 0 {
		rt.ensure(key{group: g.Name}, task{port: g.ProbePort}, busy, wanted, rt.portKeeper(g.Name))
	}
	changes := view.Instance(g.Name, rt.Name()).Changes
	for _, s := range view.Definition.RoutedByAgent(g, rt.Name()) {
		k, thing := key{g.Name, s.Name}, cluster.ServiceIPKey(s.Name, s.Address)
		if slices.ContainsFunc(changes, func(c state.Change) bool { return c.Thing == thing }) {
			wanted[k] = true // Arrived is called once the address is up
			continue
		}
		t, hasLed, from := task{address: addressOf(g.Name, s)}, rt.isConfirmed(view, g.Name), unproven
		if j := rt.jobs[k]; hasLed && (j == nil || j.set && j.is(t)) {
			from = confirmed
		}
		rt.ensure(k, t, busy, wanted, func(ctx context.Context, j *job) { rt.keepRoute(ctx, j, from, hasLed) })
	}
}

// addressOf returns as much of an address as its agent needs.
func addressOf(group string, s *cluster.ServiceIP) executor.Resource {
	return executor.Resource{Kind: executor.KindServiceIP, Name: s.Name, Group: group, IP: &executor.Address{Router: s.Router()}}
}

// dropOthers ends the jobs that are not wanted. It closes a port only if its group is not here or no longer has one.
func (rt *Routes) dropOthers(view *state.State, groups Groups, wanted map[key]bool) {
	for _, k := range slices.Collect(maps.Keys(rt.jobs)) {
		j := rt.jobs[k]
		if wanted[k] || k.label == "" && j.port == 0 && !isClosed(j.done) {
			continue
		}
		if j.port != 0 && !slices.Contains(rt.leftover, k.group) {
			rt.leftover = append(rt.leftover, k.group)
		}
		if j.end(); isClosed(j.done) {
			delete(rt.jobs, k)
		}
	}
	rt.leftover = slices.DeleteFunc(rt.leftover, func(group string) bool {
		g, k := view.Definition.Group(group), key{group: group}
		_, busy := groups.Runs(group)
		if wanted[k] || busy || g != nil && view.Instance(group, rt.Name()).Held && (g.ProbePort != 0 || view.Group(group).Suspended) {
			return wanted[k] && !busy
		}
		rt.begin(k, task{}, rt.portKeeper(group))
		return true
	})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// report tells the log when all of a group's agents have succeeded, or one has given up.
func (rt *Routes) report(view *state.State, g *cluster.ResourceGroup, i *state.Instance) {
	addresses := view.Definition.RoutedByAgent(g, rt.Name())
	c := &state.Routed{Node: rt.Name(), Incarnation: rt.Shared.Incarnation, Group: g.Name, Generation: i.Generation}
	open := 0
	for _, s := range addresses {
		if j := rt.jobs[key{g.Name, s.Name}]; j == nil || j.ended || !j.is(task{address: addressOf(g.Name, s)}) {
			return
		} else if !j.set {
			open++
			c.Failure = max(c.Failure, j.failure)
		}
	}
	was := view.Group(g.Name).Route
	if len(addresses) > 0 && !was.IsSet(i.Generation) && (open == 0 || c.Failure != "" && !was.HasFailed(i.Generation)) {
		rt.Once("routed/"+g.Name, &state.Command{Routed: c})
	}
}

// note changes a job's result, and wakes the loop.
func (rt *Routes) note(change func()) {
	rt.mu.Lock()
	change()
	rt.mu.Unlock()
	rt.OnLoop(func() {})
}
