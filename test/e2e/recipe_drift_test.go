//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// The standby of a real nginx drifts in several ways at once. Each is named, and its repair ends the warning.
func TestDriftIsNamed(t *testing.T) {
	t.Parallel()
	long(t)
	s := followRecipe(t, nginxRecipe, "careful")
	node1, node2 := s.nodes[0], s.nodes[1]
	s.settled("the service was added", node1)
	says := node1.says
	says(0, "web on node1 listens on port 80", "its own firewall admits node1 to port 80", "web, standby node2: compared")

	node1.shell(`echo 'server { listen 8080; root /var/www/html; }' >/etc/nginx/conf.d/shop.conf && systemctl reload nginx`)
	node2.shell(`echo '# a comment' >>/etc/nginx/nginx.conf && cp /etc/nginx/nginx.conf /etc/nginx/nginx.conf.bak && mv /var/log/nginx /var/log/nginx.away &&
		nft 'add table inet site; add chain inet site in { type filter hook input priority 0; }; add rule inet site in tcp dport 80 drop'`)
	says(1, "Cause: /etc/nginx/conf.d/shop.conf is missing\n", "Cause: /var/log/nginx is missing\n", "Cause: port 80 is closed by a firewall")
	if out := node2.must("clmgr", "compare", "resource_group", "web"); !strings.Contains(out, "-server { listen 8080;") {
		t.Errorf("the difference is not shown:\n%s", out)
	}
	node2.must("clmgr", "sync", "differences", "web", "SOURCE=node1")
	node2.shell(`mv /var/log/nginx.away /var/log/nginx && nft delete table inet site`)
	s.settled("the repairs", node1)

	node2.shell(`mv /usr/sbin/nginx /usr/sbin/nginx.away && : >/usr/sbin/nginx && chmod 755 /usr/sbin/nginx`)
	says(1, "web would probably not start on node2", "/usr/sbin/nginx is empty")
	if out, err := node1.try("clmgr", "--strict", "move", "resource_group", "web", "NODE=node2"); err == nil || !strings.Contains(out, "/usr/sbin/nginx") {
		t.Errorf("a move to a node that cannot start it: %v: %s", err, out)
	}
	node2.shell(`mv /usr/sbin/nginx.away /usr/sbin/nginx`)
	s.settled("the program was put back", node1)

	if starts := node1.eventCount("server_restart_complete") + node1.eventCount("rg_move"); starts > 0 {
		t.Errorf("a warning has touched the service:\n%s", node1.must("clmgr", "query", "events"))
	}

	node1.shell(`sed -i 's/worker_connections 768/worker_connections 900/' /etc/nginx/nginx.conf`)
	says(1, "web has another configuration on node2")
	if out := node1.terminal("clmgr move resource_group web NODE=node2 || true", "no"); !strings.Contains(out, "A warning is open") || s.onlineOn(node1) != "" {
		t.Errorf("a person is not asked, or not heeded:\n%s", out)
	}
	if out := node1.shell("clmgr move resource_group web NODE=node2 2>&1"); !strings.Contains(out, "/etc/nginx/nginx.conf") {
		t.Errorf("a script is not told:\n%s", out)
	}
	says(1, "web was started on node2 with another /etc/nginx/nginx.conf")
	node1.must("clmgr", "accept", "differences", "web")
	s.settled("the difference was accepted", node2)
}

// says waits until clmgr check ends with a status, and prints some texts.
func (m *machine) says(status int, want ...string) {
	m.t.Helper()
	m.await("clmgr check says "+strings.Join(want, " and "), func() string {
		out, got := m.checkStatus()
		for _, text := range want {
			if got != status || !strings.Contains(out, text) {
				return out
			}
		}
		return ""
	})
}

// Each change is made in the same line as the move, so no round has seen it.
func TestOtherDataIsNamedBeforeAMove(t *testing.T) {
	t.Parallel()
	long(t)
	r := postgresRecipe()
	s := followRecipe(t, r, "careful")
	node1, node2 := s.nodes[0], s.nodes[1]
	s.settled("the service was added", node1)
	node2.says(0, "standby node2: compared", "by the assistant PostgreSQL")
	dropIns, etc := "/etc/systemd/system/"+r.unit+".service.d", "/etc/postgresql/"+r.version+"/main"
	for _, c := range []struct{ file, text, named string }{
		{dropIns + "/data.conf", `[Service]\nExecStart=\nExecStart=-/usr/bin/pg_ctlcluster --skip-systemctl-redirect -o "-c data_directory=/srv/old" %%i start\n`, "data.conf"},
		{dropIns + "/environment.conf", `[Service]\nEnvironmentFile=/etc/default/shop\n`, "environment.conf"},
		{etc + "/conf.d/data.conf", `data_directory = '\''/srv/old'\''\n`, "may load other data"},
	} {
		out, err := node2.try("sh", "-c", fmt.Sprintf("mkdir -p %s; printf '%s' >%s; clmgr --strict move resource_group %s NODE=node2 2>&1", dropIns, c.text, c.file, s.group))
		if t.Log(out); err == nil || !strings.Contains(out, c.named) {
			t.Fatalf("%s is not named: %v", c.file, err)
		}
		node2.must("rm", c.file)
		s.settled("the repair", node1)
	}
	s.verifyRows()
}

// A script takes the place of clworker on both nodes. It leaves all other orders to the real one.
func TestBrokenLookHoldsBackNoRecovery(t *testing.T) {
	t.Parallel()
	long(t)
	const broken = "the comparison of standbys is not working"
	for _, c := range []struct{ name, look, says string }{
		{"killed", "exec timeout -s KILL 1 $0.real look", broken},
		{"hung", "kill -STOP $$", broken},
		{"out of memory", "ulimit -d 4000; exec $0.real look", broken},
		{"lying", `$0.real look | sed -u 's/"Found":\(null\|\[\]\)/"Found":[{"Subject":"user x","Fault":"is a lie","Weight":3}]/;` +
			`s/"Deleted":null,"Rights"/"Deleted":[{"Subject":"\/x","Fault":"is a lie"}],"Rights"/'`, "is a lie"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := followRecipe(t, nginxRecipe, "default")
			node1, node2 := s.nodes[0], s.nodes[1]
			s.settled("the service was added", node1)
			node2.says(0, "standby node2: compared")
			together(s.nodes, func(m *machine) {
				worker := strings.TrimSpace(m.shell(`dpkg -L holdfast | grep '/clworker$'`))
				m.must("mv", worker, worker+".real")
				m.write(worker, "#!/bin/sh\n[ \"$1\" = look ] || exec $0.real \"$@\"\n"+c.look+"\n")
				m.shell("chmod 755 " + worker + "; kill $(pgrep -x clworker -P $(systemctl show --value -p MainPID holdfast))")
			})
			node2.says(1, c.says)
			if touched := node1.eventCount("server_restart_complete") + node1.eventCount("server_down"); touched > 0 {
				t.Errorf("the service was touched:\n%s", node1.must("clmgr", "query", "events"))
			}
			node1.must("systemctl", "kill", "--kill-whom=main", "--signal=KILL", s.unit)
			node1.await("the server is restarted", func() string { return lacks(node1.eventCount("server_restart_complete") > 0, "no event") })
			began := time.Now()
			node1.must("ip", "link", "set", "eth0", "down")
			node2.await("it has taken over", func() string { return s.onlineOn(node2) })
			t.Logf("node2 serves %.1f s after node1 has lost its link", time.Since(began).Seconds())
			s.awaitWrites()
		})
	}
}
