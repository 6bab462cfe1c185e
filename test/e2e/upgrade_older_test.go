//go:build linux

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/test/compat"
)

const installPackages = "dpkg -i holdfast-client_*.deb holdfast_*.deb"

// olderCluster runs the cluster of the first guide with the release before the last one.
func olderCluster(t *testing.T) []*machine {
	long(t)
	t.Parallel()
	older := compat.Releases[len(compat.Releases)-2]
	if why := older.Missing(t); why != "" {
		t.Skip(why)
	}
	all := machines(t, 3)
	oldPackages(t, older, all...)
	newPackages(t, all...)
	prepare(all...)
	typePage(t, all)
	all[0].await("the group is online", all[0].runs)
	return all
}

// refusesUpgrade tries the new packages. They must name the way, and leave the programs as they are.
func (m *machine) refusesUpgrade(ways ...string) {
	m.t.Helper()
	const programs = "cksum /usr/bin/clmgr /usr/sbin/clstrmgrd /usr/sbin/cldeadman; dpkg-query -W -f '${Status} ' holdfast holdfast-client"
	before := m.shell(programs)
	out, err := m.try("sh", "-c", "cd /mnt/outside/"+newVersion+" && "+installPackages)
	m.t.Log(out)
	for _, way := range ways {
		if err == nil || !strings.Contains(out, way) {
			m.t.Fatalf("the packages do not refuse with %q on %s: %v", way, m.name, err)
		}
	}
	if now := m.shell(programs); now != before {
		m.t.Errorf("the programs were\n%s\nand are\n%s", before, now)
	}
}

func TestOlderClusterIsUpgradedThroughTheLastRelease(t *testing.T) {
	all := olderCluster(t)
	n1, n2 := all[0], all[1]
	for _, m := range all {
		must(t, "mv", filepath.Join(m.dir, "outside", oldVersion), filepath.Join(m.dir, "outside", "older"))
	}
	oldPackages(t, compat.Newest(), all...)
	u := beginUpgrade(t, all, compat.Newest(), true)
	for _, m := range all {
		n2.refusesUpgrade("older than "+state.LastRelease, "node1=", "clmgr offline cluster")
		m.install(oldVersion)
		m.await("the log knows the last release", func() string {
			out, _ := m.try("clmgr", "-c", "-S", "-a", "VERSION", "query", "node", m.name)
			return lacks(u.isOld(out), out)
		})
	}
	const replace = "systemctl kill --signal=KILL holdfast-deadman"
	for _, m := range all {
		m.refusesUpgrade("deadman", replace)
		m.shell(replace)
		m.await("the deadman of the last release runs", func() string {
			_, err := m.try("sh", "-c", "test /proc/$(systemctl show -p MainPID --value holdfast-deadman)/exe -ef /usr/sbin/cldeadman")
			return lacks(err == nil, "it does not")
		})
		u.install(m)
	}
	u.end()
	if twice := n1.twice(); twice != "" {
		t.Errorf("the application ran twice: %s", twice)
	}
}

func TestOlderClusterIsUpgradedWhileItIsStopped(t *testing.T) {
	all := olderCluster(t)
	n1, n3 := all[0], all[2]
	definition := n1.must("clmgr", "export")
	const stop = "systemctl stop holdfast holdfast-deadman 'holdfast-witness@*'"
	n3.refusesUpgrade(stop)

	// The packages cannot see the others while the daemon is stopped, so the new daemon gives way to them.
	n3.must("systemctl", "stop", "holdfast")
	n3.refusesUpgrade("a deadman that is older")
	n3.shell(stop)
	n3.install(newVersion)
	n3.shell("systemctl start holdfast-deadman holdfast || :")
	n3.await("the new daemon says why it ends", func() string {
		out, _ := n3.try("journalctl", "-u", "holdfast", "--no-pager")
		return lacks(strings.Contains(out, "is too old to run beside this version"), out)
	})
	n3.shell(stop)
	if missing := n1.runs(); missing != "" || n1.newestStoredFormat() >= state.OldestPeer {
		t.Fatalf("the new daemon has disturbed the old ones, whose log has format %d: %s", n1.newestStoredFormat(), missing)
	}

	n1.must("clmgr", "offline", "cluster")
	together(all, func(m *machine) { m.shell(stop) })
	together(all, func(m *machine) { m.install(newVersion) })
	together(all, func(m *machine) { m.must("systemctl", "start", "holdfast-deadman", "holdfast") })
	n1.await("the cluster starts", func() string {
		out, err := n1.try("clmgr", "online", "cluster")
		return lacks(err == nil, out)
	})
	n1.await("the group is online", n1.runs)
	if now := n1.must("clmgr", "export"); !sameExport(t, definition, now) {
		t.Errorf("the definition was\n%s\nand is\n%s", definition, now)
	}
	for _, m := range all {
		if m.wasReset() > 0 {
			t.Errorf("%s was reset by its watchdog", m.name)
		}
	}
}
