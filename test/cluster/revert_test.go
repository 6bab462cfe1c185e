package cluster

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/era"
)

// These tests revert machines to snapshots. The rig's checkers see to it that no group runs twice.

// An image is a snapshot of a machine's state directory.
type image struct {
	m     *machine
	files map[string][]byte
}

func (r *rig) image(node string) image {
	r.t.Helper()
	synctest.Wait()
	i := image{r.machines[node], map[string][]byte{}}
	must(r.t, filepath.WalkDir(filepath.Join(i.m.dir, "state"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			i.files[path], err = os.ReadFile(path)
		}
		return err
	}))
	return i
}

// revert switches the machine off and puts the snapshot back, without a trace in the files' times.
func (i image) revert() {
	t := i.m.r.t
	t.Helper()
	i.m.crash()
	must(t, filepath.WalkDir(filepath.Join(i.m.dir, "state"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		return os.Remove(path)
	}))
	for path, b := range i.files {
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, b, 0o600))
	}
	i.m.r.ledger.say("%s is reverted", i.m.name)
	i.m.r.ledger.rewind()
}

func (r *rig) boot(nodes ...string) {
	for _, n := range nodes {
		r.machines[n].boot()
	}
}

func (r *rig) moveAndWait(group, to string) {
	r.t.Helper()
	r.do(api.Request{Op: api.OpMove, Groups: []string{group}, Node: to})
	r.await(time.Minute, group+" runs on "+to, func() bool { return r.holder(group) == to && r.settled() })
}

func (r *rig) setSettlingTime(d time.Duration) {
	r.t.Helper()
	r.mustRedefine(func(def *cluster.Definition) { def.Settings.SettlingTime = d })
	time.Sleep(2 * time.Second)
}

// awaitSettlingTime waits until every member has that setting.
func (r *rig) awaitSettlingTime(d time.Duration) {
	r.t.Helper()
	r.await(time.Minute, fmt.Sprint("all members have the settling time ", d), func() bool {
		return !slices.ContainsFunc(r.names, func(n string) bool {
			def, err := ask(r.t.Context(), r.machines[n].agent(), api.CallDefinition, operator, api.DefinitionQuery{})
			return err != nil || !strings.Contains(def.YAML, "settling_time: "+d.String())
		})
	})
}

var pairAndWitness = options{nodes: 2, witnesses: 1, groups: []string{"g1 n1 n2"}, fence: true}

// The old log calls the holder never armed, and the switch says that it is on. So only its longest lease ends the wait.
func TestRevertedWitnessStartsNothingBesideAHolderThatIsCutOff(t *testing.T) {
	inBubble(t, pairAndWitness, func(r *rig) {
		time.Sleep(2 * time.Second)
		witness := r.image("n3")
		r.machines["n1"].crash()
		r.awaitAllOn("n2")
		time.Sleep(2 * time.Second)
		witness.revert()
		r.lan.Isolate("n2")
		r.boot("n1", "n3")
		time.Sleep(10 * time.Second)
		if p := r.awaitProblem("n1", "group_nowhere"); !strings.Contains(p.Why, "n2 has not answered since the cluster's start") {
			t.Errorf("%+v", p)
		}
		if n := new(r.status()).Node("n2"); n.State == api.NodeDead {
			t.Errorf("n2 still runs the group, and is called down: %s", n.Reason)
		}
		r.awaitAllOn("n1")
		r.recover(2 * time.Minute)
		if p := r.awaitProblem("n1", "decisions_lost"); !strings.Contains(p.Why, "acquire g1 on n2") || p.Command != "clmgr clear node n2" {
			t.Errorf("%+v", p)
		}
		r.do(api.Request{Op: api.OpClear, Node: "n2"})
		r.moveAndWait("g1", "n2")
		r.awaitAllWell()
	})
}

func TestRevertedMajorityDefersToTheMemberThatAnswers(t *testing.T) {
	for seed := range uint64(6) {
		o := pairAndWitness
		o.seed = 600 + seed
		inBubble(t, o, func(r *rig) {
			node, witness := r.image("n1"), r.image("n3")
			r.moveAndWait("g1", "n2")
			r.setSettlingTime(41 * time.Second)
			node.revert()
			witness.revert()
			time.Sleep(5 * time.Second)
			r.watch.forget()
			r.boot("n1", "n3")
			r.recover(time.Minute)
			r.awaitSettlingTime(41 * time.Second)
			r.awaitAllWell()
			r.within(0, "the holder knew every decision")
		})
	}
}

