package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// redefine changes the definition, gives the cluster time to act, and returns the stops that the plan predicted.
func (r *rig) redefine(edit func(*cluster.Definition)) (stops string, err error) {
	r.t.Helper()
	now, err := ask(context.Background(), r.anyAgent(), api.CallDefinition, operator, api.DefinitionQuery{})
	must(r.t, err)
	d, err := config.DecodeCluster("", []byte(now.YAML))
	must(r.t, err)
	edit(d)
	text, err := config.EncodeCluster(d)
	must(r.t, err)
	plan, err := ask(context.Background(), r.anyAgent(), api.CallDiff, operator, api.DefinitionText{YAML: string(text)})
	must(r.t, err)
	r.ledger.mu.Lock()
	r.ledger.edited = true
	r.ledger.mu.Unlock()
	reply, err := ask(context.Background(), r.anyAgent(), api.CallSetDefinition, operator,
		api.DefinitionChange{ID: fmt.Sprint("change-of-the-test-", time.Now().UnixNano()), YAML: string(text), BaseVersion: now.Version})
	if reply.Refused != "" {
		err = errors.New(reply.Refused)
	}
	time.Sleep(5 * time.Second)
	return strings.Join(plan.Disruptive, "\n"), err
}

func (r *rig) mustRedefine(edit func(*cluster.Definition)) string {
	r.t.Helper()
	stops, err := r.redefine(edit)
	must(r.t, err)
	return stops
}

// watchSteps returns a function that lists what the machines have started (+) and stopped (-) since it was last called.
func (r *rig) watchSteps() func() string {
	seen := 0
	steps := func() string {
		_, journal := r.ledger.verdict()
		var out []string
		for _, line := range journal[seen:] {
			words := strings.Fields(line)
			if k := slices.Index(words, "takes"); k >= 0 {
				out = append(out, "+"+strings.TrimRight(words[k+1], ","))
			} else if k := slices.Index(words, "gives"); k >= 0 {
				out = append(out, "-"+strings.TrimRight(words[k+2], ","))
			}
		}
		seen = len(journal)
		return strings.Join(out, " ")
	}
	steps()
	return steps
}

func (r *rig) expectSteps(steps func() string, want string) {
	r.t.Helper()
	if got := steps(); got != want {
		r.t.Errorf("steps: %q, want %q", got, want)
	}
}

// failedChange returns why a change of the group failed on n1, and the displayed state of its application.
func (r *rig) failedChange(group string) (why, application string) {
	st := r.status()
	g := st.Group(group)
	for _, c := range g.On("n1").Changes {
		why += c.Failed
	}
	return why, g.Applications[0].State
}

func newDevice(d *cluster.Definition) { d.FileSystem("g1_fs").Device += "x" }

const wholeChange = "-g1_app -g1_fs +g1_fs +g1_app"

var oneGroupOnN1 = []string{"g1 n1 n2 n3"}

func TestDeviceChangeStopsChildrenAndApplications(t *testing.T) {
	o := options{groups: []string{"g1 n1 n2 n3", "g2 n2 n3 n1", "g3 n3 n1 n2"}, more: "dependencies: [{parent: g1, child: g2}, {parent: g2, child: g3}]"}
	inBubble(t, o, func(r *rig) {
		steps := r.watchSteps()
		plan := r.mustRedefine(newDevice)
		for _, want := range []string{"application g1_app of group g1 is stopped and started again on node n1", "group g2 stops on node n2", "group g3 stops on node n3"} {
			if !strings.Contains(plan, want) {
				t.Errorf("the plan does not say %q:\n%s", want, plan)
			}
		}
		r.expectSteps(steps, "-g3_app -g3_fs -g3_ip -g2_app -g2_fs -g2_ip "+wholeChange+" +g2_ip +g2_fs +g2_app +g3_ip +g3_fs +g3_app")
		if r.holder("g2") != "n2" || r.holder("g3") != "n3" {
			t.Errorf("the children are on %s and %s", r.holder("g2"), r.holder("g3"))
		}
	})
}

