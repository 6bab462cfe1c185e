package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/backup"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/notifier"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/rebuild"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature/update"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// realFeatures is the list from cmd/clstrmgrd. A daemon that lacks one does not start, because that feature's calls
// would have no handler.
var realFeatures = []feature.Feature{notifier.Feature{}, backup.Feature{}, update.Feature{}, rebuild.Feature{}}

// features returns the features that a node's daemon runs.
func (r *rig) features(node string) []feature.Feature {
	if r.options.features != nil {
		return r.options.features(node)
	}
	return realFeatures
}

// traps plant panics in the real features. They replace the runner with a fake that runs nothing, and make the
// features' calls to the core panic on demand.
type traps struct {
	mu        sync.Mutex
	armed     map[string]bool             // by "node feature place"
	instances map[string]feature.Instance // by "node feature"
	programs  []string                    // "node op" of each program that was run
}

func newTraps() *traps {
	return &traps{armed: map[string]bool{}, instances: map[string]feature.Instance{}}
}

func (t *traps) features(node string) (out []feature.Feature) {
	for _, f := range realFeatures {
		out = append(out, trapped{f, t, node})
	}
	return out
}

// arm makes the next call at the given place panic.
func (t *traps) arm(node, name, place string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.armed[node+" "+name+" "+place] = true
}

func (t *traps) instance(node, name string) feature.Instance {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.instances[node+" "+name]
}

func (t *traps) ran() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.programs)
}

type trapped struct {
	feature.Feature
	traps *traps
	node  string
}

func (f trapped) sprung(place string) bool {
	f.traps.mu.Lock()
	defer f.traps.mu.Unlock()
	key := f.node + " " + f.Describe().Name + " " + place
	defer delete(f.traps.armed, key)
	return f.traps.armed[key]
}

func (f trapped) visit(place string) {
	if f.sprung(place) {
		panic("planted in " + place)
	}
}

func (f trapped) Open(env feature.Env) (feature.Instance, error) {
	env.Runner, env.Operator = f, trappedOperator{env.Operator, f}
	if f.sprung("Open") {
		env.Node = nil
	}
	instance, err := f.Feature.Open(env)
	f.traps.mu.Lock()
	defer f.traps.mu.Unlock()
	f.traps.instances[f.node+" "+f.Describe().Name] = instance
	return instance, err
}

func (f trapped) Run(_ context.Context, c executor.Command) executor.Outcome {
	f.visit("Run")
	f.traps.mu.Lock()
	defer f.traps.mu.Unlock()
	f.traps.programs = append(f.traps.programs, f.node+" "+c.Op)
	return executor.Outcome{Executed: true}
}

func (f trapped) CheckScript(string) error {
	f.visit("CheckScript")
	return nil
}

type trappedOperator struct {
	feature.Operator
	feature trapped
}

func (o trappedOperator) Status() api.Status {
	o.feature.visit("Status")
	return o.Operator.Status()
}

func show[A any](r *rig, node string, call api.TypedCall[api.Nothing, A]) (A, error) {
	return ask(context.Background(), r.machines[node].agent(), call, operator, api.Nothing{})
}

// featureErrors sends one query to each feature of a node, and returns the errors by feature.
func (r *rig) featureErrors(node string) map[string]error {
	errs := map[string]error{}
	_, errs["backup"] = show(r, node, api.CallBackups)
	_, errs["update"] = show(r, node, api.CallUpdate)
	_, errs["rebuild"] = show(r, node, api.CallRebuilds)
	_, errs["notification"] = show(r, node, api.CallNotifications)
	return errs
}

// restartGracefully does what systemctl restart does.
func (r *rig) restartGracefully(node string) {
	m := r.machines[node]
	m.mu.Lock()
	p := m.proc
	m.mu.Unlock()
	p.cancel()
	<-p.done
	p.end()
	m.startAgent()
	r.await(time.Minute, node+" answers", func() bool {
		return m.agent().Status().Cluster.State != api.ClusterNotConfigured && r.leader() != ""
	})
}

// expectStopped checks that all nodes report the stopped feature, and that no other feature has stopped.
func (r *rig) expectStopped(node, name string) {
	r.t.Helper()
	what := "the " + name + " feature has stopped on node " + node
	for _, n := range r.names {
		if p := r.awaitProblem(n, feature.CodeStopped); !strings.Contains(fmt.Sprint(p), what) || p.Command != "systemctl restart holdfast" {
			r.fatal("%s shows %+v", n, p)
		}
	}
	for _, n := range r.names {
		for other, err := range r.featureErrors(n) {
			if stopped := n == node && other == name; stopped != (err != nil) || stopped && !strings.Contains(err.Error(), what) {
				r.fatal("the %s feature of %s answers %v", other, n, err)
			}
		}
	}
}

