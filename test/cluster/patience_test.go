package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// With fence devices, a blackout of 30 s causes no outage, even if the old leader's port comes back after the others.
func TestNoNodeIsFencedAfterBlackout(t *testing.T) {
	for _, c := range []struct{ blackout, late time.Duration }{{30 * time.Second, 0}, {20 * time.Second, 4 * time.Second}} {
		inBubble(t, options{fence: true, seed: 311}, func(r *rig) {
			time.Sleep(5 * time.Second)
			check, old := r.unharmed(), r.leader()
			for _, n := range r.names {
				r.lan.Isolate(n)
			}
			time.Sleep(c.blackout)
			for _, n := range r.others(old) {
				r.lan.Heal(n)
			}
			time.Sleep(c.late)
			r.lan.Heal(old)
			time.Sleep(time.Minute)
			check()
			if told := r.sentences(0, "quorum_interrupted"); len(told) != 1 {
				t.Errorf("the history has %q", told)
			}
		})
	}
}

func TestIdleStandbySurvivesBriefOutage(t *testing.T) {
	inBubble(t, options{groups: []string{"g1 n1 n2 n3"}, seed: 312}, func(r *rig) {
		check := r.unharmed()
		r.lan.Isolate("n3")
		time.Sleep(5 * time.Second)
		r.lan.Heal("n3")
		time.Sleep(20 * time.Second)
		check()
		if told := r.sentences(0, "quorum_interrupted"); len(told) != 0 {
			t.Errorf("the majority was there all the time, but the history has %q", told)
		}
	})
}

// The disks stall between the order and the device's answer. The takeover must not wait for the long lease.
func TestFenceProofSurvivesStalledLog(t *testing.T) {
	inBubbleWith(t, options{fence: true, seed: 313}, func(r *rig) { r.fenceAnswer = 3 * time.Second }, func(r *rig) {
		time.Sleep(5 * time.Second)
		victim := r.others(r.leader())[0]
		r.machines[victim].crash()
		r.await(3*time.Second, "the order is carried out", func() bool { return r.shots.Load() > 0 })
		var resumes []func()
		for _, n := range r.others(victim) {
			resumes = append(resumes, r.machines[n].stallStore())
		}
		time.Sleep(15 * time.Second)
		for _, resume := range resumes {
			resume()
		}
		r.await(8*time.Second, "the groups run elsewhere", r.settled)
	})
}

// A check has found that the switch reports a running node as off. Its answers must no longer free that node's groups.
func TestUnreliablePowerSwitchProvesNothing(t *testing.T) {
	inBubble(t, options{fence: true, seed: 314}, func(r *rig) {
		r.fenceLies.Store(true)
		r.await(6*time.Minute, "the device is reported", func() bool {
			st := r.status()
			return len(st.Fences) > 0 && st.Fences[0].State == api.FenceDown
		})
		victim := r.others(r.leader())[0]
		r.lan.Isolate(victim)
		r.await(time.Minute, "the lease is over", r.settledBut(victim))
		if death := r.deathOf(victim); !strings.Contains(death, "proof time") {
			t.Errorf("the node is dead by: %s", death)
		}
		r.fenceLies.Store(false)
		r.recover(time.Minute)
	})
}
