package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/feature"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// These tests run real daemons with the stand-in of database_test.go. Its checks hold in all of them: no primary lacks a
// confirmed write, and there are never two.

// withDatabase runs a test on two nodes and a witness. Group db is online on n1, and both copies are current.
func withDatabase(t *testing.T, test func(r *rig)) {
	t.Helper()
	withDatabaseOn(t, options{nodes: 2, witnesses: 1, groups: []string{}}, test)
}

func withDatabaseOn(t *testing.T, o options, test func(r *rig)) {
	t.Helper()
	o.database = true
	inBubble(t, o, func(r *rig) {
		r.addDatabase(func(d *cluster.Definition, g *cluster.ResourceGroup) {
			d.ApplicationControllers = append(d.ApplicationControllers, cluster.ApplicationController{Name: "db_data", Agent: cluster.AgentPgsql,
				Promotable: true, Params: map[string]string{"pgdata": "/srv/pg", "pgport": "5432", "rep_mode": "sync"}})
			g.Applications = []string{"db_data"}
		})
		r.do(api.Request{Op: api.OpOnline, Groups: []string{"db"}, Node: "n1"})
		r.awaitDatabase("n1", "n1", "n2")
		test(r)
	})
}

func (r *rig) addDatabase(data func(*cluster.Definition, *cluster.ResourceGroup)) {
	r.t.Helper()
	r.mustRedefine(func(d *cluster.Definition) {
		g := cluster.ResourceGroup{Name: "db", Nodes: []string{"n1", "n2"}, ServiceIPs: []string{"db_ip"}}
		d.ServiceIPs = append(d.ServiceIPs, cluster.ServiceIP{Name: "db_ip", Address: "10.1.0.200", Network: "net1"})
		data(d, &g)
		d.ResourceGroups = append(d.ResourceGroups, g)
	})
}

// copiesOn returns the database's copies as a node shows them, or as the leader does if node is empty.
func (r *rig) copiesOn(node string) *api.Copies {
	st := r.status()
	if node != "" {
		st = r.machines[node].agent().Status()
	}
	for _, g := range st.Groups {
		if g.Name == "db" {
			return g.Copies
		}
	}
	return nil
}

func (r *rig) current() []string { return r.copiesOn("").Where(api.CopyCurrent) }

// awaitDatabase waits until the primary confirms writes, and exactly these copies are current.
func (r *rig) awaitDatabase(primary string, current ...string) {
	r.t.Helper()
	r.await(2*time.Minute, "db runs on "+primary+" with current copies on "+strings.Join(current, ", "), func() bool {
		return r.holder("db") == primary && slices.Equal(r.current(), current) && r.settled()
	})
	before := r.db.confirmations()
	r.await(10*time.Second, "writes are confirmed", func() bool { return r.db.confirmations() > before+2 })
}

// setLink breaks or mends the replication link.
func (r *rig) setLink(up bool) {
	r.ledger.say("the replication link is up: %v", up)
	r.db.do(func() { r.db.linkDown = !up })
}

// staysOffline fails if the database is started within a minute.
func (r *rig) staysOffline() {
	r.t.Helper()
	before := r.db.confirmations()
	if time.Sleep(time.Minute); r.holder("db") != "" || r.db.confirmations() != before {
		r.fatal("db was started without a current copy")
	}
}

// standbyUntouched returns a check that the node's server has kept running.
func (r *rig) standbyUntouched(node string) (check func(after string)) {
	starts := r.db.on(node).starts
	return func(after string) {
		r.t.Helper()
		if s := r.db.on(node); !s.up || s.starts != starts {
			r.fatal("after %s the server on %s runs: %v, and was started %d more times", after, node, s.up, s.starts-starts)
		}
	}
}

func (r *rig) moveDatabase(to string) {
	r.do(api.Request{Op: api.OpMove, Groups: []string{"db"}, Node: to})
}

func TestStandbyTakesOverAndFormerPrimaryRejoins(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.awaitAllWell()
		r.machines["n1"].crash()
		r.awaitDatabase("n2", "n2")
		r.machines["n1"].boot()
		r.awaitDatabase("n2", "n1", "n2")
		r.moveDatabase("n1")
		r.awaitDatabase("n1", "n1", "n2")
		r.awaitAllWell()
	})
}

