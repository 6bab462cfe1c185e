package cluster

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A slow fence order is cancelled when its target has come back by itself. The new boot is not fenced, and the groups
// of the old one are freed by the boot's own proof.
func TestSlowFenceSparesRebootedNode(t *testing.T) {
	for _, at := range []time.Duration{1700 * time.Millisecond, 3 * time.Second, 5 * time.Second, 8 * time.Second} {
		t.Run(at.String(), func(t *testing.T) {
			inBubbleWith(t, options{fence: true, seed: 301}, func(r *rig) { r.fenceTime = 9 * time.Second }, func(r *rig) {
				v := r.others(r.leader())[0]
				m := r.machines[v]
				m.crash()
				time.Sleep(at)
				boots := m.boots
				m.boot()
				time.Sleep(25 * time.Second)
				if r.shots.Load() != 0 || m.boots != boots+1 || !m.isOn() {
					t.Errorf("%d shots: the new boot of %s was shot (%d boots, on %v)", r.shots.Load(), v, m.boots-boots, m.isOn())
				}
				r.recover(20 * time.Second)
			})
		})
	}
}

// A node that was cut off and reconnects without a reboot, while a slow order against it is under way, is not fenced
// either.
func TestSlowFenceSparesReconnectedNode(t *testing.T) {
	inBubbleWith(t, options{fence: true, seed: 302}, func(r *rig) { r.fenceTime = 9 * time.Second }, func(r *rig) {
		v := r.others(r.leader())[0]
		r.lan.Isolate(v)
		time.Sleep(2200 * time.Millisecond)
		r.lan.Heal(v)
		time.Sleep(20 * time.Second)
		if r.shots.Load() != 0 || !r.machines[v].isOn() {
			t.Errorf("%d shots: %s was shot after it was heard again", r.shots.Load(), v)
		}
		r.recover(20 * time.Second)
	})
}

// The leader that ordered the fence dies, and the node is back when the next leader is elected. The log's record of its
// silence comes from the old leader. The new leader does not fence a node that it has just heard from.
func TestFenceAfterElectionSparesRebootedNode(t *testing.T) {
	var first atomic.Value
	inBubbleWith(t, options{fence: true, seed: 303}, func(r *rig) {
		r.fenceBy = func(shooter string) time.Duration {
			if shooter == first.Load() {
				return time.Minute
			}
			return 0
		}
	}, func(r *rig) {
		l := r.leader()
		first.Store(l)
		m := r.machines[r.others(l)[0]]
		m.crash()
		r.await(5*time.Second, m.name+" is silent", func() bool {
			s := r.status()
			return s.Node(m.name).State == api.NodeSilent
		})
		m.boot()
		r.machines[l].crash()
		time.Sleep(time.Second)
		r.awaitLeader(10 * time.Second)
		r.await(40*time.Second, "what the two held runs elsewhere", func() bool { return r.settled() })
		if !m.isOn() || m.boots != 2 {
			t.Errorf("the new boot of %s was shot (%d boots, on %v)", m.name, m.boots, m.isOn())
		}
		r.recover(60 * time.Second)
	})
}

// A node that sends its hello and dies before it is introduced is still fenced.
func TestNodeThatDiesAfterHelloIsFenced(t *testing.T) {
	inBubble(t, options{fence: true, seed: 304}, func(r *rig) {
		r.fenceBroken.Store(true)
		v := r.others(r.leader())[0]
		m := r.machines[v]
		gate := make(chan struct{})
		defer close(gate)
		m.crash()
		time.Sleep(1800 * time.Millisecond)
		r.snag(&snag{node: v, op: "probe", gate: gate}, 0) // it never reaches its introduction
		m.boot()
		time.Sleep(time.Second)
		m.crash()
		r.fenceBroken.Store(false)
		r.await(boundLease, "it is fenced", func() bool { return r.shots.Load() > 0 })
	})
}

// supplies are the power supplies of nodes: a node is off when both are.
type supplies struct {
	r      *rig
	mu     sync.Mutex
	off    map[string]bool
	calls  []string
	broken map[string]bool
}

func (s *supplies) hand(device, node string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls = append(s.calls, device)
	if s.broken[device] {
		return "", errNoPower
	}
	s.off[device+node] = true
	if s.off["pdu1"+node] && s.off["pdu2"+node] && s.r.machines[node].isOn() {
		s.r.machines[node].end("both supplies of it are off")
	}
	return device + " says that " + node + " is off", nil
}

