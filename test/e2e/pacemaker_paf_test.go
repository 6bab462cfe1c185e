//go:build linux

package e2e

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
	"github.com/holdfast-ha/holdfast/test/pacemaker"
	"github.com/holdfast-ha/holdfast/test/pgclient"
)

// pafResources has the values of PAF's quick start for Debian 10. The fence device is a stand-in that needs no time,
// which favours Pacemaker. Debian 12's other agent, pgsql, does not start there: crm_attribute 2.1.5 reads its
// "-v -INFINITY" as options.
const pafResources = `property stonith-action=off
rsc_defaults resource-stickiness=10 migration-threshold=5
primitive power stonith:fence_room params pcmk_host_list="node1 node2"
primitive db_ip ocf:heartbeat:IPaddr2 params ip=` + recipeAddress + ` cidr_netmask=24 op monitor interval=10s
primitive db ocf:heartbeat:pgsqlms params bindir=BIN pgdata=/var/lib/pgsql/data pghost=/run/postgresql \
  op start timeout=60s op stop timeout=60s op promote timeout=30s op demote timeout=120s op notify timeout=60s \
  op monitor interval=15s timeout=10s role=Promoted op monitor interval=16s timeout=10s role=Unpromoted
clone db_all db meta promotable=true notify=true
colocation ip_with_primary inf: db_ip db_all:Promoted
order ip_after_promotion Mandatory: db_all:promote db_ip:start symmetrical=false
order ip_after_demotion Mandatory: db_all:demote db_ip:stop symmetrical=false
`

// pafSettings writes the quick start's settings for the node that runs it. No server may follow itself.
const pafSettings = `printf '%s\n' "listen_addresses = '*'" "hot_standby_feedback = on" "logging_collector = on" \
  "primary_conninfo = 'host=` + recipeAddress + ` application_name=$(uname -n)'" >>data/postgresql.conf
printf '%s\n' "local all all trust" "host all all samenet trust" "host replication all ` + recipeAddress + `/32 reject" \
  "host replication all $(uname -n) reject" "host replication all samenet trust" >data/pg_hba.conf
`

// beginPAF starts Pacemaker with the agent pgsqlms on two fresh machines.
func beginPAF(t *testing.T) pair {
	if err := pacemaker.Unavailable(); err != nil {
		t.Skip(err)
	}
	needPrograms(t, agentDir+"pgsqlms")
	bin := postgresPrograms(t)
	room, nodes := bootRoom(t, hardware.Options{Machines: 2, Isolated: true})
	node1, node2 := nodes[0], nodes[1]
	together(nodes, func(m *machine) {
		m.write("/etc/hosts", "127.0.0.1 localhost\n10.78.1.1 node1\n10.78.1.2 node2\n")
		m.must("install", "-d", "-o", "postgres", "/var/lib/pgsql", "/run/postgresql")
	})
	asPostgres := func(m *machine, script string) {
		m.must("runuser", "-u", "postgres", "--", "sh", "-ec", "cd /var/lib/pgsql; PATH="+bin+":$PATH\n"+script)
	}
	// At its first start, the agent promotes the server that was shut down as a primary.
	asPostgres(node1, "initdb --no-sync -A trust data\n"+pafSettings+"pg_ctl -D data -l log start")
	asPostgres(node2, "pg_basebackup -h node1 -D data -c fast --no-sync; touch data/standby.signal\n"+pafSettings+
		"pg_ctl -D data -l log start; pg_ctl -D data stop")
	asPostgres(node1, "pg_ctl -D data stop")

	c, err := pacemaker.Start(t.Context(), room, strings.ReplaceAll(pafResources, "BIN", bin))
	check(t, err)
	check(t, c.Await(t.Context(), node1.hw, func(s pacemaker.Status) bool {
		return s.Roles["db_ip@node1"] == "Started" && s.Attributes["master-db@node2"] == "1000"
	}))
	node1.must("crm_resource", "--wait")
	return pair{
		sql: func(statement string) string {
			return must(t, "nsenter", "-t", strconv.Itoa(room.Hub()), "-n", bin+"/psql", "-XqAt", "-h", recipeAddress, "-U", "postgres", "-c", statement)
		},
		startClient: func() *pgclient.Record { return startHubClient(t, room) },
		await:       node1.await,
		switchOver: func() {
			node1.must("crm_resource", "--resource", "db_all", "--move", "--promoted", "--node", "node2")
			node1.must("crm_resource", "--wait")
		},
		powerOff: func(node int) { nodes[node].off() },
	}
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
