//go:build linux

package e2e

import (
	"regexp"
	"strings"
	"testing"
)

// The standby of a real nginx drifts in several ways at once. Each is named, and its repair ends the warning.
func TestDriftIsNamed(t *testing.T) {
	t.Parallel()
	long(t)
	s := followRecipe(t, nginxRecipe, "careful")
	node1, node2 := s.nodes[0], s.nodes[1]
	s.settled("the service was added", node1)
	says := func(status int, want ...string) (out string) {
		t.Helper()
		node1.await("clmgr check says "+strings.Join(want, " and "), func() string {
			var got int
			out, got = node1.checkStatus()
			for _, text := range want {
				if got != status || !strings.Contains(out, text) {
					return out
				}
			}
			return ""
		})
		return out
	}
	says(0, "web on node1 listens on port 80", "its own firewall admits node1 to port 80", "web, standby node2: compared")

	node1.shell(`echo 'server { listen 8080; root /var/www/html; }' >/etc/nginx/conf.d/shop.conf && systemctl reload nginx`)
	node2.shell(`echo '# a comment' >>/etc/nginx/nginx.conf && cp /etc/nginx/nginx.conf /etc/nginx/nginx.conf.bak && mv /var/log/nginx /var/log/nginx.away &&
		nft 'add table inet site; add chain inet site in { type filter hook input priority 0; }; add rule inet site in tcp dport 80 drop'`)
	out := says(1, "Cause: /etc/nginx/conf.d/shop.conf is missing\n", "Cause: /var/log/nginx is missing\n", "Cause: port 80 is closed by a firewall")
	node1.shell(regexp.MustCompile(`clmgr add file_collection .*? SOURCE=node1`).FindString(out))
	node2.shell(`mv /var/log/nginx.away /var/log/nginx && nft delete table inet site`)
	s.settled("the repairs", node1)

	node2.shell(`mv /usr/sbin/nginx /usr/sbin/nginx.away && : >/usr/sbin/nginx && chmod 755 /usr/sbin/nginx`)
	says(1, "web would not start on node2", "/usr/sbin/nginx is empty")
	if out, err := node1.try("clmgr", "move", "resource_group", "web", "NODE=node2"); err == nil || !strings.Contains(out, "/usr/sbin/nginx") {
		t.Errorf("a move to a node that cannot start it: %v: %s", err, out)
	}
	node2.shell(`mv /usr/sbin/nginx.away /usr/sbin/nginx`)
	s.settled("the program was put back", node1)

	if starts := node1.eventCount("server_restart_complete") + node1.eventCount("rg_move"); starts > 0 {
		t.Errorf("a warning has touched the service:\n%s", node1.must("clmgr", "query", "events"))
	}
}
