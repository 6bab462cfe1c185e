//go:build linux

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// These tests follow the pages in docs/guides/recipes on two fresh machines with Debian's own packages. The NFS recipe needs
// its own kernel: see test/vm/recipe-nfs.sh.

func TestRecipePostgreSQL(t *testing.T) { testRecipe(t, postgresRecipe()) }
func TestRecipeMariaDB(t *testing.T)    { testRecipe(t, mariadbRecipe) }
func TestRecipeRedis(t *testing.T)      { testRecipe(t, redisRecipe) }
func TestRecipeNginx(t *testing.T)      { testRecipe(t, nginxRecipe) }

// A recipe holds the details that a test needs besides the text of a page.
type recipe struct {
	page    string
	version string // replaces PostgreSQL's 15 on the page
	program string // the test is skipped without it
	unit    string
	port    int
	hangs   bool // the test also lets the server hang, which takes most of a minute to notice
	image   bool // the service comes in one, so the page reinstalls no package

	// fresh brings a machine to the state after "apt-get install": enabled, running, and with empty data.
	fresh string
	// settings is the user's own configuration, on both nodes. seed creates the data that exists before the recipe, on
	// node1: an account, and the row 0.
	settings, seed string

	// client reads requests from its standard input, and prints a row's number when the server has acknowledged it.
	client  string
	request string // with the row's number as its argument
	rows    string // prints the numbers of all rows
}

func postgresRecipe() recipe {
	version := "15"
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres"); len(found) > 0 {
		version = strings.Split(found[len(found)-1], "/")[4]
	}
	bin := "/usr/lib/postgresql/" + version + "/bin/"
	psql := "env PGPASSWORD=secret " + bin + "psql -h " + recipeAddress + " -U shop -d postgres -XqAt -v ON_ERROR_STOP=1"
	return recipe{
		page: "postgresql.md", version: version, program: bin + "postgres", unit: "postgresql@" + version + "-main", port: 5432,
		fresh: "rm -rf /etc/postgresql/* /var/lib/postgresql/* && pg_createcluster " + version + " main -- --no-sync && " +
			"systemctl daemon-reload && systemctl enable --now postgresql",
		seed: `cd / && runuser -u postgres -- psql -v ON_ERROR_STOP=1 -c "create user shop password 'secret'; ` +
			`create table acked (n bigint primary key); grant all on acked to shop; insert into acked values (0)"`,
		client: psql, request: "insert into acked values (%d) returning n;", rows: psql + " -c 'select n from acked'",
	}
}

const mariadbClient = "mariadb --no-defaults -h " + recipeAddress + " -u shop -psecret -N --unbuffered --skip-reconnect shop"

var mariadbRecipe = recipe{
	page: "mariadb.md", program: "/usr/sbin/mariadbd", unit: "mariadb", port: 3306,
	fresh: "rm -rf /var/lib/mysql/* && mariadb-install-db --user=mysql --skip-test-db --cross-bootstrap && systemctl enable mariadb.socket && systemctl enable --now mariadb",
	seed: `mariadb -e "create database shop; create user shop identified by 'secret'; grant all on shop.* to shop; ` +
		`create table shop.acked (n bigint primary key); insert into shop.acked values (0)"`,
	client: mariadbClient, request: "insert into acked values (%[1]d); select %[1]d;", rows: mariadbClient + " -e 'select n from acked'",
}

const redisClient = "env REDISCLI_AUTH=CHANGE-ME redis-cli -h " + recipeAddress

var redisRecipe = recipe{
	page: "redis.md", program: "/usr/bin/redis-server", unit: "redis-server", port: 6379, hangs: true,
	fresh:  "rm -rf /var/lib/redis/* && systemctl enable --now redis-server",
	seed:   "redis-cli -e hset acked 0 0",
	client: redisClient, request: "hincrby acked %[1]d %[1]d", rows: redisClient + " -e hkeys acked",
}

const curlClient = "curl -q --noproxy '*' -fsS -m 5 "

var nginxRecipe = recipe{
	page: "nginx.md", program: "/usr/sbin/nginx", unit: "nginx", port: 80,
	fresh: "systemctl enable --now nginx",
	settings: `echo 'server { listen 80; server_name ` + recipeAddress + `; root /var/www/html; index index.nginx-debian.html;
		location /acked/ { dav_methods PUT; autoindex on; autoindex_format json; } }' >/etc/nginx/sites-enabled/uploads`,
	seed:    "install -d -o www-data /var/www/html/acked && echo 0 >/var/www/html/acked/0",
	client:  `sh -c "while read n && ` + curlClient + `-o /dev/null -X PUT -d \$n http://` + recipeAddress + `/acked/\$n; do echo \$n; done"`,
	request: "%d",
	// An empty file is a lost upload.
	rows: curlClient + "http://" + recipeAddress + `/acked/ | sed -n 's/.*"name":"\([0-9]*\)".*"size":[1-9].*/\1/p'`,
}

