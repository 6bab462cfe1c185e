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
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// lose removes a resource from a machine without its daemon's knowledge, as the kernel, systemd-networkd or an
// administrator might.
func (r *rig) lose(node string, kind executor.Kind, name string) {
	r.t.Helper()
	m := r.machines[node]
	m.mu.Lock()
	for m.proc != nil && m.proc.announcing.Load() > 0 { // its checker would mistake that for a release during an announcement
		m.mu.Unlock()
		time.Sleep(time.Millisecond)
		m.mu.Lock()
	}
	defer m.mu.Unlock()
	if res := r.world.Executor(kind, node).Stop(context.Background(), executor.Resource{Kind: kind, Name: name}); res.Err != nil {
		r.t.Fatal(res.Err)
	}
	r.ledger.mu.Lock()
	defer r.ledger.mu.Unlock()
	r.ledger.edited = true // losing one resource does not end a generation
	r.ledger.note("%s loses %s", node, name)
	delete(r.ledger.held[name], node)
}

func (r *rig) has(node string, kind executor.Kind, name string) func() bool {
	return func() bool {
		at, err := r.world.Holders(kind, name)
		return err == nil && slices.Equal(at, []string{node})
	}
}

// sentences returns the messages of the events of one kind after since.
func (r *rig) sentences(since uint64, event string) []string {
	h, err := r.anyAgent().Events(since, 0)
	must(r.t, err)
	var out []string
	for _, e := range h.Events {
		if e.Kind == event {
			out = append(out, e.Sentence)
		}
	}
	return out
}

// restoredOnce expects exactly one event that a resource was restored, and no move.
func (r *rig) restoredOnce(since uint64, what string) {
	r.t.Helper()
	r.await(5*time.Second, "it is told", func() bool { return len(r.sentences(since, "resource_restored")) > 0 })
	time.Sleep(time.Minute)
	if said := r.sentences(since, "resource_restored"); len(said) != 1 || !strings.Contains(said[0], what) {
		r.t.Errorf("events: %q", said)
	}
	if moves := r.movesSince(since); len(moves) > 0 {
		r.t.Errorf("it moved: %v", moves)
	}
}

// These machines, like AIX, send no change notifications, so everything is found by polling.
const looks = 25 * time.Second

// Every repair takes equally long here, so the events about one address have the same words.
func TestRepeatedLossIsAlwaysRepairedButReportedOnceInTenMinutes(t *testing.T) {
	o := options{seed: 61, more: "persistent_ips:\n  - {name: adm, address: 10.1.0.201, node: n1, network: net1}\n"}
	inBubble(t, o, func(r *rig) {
		for _, loss := range []struct {
			after  time.Duration
			events int
		}{{looks, 1}, {time.Second, 0}, {10 * time.Minute, 1}} {
			time.Sleep(loss.after)
			since := r.eventsSeen()
			r.lose("n1", executor.KindPersistentIP, "adm")
			r.await(looks, "the address is back", r.has("n1", executor.KindPersistentIP, "adm"))
			time.Sleep(5 * time.Second)
			if said := r.sentences(since, "resource_restored"); len(said) != loss.events {
				t.Errorf("the loss after %v has the events %q, want %d", loss.after, said, loss.events)
			}
		}
	})
}