func TestPlanWithoutStopsTouchesNothing(t *testing.T) {
	inBubble(t, options{groups: oneGroupOnN1}, func(r *rig) {
		steps := r.watchSteps()
		type def = *cluster.Definition
		for i, edit := range []func(def){
			func(d def) {
				f := d.FileSystem("g1_fs")
				f.Options, f.Type, f.Check, f.StopTimeout = "noatime", "xfs", "none", time.Minute
			},
			func(d def) { s := d.ServiceIP("g1_ip"); s.Prefix, s.Interface, s.NoConnectionReset = 25, "eth1", true },
			func(d def) {
				a := d.ApplicationController("g1_app")
				a.StartScript, a.StopScript, a.StartArgs, a.StopArgs, a.StartupMode = "/opt/a", "/opt/b", []string{"a"}, []string{"b"}, "background"
				a.StartTimeout, a.StopTimeout = time.Hour, time.Hour
			},
			func(d def) { // a monitor that looks for the wrong process
				d.ApplicationMonitors = []cluster.ApplicationMonitor{{Name: "mon", Type: "process", PIDFile: "/nowhere/app.pid", FailureAction: "fallover"}}
				d.ApplicationController("g1_app").Monitors = []string{"mon"}
			},
			func(d def) {
				g := d.Group("g1")
				g.Nodes, g.Priority, g.Weight, g.FSBeforeIP, g.RecoveryMethod = []string{"n3", "n1"}, 3, 2, true, cluster.RecoverSequentially
				g.OnReleaseFailure, g.Fallover = cluster.OnReleaseFailureReset, cluster.FalloverBringOffline
			},
			func(d def) { d.Group("g1").Serial = []string{"g1_app", "g1_ip"} },
		} {
			plan := r.mustRedefine(edit)
			time.Sleep(looks)
			if got := steps(); plan != "" || got != "" {
				t.Errorf("change %d: plan %q, steps %q", i, plan, got)
			}
		}
	})
}

func TestChangeToSuspendedGroupWaitsForResume(t *testing.T) {
	inBubble(t, options{groups: oneGroupOnN1}, func(r *rig) {
		steps := r.watchSteps()
		r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
		if plan := r.mustRedefine(newDevice); !strings.Contains(plan, "not before the group is resumed") {
			t.Errorf("the plan: %s", plan)
		}
		r.lose("n1", executor.KindApplication, "g1_app") // the administrator is working on it
		r.restartDaemon("n1")
		r.expectSteps(steps, "")
		r.do(api.Request{Op: api.OpResume, Groups: []string{"g1"}})
		time.Sleep(5 * time.Second)
		r.expectSteps(steps, "-g1_fs +g1_fs +g1_app")
	})
}

func (r *rig) restartDaemon(node string) {
	r.machines[node].kill9()
	r.machines[node].startAgent()
	time.Sleep(20 * time.Second)
}

func TestImpossibleChangeIsRefusedBeforeAnythingStops(t *testing.T) {
	inBubble(t, options{groups: oneGroupOnN1}, func(r *rig) {
		steps := r.watchSteps()
		defer r.world.Inject(executortest.Fault{Op: executortest.OpValidate, Resource: "g1_fs", Err: errors.New("no such device")})()
		if _, err := r.redefine(newDevice); err == nil || !strings.Contains(err.Error(), "group g1 on node n1: no such device") {
			t.Errorf("the answer: %v", err)
		}
		// The node checks again, in case a change could not be checked when it was made.
		r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
		r.mustRedefine(newDevice)
		r.do(api.Request{Op: api.OpResume, Groups: []string{"g1"}})
		time.Sleep(time.Minute)
		if why, _ := r.failedChange("g1"); !strings.Contains(why, "nothing was stopped") {
			t.Errorf("the change: %q", why)
		}
		r.expectSteps(steps, "")
		_, err := r.redefine(func(d *cluster.Definition) { d.Group("g1").Name = "shop" })
		if err == nil || !strings.Contains(err.Error(), "cannot be renamed to shop while it runs") {
			t.Errorf("renaming: %v", err)
		}
	})
}

