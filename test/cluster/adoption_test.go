package cluster

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// startElsewise starts resources of a group on a machine, as another cluster manager would.
func (r *rig) startElsewise(node, group string, resources ...string) {
	kinds := map[string]executor.Kind{"ip": executor.KindServiceIP, "fs": executor.KindFileSystem, "app": executor.KindApplication}
	for _, name := range resources {
		res := executor.Resource{Kind: kinds[name], Name: group + "_" + name, Group: group}
		r.world.Registry(node)[res.Kind].Start(context.Background(), res)
		r.ledger.take(node, res, 0)
	}
}

// beforeFirstStart runs a test on a cluster whose services have never started. running starts resources before the
// cluster is created.
func beforeFirstStart(t *testing.T, o options, running, test func(r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, o)
		defer r.close()
		for _, n := range r.names {
			r.machines[n].boot()
		}
		running(r)
		text := strings.ReplaceAll(r.definition(), "fallback: NFB", "fallback: FBHPN")
		reply, err := r.machines["n1"].agent().CreateCluster(t.Context(), operator, api.CreateCluster{Name: "test", YAML: text, File: "test.yaml"})
		must(t, err)
		for _, token := range reply.Tokens {
			_, err := r.machines[token.Node].agent().Join(t.Context(), operator, api.Join{Token: token.Token})
			must(t, err)
		}
		time.Sleep(10 * time.Second)
		test(r)
	})
}

// leftRunning fails the test unless the group runs on the node, and nothing of it was ever started or stopped.
func (r *rig) leftRunning(group, node string) {
	r.t.Helper()
	_, journal := r.ledger.verdict()
	if text := strings.Join(journal, "\n"); r.holder(group) != node || r.ledger.starts(group) > 0 || strings.Contains(text, "gives up "+group) {
		r.t.Fatalf("%s was not left running on %s:\n%s", group, node, text)
	}
}

func TestRunningGroupIsTakenOverWhereItRuns(t *testing.T) {
	for name, starts := range map[string][][]string{"all nodes at once": {nil}, "its home first": {{"n1"}, {"n3"}, {"n2"}}, "its node first": {{"n2"}, {"n1", "n3"}}} {
		t.Run(name, func(t *testing.T) {
			o := options{groups: []string{"g1 n1 n2 n3", "g2 n2 n3 n1"}, more: "dependencies:\n  - {parent: g1, child: g2}\n"}
			beforeFirstStart(t, o, func(r *rig) {
				r.startElsewise("n2", "g1", "ip", "fs", "app")
				r.startElsewise("n3", "g2", "ip", "fs", "app")
			}, func(r *rig) {
				for _, nodes := range starts {
					r.do(api.Request{Op: api.OpStart, Nodes: nodes})
					time.Sleep(5 * time.Second)
					r.leftRunning("g1", "n2")
					r.leftRunning("g2", "n3")
				}
				r.settle(10 * time.Second)

				// Cut off, the node can only be relied on to end the group if its deadman guards it.
				r.lan.Isolate("n2")
				r.await(time.Minute, "g1 has failed over", func() bool { return r.holder("g1") == "n1" })
			})
		})
	}
}

func TestGroupOfAnotherManagerSurvivesTroubleBeforeFirstStart(t *testing.T) {
	beforeFirstStart(t, options{groups: []string{"g1 n1 n2 n3"}}, func(r *rig) { r.startElsewise("n2", "g1", "ip", "fs", "app") }, func(r *rig) {
		r.lan.Isolate("n2")
		time.Sleep(30 * time.Second)
		r.lan.Heal()
		time.Sleep(10 * time.Second)
		r.machines["n2"].kill9()
		r.machines["n2"].startAgent()
		time.Sleep(10 * time.Second)
		r.leftRunning("g1", "n2")
		r.do(api.Request{Op: api.OpStart})
		r.settle(10 * time.Second)
		r.leftRunning("g1", "n2")
	})
}