func TestPrimaryGoesOnWithoutStandbyAndShowsItsCatchingUp(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.machines["n2"].crash()
		r.awaitDatabase("n1", "n1")
		r.db.do(func() { r.db.lagging = true })
		r.machines["n2"].boot()
		shown := func(node string) string { return r.copiesOn(node).On("n2").Detail }
		r.await(time.Minute, "the witness shows the progress", func() bool { return strings.HasSuffix(shown("n3"), "rows to go") })
		time.Sleep(40 * time.Second)
		first, index := shown("n2"), r.status().Cluster.AppliedIndex
		time.Sleep(20 * time.Second)
		if now, entries := shown("n2"), r.status().Cluster.AppliedIndex-index; now == first || entries > 2 {
			r.fatal("the progress went from %q to %q, and took %d entries of the log", first, now, entries)
		}
		r.db.do(func() { r.db.lagging = false })
		r.awaitDatabase("n1", "n1", "n2")
		if n := r.ledger.starts("db"); n != 1 {
			t.Errorf("db was started %d times", n)
		}
	})
}

func TestIsolatedPrimaryConfirmsNothing(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.lan.Isolate("n1")
		before := r.db.confirmations()
		r.await(time.Minute, "n1 has given up", func() bool { return !r.db.on("n1").primary })
		if n := r.db.confirmations() - before; n > 0 {
			r.fatal("the isolated primary confirmed %d writes", n)
		}
		r.awaitDatabase("n2", "n2")
		r.recover(2 * time.Minute)
		r.awaitDatabase("n2", "n1", "n2")
		if n := r.db.on("n1").overwritten; n != 1 {
			t.Errorf("the writes that only n1 had were overwritten %d times", n)
		}
	})
}

// staleNodeAlone leaves n2, whose copy is old, running with the witness.
func (r *rig) staleNodeAlone() {
	r.machines["n2"].crash()
	r.awaitDatabase("n1", "n1")
	r.machines["n1"].crash()
	r.machines["n3"].crash()
	r.machines["n2"].boot()
	r.machines["n3"].boot()
	r.staysOffline()
}

func TestColdStartWaitsForTheCurrentCopy(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.staleNodeAlone()
		r.machines["n1"].boot()
		r.awaitDatabase("n1", "n1", "n2")
	})
}

func TestCopyIsKeptAfterDataLossUntilDiscarded(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.staleNodeAlone()
		giveUp := func(op api.Op, node string) {
			r.do(api.Request{Op: op, Groups: []string{"db"}, Node: node, Confirm: node, CopiesVersion: r.copiesOn("").Version})
		}
		r.db.giveUp("n2")
		giveUp(api.OpConfirmLoss, "n2")
		r.awaitDatabase("n2", "n2")
		r.machines["n1"].boot()
		time.Sleep(30 * time.Second)
		if c := r.copiesOn("").On("n1"); r.db.on("n1").overwritten > 0 || c.State != api.CopyKept || c.Standby != api.StandbyFailed {
			r.fatal("the copy on n1 was overwritten %d times: %+v", r.db.on("n1").overwritten, c)
		}
		giveUp(api.OpDiscardCopy, "n1")
		r.awaitDatabase("n2", "n1", "n2")
	})
}

func TestStandbysStopLastAndStayCurrent(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.snag(&snag{op: "stop", resource: "db_data", delay: 5 * time.Second}, 1)
		r.do(api.Request{Op: api.OpStop})
		r.await(time.Minute, "the cluster is offline", func() bool { return r.status().Cluster.State == api.ClusterOffline })
		if r.db.on("n1").up || r.db.on("n2").up || len(r.current()) != 2 {
			r.fatal("n1 runs: %v, n2 runs: %v, current: %v", r.db.on("n1").up, r.db.on("n2").up, r.current())
		}
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n2"}})
		r.awaitDatabase("n2", "n2")
		r.do(api.Request{Op: api.OpStart, Nodes: []string{"n1"}})
		r.awaitDatabase("n2", "n1", "n2")
	})
}