// The first level is tried, then the two devices of the second together. Switching off only one supply is not a proof.
func TestFenceLevels(t *testing.T) {
	const devices = `fence_devices:
  - {name: pdu1, agent: /opt/fence, nodes: [n1, n2, n3], levels: [2]}
  - {name: ilo, agent: /opt/fence, nodes: [n1, n2, n3], levels: [1]}
  - {name: pdu2, agent: /opt/fence, nodes: [n1, n2, n3], levels: [2]}`
	for _, second := range []bool{true, false} {
		t.Run(fmt.Sprintf("second supply answers %v", second), func(t *testing.T) {
			s := &supplies{off: map[string]bool{}, broken: map[string]bool{"ilo": true, "pdu2": !second}}
			inBubbleWith(t, options{seed: 305, more: devices}, func(r *rig) { s.r, r.fenceHand = r, s.hand }, func(r *rig) {
				v := r.others(r.leader())[0]
				r.lan.Isolate(v)
				time.Sleep(8 * time.Second) // a little longer than the tolerance
				s.mu.Lock()
				calls := strings.Join(s.calls, " ")
				s.mu.Unlock()
				st := r.status()
				n := st.Node(v)
				switch {
				case second && calls != "ilo pdu1 pdu2 pdu1":
					t.Errorf("the devices were called: %s", calls)
				case second && (r.machines[v].isOn() || n.Incarnation == 0 || n.State == api.NodeNormal):
					t.Errorf("%s is on, or %s, after both of its supplies were switched off", v, n.State)
				case !second && !strings.HasPrefix(calls, "ilo pdu1 pdu2 "):
					t.Errorf("the devices were called: %s", calls)
				case !second && strings.Contains(r.deathOf(v), "fenced"):
					t.Errorf("one supply of two was taken for a proof: %s", r.deathOf(v))
				}
				r.lan.Heal(v)
				if !r.machines[v].isOn() {
					r.machines[v].boot()
				}
				s.mu.Lock()
				s.off = map[string]bool{}
				s.mu.Unlock()
				r.recover(60 * time.Second)
			})
		})
	}
}

// deathOf returns the newest message in the history about the node's death.
func (r *rig) deathOf(node string) string {
	h, err := r.anyAgent().Events(0, 1000)
	must(r.t, err)
	text := ""
	for _, e := range h.Events {
		if e.Kind == "node_dead" && e.Node == node {
			text = e.Sentence
		}
	}
	return text
}

// reservations defines a device for each node that fences it from its disks.
const reservations = `fence_devices:
  - {name: pr1, agent: /opt/fence_scsi, nodes: [n1], storage: true}
  - {name: pr2, agent: /opt/fence_scsi, nodes: [n2], storage: true}
  - {name: pr3, agent: /opt/fence_scsi, nodes: [n3], storage: true}`

// Each node registers with its disks before it starts anything. A silent node is fenced from its disks when its lease
// has run out, and only then do its groups start elsewhere. It registers again when it comes back.
func TestSilentNodeIsFencedFromDisks(t *testing.T) {
	inBubble(t, options{seed: 306, more: reservations}, func(r *rig) {
		for _, n := range r.names {
			if !r.keys.has(n) {
				t.Errorf("%s serves, and is not registered with the disks", n)
			}
		}
		v := r.others(r.leader())[0]
		group := "g" + v[1:]
		r.keys.spoil(true)
		r.machines[v].crash()
		time.Sleep(boundLease + 10*time.Second)
		if on := r.holder(group); on != "" {
			t.Errorf("%s runs on %s, and the disks were not taken from %s", group, on, v)
		}
		r.keys.spoil(false)
		r.await(40*time.Second, "the group is taken over", func() bool { return r.holder(group) != "" })
		if r.keys.has(v) || !strings.Contains(r.deathOf(v), "the disks were taken from "+v) {
			t.Errorf("%s is registered: %v; %s", v, r.keys.has(v), r.deathOf(v))
		}
		r.machines[v].boot()
		r.await(30*time.Second, "it is registered again", func() bool { return r.keys.has(v) })
		r.do(api.Request{Op: api.OpMove, Groups: []string{group}, Node: v})
		r.await(10*time.Second, "it serves again", func() bool { return r.holder(group) == v })
	})
}

