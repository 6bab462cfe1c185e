//go:build linux

package e2e

import (
	"os"
	"strings"
	"testing"
)

// shopOnTwoNodes builds the README's cluster.
func shopOnTwoNodes(t *testing.T) (n1, n2 *machine) {
	t.Helper()
	all := machines(t, 2)
	n1, n2 = all[0], all[1]
	newPackages(t, all...)
	prepare(all...)
	together(all, func(m *machine) {
		m.shell("echo '127.0.0.1 localhost\n10.78.1.1 node1\n10.78.1.2 node2' >/etc/hosts")
		m.install(newVersion)
		m.must("systemctl", "enable", "--now", "holdfast-deadman", "holdfast")
	})
	n2.must("clmgr", "join", "cluster", "TOKEN="+tokenLine.FindString(n1.shell("clmgr add cluster shop NODES=node1,node2 REPOSITORIES="+sharedDisk(t))))
	n1.shell("clmgr -f format repository && clmgr add resource_group shop ADDRESS=10.78.1.100 START=/opt/shop/start STOP=/opt/shop/stop && clmgr online cluster")
	return n1, n2
}

// ends runs a line that must end with this status, and print all these words.
func (m *machine) ends(status, line string, words ...string) {
	m.t.Helper()
	out := m.shell(line + " 2>&1; echo status $?")
	m.t.Logf("%s# %s\n%s", m.name, line, out)
	for _, w := range append(words, "status "+status) {
		if !strings.Contains(out, w) {
			m.t.Errorf("%s# %s does not print %q", m.name, line, w)
		}
	}
}

func (m *machine) checkSays(words string) {
	m.t.Helper()
	m.await("clmgr check says "+words, func() string {
		if out, _ := m.checkStatus(); !strings.Contains(out, words) {
			return out
		}
		return ""
	})
}

func TestPlannedWork(t *testing.T) {
	t.Parallel()
	n1, n2 := shopOnTwoNodes(t)
	readGuide(t, "docs/tasks/planned-work.md").typeAll(n1, n2)

	n1.shell("useradd lena && useradd otto && echo 'access: {groups: {lena: [shop]}}' >>/etc/holdfast/node.yaml && systemctl restart holdfast")
	n1.checkSays("All is well")
	n1.ends("1", "runuser -u lena -- clmgr offline node node2", "may only operate shop")
	n1.ends("0", "runuser -u lena -- clmgr -T CHG-9 move resource_group shop NODE=node2 AT=+5s REASON='new kernel'", "order 2")
	n2.ends("0", "clmgr status", "move shop to node2", "CHG-9: new kernel")
	n2.await("the order has run", n2.runs)
	n2.ends("0", "clmgr status", "lena", "CHG-9: new kernel")
	n2.ends("0", "clmgr explain outage shop", "CHG-9: new kernel")

	n1.ends("1", "clmgr reload resource_group shop", "it has no reload", "RELOADSCRIPT=")
	n2.ends("0", "clmgr export >/root/cluster.yaml && clmgr diff --exit-code -f /root/cluster.yaml")
	for _, m := range []*machine{n1, n2} {
		m.write("/opt/shop/reload", "#!/bin/sh\necho \"$1\" >/run/reloaded; test \"$1\" != bad\n")
	}
	n1.ends("0", "clmgr modify application_controller shop_app RELOADSCRIPT='/opt/shop/reload good' && clmgr reload shop", "reloaded shop_app on node2")
	n2.ends("0", "cat /run/reloaded", "good")
	n1.ends("1", "clmgr modify application_controller shop_app RELOADSCRIPT='/opt/shop/reload bad' && clmgr reload shop", "was not reloaded")
	n2.ends("1", "clmgr diff --exit-code -f /root/cluster.yaml", "there is a difference")

	n2.await("node2 has node1's audit", func() string {
		out, _ := n2.try("grep", "-c", "CHG-4711", "/var/log/holdfast/adm/audit-others.log")
		return strings.TrimPrefix(strings.TrimSpace(out), "1")
	})
	n1.off()
	n2.ends("0", "clmgr query audit TAIL=100 -o json | grep -e CHG-4711 -e lena", "CHG-4711", "lena")
}

func TestAllNodesGetNewAddresses(t *testing.T) {
	t.Parallel()
	long(t)
	n1, n2 := shopOnTwoNodes(t)
	n1.must("clmgr", "--yes", "offline", "cluster")
	together([]*machine{n1, n2}, func(m *machine) {
		m.shell("systemctl stop holdfast && ip address flush dev eth0 scope global && ip address add 10.78.1.3" + m.name[4:] + "/24 dev eth0 && " +
			"sysctl -qw net.ipv4.conf.eth0.promote_secondaries=1")
	})
	together([]*machine{n1, n2}, func(m *machine) { m.must("systemctl", "start", "holdfast") })
	n1.await("a node says that it lacks its address", func() string {
		one, _ := n1.checkStatus()
		two, _ := n2.checkStatus()
		if strings.Contains(one, "lacks its address 10.78.1.1,") || strings.Contains(two, "lacks its address 10.78.1.2,") {
			return ""
		}
		return one + two
	})
	page := readGuide(t, "docs/tasks/networks.md")
	if page.typeAll(n1, n2); page.typed != 6 {
		t.Errorf("%d commands", page.typed)
	}
	n1.must("clmgr", "online", "cluster")
	n1.checkSays("All is well")
	n1.off()
	n2.await("the service runs on node2", n2.runs)
}

