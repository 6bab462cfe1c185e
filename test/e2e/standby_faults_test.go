//go:build linux

package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/marks"
	"github.com/holdfast-ha/holdfast/test/pgclient"
)

var (
	faultCount = flag.Int("faults", len(standbyFaults), "TestStandbyFaults: how many faults; each lab gets each kind once")
	faultSeed  = flag.Uint64("seed", 1, "TestStandbyFaults and the tests of reverts: the seed of the first lab")
	faultKind  = flag.String("fault", "", "TestStandbyFaults, TestStandbyReverts: only the kinds whose name has this text")
)

// insertRows begins the order for a pgclient, which ends with an address and a name.
const insertRows = "rows "

// The witness of beginStandbys.
const standbyWitness = "node3"

// A faultRun is a database with a standby and a witness. One client writes through the service address, and one on each
// node to its own server, so that a primary that is cut off still has a client.
type faultRun struct {
	standbyLab
	dice             *rand.Rand
	record           *pgclient.Record
	clientBoots      map[string]int // the boot in which each node's client was started
	primary, standby string         // when the current fault began
	rescued          string         // the rows of the kept copies
}

// A standbyFault does its damage, and waits for what the cluster owes meanwhile. The test then undoes it.
type standbyFault struct {
	name    string
	inflict func(r *faultRun)
}

var standbyFaults = []standbyFault{
	{"the primary crashes", func(r *faultRun) { r.crash(r.primary); r.writes() }},
	{"the standby crashes", func(r *faultRun) { r.crash(r.standby); r.writes() }},
	{"the witness crashes", func(r *faultRun) { r.crash(standbyWitness); r.linger(10 * time.Second); r.writes() }},
	{"both nodes crash", func(r *faultRun) { r.crash(r.shuffled(r.primary, r.standby)...) }},
	{"all three crash", func(r *faultRun) { r.crash(r.shuffled(r.nodes...)...) }},
	{"the standby and the witness crash", func(r *faultRun) { r.crash(standbyWitness, r.standby); r.linger(12 * time.Second) }},
	{"the link between the nodes is cut", func(r *faultRun) { r.cutBetween(r.primary, r.standby); r.linger(8 * time.Second); r.writes() }},
	{"the link from the primary to the witness is cut", func(r *faultRun) { r.cutBetween(r.primary, standbyWitness); r.linger(10 * time.Second); r.writes() }},
	{"the link from the standby to the witness is cut", func(r *faultRun) { r.cutBetween(r.standby, standbyWitness); r.linger(10 * time.Second); r.writes() }},
	{"the primary is cut off", func(r *faultRun) { check(r.t, r.Cut(r.ctx(), r.primary, "", "")); r.writes() }},
	{"the standby is cut off", func(r *faultRun) { check(r.t, r.Cut(r.ctx(), r.standby, "", "")); r.writes() }},
	{"the primary crashes soon after the link", func(r *faultRun) { r.cutBetween(r.primary, r.standby); r.linger(6 * time.Second); r.crash(r.primary) }},
	{"a crash during a promotion", (*faultRun).crashDuringPromotion},
	{"the primary crashes during a catch-up", func(r *faultRun) { r.beginCatchUp(); r.crash(r.primary) }},
	{"the standby crashes during a catch-up", func(r *faultRun) { r.beginCatchUp(); r.crash(r.standby); r.writes() }},
	{"the former primary crashes as it returns", (*faultRun).crashDuringReturn},
	{"a cold start with the stale node first", (*faultRun).startStaleFirst},
	{"a server is killed", (*faultRun).killServer},
	{"the primary's daemon is killed as the standby crashes", (*faultRun).killDaemon},
	{"a move", func(r *faultRun) { r.clmgr(r.standby, "move", "resource_group", group, "NODE="+r.standby) }},
}

// Real PostgreSQL suffers seeded faults while clients write. No confirmed row is lost, there are never two primaries, and
// after each fault both copies become current without an operator. A lab's crash does not lose the page cache. Other labs
// get an administrator's mistake before each fault (see blunder).
func TestStandbyFaults(t *testing.T) {
	t.Parallel()
	long(t)
	kinds := chosenFaults(t, standbyFaults)
	for done, seed := 0, *faultSeed; done < *faultCount; done, seed = done+len(standbyFaults), seed+1 {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			r := beginFaults(t, seed, setup{profile: "default"}, map[string]int{})
			order := r.dice.Perm(len(standbyFaults))
			for _, k := range order[:min(len(order), *faultCount-done)] {
				r.suffer(kinds[k%len(kinds)])
			}
			t.Logf("%d rows were confirmed, and none is missing", len(r.record.Confirmed("")))
		})
	}
	for done, seed := 0, *faultSeed; done < *mistakeCount; done, seed = done+mistakesPerLab, seed+1 {
		t.Run(fmt.Sprint("mistakes,seed=", seed), func(t *testing.T) {
			t.Parallel()
			r := beginFaults(t, seed, setup{fence: true, noWatch: true}, nil)
			for range min(mistakesPerLab, *mistakeCount-done) {
				r.blunder()
			}
			t.Logf("%d rows were confirmed", len(r.record.Confirmed("")))
		})
	}
}

