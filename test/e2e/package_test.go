//go:build linux

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/test/compat"
)

// inherited prints the settings that a program inherits from its parent and that matter to applications: umask, limits,
// scheduling priority, and OOM score.
const inherited = `umask; ulimit -c; ulimit -n; ulimit -l; cut -d' ' -f18,19 /proc/self/stat; cat /proc/self/oom_score_adj; grep Seccomp: /proc/self/status`

// The test covers a cluster's life cycle on three machines, with the packages and the units that
// docs/guides/getting-started.md recommends: install the last release, create the cluster, upgrade, reboot, power off, reload
// the network, lose a machine, and remove. A client queries the service throughout.
func TestPackages(t *testing.T) {
	long(t)
	t.Parallel()
	began := time.Now()
	all := machines(t, 3)
	n1, n2, n3 := all[0], all[1], all[2]
	genuine := oldPackages(t, compat.Newest(), all...)
	newPackages(t, all...)
	prepare(all...)
	for _, m := range all {
		m.write("/opt/shop/start", "#!/bin/sh\n("+inherited+") >/run/shop.start\nexec "+sharedDir+"/cllab app start --app shop --data "+sharedDir+"/shop\n")
		m.write("/usr/lib/systemd/system/demo.service", demoUnit)
	}
	phase := func(what string) {
		t.Logf("%v: %s", time.Since(began).Round(100*time.Millisecond), what)
	}
	phase("three machines are up, the packages are built")

	typePage(t, all)
	n1.await("the group is online", n1.runs)
	t.Log("\n" + n1.must("clRGinfo"))
	if out := n2.must("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "clRGinfo"); !strings.Contains(out, "ONLINE") {
		t.Errorf("an ordinary user sees: %s", out)
	}
	if out, err := n2.try("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "clmgr", "move", "resource_group", "shop_rg", "NODE=node2"); err == nil {
		t.Errorf("an ordinary user moved the group: %s", out)
	}
	phase("the released version runs")

	u := beginUpgrade(t, all, compat.Newest(), genuine)
	u.install(n2)
	u.install(n3)
	u.install(n1)
	u.end()
	phase("all have the new packages")
	n1.must("clmgr", "modify", "application_monitor", "shop_mon", "FAILUREACTION=fallover") // it has kept the last release's default
	readGuide(t, "docs/guides/getting-started.md").printed("node1", "clRGinfo", "", n1.terminal("clRGinfo", ""))
	n1.must("clmgr", "add", "application_controller", "demo", "AGENT=systemd:demo.service")
	n1.must("clmgr", "add", "resource_group", "demo_rg", "NODES=node2,node3", "APPLICATIONS=demo")
	shutdowns(t, all)
	phase("each was rebooted, then all were off together")
	reloadNetwork(t, n1)
	phase("the network was reloaded")

	// The package cannot be removed while it is in use.
	if out, err := n2.try("dpkg", "-r", "holdfast"); err == nil || !strings.Contains(out, "clmgr offline node node2") {
		t.Errorf("the removal of a running node: %v: %s", err, out)
	}

	// After a crash, the machine's units alone bring it back into the cluster.
	n1.off()
	n2.await("the group is online on the next node", n2.runs)
	n1.boot()
	n1.await("the machine is a node again after its boot", n1.takesPart)

	// Remove a node.
	n3.must("clmgr", "offline", "node", "node3")
	out := n3.must("dpkg", "-r", "holdfast")
	if running, _ := n3.try("sh", "-c", "ps -e -o comm= | grep -x -e clstrmgrd -e cldeadman"); strings.TrimSpace(running) != "" {
		t.Errorf("after the removal there are processes %s: %s", running, out)
	}
	n3.must("test", "-d", "/var/lib/holdfast/identity") // its promises are not forgotten
	n2.must("sh", "-c", "clRGinfo | grep -q ONLINE")
	if twice := n1.twice(); twice != "" {
		t.Errorf("the application ran twice: %s", twice)
	}
	phase("a machine was lost, another has left")
}

