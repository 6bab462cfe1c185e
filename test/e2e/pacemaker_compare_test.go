//go:build linux

package e2e

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/pgclient"
)

// A pair is PostgreSQL with its primary on node1, and a standby on node2 that could take over.
type pair struct {
	sql         func(statement string) string
	startClient func() *pgclient.Record
	await       func(what string, missing func() string)
	switchOver  func()
	powerOff    func(node int) // 0 is the primary
	// provenDead returns when the primary was known to be dead. It is nil for other products.
	provenDead func() time.Time
}

// A contender is a cluster manager with an agent.
type contender struct {
	name        string
	synchronous bool // it promises to keep each confirmed row
	begin       func(t *testing.T) pair
}

var contenders = []contender{
	{"Pacemaker with pgsqlms", false, beginPAF},
	{"Holdfast with pgsqlms", false, func(t *testing.T) pair { return beginRecipeLab(t, "pgsqlms").pair() }},
	{"Patroni", true, func(t *testing.T) pair { return beginPatroni(t).pair() }},
	{"Holdfast with pgsql", true, func(t *testing.T) pair { return beginRecipeLab(t, "pgsql").pair() }},
}

// The rows of the table.
const (
	plannedSwitchover = "planned switchover"
	primaryOff        = "the primary loses power"
	afterProof        = "of that, after node_dead"
	standbyOff        = "the standby loses power"
)

// A pairFault interrupts the client of a pair.
type pairFault struct {
	name    string
	inflict func(pair)
}

var pairFaults = []pairFault{
	{plannedSwitchover, func(p pair) { p.switchOver() }},
	{primaryOff, func(p pair) { p.powerOff(0) }},
	{standbyOff, func(p pair) { p.powerOff(1) }},
}

// A pairComparison collects the interruptions, and the confirmed rows that each contender has lost.
type pairComparison struct {
	comparison
	lost map[string]int
}

// TestBesidePacemaker prints the figures of "Beside Pacemaker" in docs/measurements.md; `make compare-pacemaker` runs
// it. It never judges a time.
func TestBesidePacemaker(t *testing.T) {
	if *rounds == 0 {
		t.Skip("a measurement: make compare-pacemaker")
	}
	c := &pairComparison{effects: map[[2]string][]effect{}, lost: map[string]int{}}
	before := loadAverage()
	var costs []string
	for range *rounds {
		for _, who := range contenders {
			t.Run(who.name, func(t *testing.T) { c.round(t, who) })
		}
		t.Run("cost", func(t *testing.T) { costs = append(costs, beginRecipeLab(t, "pgsql").cost().String()) })
		t.Run("cost of Patroni", func(t *testing.T) { costs = append(costs, beginPatroni(t).cost()) })
	}
	figure("\n%d rounds on %d cores. The load was %s before the run, and %s after it.", *rounds, runtime.NumCPU(), before, loadAverage())
	var columns []string
	lost := "| confirmed rows lost, in all |"
	for _, who := range contenders {
		columns = append(columns, who.name)
		if n, measured := c.lost[who.name]; measured {
			lost += fmt.Sprintf(" %d |", n)
		} else {
			lost += " - |"
		}
	}
	c.print("Fault", []string{plannedSwitchover, primaryOff, afterProof, standbyOff}, columns)
	figure("%s\n", lost)
	for _, cost := range costs {
		figure("%s", cost)
	}
	figure("\nPacemaker and Patroni ran on machines with a systemd each, and Holdfast in labs.")
}