// chosenFaults returns the faults that -fault asks for.
func chosenFaults(t *testing.T, all []standbyFault) []standbyFault {
	kinds := slices.DeleteFunc(slices.Clone(all), func(f standbyFault) bool { return !strings.Contains(f.name, *faultKind) })
	if len(kinds) == 0 {
		t.Fatalf("no fault has %q in its name", *faultKind)
	}
	return kinds
}

// beginFaults starts no clients on the nodes if clientBoots is nil.
func beginFaults(t *testing.T, seed uint64, s setup, clientBoots map[string]int) *faultRun {
	r := &faultRun{standbyLab: beginStandbys(t, "pgsql", s), dice: rand.New(rand.NewPCG(seed, 0)), record: &pgclient.Record{}, clientBoots: clientBoots}
	r.sql(pgclient.Table + "; create table ballast (filler text)")
	r.startClient(lab.ClientNode, r.serviceAddress(), "outside")
	r.recover()
	return r
}

func (r *faultRun) suffer(f standbyFault) {
	r.primary = r.online(group)
	r.standby = r.other(r.primary, standbyWitness)
	r.linger(2 * time.Second)
	began := time.Now()
	r.t.Logf("%s: %s, with the primary on %s", began.Format("15:04:05.000"), f.name, r.primary)
	f.inflict(r)
	r.recover()
	r.judgeRows()
	r.t.Logf("survived %s in %.0f s; writes paused for %.1f s", f.name, time.Since(began).Seconds(),
		pgclient.LongestGap(r.record.Confirmed("outside"), began).Seconds())
}