func TestPanicStopsOnlyItsFeature(t *testing.T) {
	type plant func(r *rig, traps *traps, leader string) (node string)
	whileOpening := func(name string) plant {
		return func(r *rig, traps *traps, leader string) string {
			traps.arm(leader, name, "Open")
			r.restartGracefully(leader)
			return leader
		}
	}
	for _, c := range []struct {
		feature, place string
		restarts       bool
		plant          plant
	}{
		{"notification", "goroutine of the leader", false, func(r *rig, traps *traps, leader string) string {
			_, err := r.edit(func(d *cluster.Definition) {
				d.Methods = append(d.Methods, cluster.Method{Name: "ops", Type: cluster.MethodNotify, File: "/bin/true"})
			})
			must(r.t, err)
			traps.arm(leader, "notification", "Run")
			r.do(api.Request{Op: api.OpTestMethod, Method: "ops"})
			return leader
		}},
		{"update", "API call", false, func(r *rig, traps *traps, leader string) string {
			traps.arm(leader, "update", "Status")
			_, _ = show(r, leader, api.CallUpdate)
			return leader
		}},
		{"update", "operator's request", false, func(r *rig, traps *traps, leader string) string {
			traps.arm(leader, "update", "Status")
			if _, err := r.try(api.Request{Op: api.OpUpdate, Update: &api.NewUpdate{Command: "/patch"}}); err == nil {
				r.fatal("the update began")
			}
			return leader
		}},
		{"backup", "call from another node", false, func(r *rig, traps *traps, leader string) string {
			node := r.others(leader)[0]
			traps.arm(node, "backup", "CheckScript")
			_, _ = r.edit(func(d *cluster.Definition) { // refused, because the fake runner cannot check a store
				d.Stores = []cluster.Store{{Name: "vault", Directory: "/backup"}}
				d.Backups = []cluster.Backup{{Name: "system", Store: "vault", Before: "/pause"}}
			})
			return node
		}},
		{"rebuild", "API call", false, func(r *rig, traps *traps, leader string) string {
			traps.instance(leader, "rebuild").(*rebuild.Rebuilds).Member = nil
			_, _ = show(r, leader, api.CallRebuilds)
			return leader
		}},
		{"backup", "damaged file", true, func(r *rig, _ *traps, leader string) string {
			file := filepath.Join(r.machines[leader].dir, "state", "backup-tries.json")
			must(r.t, os.WriteFile(file, []byte("[null]"), 0o600))
			r.restartGracefully(leader)
			if p := r.awaitProblem(leader, feature.CodeStopped); !strings.Contains(p.Advice, filepath.Base(file)) {
				r.fatal("the advice does not name the file: %s", p.Advice)
			}
			must(r.t, os.Remove(file))
			return leader
		}},
		{"notification", "opening", true, whileOpening("notification")},
		{"backup", "opening", true, whileOpening("backup")},
		{"update", "opening", true, whileOpening("update")},
		{"rebuild", "opening", true, whileOpening("rebuild")},
	} {
		t.Run(c.feature+"/"+c.place, func(t *testing.T) {
			traps := newTraps()
			inBubble(t, options{nodes: 3, features: traps.features}, func(r *rig) {
				r.awaitAllWell()
				r.watch.forget()
				leader := r.awaitLeader(time.Minute)
				node := c.plant(r, traps, leader)
				r.expectStopped(node, c.feature)
				time.Sleep(2 * r.expiry())
				if r.exits.Load() != 0 || !r.machines[node].isOn() || !c.restarts && r.leader() != leader {
					r.fatal("%d daemons have exited, and %s leads after %s", r.exits.Load(), r.leader(), leader)
				}
				// The core still accepts the requests that pass through a feature's checks.
				r.do(api.Request{Op: api.OpStart})
				_, err := r.edit(func(d *cluster.Definition) { d.Settings.MaxEventTime += time.Second })
				must(r.t, err)

				r.restartGracefully(node)
				r.awaitAllWell()
				for _, err := range r.featureErrors(node) {
					must(r.t, err)
				}
				r.within(0, "a stopped feature")
			})
		})
	}
}

func TestStoppedUpdateKeepsNodeOutOfServiceAndContinuesAfterRestart(t *testing.T) {
	traps := newTraps()
	inBubble(t, options{nodes: 3, features: traps.features}, func(r *rig) {
		r.awaitAllWell()
		leader := r.awaitLeader(time.Minute)
		r.do(api.Request{Op: api.OpUpdate, Update: &api.NewUpdate{Command: "/patch"}})
		r.await(5*time.Minute, "the program runs", func() bool { return len(traps.ran()) > 0 })
		updated, _, _ := strings.Cut(traps.ran()[0], " ")
		traps.arm(leader, "update", "Status")
		r.expectStopped(leader, "update")
		r.watch.forget()

		reply, err := r.try(api.Request{Op: api.OpStart, Nodes: []string{updated}})
		if err != nil || !strings.Contains(reply.Refused, "systemctl restart holdfast") {
			r.fatal("a start of %s during its program: %+v, %v", updated, reply, err)
		}
		r.do(api.Request{Op: api.OpStart, Nodes: r.others(updated)})

		tries, err := filepath.Glob(filepath.Join(r.machines[updated].dir, "state", "update", "*"))
		must(r.t, err)
		must(r.t, os.WriteFile(filepath.Join(tries[0], "status"), []byte("0"), 0o600)) // the program exits
		time.Sleep(time.Minute)
		if r.allUp() || len(traps.ran()) != 1 {
			r.fatal("the stopped update went on: %v", traps.ran())
		}
		r.restartGracefully(leader)
		r.await(time.Minute, "the update starts "+updated+" again", r.allUp)
		r.within(0, "a stopped update")
	})
}

func TestUpdateDoesNotBeginWhileItsFeatureIsStoppedOnFollower(t *testing.T) {
	traps := newTraps()
	inBubble(t, options{nodes: 3, features: traps.features}, func(r *rig) {
		r.awaitAllWell()
		node := r.others(r.awaitLeader(time.Minute))[0]
		traps.arm(node, "update", "CheckScript")
		for range 2 { // the first request causes the panic
			reply, err := r.try(api.Request{Op: api.OpUpdate, Update: &api.NewUpdate{Command: "/patch"}})
			if why := errors.Join(err, errors.New(reply.Refused)); !strings.Contains(why.Error(), "has stopped on node "+node) {
				r.fatal("%+v, %v", reply, err)
			}
		}
		r.expectStopped(node, "update")
	})
}