// A resource that a group or a node has lost is restored in place, with one event. Restoring only the address does not
// affect the application.
func TestLostResourcesAreRestored(t *testing.T) {
	o := options{seed: 61, more: "persistent_ips:\n  - {name: adm, address: 10.1.0.201, node: n1, network: net1}\n"}
	inBubble(t, o, func(r *rig) {
		time.Sleep(looks)
		since, started := r.eventsSeen(), r.ledger.takings
		r.lose("n1", executor.KindServiceIP, "g1_ip")
		r.await(looks, "the address is back", r.has("n1", executor.KindServiceIP, "g1_ip"))
		r.restoredOnce(since, "service ip g1_ip")
		if n := r.ledger.takings - started; n != 1 {
			t.Errorf("%d resources were started for one address", n)
		}

		since = r.eventsSeen()
		r.lose("n1", executor.KindPersistentIP, "adm")
		r.await(looks, "the persistent address is back", r.has("n1", executor.KindPersistentIP, "adm"))
		r.restoredOnce(since, "persistent ip adm")

		// The application must not keep running when its file system is remounted.
		since = r.eventsSeen()
		r.lose("n1", executor.KindFileSystem, "g1_fs")
		r.await(looks, "the application is stopped for it", func() bool { return !r.has("n1", executor.KindApplication, "g1_app")() })
		if r.has("n1", executor.KindFileSystem, "g1_fs")() {
			t.Error("the file system was mounted under the running application")
		}
		r.await(5*time.Second, "the group is whole", func() bool { return r.holder("g1") == "n1" })
		r.restoredOnce(since, "file system g1_fs")

		// A second loss on the same node moves the group.
		since = r.eventsSeen()
		r.lose("n1", executor.KindFileSystem, "g1_fs")
		r.await(looks+5*time.Second, "the group moves", func() bool { return r.holder("g1") == "n2" })
		if why := r.sentences(since, "server_down"); len(why) != 1 || !strings.Contains(why[0], "again after the group was restarted") {
			t.Errorf("the reason of the move: %q", why)
		}
	})
}

// If a resource cannot be restored, the group moves, and until then the status shows what is missing. A suspended group
// is not touched.
func TestUnrestorableResourceMovesGroup(t *testing.T) {
	inBubble(t, options{seed: 62}, func(r *rig) {
		r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g2"}})
		defer r.snag(&snag{node: "n1", op: "start", resource: "g1_ip", err: errors.New("there is no such interface")}, 0)()
		since := r.eventsSeen()
		r.lose("n1", executor.KindServiceIP, "g1_ip")
		r.lose("n2", executor.KindServiceIP, "g2_ip")
		told := false
		r.await(looks+10*time.Second, "the group moves", func() bool {
			s := r.machines["n1"].agent().Status()
			for _, x := range s.Group("g1").Resources {
				told = told || x.Name == "g1_ip" && x.Node == "n1" && x.State == "stopped" && x.Detail != ""
			}
			return r.holder("g1") == "n2"
		})
		if !told {
			t.Error("the status never said that the address is gone")
		}
		if why := r.sentences(since, "server_down"); len(why) != 1 || !strings.Contains(why[0], "no such interface") {
			t.Errorf("the reason of the move: %q", why)
		}
		time.Sleep(looks)
		if r.has("n2", executor.KindServiceIP, "g2_ip")() {
			t.Error("an address of a suspended group was put back")
		}
		r.do(api.Request{Op: api.OpResume, Groups: []string{"g2"}})
		r.await(looks, "after it was resumed the address is put back", r.has("n2", executor.KindServiceIP, "g2_ip"))
	})
}

func TestLostResourceThatCannotBeProbedIsNotProbedWithoutPause(t *testing.T) {
	inBubble(t, options{seed: 62}, func(r *rig) {
		start := &snag{node: "n1", op: "start", resource: "g1_ip", err: errors.New("the kernel does not answer")}
		mend := r.snag(start, 1)
		defer mend()
		r.lose("n1", executor.KindServiceIP, "g1_ip")
		for began := time.Now(); start.times.Load() > 0 && time.Since(began) < looks; {
			time.Sleep(time.Millisecond / 2)
		}
		mend = r.snag(&snag{node: "n1", op: "probe", resource: "g1_ip", err: start.err}, 0)
		before := r.probes.Load()
		time.Sleep(10 * time.Second)
		if n := r.probes.Load() - before; n > 100 {
			t.Errorf("%d probes in 10 s", n)
		}
		mend()
		r.await(looks, "the address is back", r.has("n1", executor.KindServiceIP, "g1_ip"))
	})
}