// testRecipe follows a page. A client writes to the service as soon as it runs.
func testRecipe(t *testing.T, r recipe) {
	t.Parallel()
	long(t)
	s := followRecipe(t, r, "careful")
	node1, node2 := s.nodes[0], s.nodes[1]
	s.settled("the service was added", node1)

	s.typeSection("Test the failover")
	s.settled("a move", node2)

	events := node2.eventCount("server_restart_complete") + node2.eventCount("rg_move_complete")
	s.typeSection("Upgrade or reinstall")
	s.settled("a reinstall on each node while it was the standby", node1)
	if more := node2.eventCount("server_restart_complete") + node2.eventCount("rg_move_complete") - events; more != 1 {
		t.Errorf("the service was started %d times, but the page moves it once:\n%s", more, node2.must("clmgr", "query", "events"))
	}
	if node2.eventCount("foreign_resource") > 0 {
		t.Errorf("the service was started on a standby:\n%s", node2.must("clmgr", "query", "events"))
	}
	if strings.Contains(s.text, ". Change the configuration\n") {
		s.typeSection("Change the configuration")
		s.settled("a change of the configuration", node1)
	}

	s.killServer(node1)
	s.settled("kill -9 of the server", node1)

	if r.hangs {
		s.hangServer(node1)
		s.settled("the server hung", node1)
	}

	node1.off()
	s.takenOver(node2, node1)
	s.rejoin(node1)
	s.settled("a crash and a boot", node2)

	node2.shell(s.reinstall)
	s.settled("a reinstall on the node that serves", node2)

	t.Log(node2.must("clmgr", "verify", "cluster"))
	s.verifyRows()
	for _, m := range s.nodes {
		if m.wasReset() > 0 {
			t.Errorf("%s was reset by its watchdog", m.name)
		}
	}
}

// settled waits until the service runs on this node only, the client writes, and every node says that all is well.
func (s *recipeCluster) settled(after string, holder *machine) {
	s.t.Helper()
	holder.await("all is well after "+after, func() string {
		for _, m := range s.nodes {
			if out, status := m.checkStatus(); status != 0 || !strings.Contains(out, "All is well") {
				return m.name + ": " + out
			}
			want := ""
			if m == holder {
				want = "address mount server"
			}
			if has := s.resourcesOn(m); has != want {
				return fmt.Sprintf("clmgr check says that all is well, but %s has %q instead of %q", m.name, has, want)
			}
		}
		return s.onlineOn(holder)
	})
	s.awaitWrites()
	s.t.Logf("all is well on %s after %s", holder.name, after)
}

// killServer kills the unit's main process. Its restart is delayed until every node has reported the failure.
func (s *recipeCluster) killServer(m *machine) {
	s.t.Helper()
	dropIn := "/run/systemd/system/" + s.unit + ".service.d/hold.conf"
	m.write(dropIn, "[Service]\nExecStartPre=+/bin/sh -c 'while [ -e "+dropIn+" ]; do sleep 0.1; done'\n")
	m.must("systemctl", "daemon-reload")
	m.must("systemctl", "kill", "--kill-whom=main", "--signal=KILL", s.unit)
	for _, asked := range s.nodes {
		asked.await("clmgr check reports the failure", func() string {
			if out, status := asked.checkStatus(); status != 1 && status != 2 || !strings.Contains(out, s.group+"_app") {
				return "clmgr check: " + out
			}
			return ""
		})
	}
	m.must("rm", dropIn)
}

// hangServer stops the unit's processes, whose port stays open, and waits until the cluster has restarted them.
func (s *recipeCluster) hangServer(m *machine) {
	s.t.Helper()
	before := m.eventCount("server_restart_complete")
	m.must("systemctl", "kill", "--signal=STOP", s.unit)
	m.await("the server is restarted", func() string {
		return lacks(m.eventCount("server_restart_complete") > before, m.must("clmgr", "query", "events"))
	})
}

// takenOver waits until the survivor is serving and warning about the dead node.
func (s *recipeCluster) takenOver(survivor, dead *machine) {
	s.t.Helper()
	survivor.await("it has taken over", func() string { return s.onlineOn(survivor) })
	s.awaitWrites()
	survivor.await("clmgr check warns of "+dead.name, func() string {
		out, status := survivor.checkStatus()
		if status == 0 {
			s.t.Fatalf("%s is off, but clmgr check says: %s", dead.name, out)
		}
		if status != 1 || !strings.Contains(out, dead.name) {
			return out
		}
		return ""
	})
}