// No time proves the end of a group that was found running, until its node has it under a lease.
func TestFoundGroupIsNotStartedElsewhereBeforeItsNodeIsArmed(t *testing.T) {
	beforeFirstStart(t, options{groups: []string{"g1 n1 n2 n3"}}, func(r *rig) { r.startElsewise("n2", "g1", "ip", "fs", "app") }, func(r *rig) {
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n1", "n3"}})
		r.lan.Isolate("n2")
		time.Sleep(time.Minute)
		r.leftRunning("g1", "n2")
	})
}

func TestRunningGroupIsAddedToUnmanagedCluster(t *testing.T) {
	inBubble(t, options{groups: []string{"g1 n1 n2 n3"}}, func(r *rig) {
		r.startElsewise("n2", "g2", "ip", "fs", "app")
		r.do(api.Request{Op: api.OpStop, Manage: api.ManageUnmanage})
		r.options.groups = append(r.options.groups, "g2 n1 n2 n3")
		r.watch.addGroup("g2", "g2_ip", "g2_fs", "g2_app")
		must(t, r.define("n1", r.definition()))
		time.Sleep(10 * time.Second)
		r.do(api.Request{Op: api.OpStart})
		r.settle(10 * time.Second)
		r.leftRunning("g2", "n2")
	})
}

func TestFirstStartIsRefusedForGroupThatLacksItsDisk(t *testing.T) {
	beforeFirstStart(t, options{groups: []string{"g1 n1 n2 n3"}}, func(r *rig) { r.startElsewise("n2", "g1", "ip", "app") }, func(r *rig) {
		reply, err := r.try(api.Request{Op: api.OpStart})
		if err != nil || !strings.Contains(reply.Refused, "g1 runs only in part on node n2") {
			t.Fatalf("got %+v, %v", reply, err)
		}
		time.Sleep(10 * time.Second)
		r.startElsewise("n2", "g1", "fs")
		r.do(api.Request{Op: api.OpStart})
		r.settle(10 * time.Second)
		r.leftRunning("g1", "n2")
	})
}

// An application that its package has started must not get the disk mounted beneath it.
func TestLeftoversAreStoppedBeforeFirstStart(t *testing.T) {
	beforeFirstStart(t, options{groups: []string{"g1 n1 n2 n3"}}, func(r *rig) { r.startElsewise("n1", "g1", "app") }, func(r *rig) {
		r.do(api.Request{Op: api.OpStart})
		r.settle(10 * time.Second)
		_, journal := r.ledger.verdict()
		before, _, mounted := strings.Cut(strings.Join(journal, "\n"), "n1 takes g1_fs")
		if !mounted || !strings.Contains(before, "n1 gives up g1_app") {
			t.Errorf("the application was not stopped before the mount:\n%s", strings.Join(journal, "\n"))
		}
	})
}

func TestOfflineGroupDoesNotStartBesideAMountByHand(t *testing.T) {
	inBubble(t, options{groups: oneGroupOnN1}, func(r *rig) {
		r.do(api.Request{Op: api.OpOffline, Groups: []string{"g1"}})
		time.Sleep(10 * time.Second)
		r.world.Registry("n2")[executor.KindFileSystem].Start(t.Context(), executor.Resource{Kind: executor.KindFileSystem, Name: "g1_fs", Group: "g1"})
		reply, err := r.try(api.Request{Op: api.OpOnline, Groups: []string{"g1"}, Force: true})
		if err != nil || !strings.Contains(reply.Refused, "node n2 has its file system g1_fs") {
			t.Fatalf("%+v, %v", reply, err)
		}
		r.do(api.Request{Op: api.OpOnline, Groups: []string{"g1"}, Node: "n2"})
		r.await(time.Minute, "n2 has taken g1 over", func() bool { return r.holder("g1") == "n2" })
	})
}