func TestRestartOfDaemonsLeavesDatabaseAlone(t *testing.T) {
	withDatabase(t, func(r *rig) {
		primary, standby, version := r.standbyUntouched("n1"), r.standbyUntouched("n2"), r.copiesOn("").Version
		for _, n := range []string{"n1", "n2"} {
			r.restartDaemon(n)
			r.restartGracefully(n)
			r.awaitDatabase("n1", "n1", "n2")
		}
		primary("restarts")
		standby("restarts")
		if now := r.copiesOn("").Version; now != version {
			r.fatal("the version of the copies went from %d to %d", version, now)
		}
		r.machines["n2"].crash() // the new daemon has taken over the holder's duty
		r.awaitDatabase("n1", "n1")
	})
}

func TestNextDaemonResumesWritesAfterStale(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.snag(&snag{op: "resume", gate: make(chan struct{})}, 1)
		r.setLink(false)
		r.await(time.Minute, "n2 is stale", func() bool { return len(r.current()) == 1 })
		r.restartDaemon("n1")
		r.awaitDatabase("n1", "n1")
	})
}

// The holder has seen the standby caught up, but the answer is delayed until the primary writes alone again.
func TestLateLookDoesNotMakeCopyCurrent(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.setLink(false)
		r.awaitDatabase("n1", "n1")
		late := &snag{op: "vouch", gate: make(chan struct{})}
		r.snag(late, 1)
		r.setLink(true)
		r.await(time.Minute, "n2 was seen caught up", func() bool { return late.times.Load() == 0 })
		time.Sleep(databaseTick)
		r.setLink(false)
		r.awaitDatabase("n1", "n1") // the look does not delay the Stale
		close(late.gate)
		time.Sleep(2 * time.Second)
		r.machines["n1"].crash()
		r.staysOffline()
	})
}

// The standby reconnects between a Stale and the order to resume, and is gone again when that takes effect.
func TestCopyIsNotLookedAtBeforeOrderToResume(t *testing.T) {
	withDatabase(t, func(r *rig) {
		resume := &snag{op: "resume", gate: make(chan struct{})}
		r.snag(resume, 1)
		r.setLink(false)
		r.await(time.Minute, "n2 is stale", func() bool { return len(r.current()) == 1 })
		r.setLink(true)
		time.Sleep(5 * time.Second)
		r.setLink(false)
		close(resume.gate)
		time.Sleep(2 * time.Second)
		r.machines["n1"].crash()
		r.staysOffline()
	})
}

// A promotion that has timed out, or whose daemon has died, completes after the group has gone to the other node.
func TestUnfinishedPromotionCannotCompleteAfterRelease(t *testing.T) {
	for _, daemonDies := range []bool{false, true} {
		withDatabase(t, func(r *rig) {
			r.db.do(func() { r.db.servers["n2"].slowPromotion = true })
			r.moveDatabase("n2")
			r.await(time.Minute, "n2 is being promoted", func() bool { return !r.db.on("n2").promotesAt.IsZero() })
			if daemonDies { // the next daemon finds only a standby, and is told to release the group
				r.machines["n2"].kill9()
				if r.leader() == "" {
					r.awaitLeader(time.Minute)
				}
				r.do(api.Request{Op: api.OpOffline, Groups: []string{"db"}})
				r.machines["n2"].startAgent()
				r.await(time.Minute, "the cluster is stable", func() bool { return r.status().Cluster.State == api.ClusterStable })
				r.do(api.Request{Op: api.OpOnline, Groups: []string{"db"}, Node: "n1"})
			}
			time.Sleep(2 * slowBy)
			r.awaitDatabase("n1", "n1", "n2")
		})
	}
}