const threeTiers = `set -e
useradd -r -u 2001 -s /bin/sh ledger
mkdir -p /opt/ledger-2/bin /etc/ledger /etc/tls /var/log/ledger && ln -s ledger-2 /opt/ledger
echo 'rows = 5' >/etc/ledger/ledger.conf && head -c 1500000 /dev/urandom >/opt/ledger-2/rates.bin
chown -R ledger:ledger /etc/ledger /var/log/ledger && chmod 750 /etc/ledger && chmod 640 /etc/ledger/ledger.conf
cat >/opt/ledger/bin/start <<'END'
#!/bin/sh
su ledger -c 'cat /etc/ledger/ledger.conf /opt/ledger/rates.bin >/dev/null && setsid -f sleep infinity >>/var/log/ledger/out 2>&1'
END
printf '#!/bin/sh\npkill -u ledger; exit 0\n' >/opt/ledger/bin/stop && chmod 755 /opt/ledger/bin/*
cat >/etc/nginx/sites-available/shop <<'END'
server { listen 443 ssl; ssl_certificate /etc/tls/shop.pem; ssl_certificate_key /etc/tls/shop.key; return 200; }
END
ln -s ../sites-available/shop /etc/nginx/sites-enabled/shop && sed -i 's/worker_connections .*;/worker_connections 999;/' /etc/nginx/nginx.conf
`

func newCertificate(name string) string {
	return "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365 -keyout /etc/tls/shop.key -out /etc/tls/shop.pem -subj /CN=" + name
}

// node2 has only its packages. It gets the rest of three tiers, and nginx gets a new certificate under a client.
func TestNewNodeGetsItsFiles(t *testing.T) {
	t.Parallel()
	long(t)
	if _, err := os.Stat("/usr/sbin/nginx"); err != nil {
		t.Skip("nginx is not installed")
	}
	n1, n2 := shopOnTwoNodes(t)
	together([]*machine{n1, n2}, func(m *machine) { m.shell("systemctl disable --now nginx") })
	n1.shell(threeTiers + newCertificate("first"))
	n1.shell(`clmgr add resource_group ledger NODES=node1 START=/opt/ledger/bin/start STOP=/opt/ledger/bin/stop CONFIG=/etc/ledger &&
		clmgr add resource_group web NODES=node1 ADDRESS=10.78.1.101 AGENT=systemd:nginx PORT=443 &&
		clmgr add dependency PARENT=ledger CHILD=shop && clmgr add dependency PARENT=shop CHILD=web`)
	n1.ends("0", "clmgr modify resource_group ledger NODES+=node2 && clmgr modify resource_group web NODES+=node2")
	n1.checkSays("nginx")
	n1.checkSays("user ledger")

	n1.ends("0", "clmgr --plan sync node node2", "create   /opt/ledger: a link to ledger-2", "replace  /etc/nginx/nginx.conf", "left     user ledger")
	n1.ends("1", "clmgr sync node node2", "add --yes")
	n2.ends("2", "ls /opt/ledger /etc/tls")
	n1.ends("1", "clmgr --yes sync node node2", "created  /etc/tls/shop.key: root:root 0600", "left     user ledger", "clmgr restore file /etc/nginx/nginx.conf")

	// The user's link must not lead root to the password file, and the user's own file can be replaced and put back.
	n2.shell("useradd -r -u 2001 -s /bin/sh ledger && install -d -o ledger -g ledger -m 750 /etc/ledger && runuser -u ledger -- ln -s /etc/passwd /etc/ledger/ledger.conf")
	n1.ends("1", "clmgr --yes sync node node2", "left     /etc/ledger/ledger.conf")
	n2.ends("0", "grep ^root: /etc/passwd && rm /etc/ledger/ledger.conf && echo 'rows = 1' >/etc/ledger/ledger.conf")
	n1.ends("0", "clmgr --yes sync node node2", "replaced /etc/ledger/ledger.conf: ledger:ledger 0640")
	n2.ends("0", "clmgr restore file /etc/ledger/ledger.conf NODE=node2 && cat /etc/ledger/ledger.conf", "rows = 1")
	n1.ends("0", "clmgr --yes sync node node2", "written: 1")
	n1.ends("0", "clmgr sync node node2", "written: 0")
	const sum = "sha256sum /opt/ledger/rates.bin; stat -c '%U %a' /var/log/ledger"
	if one, two := n1.shell(sum), n2.shell(sum); one != two {
		t.Errorf("node1 has\n%s\nand node2\n%s", one, two)
	}
	n1.checkSays("All is well")

	n2.shell(`systemd-run -u client sh -c 'while [ ! -e /run/enough ]; do curl -skfm 5 https://10.78.1.101 && echo good || echo failed; done >/run/answers'`)
	n1.shell(newCertificate("second") + " && clmgr add file_collection tls FILES=/etc/tls/shop.pem,/etc/tls/shop.key")
	n1.ends("0", "clmgr sync file_collection tls SOURCE=node1 RELOAD=web", "reloaded web_app on node1")
	n2.await("clients get the new certificate", func() string {
		if out := n2.shell("curl -skv https://10.78.1.101 2>&1"); !strings.Contains(out, "CN=second") {
			return out
		}
		return ""
	})
	n2.ends("1", "touch /run/enough; grep -m1 good /run/answers && grep failed /run/answers", "good")

	n1.shell("chage -M 90 -d $(($(date +%s) / 86400 - 80)) ledger")
	n1.checkSays("user ledger has a password that expires at")
	n1.off()
	n2.await("all three tiers run on node2", func() string {
		if out, _ := n2.try("clRGinfo", "-s"); strings.Count(out, ":ONLINE:node2:") != 3 {
			return out
		}
		return ""
	})
}
