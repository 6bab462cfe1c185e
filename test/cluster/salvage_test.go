package cluster

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/salvage"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// restartDamaged kills the daemon of an armed node, damages its state directory, and starts the next as clstrmgrd does.
func (r *rig) restartDamaged(node string, damage func(dir string) error) {
	m := r.machines[node]
	m.kill9()
	m.release()
	must(r.t, damage(filepath.Join(m.dir, "state")))
	p := &process{m: m, done: make(chan struct{}), buried: make(chan struct{})}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	opt := r.router.connect(m, p.options())
	opt.Armed = func() bool { return true }
	m.mu.Lock()
	m.proc = p
	m.mu.Unlock()
	go func() {
		defer close(p.done)
		if err := daemon.Serve(p.ctx, opt); err != nil {
			r.ledger.say("the agent of %s ends: %v", node, err)
		}
	}()
	synctest.Wait()
}

func overwrite(name string) func(string) error {
	return func(dir string) error {
		return os.WriteFile(filepath.Join(dir, name), bytes.Repeat([]byte("damage!!"), 2048), 0o600)
	}
}

// handsOver fails unless g1 leaves the node in order, and the others say why.
func (r *rig) handsOver(node string) {
	r.t.Helper()
	r.await(20*time.Second, "another node serves g1", func() bool { return r.holder("g1") != "" && r.holder("g1") != node })
	time.Sleep(time.Minute)
	if m := r.machines[node]; !m.isOn() || r.shots.Load() > 0 {
		r.fatal("%s was reset (%s), after %d shots", node, m.why, r.shots.Load())
	}
	r.showsDamage()
}

func (r *rig) showsDamage() {
	r.t.Helper()
	for _, c := range r.leaderStatus().Concerns {
		if c.Code == problem.StateDamaged.Code {
			return
		}
	}
	r.fatal("the leader does not show the damage")
}

func TestDamagedStateDirectoryHandsGroupsOver(t *testing.T) {
	for name, damage := range map[string]func(dir string) error{
		"garbage in the log":      overwrite("raft/raft.db"),
		"the log is gone":         func(dir string) error { return os.RemoveAll(filepath.Join(dir, "raft")) },
		"the record of the store": overwrite("raft/identity.json"),
		"the tombstones":          overwrite("tombstones"),
		"the life":                overwrite("life.json"),
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, options{fence: true}, func(r *rig) {
				time.Sleep(5 * time.Second)
				holder := r.holder("g1")
				r.restartDamaged(holder, damage)
				r.handsOver(holder)
			})
		})
	}
}

func TestTwoNodesDamagedStateDirectory(t *testing.T) {
	inEachRole(t, options{fence: true}, func(r *rig, holder, _ string) {
		r.restartDamaged(holder, overwrite("raft/raft.db"))
		r.handsOver(holder)
	})
}

// The damaged store has forgotten its votes, so the leader must not count on it.
func TestDamagedNodeKeepsGroupsThatNobodyCanTakeAndHasNoVote(t *testing.T) {
	inBubble(t, options{groups: []string{"g1 n1", "g2 n2"}}, func(r *rig) {
		time.Sleep(5 * time.Second)
		starts := r.ledger.starts("g1")
		r.restartDamaged("n1", overwrite("raft/raft.db"))
		time.Sleep(time.Minute)
		if r.holder("g1") != "n1" || r.ledger.starts("g1") != starts {
			r.fatal("g1 is on %q after %d more starts", r.holder("g1"), r.ledger.starts("g1")-starts)
		}
		r.showsDamage()
		if q := r.leaderStatus().Cluster.Quorum; q.Alive != 2 {
			r.fatal("the status counts %d votes", q.Alive)
		}
		r.machines["n3"].crash()
		r.await(30*time.Second, "the leases end without a majority", func() bool { return r.holder("g1") == "" && r.holder("g2") == "" })
	})
}

// The log is left as it is, because it may only be of a newer format. So the node is its old self once it is repaired.
func TestRepairedNodeReturnsWithItsTombstones(t *testing.T) {
	inBubble(t, options{}, func(r *rig) {
		time.Sleep(5 * time.Second)
		holder := r.holder("g1")
		m := r.machines[holder]
		record := filepath.Join(m.dir, "state/raft/identity.json")
		good, err := os.ReadFile(record)
		must(r.t, err)
		r.restartDamaged(holder, func(string) error {
			return os.WriteFile(record, bytes.Replace(good, []byte(`"format": 1`), []byte(`"format": 99`), 1), 0o600)
		})
		r.handsOver(holder)
		m.kill9()
		m.release()
		must(r.t, os.WriteFile(record, good, 0o600))
		must(r.t, os.Chtimes(record, time.Unix(1, 0), time.Unix(1, 0)))
		must(r.t, salvage.End(&config.Node{StateDir: filepath.Join(m.dir, "state"), RunDir: filepath.Join(m.dir, "run")}))
		promised, err := executor.OpenTombstones(filepath.Join(m.dir, "state/tombstones"))
		must(r.t, err)
		if promised.Highest()["g1"] == 0 {
			r.fatal("the release of g1 is forgotten: %v", promised.Highest())
		}
		m.startAgent()
		time.Sleep(5 * time.Second)
		r.do(api.Request{Op: api.OpStart, Nodes: []string{holder}})
		r.do(api.Request{Op: api.OpMove, Groups: []string{"g1"}, Node: holder})
		r.await(20*time.Second, "g1 is back", func() bool { return r.holder("g1") == holder })
	})
}