func TestFailedChangeIsShownAndCanBeFinished(t *testing.T) {
	for _, c := range []struct {
		op, resource string
		then         api.Op
		first, rest  string
		down         bool
	}{
		{"start", "g1_fs", api.OpClear, "-g1_app -g1_fs", "+g1_fs +g1_app", true},
		{"start", "g1_fs", api.OpRestart, "-g1_app -g1_fs", "+g1_fs +g1_app", true},
		{"start", "g1_app", api.OpClear, "-g1_app -g1_fs +g1_fs", "+g1_fs +g1_app", true}, // the start of the file system finds it mounted
		{"stop", "g1_app", api.OpClear, "", wholeChange, false},
	} {
		t.Run(fmt.Sprint(c.op, " ", c.resource, " ", c.then), func(t *testing.T) {
			inBubble(t, options{groups: oneGroupOnN1}, func(r *rig) {
				steps := r.watchSteps()
				repair := r.snag(&snag{op: c.op, resource: c.resource, err: errors.New("it is broken")}, -1)
				r.mustRedefine(newDevice)
				repair()
				time.Sleep(2 * time.Minute) // nothing is retried without the operator
				if why, app := r.failedChange("g1"); !strings.Contains(why, "it is broken") || (app == api.AppFailed) != c.down {
					t.Errorf("the change: %q, the application: %s", why, app)
				}
				r.expectSteps(steps, c.first)
				r.do(api.Request{Op: c.then, Groups: []string{"g1"}})
				time.Sleep(5 * time.Second)
				if why, app := r.failedChange("g1"); why != "" || app == api.AppFailed {
					t.Errorf("afterwards the change: %q, the application: %s", why, app)
				}
				r.expectSteps(steps, c.rest)
			})
		})
	}
}

func TestFailedReleaseIsRetriedAutomatically(t *testing.T) {
	inBubble(t, options{groups: oneGroupOnN1}, func(r *rig) {
		busy := &snag{op: "stop", resource: "g1_fs", err: errors.New("it is busy")}
		repair := r.snag(busy, 1000)
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: "n3"})
		time.Sleep(5 * time.Minute)
		st := r.status()
		if tries := 1000 - busy.times.Load(); tries < 6 || tries > 10 || st.Group("g1").On("n1").State != api.GroupError || len(r.ledger.holding("n3")) > 0 {
			t.Errorf("%d tries; n3 has %v; %s", tries, r.ledger.holding("n3"), summary(&st))
		}
		r.restartDaemon("n1")
		r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
		time.Sleep(time.Second)
		repair()
		time.Sleep(3 * time.Minute)
		if !r.has("n1", executor.KindFileSystem, "g1_fs")() {
			t.Error("a suspended group was touched")
		}
		r.do(api.Request{Op: api.OpResume, Groups: []string{"g1"}})
		r.await(2*time.Minute, "the group is where it was meant to go", func() bool { return r.holder("g1") == "n3" })
	})
}

func TestApplicationThatDiedWhileDaemonWasDownIsRestarted(t *testing.T) {
	inBubble(t, options{groups: oneGroupOnN1}, func(r *rig) {
		since := r.eventsSeen()
		r.lose("n1", executor.KindApplication, "g1_app")
		r.restartDaemon("n1")
		if said := r.sentences(since, "server_restart"); len(said) != 1 || !strings.Contains(said[0], "g1_app") || r.holder("g1") != "n1" {
			t.Errorf("it runs on %q; events: %q", r.holder("g1"), said)
		}
	})
}