// A daemon that restarts while its groups run does not register, and they keep running. A node that cannot register
// takes no group.
func TestRegistrationUnderRunningGroups(t *testing.T) {
	inBubble(t, options{seed: 307, more: reservations}, func(r *rig) {
		v, other := r.others(r.leader())[0], "g"+r.leader()[1:]
		before := r.keys.calls()
		r.machines[v].kill9()
		time.Sleep(100 * time.Millisecond)
		r.machines[v].startAgent()
		r.await(15*time.Second, "the daemon is back", func() bool { return r.allUp() && r.settled() })
		r.do(api.Request{Op: api.OpMove, Groups: []string{other}, Node: v})
		r.await(15*time.Second, "it takes another group", func() bool { return r.holder(other) == v })
		if now := r.keys.calls(); now != before {
			t.Errorf("registered under running groups: %s, before %s", now, before)
		}
		r.machines[v].crash()
		r.await(40*time.Second, "its group is taken over", func() bool { return r.holder("g"+v[1:]) != "" })
		r.fenceBroken.Store(true)
		r.machines[v].boot()
		r.await(30*time.Second, "it is back", r.allUp)
		if _, err := r.try(api.Request{Op: api.OpMove, Groups: []string{"g" + v[1:]}, Node: v}); err != nil {
			t.Log(err)
		}
		r.await(30*time.Second, "the group comes back from a node without disks", func() bool { return r.settled() && r.holder("g"+v[1:]) != v })
		r.fenceBroken.Store(false)
	})
}

// The disks lose the registration of a live node, as happens on an array that does not keep registrations across a
// power loss. That node could neither fence another nor write. This is reported before it matters.
func TestLostDiskRegistrationIsReported(t *testing.T) {
	inBubble(t, options{seed: 309, more: strings.ReplaceAll(reservations, "}", ", check_interval: 10s}")}, func(r *rig) {
		is := func(want string) func() bool {
			return func() bool {
				for _, f := range r.anyAgent().Status().Fences {
					if f.State != want {
						return false
					}
				}
				return true
			}
		}
		r.await(time.Minute, "all devices answer", is(api.FenceAnswers))
		r.keys.forget()
		r.await(time.Minute, "all are told to be down", is(api.FenceDown))
	})
}

// A device that stops answering is reported once and shown on every node, and so is its return. No group moves because
// of it.
func TestUnresponsiveFenceDeviceIsReported(t *testing.T) {
	const device = "fence_devices:\n  - {name: power, agent: /opt/fence, nodes: [n1, n2, n3], timeout: 5s, check_interval: 10s}"
	inBubble(t, options{seed: 308, more: device}, func(r *rig) {
		is := func(want string) func() bool {
			return func() bool {
				for _, n := range r.names {
					if st := r.machines[n].agent().Status(); len(st.Fences) != 1 || st.Fences[0].State != want {
						return false
					}
				}
				return true
			}
		}
		r.await(30*time.Second, "it answers", is(api.FenceAnswers))
		r.fenceBroken.Store(true)
		r.await(40*time.Second, "it is down", is(api.FenceDown))
		r.fenceBroken.Store(false)
		r.await(40*time.Second, "it answers again", is(api.FenceAnswers))
		h, err := r.anyAgent().Events(0, 1000)
		must(t, err)
		told := ""
		for _, e := range h.Events {
			if strings.HasPrefix(e.Kind, "fence_device") || e.Kind == "rg_move" {
				told += e.Kind + " "
			}
		}
		if told != "fence_device_down fence_device_up " {
			t.Errorf("told: %s", told)
		}
	})
}

// The daemon that has fenced a node ends before it has switched the node on, or while it does.
func TestPowerOnOutlastsTheLeader(t *testing.T) {
	const device = "fence_devices:\n  - {name: power, agent: /opt/fence, nodes: [n1, n2, n3], power_on: true}"
	for _, after := range []string{"node_dead", "node_power_on"} {
		t.Run("after "+after, func(t *testing.T) {
			inBubble(t, options{seed: 312, more: device}, func(r *rig) {
				leader := r.leader()
				v := r.others(leader)[0]
				r.lan.Isolate(v)
				r.await(time.Minute, after, func() bool { return r.told(after) > 0 })
				r.machines[leader].kill9()
				r.lan.Heal(v)
				if r.machines[v].isOn() {
					t.Fatal("the node is on already, so this test shows nothing")
				}
				time.Sleep(time.Second)
				r.machines[leader].startAgent()
				r.await(time.Minute, "the node is switched on", r.machines[v].isOn)
				r.recover(60 * time.Second)
				if on, failed := r.told("node_power_on"), r.told("node_power_on_failed"); on != 1 || failed != 0 {
					t.Errorf("%d events say that it was switched on, %d that it was not", on, failed)
				}
			})
		})
	}
}