func TestPrimaryOnAnotherNodeIsStoppedAndStandbyIsNot(t *testing.T) {
	withDatabase(t, func(r *rig) {
		standby := r.standbyUntouched("n2")
		time.Sleep(2 * time.Minute)
		standby("the search for strays")
		r.setLink(false)
		r.awaitDatabase("n1", "n1")
		r.db.do(func() { // promoted by hand; no client uses it
			r.db.servers["n2"].primary, r.db.servers["n2"].waitsFor = true, map[string]bool{"n1": true}
		})
		r.await(time.Second, "n2 is no primary", func() bool { return !r.db.on("n2").primary })
		r.setLink(true)
		r.awaitDatabase("n1", "n1", "n2")
	})
}

func TestMonitorRestartsCrashedPrimaryInPlace(t *testing.T) {
	withDatabase(t, func(r *rig) {
		time.Sleep(time.Minute)
		r.db.do(func() { r.db.servers["n1"].stop() })
		r.machines["n2"].crash()
		r.await(time.Minute, "n1 is the primary again", func() bool { return r.db.on("n1").primary })
		r.awaitDatabase("n1", "n1")
		if n := r.ledger.starts("db"); n != 1 {
			t.Errorf("db was acquired %d times", n)
		}
	})
}

func TestWaitingForTheLogIsNoFailureOfTheDatabase(t *testing.T) {
	withDatabase(t, func(r *rig) {
		time.Sleep(time.Minute)
		primary := r.standbyUntouched("n1")
		var resume []func()
		for _, n := range r.names {
			resume = append(resume, r.machines[n].stallStore())
		}
		r.setLink(false)
		before := r.db.confirmations()
		r.awaitProblem("n1", "writes_wait")
		time.Sleep(80 * time.Second)
		if r.db.confirmations() != before {
			r.fatal("writes were confirmed without a commit")
		}
		for _, f := range resume {
			f()
		}
		r.awaitDatabase("n1", "n1")
		primary("the stall")
		if r.told("server_restart") > 0 {
			r.fatal("a monitor has called the database failed")
		}
	})
}

// A spy is a feature that shows its Member to a test.
type spy struct {
	feature.Feature
	members *sync.Map // by node
}

func (s spy) Open(env feature.Env) (feature.Instance, error) {
	s.members.Store(env.Member.Name(), env.Member)
	return s.Feature.Open(env)
}

// The holder keeps its lease through the repository volume, so its deadman would never end it.
func TestHolderOfFrozenMirrorResetsItself(t *testing.T) {
	var members sync.Map
	features := append([]feature.Feature{spy{realFeatures[0], &members}}, realFeatures[1:]...)
	withRouter(t, options{nodes: 2, groups: []string{}, database: true, features: func(string) []feature.Feature { return features }}, func(r *rig) {
		r.addMirror(&members)
		if r.host() == "n1" { // with the volume's vote it would be a majority, and record the loss
			voters := r.machines["n1"].process().voters
			voters[len(voters)-1].HandOver("n2")
			r.await(time.Minute, "n2 hosts the vote", func() bool { return r.host() == "n2" && r.allVote() })
		}
		r.silencePorts("n1")
		r.ends("n1", 2*time.Minute)
		r.awaitDatabase("n2", "n2")
		r.repairPorts()
		r.machines["n1"].boot()
		r.awaitDatabase("n2", "n1", "n2")
		if boots := strings.Join(r.sentences(0, state.EventNodeBoot), "\n"); !strings.Contains(boots, "db_data of group db is frozen") {
			t.Errorf("the history does not say why n1 was reset:\n%s", boots)
		}
	})
}