// judgeRows ends the test if a confirmed row is lost, or if two servers have confirmed rows at once.
func (r *faultRun) judgeRows() {
	if lost := r.lostRows(); len(lost) > 0 {
		r.t.Errorf(marks.Overlap+": %d confirmed rows are lost, the first is %v from %s", len(lost), lost[0], lost[0].At.Format("15:04:05.000"))
	}
	for _, both := range r.record.TwoPrimaries() {
		r.t.Errorf(marks.Overlap+": %s", both)
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
}

func (r *faultRun) mendHardware() {
	check(r.t, r.Heal(r.ctx(), ""))
	for _, n := range r.up() {
		r.run(n, "tc", "qdisc", "del", "dev", "eth0", "clsact") // fails if there is none
	}
	for _, n := range r.shuffled(r.nodes...) {
		r.boot(n)
	}
	r.whole()
}

// recover mends the hardware, and waits until the cluster could survive the next fault.
func (r *faultRun) recover() {
	r.mendHardware()
	r.writes()
	r.current(2)
	r.await("the primary waits for its standby", func() string {
		if got := r.sql("select sync_state from pg_stat_replication"); got != "sync" {
			return "its standbys are " + got
		}
		return ""
	})
	r.startLocalClients()
}

func (r *faultRun) startClient(node, address, name string) {
	server := node
	if node == lab.ClientNode {
		server = ""
	}
	r.helper(node, insertRows+address+":5432 "+name, func(line string) {
		if err := r.record.Add(server, line); err != nil {
			r.t.Error(err)
		}
	})
}

// startLocalClients gives each node that has booted its client.
func (r *faultRun) startLocalClients() {
	if r.clientBoots == nil {
		return
	}
	st, err := r.Status(r.ctx())
	check(r.t, err)
	for _, n := range st.Nodes {
		if slices.Contains(r.serving(), n.Name) && n.State == lab.StateUp && r.clientBoots[n.Name] != n.Boots {
			r.clientBoots[n.Name] = n.Boots
			r.startClient(n.Name, "127.0.0.1", fmt.Sprint(n.Name, "-", n.Boots))
		}
	}
}

// writes waits until new rows are confirmed through the service address.
func (r *faultRun) writes() {
	want := len(r.record.Confirmed("outside")) + 10
	r.await("rows are confirmed", func() string {
		if r.startLocalClients(); len(r.record.Confirmed("outside")) < want {
			return "the client gets no answer"
		}
		return ""
	})
}

// linger lets a seeded time pass, so that the next step meets the cluster at another moment in each run.
func (r *faultRun) linger(most time.Duration) { time.Sleep(time.Duration(r.dice.Int64N(int64(most)))) }

func (r *faultRun) shuffled(nodes ...string) []string {
	out := slices.Clone(nodes)
	r.dice.Shuffle(len(out), func(i, k int) { out[i], out[k] = out[k], out[i] })
	return out
}

func (r *faultRun) crash(nodes ...string) {
	for _, n := range nodes {
		r.await(n+" runs", func() string { // its watchdog may just have reset it
			if !slices.Contains(r.up(), n) {
				return "it is down"
			}
			return ""
		})
		check(r.t, r.Crash(r.ctx(), n))
	}
}

func (r *faultRun) boot(node string) {
	r.await(node+" runs", func() string {
		if slices.Contains(r.up(), node) {
			return ""
		}
		return fmt.Sprint("booting it: ", r.Boot(r.ctx(), node))
	})
	r.startLocalClients()
}

func (r *faultRun) cutBetween(a, b string) {
	r.lose(a, "ingress", fromHost(r.nodeAddress(b)))
	r.lose(b, "ingress", fromHost(r.nodeAddress(a)))
}

// groupIs waits until the group's status is as wanted.
func (r *faultRun) groupIs(what string, wanted func(*api.Group) bool) {
	r.await(what, func() string {
		if st := r.view(); st == nil {
			return "no node knows a leader"
		} else if g := st.Group(group); !wanted(g) {
			return fmt.Sprintf("%s; %+v", groupStates(st), g.Copies)
		}
		return ""
	})
}

func (r *faultRun) crashDuringPromotion() {
	asked := make(chan struct{})
	go func() {
		defer close(asked)
		_, _ = r.Run(r.t.Context(), r.primary, "clmgr", "move", "resource_group", group, "NODE="+r.standby) // it may fail
	}()
	r.groupIs("the promotion has begun", func(g *api.Group) bool {
		return g.On(r.standby).State == "ACQUIRING" || g.On(r.standby).State == "ONLINE"
	})
	r.linger(time.Second)
	r.crash(r.standby)
	r.linger(12 * time.Second)
	r.boot(r.standby)
	<-asked
}

// beginCatchUp returns while the standby is fetching a backlog.
func (r *faultRun) beginCatchUp() {
	r.crash(r.standby)
	r.writes()
	r.sql("truncate ballast; insert into ballast select repeat('x', 1000) from generate_series(1, 40000)")
	r.boot(r.standby)
	r.await("the standby has connected", func() string {
		if r.sql("select count(*) from pg_stat_replication") == "0" {
			return "the primary sends to nobody"
		}
		return ""
	})
	r.linger(500 * time.Millisecond)
}

func (r *faultRun) crashDuringReturn() {
	r.crash(r.primary)
	r.writes()
	r.boot(r.primary)
	r.groupIs("its copy is being overwritten", func(g *api.Group) bool {
		c := g.Copies.On(r.primary)
		return c.Partial || c.State == api.CopyCurrent
	})
	r.linger(time.Second)
	r.crash(r.primary)
}

// startStaleFirst also checks that the stale node does not start the group, and says why.
func (r *faultRun) startStaleFirst() {
	r.crash(r.standby)
	r.writes()
	r.crash(r.primary, standbyWitness)
	r.boot(r.standby)
	r.boot(standbyWitness)
	r.groupIs("the primary is known to be dead", func(g *api.Group) bool { return g.On(r.primary).State == "OFFLINE" })
	r.explains(r.standby, group, r.primary, "clmgr confirm data_loss "+group+" NODE="+r.standby)
	r.linger(4 * time.Second)
	if on := r.view().Group(group).OnlineOn(); len(on) > 0 {
		r.t.Fatalf(marks.Overlap+": the group runs on %v, which lacks confirmed rows", on)
	}
}

func (r *faultRun) killServer() {
	r.must(r.shuffled(r.primary, r.standby)[0], "sh", "-ec", "kill -9 $(head -1 "+standbyData+"/postmaster.pid)")
	r.linger(3 * time.Second)
}

func (r *faultRun) killDaemon() {
	r.crash(r.standby)
	r.linger(4 * time.Second)
	check(r.t, r.Kill(r.ctx(), r.primary, "agent"))
}