// The leader ends before the device has answered. Its successor finds the node off, as if a person had switched it off.
func TestInterruptedFencingSaysThatNodeStaysOff(t *testing.T) {
	const device = "fence_devices:\n  - {name: power, agent: /opt/fence, nodes: [n1, n2, n3], power_on: true}"
	inBubbleWith(t, options{seed: 313, more: device}, func(r *rig) {
		r.fenceHand = func(device, node string) (string, error) {
			if !r.machines[node].isOn() {
				return "switch " + device + " says that " + node + " was already off", nil
			}
			r.machines[node].end("fenced")
			time.Sleep(time.Second)
			return "", errNoPower
		}
	}, func(r *rig) {
		leader := r.leader()
		v := r.others(leader)[0]
		r.lan.Isolate(v)
		r.await(time.Minute, "the node is off", func() bool { return !r.machines[v].isOn() })
		r.machines[leader].kill9()
		r.lan.Heal(v)
		time.Sleep(2 * time.Second)
		r.machines[leader].startAgent()
		r.await(time.Minute, "an event says that it stays off", func() bool { return r.told("node_power_on_failed") == 1 })
		r.machines[v].boot()
		r.recover(60 * time.Second)
	})
}

// A node that hangs repeatedly is switched on three times, and then stays off. The rig's ledger checks throughout that
// no group is held twice.
func TestPowerOnIsBounded(t *testing.T) {
	const device = "fence_devices:\n  - {name: power, agent: /opt/fence, nodes: [n1, n2, n3], power_on: true}"
	for _, took := range []time.Duration{100 * time.Millisecond, 15 * time.Second} { // the lease runs out before the longer delay
		t.Run(fmt.Sprintf("the switch takes %v", took), func(t *testing.T) {
			inBubbleWith(t, options{seed: 311, more: device}, func(r *rig) { r.fenceTime = took }, func(r *rig) {
				v := r.others(r.leader())[0]
				for round := 1; round <= 4; round++ {
					if r.holder("g1") != v { // a node that holds nothing is not fenced
						r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: v})
						r.await(time.Minute, "it holds g1", func() bool { return r.holder("g1") == v })
					}
					shots := r.shots.Load()
					r.lan.Isolate(v)
					r.await(time.Minute, "the node is fenced", func() bool { return r.shots.Load() > shots })
					r.lan.Heal(v)
					time.Sleep(30 * time.Second)
					if on := r.machines[v].isOn(); on != (round <= 3) {
						t.Fatalf("after fencing %d the node is on: %v", round, on)
					}
				}
				if on, failed := r.told("node_power_on"), r.told("node_power_on_failed"); on != 3 || failed != 1 {
					t.Errorf("%d events say that it was switched on, %d that it was not", on, failed)
				}
				r.machines[v].boot()
				r.recover(60 * time.Second)
			})
		})
	}
}

// The old host says "off" of a machine that was restarted on another. No regular check runs that could find this.
func TestNodeThatReturnsOnAnotherHostIsNotCalledOff(t *testing.T) {
	inBubble(t, options{fence: true, seed: 1402, groups: []string{"g1 n1 n2"}}, func(r *rig) {
		r.mustRedefine(func(d *cluster.Definition) { d.FenceDevices[0].CheckInterval = new(time.Duration(0)) })
		time.Sleep(time.Second)
		r.machines["n1"].crash()
		r.awaitG1("n2")
		if proof := r.deathOf("n1"); !strings.Contains(proof, "fenced") {
			t.Errorf("the device has seen that boot, but the proof is %q", proof)
		}
		r.machines["n1"].otherHost.Store(true)
		r.boot("n1")
		r.await(time.Minute, "n1 is back", r.allUp)
		r.moveAndWait("g1", "n1")
		r.lan.Cut("n1", "n2")
		r.lan.Cut("n1", "n3")
		r.await(2*time.Minute, "the lease ends", func() bool { return r.holder("g1") == "n2" }) // the ledger looks for two holders
	})
}