func TestMaintenanceLeavesStandbysAlone(t *testing.T) {
	withDatabase(t, func(r *rig) {
		db := []string{"db"}
		for _, ops := range [][2]api.Op{{api.OpSuspend, api.OpResume}, {api.OpUnmanage, api.OpManage}} {
			r.do(api.Request{Op: ops[0], Groups: db})
			time.Sleep(time.Second)
			r.db.do(func() { r.db.servers["n2"].stop() })
			time.Sleep(5 * time.Second)
			before := r.db.confirmations()
			if time.Sleep(5 * time.Second); r.db.on("n2").up || r.db.confirmations() == before {
				r.fatal("%s: the standby runs: %v; %d writes", ops[0], r.db.on("n2").up, r.db.confirmations()-before)
			}
			r.do(api.Request{Op: ops[1], Groups: db})
			r.awaitDatabase("n1", "n1", "n2")
		}
		primary, standby := r.standbyUntouched("n1"), r.standbyUntouched("n2")
		r.do(api.Request{Op: api.OpStop, Manage: api.ManageUnmanage})
		time.Sleep(5 * time.Second)
		r.machines["n2"].kill9()
		time.Sleep(time.Minute)
		r.machines["n2"].startAgent()
		time.Sleep(20 * time.Second)
		r.do(api.Request{Op: api.OpStart})
		r.awaitDatabase("n1", "n1", "n2")
		primary("an unmanaged stop")
		standby("an unmanaged stop")
	})
}

func TestChangeOfDefinitionRestartsOnlyWhatItMust(t *testing.T) {
	withDatabase(t, func(r *rig) {
		primary, standby := r.standbyUntouched("n1"), r.standbyUntouched("n2")
		r.mustRedefine(func(d *cluster.Definition) {
			d.ServiceIPs = append(d.ServiceIPs, cluster.ServiceIP{Name: "more", Address: "10.1.0.201", Network: "net1"})
			d.Group("db").ServiceIPs = []string{"db_ip", "more"}
			d.ApplicationController("db_data").CopyMethod = "/opt/copy"
		})
		r.awaitDatabase("n1", "n1", "n2")
		primary("a new address and method")
		standby("a new address and method")
		r.mustRedefine(func(d *cluster.Definition) { d.ApplicationController("db_data").Params["pgport"] = "5433" })
		r.awaitDatabase("n1", "n1", "n2")
		if a, b := r.db.on("n1"), r.db.on("n2"); a.port != "5433" || b.port != "5433" || b.overwritten > 0 || r.ledger.starts("db") != 1 {
			r.fatal("ports %s and %s, %d new copies, %d acquisitions", a.port, b.port, b.overwritten, r.ledger.starts("db"))
		}
	})
}

func TestStandbyOfDeletedGroupIsStoppedByNextDaemon(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.do(api.Request{Op: api.OpOffline, Groups: []string{"db"}})
		r.await(time.Minute, "n1 is a standby", func() bool { s := r.db.on("n1"); return s.up && !s.primary })
		repair := r.snag(&snag{node: "n2", op: "rest", err: errors.New("it does not answer")}, 0)
		r.mustRedefine(func(d *cluster.Definition) { d.ResourceGroups, d.ApplicationControllers, d.ServiceIPs = nil, nil, nil })
		r.awaitProblem("n1", "standby_not_stopped")
		r.machines["n2"].kill9()
		repair()
		r.machines["n2"].startAgent()
		r.await(time.Minute, "both standbys are stopped", func() bool { return !r.db.on("n1").up && !r.db.on("n2").up })
	})
}

func TestRandomFaultsLoseNoConfirmedWrite(t *testing.T) {
	shapes := []options{{nodes: 2, witnesses: 1}, {nodes: 2, snapshots: true}, {nodes: 3, fence: true}}
	seeds := []uint64{90, 91, 92}
	if testing.Short() {
		seeds = seeds[:1]
	}
	if *seed != 0 {
		seeds = []uint64{*seed}
	}
	for _, s := range seeds {
		o := shapes[s%uint64(len(shapes))]
		o.seed, o.groups = s, []string{"g1 n2 n1"}
		t.Run(fmt.Sprintf("seed %d", s), func(t *testing.T) {
			withDatabaseOn(t, o, func(r *rig) {
				for range cmp.Or(*rounds, 4) {
					r.setLink(r.random(3) > 0)
					time.Sleep(time.Duration(r.random(2000)) * time.Millisecond)
					_, _ = r.try(api.Request{Op: api.OpMove, Groups: []string{"db"}, Node: r.names[r.random(2)]})
					r.sufferRandomFaults(1)
					r.setLink(true)
					r.await(2*time.Minute, "db runs, and both copies are current", func() bool { return r.settled() && len(r.current()) == 2 })
				}
			})
		})
	}
}