// verifyRows stops the client, and looks for the row from before the recipe and for each acknowledged one.
func (s *recipeCluster) verifyRows() {
	s.t.Helper()
	acks, sent := s.load.stop()
	stored := map[string]bool{}
	for row := range strings.FieldsSeq(must(s.t, "nsenter", "-t", fmt.Sprint(s.room.Hub()), "-n", "sh", "-c", s.rows)) {
		stored[row] = true
	}
	if !stored["0"] {
		s.t.Error("the data from before the recipe is lost")
	}
	var lost []int
	for _, a := range acks {
		if !stored[fmt.Sprint(a.n)] {
			lost = append(lost, a.n)
		}
	}
	if len(lost) > 0 {
		s.t.Errorf("acknowledged rows are lost: %v", lost)
	}
	s.t.Logf("%d rows were sent, %d acknowledged, %d lost", sent, len(acks), len(lost))
}

// The fallback is due before a round of the evidence has seen the fault twice. Only a cable brings the home node back,
// because an operator's request would get a look of its own.
func TestFallbackWaitsForFaultsOfItsLastSeconds(t *testing.T) {
	long(t)
	t.Parallel()
	const dropIn = "/etc/systemd/system/redis-server.service.d/log.conf"
	for _, c := range []struct {
		name           string
		node           int
		damage, repair string
	}{
		{"the log is off on the holder", 1, redisClient + " -e config set appendonly no", redisClient + " -e config set appendonly yes"},
		{"the home node has another configuration", 0, "echo 'maxclients 99' >>/etc/redis/redis.conf", "sed -i '$d' /etc/redis/redis.conf"},
		{"the home node includes another log", 0, "echo 'appenddirname b' >/etc/redis/local.conf && echo 'include /etc/redis/local.conf' >>/etc/redis/redis.conf",
			"rm /etc/redis/local.conf && sed -i '$d' /etc/redis/redis.conf"},
		{"the home node's unit names another log", 0, `printf '[Service]\nExecStart=\nExecStart=/usr/bin/redis-server /etc/redis/redis.conf ` +
			`--supervised systemd --daemonize no --appenddirname c\n' >` + dropIn + " && systemctl daemon-reload", "rm " + dropIn + " && systemctl daemon-reload"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := followRecipe(t, redisRecipe, "default")
			node1, node2 := s.nodes[0], s.nodes[1]
			s.makeFallbackDue()
			s.nodes[c.node].shell(c.damage)
			node2.await("the fallback is held back, or is made", func() string {
				out, _ := node2.try("clmgr", "explain", s.group)
				// The machine is asked, because node1 may still show the state from before the cut.
				if s.resourcesOn(node1) != "address mount server" && !strings.Contains(out, "not move to node1 by itself, because a warning is open") {
					return out
				}
				t.Log(out)
				return ""
			})
			if s.onlineOn(node2) != "" {
				t.Errorf("the group has moved:\n%s", node2.must("clmgr", "query", "events"))
			} else {
				s.nodes[c.node].shell(c.repair)
				s.settled("the repair", node1)
			}
			s.verifyRows()
		})
	}
}

func TestMoveSeesOtherDataAtOnce(t *testing.T) {
	long(t)
	t.Parallel()
	s := followRecipe(t, redisRecipe, "careful")
	node1, node2 := s.nodes[0], s.nodes[1]
	s.settled("the service was added", node1)
	node2.await("the standby has compared itself with the holder", func() string {
		if out, _ := node2.checkStatus(); !strings.Contains(out, "standby node2: compared") {
			return out
		}
		return ""
	})
	out, err := node2.try("sh", "-c", "echo 'appenddirname b' >>/etc/redis/redis.conf && clmgr --strict move resource_group "+s.group+" NODE=node2")
	if err == nil || !strings.Contains(out+err.Error(), "may load other data") {
		t.Errorf("the move was not refused: %v\n%s", err, out)
	}
	node2.shell("sed -i '$d' /etc/redis/redis.conf")
	s.settled("the repair", node1)
	s.verifyRows()
}

// makeFallbackDue returns when the group runs on node2, and the leader waits out the tolerance before it moves it to node1.
func (s *recipeCluster) makeFallbackDue() {
	s.t.Helper()
	node1, node2 := s.nodes[0], s.nodes[1]
	node1.must("clmgr", "modify", "resource_group", s.group, "FALLBACK=FBHPN")
	s.settled("the service was added", node1)
	node1.must("ip", "link", "set", "eth0", "down")
	node2.await("the takeover", func() string { return s.onlineOn(node2) })
	s.awaitWrites()
	node1.must("ip", "link", "set", "eth0", "up")
	node2.await("the leader plans the fallback", func() string {
		for _, m := range s.nodes {
			if _, err := m.try("grep", "-q", "moves to node1 if this lasts", "/var/log/holdfast/log/clstrmgr.debug"); err == nil {
				return ""
			}
		}
		return "no log says so"
	})
}