// The member that knows better is away while the others elect a leader. It comes back when their log has a few entries
// more, or when only a snapshot is left of them; and with or without a boot in between.
func TestMemberThatKnewBetterComesBackAndSaysWhatWasLost(t *testing.T) {
	for _, c := range []struct{ snapshots, boots bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			o := pairAndWitness
			o.snapshots = c.snapshots
			inBubble(t, o, func(r *rig) {
				r.setSettlingTime(40 * time.Second)
				node, witness := r.image("n1"), r.image("n3")
				r.moveAndWait("g1", "n2")
				r.setSettlingTime(41 * time.Second)
				node.revert()
				witness.revert()
				if r.lan.Isolate("n2"); c.boots {
					r.machines["n2"].crash()
				}
				r.boot("n1", "n3")
				if time.Sleep(3 * time.Second); c.snapshots {
					time.Sleep(90 * time.Second)
				}
				r.recover(2 * time.Minute)
				r.awaitSettlingTime(40 * time.Second)
				if p := r.awaitProblem("n3", "decisions_lost"); !strings.Contains(p.Why, "acquire g1 on n2") || !strings.Contains(p.Advice, "compare snapshot lost-") {
					t.Errorf("%+v", p)
				}
				r.do(api.Request{Op: api.OpClear, Node: "n2"})
				r.moveAndWait("g1", partner(r.holder("g1"))) // its tombstones are from the lost history
				r.moveAndWait("g1", partner(r.holder("g1")))
				if v := r.verdictOf("n3"); slices.ContainsFunc(v.Problems, func(p api.Problem) bool { return p.Code == "decisions_lost" }) {
					t.Errorf("%+v", v.Problems)
				}
			})
		})
	}
}

func TestColdStartWaitsForAMissingNodeOnlyAsLongAsItMust(t *testing.T) {
	for name, c := range map[string]struct {
		fence, broken bool
		least, most   time.Duration
	}{
		"no switch":              {least: 8 * time.Second, most: 11 * time.Second},
		"its switch says off":    {fence: true, least: 39 * time.Second, most: 42 * time.Second}, // perhaps of its old host
		"its switch is not read": {fence: true, broken: true, least: 39 * time.Second, most: 42 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			o := pairAndWitness
			o.fence = c.fence
			inBubble(t, o, func(r *rig) {
				for _, n := range r.names {
					r.machines[n].crash()
				}
				r.fenceBroken.Store(c.broken)
				began := time.Now()
				r.boot("n1", "n3")
				r.awaitAllOn("n1")
				if took := time.Since(began); took < c.least || took > c.most {
					t.Errorf("the start took %v", took)
				}
			})
		})
	}
}

// A takeover must not pay for restarts that came before it.
func TestRestartsOneAfterAnotherOpenNoEra(t *testing.T) {
	// A voter counts as restarted until its peers have confirmed it, and their links may first have to be dialled again.
	const admitted = 30 * time.Second
	for _, o := range []options{pairAndWitness, oneGroup, {nodes: 5}} {
		inBubble(t, o, func(r *rig) {
			first := era.Of(r.status().Cluster.Term)
			for _, n := range r.names {
				if n != r.status().Cluster.Leader { // a leader that is back at once stands in the election, and may open one
					r.machines[n].kill9()
					r.recover(time.Minute)
					time.Sleep(admitted)
				}
				r.machines[n].crash()
				r.await(time.Minute, "the others go on", r.settledBut(n))
				r.recover(time.Minute)
				time.Sleep(admitted)
			}
			if now := era.Of(r.status().Cluster.Term); now != first {
				t.Errorf("%d nodes: era %d has become %d", o.nodes, first, now)
			}
		})
	}
}

// While a node is down, the witness's earlier process may have served it.
func TestLeaderThatNeedsARestartedVoterOpensAnEra(t *testing.T) {
	inBubble(t, pairAndWitness, func(r *rig) {
		r.machines["n2"].crash()
		r.await(time.Minute, "the others go on", r.settledBut("n2"))
		first := era.Of(r.status().Cluster.Term)
		r.watch.forget()
		r.machines["n3"].kill9()
		r.machines["n3"].startAgent()
		time.Sleep(time.Minute)
		if r.within(0, "the witness restarts"); era.Of(r.status().Cluster.Term) == first {
			t.Error("the era is the same")
		}
	})
}

// staleByTheWitnessAlone has n2 confirm writes that n1 lacks, and then starts n1 with a witness that has forgotten that.
func (r *rig) staleByTheWitnessAlone() {
	witness := r.image("n3")
	time.Sleep(30 * time.Second)
	r.machines["n1"].crash()
	r.awaitDatabase("n2", "n2")
	witness.revert()
	r.lan.Isolate("n2")
	r.setLink(false)
	time.Sleep(20 * time.Second)
	r.boot("n1", "n3")
	r.staysOffline()
}

func TestRevertedWitnessPromotesNoOldCopy(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.staleByTheWitnessAlone()
		if p := r.awaitProblem("n1", "group_nowhere"); !strings.Contains(fmt.Sprint(p), "n2 has not answered") {
			t.Errorf("%+v", p)
		}
		r.setLink(true)
		r.recover(2 * time.Minute)
		r.awaitDatabase("n2", "n1", "n2")
	})
}

