//go:build linux

package e2e

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
	"github.com/holdfast-ha/holdfast/test/pacemaker"
	"github.com/holdfast-ha/holdfast/test/pgclient"
)

// A contender runs PostgreSQL with a synchronous standby on two fresh machines, behind recipeAddress.
type contender struct {
	name string
	// start returns when the first node is the primary and the second could take over. The user postgres is trusted.
	// switchOver asks for a planned move to the second node.
	start func(t *testing.T, room *hardware.Room, nodes []*machine) (switchOver func())
}

var contenders = []contender{{"Pacemaker", startPostgresUnderPacemaker}}

// A pairFault interrupts the client of a primary and its standby.
type pairFault struct {
	name    string
	inflict func(primary, standby *machine, switchOver func())
}

var pairFaults = []pairFault{
	{"planned switchover", func(_, _ *machine, switchOver func()) { switchOver() }},
	{"the primary loses power", func(primary, _ *machine, _ func()) { primary.off() }},
	{"the standby loses power", func(_, standby *machine, _ func()) { standby.off() }},
}

// TestBesidePacemaker prints how long each fault interrupts a writing client, if -rounds is given. Each
// measurement has new machines, because Pacemaker's old primary needs repairs by hand. It never judges a time.
func TestBesidePacemaker(t *testing.T) {
	if *rounds == 0 {
		t.Skip("a measurement: give -rounds")
	}
	c := &comparison{effects: map[[2]string][]effect{}}
	before := loadAverage()
	var rows, columns []string
	for _, f := range pairFaults {
		rows = append(rows, f.name)
	}
	for _, who := range contenders {
		columns = append(columns, who.name)
		for _, f := range pairFaults {
			for range *rounds {
				t.Run(who.name+"/"+f.name, func(t *testing.T) {
					cell := [2]string{f.name, who.name}
					c.effects[cell] = append(c.effects[cell], effect{outage: measurePair(t, who, f)})
				})
			}
		}
	}
	figure("\n%d rounds on %d cores. The load was %s before the run, and %s after it.", *rounds, runtime.NumCPU(), before, loadAverage())
	c.print("median (worst)", rows, columns)
}

