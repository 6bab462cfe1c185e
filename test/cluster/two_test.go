package cluster

import (
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
)

// The cluster survives a crash of either node, whichever leads and whichever hosts the voter.
func TestTwoNodesCrash(t *testing.T) {
	for _, c := range []struct {
		name  string
		o     options
		bound time.Duration
	}{
		{"fence", options{nodes: 2, fence: true}, 6 * time.Second},
		{"lease", options{nodes: 2}, 10 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, c.o, func(r *rig) {
				places := map[string]int{}
				for i := range 6 {
					v := r.names[i%2]
					place := "other"
					if r.leader() == v {
						place = "leader"
					}
					if r.host() == v {
						place += ", host"
					}
					places[place]++
					r.watch.forget()
					r.machines[v].crash()
					r.await(c.bound+5*time.Second, "the survivor serves everything", r.settledBut(v))
					r.within(c.bound, "crash of the "+place)
					time.Sleep(bootTime)
					r.machines[v].boot()
					r.recover(time.Minute)
					r.await(30*time.Second, "all vote", r.allVote)
					time.Sleep(time.Second) // until it is admitted, the next crash is a cold start, which waits for the lease
				}
				t.Logf("crashes of: %v; the longest outage %v", places, r.watch.longest(""))
			})
		})
	}
}

// The nodes lose each other while both see the volume. Only the voter's host continues.
func TestTwoNodesCutApart(t *testing.T) {
	inBubble(t, options{nodes: 2}, func(r *rig) {
		for range 4 {
			host := r.host()
			r.lan.Cut("n1", "n2")
			r.await(20*time.Second, "the host of the voter serves everything", func() bool {
				return r.holder("g1") == host && r.holder("g2") == host
			})
			r.lan.Heal()
			r.recover(time.Minute)
			r.await(30*time.Second, "all vote", r.allVote)
		}
	})
}

// An ioCount counts the accesses of a process to the volume.
type ioCount struct{ reads, writes atomic.Int64 }

func (c *ioCount) add(write bool) {
	if write {
		c.writes.Add(1)
	} else {
		c.reads.Add(1)
	}
}

func (c *ioCount) take() (reads, writes int64) { return c.reads.Swap(0), c.writes.Swap(0) }

// An idle two-node cluster rarely accesses its volume (attack B8). The test counts the agents, and the voter with a
// real log.
func TestB8DiskLoadOfTwoIdleNodes(t *testing.T) {
	for profile, most := range map[string]float64{"default": 18, "fast": 25, "careful": 12} {
		inBubble(t, options{nodes: 2, profile: profile}, func(r *rig) {
			host := r.host()
			time.Sleep(20 * time.Second)
			for _, n := range r.names {
				r.machines[n].agentIO.take()
				r.machines[n].voterIO.take()
			}
			time.Sleep(time.Minute)
			for _, n := range r.names {
				ar, aw := r.machines[n].agentIO.take()
				vr, vw := r.machines[n].voterIO.take()
				all := float64(ar+aw+vr+vw) / 60
				t.Logf("%s: %s, hosts the voter %v: %.1f accesses per second: agent %.1f reads, %.1f writes; voter %.1f reads, %.1f writes", profile, n, n == host,
					all, float64(ar)/60, float64(aw)/60, float64(vr)/60, float64(vw)/60)
				if all > most {
					t.Errorf("%s: %.1f accesses per second by %s", profile, all, n)
				}
			}
		})
	}
}

// A diskTrouble is a fault on the path from one machine to the volume.
type diskTrouble struct {
	what  string
	delay time.Duration // applies to each access
	path  string        // the affected volume; all if empty
	hang  chan struct{} // accesses block until it is closed
	err   error         // applies to each access
	write error         // applies to each write
}

// diskFault applies the fault on the machine's path to the volume to one access.
func (m *machine) diskFault(write bool, path string) error {
	f := m.trouble.Load()
	if f == nil || f.path != "" && f.path != path {
		return nil
	}
	if f.hang != nil {
		<-f.hang
	}
	time.Sleep(f.delay)
	if write && f.write != nil {
		return f.write
	}
	return f.err
}