func TestOperatorEndsTheWaitForALostCopy(t *testing.T) {
	withDatabase(t, func(r *rig) {
		r.staleByTheWitnessAlone()
		r.db.giveUp("n1")
		r.do(api.Request{Op: api.OpConfirmLoss, Groups: []string{"db"}, Node: "n1", Confirm: "n1", CopiesVersion: r.copiesOn("").Version})
		r.awaitDatabase("n1", "n1")
		r.setLink(true)
		r.recover(2 * time.Minute)
		time.Sleep(30 * time.Second)
		if c := r.copiesOn("").On("n2"); r.db.on("n2").overwritten > 0 || c.State != api.CopyKept {
			r.fatal("the copy on n2 was overwritten %d times: %+v", r.db.on("n2").overwritten, c)
		}
	})
}

func TestDatabaseStartsAfterALossOfPowerWithoutOneNode(t *testing.T) {
	withDatabase(t, func(r *rig) {
		for _, n := range r.names {
			r.machines[n].crash()
		}
		r.boot("n2", "n3")
		r.awaitDatabase("n2", "n2")
	})
}

// The restored definition knows the running resources under another group's name.
func TestRenamedGroupThatCannotStopStaysBlockedAfterARevert(t *testing.T) {
	inBubble(t, pairAndWitness, func(r *rig) {
		node, witness := r.image("n1"), r.image("n3")
		r.do(api.Request{Op: api.OpOffline, Groups: []string{"g1"}})
		time.Sleep(2 * time.Second)
		r.mustRedefine(func(d *cluster.Definition) {
			g := d.Group("g1")
			g.Name, g.Nodes = "shop", []string{"n2", "n1"}
		})
		r.do(api.Request{Op: api.OpOnline, Groups: []string{"shop"}})
		r.awaitAllOn("n2")
		repair := r.snag(&snag{node: "n2", op: opStop, resource: "g1_app", err: errExit1}, 0)
		node.revert()
		witness.revert()
		r.lan.Isolate("n2")
		r.boot("n1", "n3")
		time.Sleep(3 * time.Second)
		r.lan.Heal()
		time.Sleep(2 * time.Minute) // the ledger fails the test if n1 starts anything beside n2
		repair()
		r.recover(5 * time.Minute)
	})
}

// No definition would stop the new address, or keep its service from starting elsewhere.
func TestNodeResetsIfARevertHasForgottenWhatItCannotStop(t *testing.T) {
	inBubble(t, pairAndWitness, func(r *rig) {
		node, witness := r.image("n1"), r.image("n3")
		r.moveAndWait("g1", "n2")
		r.mustRedefine(func(d *cluster.Definition) {
			d.ServiceIPs = append(d.ServiceIPs, cluster.ServiceIP{Name: "more_ip", Address: "10.1.0.211", Network: "net1"})
			d.Group("g1").ServiceIPs = append(d.Group("g1").ServiceIPs, "more_ip")
		})
		r.snag(&snag{node: "n2", op: opStop, resource: "more_ip", err: errExit1}, 0)
		node.revert()
		witness.revert()
		r.lan.Isolate("n2")
		r.boot("n1", "n3")
		time.Sleep(3 * time.Second)
		r.lan.Heal()
		r.await(time.Minute, "n2 is reset", func() bool { return !r.machines["n2"].isOn() })
		r.awaitAllOn("n1")
	})
}

// The holder answers only by mail, and its group has gained an address that the restored definition gives to another one.
func TestResourceThatChangedGroupsStaysBlockedAfterARevert(t *testing.T) {
	inBubble(t, options{nodes: 2, groups: []string{"g1 n2 n1", "g2 n1 n2"}}, func(r *rig) {
		time.Sleep(2 * time.Second)
		node, putBack := r.image("n1"), r.copyDisk()
		r.do(api.Request{Op: api.OpOffline, Groups: []string{"g2"}})
		time.Sleep(2 * time.Second)
		r.mustRedefine(func(d *cluster.Definition) { d.Group("g2").ServiceIPs = nil })
		r.mustRedefine(func(d *cluster.Definition) { d.Group("g1").ServiceIPs = append(d.Group("g1").ServiceIPs, "g2_ip") })
		time.Sleep(2 * time.Second)
		repair := r.snag(&snag{node: "n2", op: opStop, resource: "g2_ip", err: errExit1}, 0)
		node.revert()
		r.lan.Isolate("n2")
		putBack()
		r.boot("n1")
		time.Sleep(2 * time.Minute) // the ledger fails the test if n1 takes the address
		repair()
		r.recover(5 * time.Minute)
	})
}
