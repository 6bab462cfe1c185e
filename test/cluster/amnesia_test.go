package cluster

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus"
)

// A10: an older copy of a node's store is put back while the node is down. The node catches up by itself, and the others
// notice nothing.
func TestA10RestoredStoreCatchesUp(t *testing.T) {
	for _, c := range []struct {
		name  string
		alone bool // no peer is reachable when it starts
	}{{"others can be asked at the start", false}, {"nobody can be asked at first", true}} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, options{seed: 501}, func(r *rig) {
				v := r.others(r.leader())[0]
				m := r.machines[v]
				store := filepath.Join(m.dir, "state", "raft")
				m.crash()
				saved := readStore(t, store)
				r.await(20*time.Second, "what it held runs elsewhere", r.settledBut(v))
				m.boot()
				r.recover(30 * time.Second) // one start that the image does not include
				time.Sleep(2 * time.Second)
				m.crash()
				r.await(20*time.Second, "what it held runs elsewhere", r.settledBut(v))
				writeStore(t, store, saved)
				exits, old := r.exits.Load(), r.status().Cluster.Term
				if c.alone {
					r.lan.Isolate(v)
				}
				m.boot()
				if c.alone {
					time.Sleep(3 * time.Second)
					r.lan.Heal(v)
				}
				r.recover(40 * time.Second)
				m.kill9()
				time.Sleep(time.Second)
				r.recover(20 * time.Second)
				if term := r.status().Cluster.Term; r.exits.Load() != exits || term != old {
					t.Errorf("%d daemons have ended, and the term was %d and is %d", r.exits.Load()-exits, old, term)
				}
			})
		})
	}
}

// Agents that are killed repeatedly are not mistaken for copies, whichever node leads and even if some starts were not
// recorded in time.
func TestA10KilledAgentsAreNotMistakenForCopies(t *testing.T) {
	inBubble(t, options{seed: 502}, func(r *rig) {
		for i := range 12 {
			for k, n := range r.names {
				r.machines[n].kill9()
				if (i+k)%2 == 0 {
					time.Sleep(time.Duration(r.random(300)) * time.Millisecond)
				}
				r.reconcile()
				time.Sleep(time.Duration(r.random(400)) * time.Millisecond)
			}
		}
		exits := r.exits.Load()
		r.recover(30 * time.Second)
		if r.exits.Load() != exits {
			t.Errorf("%d agents have ended by themselves", r.exits.Load()-exits)
		}
	})
}

func readStore(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	out := map[string][]byte{}
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		if e.Type().IsRegular() {
			out[e.Name()], err = os.ReadFile(filepath.Join(dir, e.Name()))
			must(t, err)
		}
	}
	return out
}

func writeStore(t *testing.T, dir string, files map[string][]byte) {
	t.Helper()
	for name, b := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
	}
}

// The power comes back everywhere at once, and one node's store is a copy. The only node that remembers its newer
// starts has not applied anything yet, and "nothing yet" must not be read as "nothing". The copy must not first reach
// agreement with the node that knows as little as it does.
func TestA10RestoredStoreAfterPowerCut(t *testing.T) {
	for _, ms := range []time.Duration{-250, -150, -50, 0, 50, 150, 250} { // the node that remembers returns this much later
		late := ms * time.Millisecond
		t.Run(late.String(), func(t *testing.T) {
			inBubble(t, options{seed: 503}, func(r *rig) {
				v, knows, blank := r.machines["n1"], r.machines["n2"], r.machines["n3"]
				store := filepath.Join(v.dir, "state", "raft")
				blank.crash()
				r.await(20*time.Second, "what it held runs elsewhere", r.settledBut("n3"))
				v.crash()
				saved := readStore(t, store)
				copied, err := consensus.LoadIdentity(store)
				must(t, err)
				v.boot() // a start that only n1 and n2 know, and a command that only they have
				r.await(30*time.Second, "the log has this start of n1", func() bool {
					id, err := consensus.LoadIdentity(store)
					return err == nil && id.Last.Number > copied.Last.Number
				})
				r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
				v.crash()
				knows.crash()
				writeStore(t, store, saved)
				if late < 0 {
					knows.boot()
					time.Sleep(-late)
				}
				v.boot()
				blank.boot()
				if late >= 0 {
					time.Sleep(late)
					knows.boot()
				}
				r.await(30*time.Second, "somebody leads", func() bool { return r.leader() != "" })
				r.await(10*time.Second, "the acknowledged command is there", func() bool {
					s := r.status()
					g := s.Group("g1")
					return r.leader() != "" && g != nil && g.Suspended
				})
				r.do(api.Request{Op: api.OpResume, Groups: []string{"g1"}})
				r.recover(time.Minute)
			})
		})
	}
}

// After a power cut on all nodes, each answers from its own log, none waits for another to catch up, and the cluster
// recovers.
func TestA10PowerCutOnAllNodes(t *testing.T) {
	for _, o := range []options{{seed: 504}, {seed: 505, profile: "fast"}, {seed: 506, nodes: 2}, {seed: 507, nodes: 5}} {
		inBubble(t, o, func(r *rig) {
			for range 3 {
				for _, n := range r.names {
					r.machines[n].crash()
				}
				time.Sleep(time.Second)
				for _, n := range r.names {
					r.machines[n].boot()
				}
				r.await(15*time.Second, "somebody leads", func() bool { return r.leader() != "" })
				r.recover(30 * time.Second)
			}
		})
	}
}