// disturb injects a fault on the machine's path to the volume, until better is called.
func (m *machine) disturb(f *diskTrouble) (better func()) {
	m.r.ledger.say("fault: for %s the volume is %s", m.name, f.what)
	m.trouble.Store(f)
	return func() {
		m.trouble.Store(nil)
		if f.hang != nil {
			close(f.hang)
		}
	}
}

// diskTroubles returns a fresh list of faults for each use.
func diskTroubles() []*diskTrouble {
	return []*diskTrouble{{what: "gone", err: syscall.EIO}, {what: "read-only", write: syscall.EROFS},
		{what: "slow", delay: 1010 * time.Millisecond}, // just over T_io
		{what: "hung", hang: make(chan struct{})}}
}

// The path to the volume fails on one node or on both, in every possible way. No group moves or stops, no node is
// declared dead or reset, and the status shows the fault. Everything returns to normal when the disk works again.
func TestTwoNodesDiskFaults(t *testing.T) {
	for i, kind := range diskTroubles() {
		for _, where := range []string{"host", "other", "both"} {
			inBubble(t, options{nodes: 2, fence: true}, func(r *rig) {
				host := r.host()
				nodes := map[string][]string{"host": {host}, "other": r.others(host), "both": r.names}[where]
				f := diskTroubles()[i]
				defer func() { // before the rig is closed
					for _, n := range r.names {
						r.machines[n].trouble.Store(nil)
					}
				}()
				starts := r.ledger.starts("g1") + r.ledger.starts("g2")
				dead := r.incarnation("n1") + r.incarnation("n2")
				for _, n := range nodes {
					r.machines[n].trouble.Store(f)
				}
				time.Sleep(20 * time.Second)
				if r.holder("g1") != "n1" || r.holder("g2") != "n2" || r.ledger.starts("g1")+r.ledger.starts("g2") != starts || r.shots.Load() != 0 {
					t.Errorf("%s on %s: g1 on %q, g2 on %q, %d starts, %d shots", kind.what, where, r.holder("g1"), r.holder("g2"),
						r.ledger.starts("g1")+r.ledger.starts("g2")-starts, r.shots.Load())
				}
				for _, n := range r.names {
					s := r.machines[n].agent().Status()
					for _, o := range s.Nodes {
						if o.State != api.NodeNormal {
							t.Errorf("%s on %s: %s shows %s as %s", kind.what, where, n, o.Name, o.State)
						}
					}
					if q := s.Cluster.Quorum; q.Spare() != 0 || s.Severity != api.SeverityWarning {
						t.Errorf("%s on %s: %s is %s, and says that %s", kind.what, where, n, s.Severity, q.Sentence)
					}
					text := s.Cluster.Repository.Sentence
					ill := slices.Contains(nodes, n)
					if told := strings.Contains(text, "cannot reach the volume") || strings.Contains(text, "do not arrive"); told != ill {
						t.Errorf("%s on %s: %s says of the volume: %s", kind.what, where, n, text)
					}
					if n == nodes[0] {
						t.Logf("%s on %s: %s says: %s; %s", kind.what, where, n, text, s.Cluster.Quorum.Sentence)
					}
				}
				if f.hang != nil {
					close(f.hang)
				}
				for _, n := range nodes {
					r.machines[n].trouble.Store(nil)
				}
				r.recover(time.Minute)
				r.await(time.Minute, "all vote", r.allVote)
				if now := r.incarnation("n1") + r.incarnation("n2"); now != dead {
					t.Errorf("%s on %s: incarnations have changed", kind.what, where)
				}
			})
		}
	}
}