// typePage creates the cluster of docs/guides/getting-started.md with only the commands shown there.
func typePage(t *testing.T, all []*machine) {
	t.Helper()
	text, clusterFile := page(t)
	all[0].write("/root/cluster.yaml", clusterFile)
	var commands int
	do := func(m *machine, args ...string) string {
		t.Helper()
		commands++
		typed := strings.Join(args, " ")
		if args[0] == "sh" {
			typed = args[2]
		}
		said := tokenLine.ReplaceAllString(typed, "TOKEN=...")
		if !strings.Contains(text, "\n"+said+"\n") && !strings.Contains(text, "\n"+m.name+"# "+said+"\n") {
			t.Errorf("docs/guides/getting-started.md does not have the command %q", said)
		}
		if args[0] == "sh" {
			args[2] = "cd /mnt/outside/" + oldVersion + " && " + typed
		}
		out := m.must(args...)
		t.Logf("%2d %s# %s", commands, m.name, tokenLine.ReplaceAllString(typed, "TOKEN=..."))
		return out
	}
	for _, m := range all {
		do(m, "sh", "-c", "dpkg -i holdfast-client_*.deb holdfast_*.deb")
		do(m, "systemctl", "enable", "--now", "holdfast-deadman", "holdfast")
	}
	tokens := tokenLine.FindAllStringSubmatch(do(all[0], "clmgr", "add", "cluster", "FILE=/root/cluster.yaml"), -1)
	if len(tokens) != 2 {
		t.Fatalf("clmgr add cluster names %d tokens, not 2", len(tokens))
	}
	do(all[1], "clmgr", "join", "cluster", "TOKEN="+tokens[0][1])
	do(all[2], "clmgr", "join", "cluster", "TOKEN="+tokens[1][1])
	do(all[0], "clmgr", "online", "cluster")
	for _, m := range all {
		m.must("systemctl", "enable", "--now", "holdfast-services") // optional, and the hardest case for an upgrade
	}
	t.Logf("%d commands and %d lines of configuration for three nodes", commands, strings.Count(clusterFile, "\n"))
}

// shutdowns reboots each machine, then switches all off together and on again. The groups move cleanly, no machine is
// reset during its shutdown, and the service returns without an operator.
func shutdowns(t *testing.T, all []*machine) {
	t.Helper()
	n1, n2 := all[0], all[1]
	n2.must("systemctl", "disable", "holdfast-services") // this works without it
	n2.await("the unit is online", func() string {
		out, _ := n2.try("systemctl", "is-active", "demo.service")
		return strings.TrimPrefix(strings.TrimSpace(out), "active")
	})
	client := ask(n1, shopTarget)

	// A process started through su runs in a login session, and must not be killed before the group is stopped.
	shared := filepath.Join(n1.dir, "shared")
	check(t, os.WriteFile(filepath.Join(shared, "order"), nil, 0o600))
	check(t, os.Chmod(filepath.Join(shared, "order"), 0o666)) //nolint:gosec // an ordinary user writes to it
	n1.must("useradd", "--create-home", "shop")
	n1.write("/opt/shop/session", "#!/bin/sh\ntrap 'trap \"\" TERM HUP; echo session >>"+sharedDir+"/order; exit' TERM HUP\nwhile :; do sleep 0.1; done\n")
	n1.must("su", "-", "shop", "-c", "setsid /opt/shop/session </dev/null >/dev/null 2>&1 &")
	for _, m := range all { // a difference would keep the group from falling back
		m.write("/opt/shop/stop", "#!/bin/sh\nsleep 1\n"+sharedDir+"/cllab app stop --app shop --data "+sharedDir+"/shop && echo group >>"+sharedDir+"/order\n")
	}
	n1.useNetworkd()

	for _, m := range all {
		if err := m.down("reboot"); err != nil {
			t.Error(err)
		}
		if m == n1 {
			order, err := os.ReadFile(filepath.Join(shared, "order"))
			if check(t, err); string(order) != "group\nsession\n" {
				t.Errorf("at the shutdown ended, in this order: %q", order)
			}
		}
		m.boot()
		m.await("the machine is a node again", m.takesPart)
	}
	n1.await("the group is at home", n1.runs)
	for _, o := range client.report().Outages {
		if o.Length > 20*time.Second {
			t.Errorf("a planned reboot cost %v", o.Length)
		}
	}
	if app, service := n1.must("cat", "/run/shop.start"), n1.must("systemd-run", "--wait", "--pipe", "--quiet", "/bin/sh", "-c", inherited); app != service {
		t.Errorf("an application inherits\n%sand another service\n%s", app, service)
	}

	// With holdfast-services.service, which node1 has, stopping the daemon stops cluster services too.
	n1.must("systemctl", "stop", "holdfast")
	n2.await("the group has moved", n2.runs)
	n1.must("systemctl", "start", "holdfast")
	n1.await("the machine is a node again", n1.takesPart)

	together(all, func(m *machine) {
		if err := m.down("poweroff"); err != nil {
			t.Error(err)
		}
	})
	together(all, (*machine).boot)
	for _, m := range all {
		m.await("the machine is a node again", m.takesPart)
		if n := m.wasReset(); n > 0 {
			t.Errorf("%s was reset %d times", m.name, n)
		}
	}
	n1.await("the group is online", n1.runs)
	n2.await("the unit is online", func() string {
		out, _ := n2.try("systemctl", "is-active", "demo.service")
		return strings.TrimPrefix(strings.TrimSpace(out), "active")
	})
}

// reloadNetwork makes systemd-networkd reconfigure the interface. That removes the addresses that it did not add, and
// Holdfast restores the service address.
func reloadNetwork(t *testing.T, m *machine) {
	t.Helper()
	m.must("touch", "/etc/systemd/network/10-eth0.network")
	m.must("networkctl", "reload")
	m.await("the address was put back", func() string {
		if out := m.must("clmgr", "query", "events"); !strings.Contains(out, "resource_restored") {
			return "there is no such event"
		}
		return m.runs()
	})
}