// round gives each fault a new pair, because Pacemaker's old primary needs repairs by hand. The pairs run side by side to
// save time, but none is built or removed while another is measured.
func (c *pairComparison) round(t *testing.T, who contender) {
	var building, measuring, all sync.WaitGroup
	building.Add(len(pairFaults))
	measuring.Add(len(pairFaults))
	for _, f := range pairFaults {
		built, measured := sync.OnceFunc(building.Done), sync.OnceFunc(measuring.Done)
		all.Go(func() {
			defer measured() // also if the subtest has failed, or is left out
			defer built()
			t.Run(f.name, func(t *testing.T) {
				p := who.begin(t)
				built()
				building.Wait()
				c.suffer(t, who, p, f)
				measured()
				measuring.Wait()
			})
		})
	}
	all.Wait()
}

// suffer records the longest time without a confirmed write, and the confirmed writes that are lost.
func (c *pairComparison) suffer(t *testing.T, who contender, p pair, f pairFault) {
	p.sql(pgclient.Table)
	record := p.startClient()
	// writesOn waits for five seconds' worth of rows without a break, so that a second interruption is seen too.
	writesOn := func(since time.Time) {
		p.await("the client writes", func() string {
			rows := record.Confirmed("")
			if n := len(rows) - 200; n < 0 || rows[n].At.Before(since) || pgclient.LongestGap(rows, rows[n].At) > time.Second {
				return fmt.Sprint(len(rows), " rows are confirmed")
			}
			return ""
		})
	}
	writesOn(time.Time{})
	time.Sleep(rand.N(4 * time.Second)) // so that the fault does not keep step with the monitors
	began := time.Now()
	f.inflict(p)
	writesOn(time.Now())
	rows := record.Confirmed("")
	lost := pgclient.Missing(rows, p.sql(pgclient.Rows))
	if len(lost) > 0 && who.synchronous {
		t.Errorf("confirmed rows are lost: %v", lost)
	}
	took := map[string]time.Duration{f.name: pgclient.LongestGap(rows, began)}
	if f.name == primaryOff && p.provenDead != nil {
		dead := p.provenDead()
		first := slices.IndexFunc(rows, func(r pgclient.Row) bool { return r.At.After(dead) })
		if first < 0 {
			t.Fatalf("no row was confirmed after the proof of death at %v", dead)
		}
		took[afterProof] = rows[first].At.Sub(dead)
	}
	t.Logf("%v at load %s; %d rows were confirmed, and %d of them lost", took, loadAverage(), len(rows), len(lost))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lost[who.name] += len(lost)
	for row, outage := range took {
		cell := [2]string{row, who.name}
		c.effects[cell] = append(c.effects[cell], effect{outage: outage})
	}
}

// beginRecipeLab starts two nodes and a witness with the default profile. It replaces those of standbySettings that a
// running server can change with the values of the recipe and of Debian.
func beginRecipeLab(t *testing.T, agent string) standbyLab {
	mode := map[string]string{"pgsql": "sync", "pgsqlms": "async"}[agent] // as under Pacemaker
	w := beginStandbys(t, agent, setup{profile: "default", noWatch: true}, "rep_mode: "+mode)
	for _, n := range w.serving() {
		w.must(n, "runuser", "-u", "postgres", "--", "sh", "-ec", `cd "$0"
printf '%s\n' wal_retrieve_retry_interval=1s wal_keep_size=1GB max_wal_size=1GB >>postgresql.conf
"$1"/pg_ctl -D . reload`, standbyData, w.bin)
	}
	w.whole()
	return w
}

func (w standbyLab) pair() pair {
	since := w.lastEvent()
	w.t.Cleanup(func() { w.timeline(since) })
	return pair{
		sql: w.sql,
		startClient: func() *pgclient.Record {
			r := &faultRun{standbyLab: w, record: &pgclient.Record{}}
			r.startClient(lab.ClientNode, service, "outside")
			return r.record
		},
		await:      w.await,
		switchOver: func() { w.clmgr("node1", "move", "resource_group", group, "NODE=node2") },
		powerOff:   func(node int) { check(w.t, w.Crash(w.ctx(), w.nodes[node])) },
		provenDead: func() time.Time { return w.happened(since, "node_dead", "node1").Time },
	}
}