// An address or a mount that is added by hand on a node that does not hold the group is removed there, and only there.
func TestForeignResourcesAreRemoved(t *testing.T) {
	for kind, name := range map[executor.Kind]string{executor.KindServiceIP: "g1_ip", executor.KindFileSystem: "g1_fs"} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, options{seed: 63}, func(r *rig) {
				r.planted = true // two machines have it, until it is removed
				since := r.eventsSeen()
				r.ledger.say("somebody gives %s to n2", name)
				r.world.Executor(kind, "n2").Start(context.Background(), executor.Resource{Kind: kind, Name: name})
				r.await(4*looks, name+" is on n1 alone", r.has("n1", kind, name))
				time.Sleep(time.Minute)
				if said := r.sentences(since, "foreign_resource"); len(said) != 1 {
					t.Errorf("events: %q", said)
				}
				if r.holder("g1") != "n1" || len(r.movesSince(since)) > 0 {
					t.Error("the group was touched")
				}
			})
		})
	}
}

// A crash, a cut, a move or a killed daemon while a resource is being restored never leaves it on two nodes, and
// everything recovers in the end.
func TestLossesUnderFaults(t *testing.T) {
	seeds := []uint64{64, 65}
	if *seed != 0 {
		seeds = []uint64{*seed}
	}
	for _, s := range seeds {
		t.Run(fmt.Sprintf("seed %d", s), func(t *testing.T) {
			inBubble(t, options{seed: s, fence: s%2 == 0}, func(r *rig) {
				for range 10 {
					for range 1 + r.random(3) {
						g := fmt.Sprintf("g%d", 1+r.random(3))
						if at := r.holder(g); at != "" {
							kind := []executor.Kind{executor.KindServiceIP, executor.KindFileSystem}[r.random(2)]
							r.lose(at, kind, g+map[executor.Kind]string{executor.KindServiceIP: "_ip", executor.KindFileSystem: "_fs"}[kind])
						}
						time.Sleep(time.Duration(r.random(21000)) * time.Millisecond)
					}
					r.fault()
					time.Sleep(time.Duration(r.random(3000)) * time.Millisecond)
					r.recover(90 * time.Second)
				}
			})
		})
	}
}

// An operator stops the application and unmounts its file system, perhaps while the group is suspended. Started like
// that, a database would accept writes to the files beneath the mount point.
func TestApplicationIsNotRestartedWithoutItsFileSystem(t *testing.T) {
	for _, suspend := range []bool{true, false} {
		inBubble(t, options{seed: 64}, func(r *rig) {
			r.mustRedefine(func(d *cluster.Definition) {
				d.ApplicationMonitors = []cluster.ApplicationMonitor{{Name: "mon", Type: "agent", MonitorInterval: time.Second}}
				*d.ApplicationController("g1_app") = cluster.ApplicationController{Name: "g1_app", Agent: "ocf:test:db", Monitors: []string{"mon"}}
			})
			application, mounted := r.has("n1", executor.KindOCF, "g1_app"), r.has("n1", executor.KindFileSystem, "g1_fs")
			r.await(looks, "the agent runs it", application)
			time.Sleep(looks)
			if suspend {
				r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
				time.Sleep(time.Second)
			}
			since := r.eventsSeen()
			r.lose("n1", executor.KindFileSystem, "g1_fs")
			r.lose("n1", executor.KindOCF, "g1_app")
			if suspend {
				r.do(api.Request{Op: api.OpResume, Groups: []string{"g1"}})
			}
			r.await(looks, "the application runs", application)
			if !mounted() {
				r.t.Errorf("suspended %v: the application was started without its file system", suspend)
			}
			r.await(looks, "it is told", func() bool { return len(r.sentences(since, "resource_restored")) > 0 })
			if said := r.sentences(since, "server_restart"); len(said) > 0 {
				r.t.Errorf("suspended %v: its monitor restarted it: %q", suspend, said)
			}
		})
	}
}

// Both nodes get the change at once, so the address may still answer when the new one tries it.
func TestMovedPersistentAddressIsTriedAgain(t *testing.T) {
	o := options{seed: 61, more: "persistent_ips:\n  - {name: adm, address: 10.1.0.201, node: n1, network: net1}\n"}
	inBubble(t, o, func(r *rig) {
		r.snag(&snag{node: "n2", op: "start", resource: "adm", err: errors.New("it is in use on the network")}, 2)
		_, err := r.edit(func(d *cluster.Definition) { d.PersistentIPs[0].Node = "n2" })
		must(t, err)
		r.await(time.Second, "n2 has the address", r.has("n2", executor.KindPersistentIP, "adm"))
	})
}