// measurePair returns the longest time without a confirmed write, and fails if a confirmed one is lost.
func measurePair(t *testing.T, who contender, f pairFault) time.Duration {
	psql := filepath.Join(postgresPrograms(t), "psql")
	room, nodes := bootRoom(t, hardware.Options{Machines: 2, Isolated: true, Disks: map[string]int64{recipeRepository: 64 << 20}})
	together(nodes, func(m *machine) { m.write("/etc/hosts", "127.0.0.1 localhost\n10.78.1.1 node1\n10.78.1.2 node2\n") })
	switchOver := who.start(t, room, nodes)
	query := func(sql string) string {
		return must(t, "nsenter", "-t", strconv.Itoa(room.Hub()), "-n", psql, "-XqAt", "-h", recipeAddress, "-U", "postgres", "-c", sql)
	}
	query(pgclient.Table)
	record := startHubClient(t, room)
	// writesOn waits for five seconds' worth of rows without a break, so that a second interruption is seen too.
	writesOn := func(since time.Time) {
		nodes[0].await("the client writes", func() string {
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
	f.inflict(nodes[0], nodes[1], switchOver)
	writesOn(time.Now())
	rows := record.Confirmed("")
	if lost := pgclient.Missing(rows, query(pgclient.Rows)); len(lost) > 0 {
		t.Errorf("confirmed rows are lost: %v", lost)
	}
	gap := pgclient.LongestGap(rows, began)
	t.Logf("interrupted for %v; %d rows were confirmed", gap, len(rows))
	return gap
}

// postgresPrograms returns the directory of the newest PostgreSQL, or skips the test.
func postgresPrograms(t *testing.T) string {
	program := postgresRecipe().program
	needPrograms(t, program)
	return filepath.Dir(program)
}

// hubClientEnv makes the test binary the client, which must run in the network of the machines.
const hubClientEnv = "HOLDFAST_TEST_PGCLIENT"

func init() {
	if address := os.Getenv(hubClientEnv); address != "" {
		pgclient.Run(context.Background(), address, "hub", os.Stdout) // until it is killed
	}
}

func startHubClient(t *testing.T, room *hardware.Room) *pgclient.Record {
	self, err := os.Executable()
	check(t, err)
	cmd := exec.CommandContext(t.Context(), "nsenter", "-t", strconv.Itoa(room.Hub()), "-n", self)
	cmd.Env = append(os.Environ(), hubClientEnv+"="+recipeAddress+":5432")
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, hardware.StartChild(cmd))
	record, done := &pgclient.Record{}, make(chan struct{})
	go func() {
		defer close(done)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if err := record.Add("", lines.Text()); err != nil {
				t.Error(err)
			}
		}
		_ = cmd.Wait() // it was killed
	}()
	t.Cleanup(func() { <-done })
	return record
}

// postgresUnderPacemaker has Debian's agent, with monitors every 3 and 4 seconds. The fence device is a stand-in that
// needs no time, and the standby is promoted without a restart. Both favour Pacemaker.
const postgresUnderPacemaker = `property stonith-action=off
rsc_defaults resource-stickiness=INFINITY migration-threshold=1
primitive power stonith:fence_room params pcmk_host_list="node1 node2"
primitive db_ip ocf:heartbeat:IPaddr2 params ip=` + recipeAddress + ` cidr_netmask=24 op monitor interval=10s
primitive db ocf:heartbeat:pgsql params pgctl=BIN/pg_ctl psql=BIN/psql pgdata=/var/lib/pgsql/data rep_mode=sync \
  node_list="node1 node2" master_ip=` + recipeAddress + ` restore_command=false \
  op start timeout=60s op stop timeout=60s op promote timeout=60s op demote timeout=60s op notify timeout=60s \
  op monitor interval=4s timeout=60s op monitor interval=3s timeout=60s role=Promoted
clone db_all db meta promotable=true promoted-max=1 clone-max=2 notify=true
colocation ip_with_primary inf: db_ip db_all:Promoted
order ip_after_promotion Mandatory: db_all:promote db_ip:start symmetrical=false
order ip_after_demotion Optional: db_all:demote db_ip:stop symmetrical=false
location first_primary db_all role=Promoted -inf: node2
`

// startPostgresUnderPacemaker fails on Debian 12, whose crm_attribute (2.1.5) reads the agent's "-v -INFINITY" as options.
func startPostgresUnderPacemaker(t *testing.T, room *hardware.Room, nodes []*machine) (switchOver func()) {
	if err := pacemaker.Unavailable(); err != nil {
		t.Skip(err)
	}
	bin, node1, node2 := postgresPrograms(t), nodes[0], nodes[1]
	together(nodes, func(m *machine) {
		m.must("install", "-d", "-o", "postgres", "/var/lib/pgsql", "/run/postgresql")
	})
	node1.shell(`cd /var/lib/pgsql && runuser -u postgres -- ` + bin + `/initdb --no-sync -A trust data &&
		echo "listen_addresses = '*'" >>data/postgresql.conf && printf 'host %s all samenet trust\n' all replication >>data/pg_hba.conf &&
		tar -cf ` + sharedDir + `/data.tar data`)
	node2.must("tar", "-C", "/var/lib/pgsql", "-xf", sharedDir+"/data.tar")
	c, err := pacemaker.Start(t.Context(), room, strings.ReplaceAll(postgresUnderPacemaker, "BIN", bin))
	check(t, err)
	check(t, c.Await(t.Context(), node1.hw, func(s pacemaker.Status) bool {
		return s.Roles["db@node1"] == "Promoted" && s.Attributes["db-status@node2"] == "HS:sync"
	}))
	node1.must("cibadmin", "--delete", "--xml-text", `<rsc_location id="first_primary"/>`)
	node1.must("crm_resource", "--wait")
	return func() {
		node1.must("crm_resource", "--resource", "db_all", "--ban", "--promoted", "--node", "node1")
		check(t, c.Await(t.Context(), node1.hw, func(s pacemaker.Status) bool { return s.Roles["db_ip@node2"] == "Started" }))
	}
}