// Blocks of the volume are filled with garbage: one of each kind alone, and then all in turn. Some are rewritten and
// some never are, so the volume may end up unusable. Whatever happens to it, nothing moves.
func TestTwoNodesGarbageOnVolume(t *testing.T) {
	const nodes = 4 // the capacity of the smallest volume
	var all []int64
	for block := range int64(mailEnd/repository.BlockSize + 64) {
		all = append(all, block)
	}
	for _, blocks := range [][]int64{all, {0}, {1}, {2}, {1 + nodes}, {2 + nodes}, {1 + 2*nodes}, {2 + 2*nodes}, {1 + 3*nodes}, {2 + 3*nodes},
		{mailFrom/repository.BlockSize + 1}, {mailFrom/repository.BlockSize + nodes}, {mailEnd / repository.BlockSize}, {mailEnd/repository.BlockSize + 1}} {
		inBubble(t, options{nodes: 2, fence: true}, func(r *rig) {
			starts := r.ledger.starts("g1") + r.ledger.starts("g2")
			dead := r.incarnation("n1") + r.incarnation("n2")
			garbage := make([]byte, repository.BlockSize)
			said := ""
			for _, block := range blocks {
				for i := range garbage {
					garbage[i] = byte(r.random(256))
				}
				r.disk.Set(block*repository.BlockSize, garbage)
				time.Sleep(2500*time.Millisecond + 10*time.Second/time.Duration(len(blocks)))
				if r.holder("g1") != "n1" || r.holder("g2") != "n2" || r.ledger.starts("g1")+r.ledger.starts("g2") != starts || r.shots.Load() != 0 ||
					r.incarnation("n1")+r.incarnation("n2") != dead {
					r.fatal("garbage in block %d: g1 on %q, g2 on %q, %d shots", block, r.holder("g1"), r.holder("g2"), r.shots.Load())
				}
				s := r.machines["n1"].agent().Status()
				if text := s.Cluster.Repository.Sentence; said != text {
					said = text
					t.Logf("block %d: %s", block, text)
				}
			}
		})
	}
}

// The network is cut while the path to the volume is faulty on the voter's host, on the other node, or on both.
// Whichever node continues, no group has two owners (see the checkers), and everything is served again once both faults
// are healed.
func TestTwoNodesCutApartWithDiskFaults(t *testing.T) {
	for i, kind := range diskTroubles() {
		for _, where := range []string{"host", "other", "both"} {
			inBubble(t, options{nodes: 2, fence: i%2 == 0}, func(r *rig) {
				host := r.host()
				nodes := map[string][]string{"host": {host}, "other": r.others(host), "both": r.names}[where]
				f := diskTroubles()[i]
				for _, n := range nodes {
					r.machines[n].trouble.Store(f)
				}
				time.Sleep(time.Duration(r.random(3000)) * time.Millisecond)
				r.lan.Cut("n1", "n2")
				time.Sleep(20 * time.Second)
				t.Logf("%s on %s (the host was %s): g1 on %q, g2 on %q, %d shots", kind.what, where, host, r.holder("g1"), r.holder("g2"), r.shots.Load())
				if where == "other" && (r.holder("g1") != host || r.holder("g2") != host) {
					t.Errorf("%s on the other: the host serves not all", kind.what)
				}
				if f.hang != nil {
					close(f.hang)
				}
				for _, n := range nodes {
					r.machines[n].trouble.Store(nil)
				}
				time.Sleep(5 * time.Second)
				r.lan.Heal()
				r.recover(time.Minute)
				r.await(time.Minute, "all vote", r.allVote)
			})
		}
	}
}

// A partition in time: a change that one node received while alone is known to the other when that starts alone.
func TestTwoNodesPartitionInTime(t *testing.T) {
	for i, first := range []string{"n1", "n2"} {
		second := []string{"n2", "n1"}[i]
		t.Run(first+" decides alone", func(t *testing.T) {
			inBubble(t, options{nodes: 2}, func(r *rig) {
				r.machines[second].crash()
				r.await(20*time.Second, first+" serves everything", r.settledBut(second))
				r.do(api.Request{Op: api.OpSuspend, Groups: []string{"g1"}})
				r.machines[first].crash()
				r.machines[second].boot()
				r.await(30*time.Second, second+" leads", func() bool { return r.leader() == second })
				// A leader shows its state before it has applied the end of its log, and decides nothing until then.
				r.await(5*time.Second, second+" knows that g1 was suspended", func() bool {
					s := r.status()
					g := s.Group("g1")
					return g != nil && g.Suspended
				})
				r.machines[first].boot()
				r.await(time.Minute, "both are there", func() bool { return r.allUp() && r.allVote() })
			})
		})
	}
}
