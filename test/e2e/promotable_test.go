//go:build linux

package e2e

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

var postgresDir = flag.String("postgres", "", "the programs of the PostgreSQL with standbys (default: Debian's newest)")

// standbyData is in a directory that each node of a lab has for itself, and that outlives a crash.
const standbyData = "/var/log/holdfast/postgresql/main"

// standbySettings are those of the recipe, for a small machine.
const standbySettings = `listen_addresses = '*'
unix_socket_directories = '/run/postgresql'
wal_log_hints = on
wal_keep_size = 128MB
wal_sender_timeout = 3s
wal_receiver_timeout = 5s
wal_retrieve_retry_interval = 500ms
max_wal_size = 64MB
shared_buffers = 32MB
`

// A standbyLab runs PostgreSQL through a promotable agent.
type standbyLab struct {
	*world
	bin string // PostgreSQL's programs
}

// beginStandbys starts a lab with a new database on node1, and returns once another node's copy is current. By default
// it has two nodes and a witness. agent is pgsql or pgsqlms, and s.app adds keys to the application.
func beginStandbys(t testing.TB, agent string, s setup, params ...string) standbyLab {
	t.Helper()
	bins, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if *postgresDir != "" {
		bins = []string{*postgresDir}
		params = append(params, map[string]string{"pgsql": "pgctl: " + bins[0] + "/pg_ctl", "pgsqlms": "bindir: " + bins[0]}[agent])
	}
	if len(bins) == 0 {
		t.Skip("not installed: postgresql")
	}
	needPrograms(t, agentDir+agent, "setpriv")
	if s.nodes == 0 {
		s.nodes, s.witness = 2, true
	}
	s.noGroup = true
	w := standbyLab{begin(t, s), bins[len(bins)-1]}
	for _, n := range w.serving() {
		w.must(n, "sh", "-ec", "chmod 755 /var/log/holdfast; install -d -o postgres "+filepath.Dir(standbyData))
	}
	w.must("node1", "runuser", "-u", "postgres", "--", "sh", "-ec", fmt.Sprintf(`cd /
%[1]s/initdb -D %[2]s -A trust --no-sync --wal-segsize=1 >/dev/null
echo "$0" >>%[2]s/postgresql.conf
printf 'host all all 10.77.0.0/16 trust\nhost replication all 10.77.0.0/16 trust\n' >>%[2]s/pg_hba.conf`, w.bin, standbyData), standbySettings)
	addresses, labels := "{name: db_svc, address: "+service+", network: net1}", "db_svc"
	if s.cloud != nil {
		addresses, s.rg = s.cloud.serviceIP("db_svc"), s.cloud.groupKeys()
	} else if s.subnets {
		addresses = fmt.Sprintf("{name: db_a, address: %s, network: net1, site: a}, {name: db_b, address: %s, network: net1, site: b}", service, serviceB)
		labels = "db_a, db_b"
	}
	w.world.setup.body = fmt.Sprintf(`service_ips: [%s]
application_controllers:
  - {name: db, agent: "ocf:heartbeat:%s", promotable: true, params: {pgdata: %s}%s}
resource_groups:
  - {name: %s, nodes: %s, service_ips: [%s], applications: [db]%s}
`, addresses, agent, standbyData+more(strings.Join(params, ", ")), more(s.app), group, flow(w.serving()), labels, more(s.rg))
	w.must("node1", "sh", "-ec", `echo "$0" >/run/holdfast/cluster.yaml`, strings.Replace(w.definition(false), "e2e", w.view().Cluster.Name, 1))
	w.clmgr("node1", "apply", "-f", "/run/holdfast/cluster.yaml")
	w.clmgr("node1", "online", "resource_group", group, "NODE=node1")
	w.current(2)
	return w
}

// sql runs a statement on the primary, from the client's machine.
func (w standbyLab) sql(statement string) string {
	w.t.Helper()
	return strings.TrimSpace(w.must(lab.ClientNode, w.bin+"/psql", "-h", w.serviceAddress(), "-U", "postgres", "-qAt", "-v", "ON_ERROR_STOP=1", "-c", statement))
}

// current waits until the group is online, and at least n copies are current. It returns their nodes.
func (w standbyLab) current(n int) (nodes []string) {
	w.t.Helper()
	w.await(fmt.Sprintf("%d copies are current", n), func() string {
		st := w.view()
		if st == nil || st.Group(group) == nil || len(st.Group(group).OnlineOn()) != 1 {
			return "the group is not online"
		}
		c := st.Group(group).Copies
		if nodes = c.Where(api.CopyCurrent); len(nodes) < n {
			return fmt.Sprintf("%+v", c)
		}
		return ""
	})
	return nodes
}

// moveCrashReturn moves the primary, crashes it, and lets it return, while a client writes.
func (w standbyLab) moveCrashReturn() {
	t := w.t
	w.sql("create table rows (n bigint primary key)")
	c := w.write(strings.ReplaceAll(writer, "BIN", w.bin))
	before := c.await(t, 5)
	w.clmgr("node1", "move", "resource_group", group, "NODE=node2")
	c.await(t, 5)
	t.Logf("the move interrupted writes for %v", c.longestSince(before))
	w.current(2)
	before = c.await(t, 5)
	check(t, w.Crash(w.ctx(), "node2"))
	w.elsewhere("node2")
	c.await(t, 5)
	t.Logf("the crash interrupted writes for %v", c.longestSince(before))
	check(t, w.Boot(w.ctx(), "node2"))
	w.current(2)
	c.await(t, 5)
	acknowledged, _ := c.stop()
	there := strings.Fields(w.sql("select n from rows"))
	for _, a := range acknowledged {
		if !slices.Contains(there, strconv.Itoa(a.n)) {
			t.Errorf("row %d was confirmed and is missing", a.n)
		}
	}
}

// An empty node gets its copy, takes over after a move and after a crash, and the crashed primary returns as a standby.
func TestPgsqlMoveCrashReturn(t *testing.T) {
	t.Parallel()
	w := beginStandbys(t, "pgsql", setup{fence: true})
	w.moveCrashReturn()
	if got := w.sql("select application_name, sync_state from pg_stat_replication"); got != "node2|sync" {
		t.Errorf("the primary's standbys are %q", got)
	}
}

func TestPgsqlmsMoveCrashReturn(t *testing.T) {
	t.Parallel()
	long(t)
	beginStandbys(t, "pgsqlms", setup{fence: true}).moveCrashReturn()
}

// check names an asynchronous database. A waiver accepts it, and the advised command mends it while it runs.
func TestAsynchronousDatabaseIsNamedAndMended(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginStandbys(t, "pgsqlms", setup{fence: true}, "rep_mode: async")
	const mend = "clmgr modify application_controller db PARAMS+=rep_mode:sync"
	w.checkReports("node2", 1, "db replicates asynchronously", mend)
	w.clmgr("node1", "add", "waiver", "loss", "CHECK=V1223", "OBJECT=application_controller db", "REASON=accepted")
	w.checkReports("node2", 0)
	w.clmgr("node1", "delete", "waiver", "loss")
	w.clmgr("node1", strings.Fields(mend)[1:]...)
	w.checkReports("node2", 0)
	if got := w.sql("select application_name, sync_state from pg_stat_replication"); got != "node2|sync" {
		t.Errorf("the primary's standbys are %q", got)
	}
}
