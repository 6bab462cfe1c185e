//go:build linux

package e2e

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
	"github.com/holdfast-ha/holdfast/test/pgclient"
)

// patroniSettings has Patroni's default times, and a synchronous standby. Its arguments are the node's number and PostgreSQL's programs.
const patroniSettings = `scope: shop
name: node%[1]d
restapi: {listen: "10.78.1.%[1]d:8008", connect_address: "10.78.1.%[1]d:8008"}
etcd3: {hosts: "10.78.1.1:2379,10.78.1.2:2379,10.78.1.3:2379"}
bootstrap:
  dcs: {synchronous_mode: true}
  initdb: [no-sync]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 10.78.1.%[1]d:5432
  data_dir: /var/lib/pgsql/data
  bin_dir: %[2]s
  pgpass: /var/lib/pgsql/pgpass
  authentication: {superuser: {username: postgres}, replication: {username: postgres}}
  basebackup: {checkpoint: fast}
  pg_hba: ["local all all trust", "host all all all trust", "host replication all all trust"]
  callbacks: {on_start: /usr/local/bin/address, on_stop: /usr/local/bin/address, on_role_change: /usr/local/bin/address}
`

// patroniCallback gives the primary the address, which Patroni leaves to others. A proxy or vip-manager would add time.
const patroniCallback = `#!/bin/sh
PATH=/usr/sbin:/usr/bin
case $1:$2 in
on_stop:* | *:replica) ip address del ` + recipeAddress + `/24 dev eth0 ;;
*) ip address add ` + recipeAddress + `/24 dev eth0; /usr/libexec/heartbeat/send_arp -i 200 -r 3 -p /var/lib/pgsql/arp.pid eth0 ` + recipeAddress + ` auto not_used not_used ;;
esac
`

// A patroniRoom has Patroni on node1 and node2. They and node3 run etcd.
type patroniRoom struct {
	t     *testing.T
	room  *hardware.Room
	nodes []*machine
	bin   string
}

func beginPatroni(t *testing.T) patroniRoom {
	needPrograms(t, "patroni", "etcd", "/usr/libexec/heartbeat/send_arp")
	p := patroniRoom{t: t, bin: postgresPrograms(t)}
	p.room, p.nodes = bootRoom(t, hardware.Options{Machines: 3, Isolated: true})
	for i, m := range p.nodes {
		client, peer := fmt.Sprintf("http://10.78.1.%d:2379", i+1), fmt.Sprintf("http://10.78.1.%d:2380", i+1)
		m.must("systemd-run", "--unit", "store", "etcd", "--name", m.name, "--data-dir", "/var/lib/store",
			"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--initial-cluster", "node1=http://10.78.1.1:2380,node2=http://10.78.1.2:2380,node3=http://10.78.1.3:2380")
	}
	for i, role := range []string{"Leader", "Sync Standby"} {
		m := p.nodes[i]
		m.write("/etc/patroni.yml", fmt.Sprintf(patroniSettings, i+1, p.bin))
		m.write("/usr/local/bin/address", patroniCallback)
		m.must("chmod", "a+rx", "/usr/local/bin/address", "/etc/patroni.yml")
		m.must("install", "-d", "-o", "postgres", "/var/lib/pgsql", "/run/postgresql")
		m.must("systemd-run", "--unit", "manager", "--uid", "postgres", "-p", "AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW", "patroni", "/etc/patroni.yml")
		m.await(m.name+" is "+role, func() string {
			if list := m.shell("patronictl -c /etc/patroni.yml list -f tsv 2>&1 || true"); !strings.Contains(list, role+"\trunning") && !strings.Contains(list, role+"\tstreaming") {
				return list
			}
			return ""
		})
	}
	return p
}

// fromHub runs a script where the clients are, with PostgreSQL's programs and the primary as their server.
func (p patroniRoom) fromHub(script string, args ...string) string {
	return must(p.t, "nsenter", append([]string{"-t", strconv.Itoa(p.room.Hub()), "-n", "env", "PGHOST=" + recipeAddress, "PGUSER=postgres",
		"PATH=" + p.bin + ":/usr/bin", "bash", "-c", script}, args...)...)
}

func (p patroniRoom) pair() pair {
	return pair{
		sql:         func(statement string) string { return p.fromHub(`psql -XqAt -c "$0"`, statement) },
		startClient: func() *pgclient.Record { return startHubClient(p.t, p.room) },
		await:       p.nodes[0].await,
		switchOver: func() {
			p.nodes[0].must("patronictl", "-c", "/etc/patroni.yml", "switchover", "--force", "--candidate", "node2")
		},
		powerOff: func(node int) { p.nodes[node].off() },
	}
}

// cost is like that of a standbyLab, without the throughput. It counts Patroni and etcd on the database's two nodes.
func (p patroniRoom) cost() string {
	times := func() (own, postgres float64) {
		for _, m := range p.nodes[:2] {
			own += useIn(p.t, m.hw.Init(), "python", "etcd").cpu.Seconds()
			postgres += useIn(p.t, m.hw.Init(), "postgres").cpu.Seconds()
		}
		return own, postgres
	}
	p.fromHub("pgbench -i -q -s 4")
	ownBefore, postgresBefore := times()
	out := p.fromHub(fmt.Sprintf("exec 2>&1; time -p pgbench -n -c 4 -T %d", benchSeconds))
	own, postgres := times()
	found := pgbenchResult.FindStringSubmatch(out)
	if found == nil {
		p.t.Fatalf("pgbench printed no result:\n%s", out)
	}
	own -= ownBefore
	all := own + postgres - postgresBefore + sum(p.t, found[2:])
	return fmt.Sprintf("- %d s of pgbench, %s tps: Patroni and etcd used %.2f s of %.1f s of processor time, **%.1f %%**.", benchSeconds, found[1], own, all, 100*own/all)
}
