//go:build linux

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/test/compat"
)

// The release runs the recipe for PostgreSQL on two nodes with a repository disk. Both are upgraded as
// docs/tasks/upgrade.md says, while a client writes. The node that serves goes first, so that the cluster is mixed while
// a new daemon holds what an old one has started.
func TestUpgradeUnderWritingClient(t *testing.T) {
	from := compat.Newest()
	long(t)
	t.Parallel()
	if why := from.Missing(t); why != "" {
		t.Skip(why)
	}
	s := bootForRecipe(t, postgresRecipe())
	node1, node2 := s.nodes[0], s.nodes[1]
	oldPackages(t, from, s.nodes...)
	s.follow(oldVersion, "careful")
	node1.must("clmgr", "modify", "application_controller", s.group+"_app", "CONFIG=/etc/postgresql/"+s.version+"/main/pg_hba.conf")
	node1.must("clmgr", "modify", "cluster", "PORT_PROBES=false")
	s.settled("the release has started the service", node1)
	definition := node1.must("clmgr", "export")
	for _, want := range []string{"port: 5432", "pg_hba.conf", "no_port_probes: true"} {
		if !strings.Contains(definition, want) {
			t.Errorf("the definition lacks %q:\n%s", want, definition)
		}
	}

	server := func() string { return node1.must("systemctl", "show", "-p", "MainPID,InvocationID", s.unit) }
	before, events, written := server(), node1.changes(), s.awaitWrites()
	undisturbed := func(after string) {
		t.Helper()
		s.settled(after, node1)
		if now := server(); now != before {
			t.Fatalf("after %s the server is\n%sbut it was\n%s", after, now, before)
		}
		if now := node1.changes(); now != events {
			t.Fatalf("after %s the group's events are\n%s\nbut they were\n%s", after, now, events)
		}
		for _, m := range s.nodes {
			if now := m.must("clmgr", "export"); now != definition && !sameExport(t, definition, now) {
				t.Fatalf("after %s the definition on %s is\n%s\nbut it was\n%s", after, m.name, now, definition)
			}
		}
	}

	node1.upgradeAsPageSays(from, undisturbed)
	if f := node2.newestStoredFormat(); f > from.Format {
		t.Errorf("the log of node2 has format %d, but its daemon reads only format %d", f, from.Format)
	}
	node2.upgradeAsPageSays(from, undisturbed)
	if failed := s.load.failedSince(written); failed > 0 {
		t.Errorf("the client has noticed the upgrade: %d of its rows were not acknowledged", failed)
	}
	t.Logf("the longest pause during the upgrade was %v", s.load.longestSince(written))

	node1.off()
	s.takenOver(node2, node1)
	s.rejoin(node1)
	s.settled("a crash and a boot", node2)
	s.verifyRows()
	for _, m := range s.nodes {
		if m.wasReset() > 0 {
			t.Errorf("%s was reset by its watchdog", m.name)
		}
	}
}

// upgradeAsPageSays replaces the packages and then the deadman with the commands of docs/tasks/upgrade.md. It calls
// verify after each step.
func (m *machine) upgradeAsPageSays(from compat.Release, verify func(after string)) {
	m.t.Helper()
	const install, replace = "dpkg -i holdfast-client_*.deb holdfast_*.deb", "systemctl kill --signal=KILL holdfast-deadman"
	page, err := os.ReadFile("../../docs/tasks/upgrade.md")
	check(m.t, err)
	for _, command := range []string{install, replace} {
		if !strings.Contains(string(page), command) {
			m.t.Errorf("docs/tasks/upgrade.md does not have the command %q", command)
		}
	}
	m.shell("cd /mnt/outside/" + newVersion + " && " + install)
	m.await("the log knows the new version", func() string {
		out, err := m.try("clmgr", "-c", "-S", "-a", "VERSION", "query", "node", m.name)
		return lacks(err == nil && strings.TrimSpace(out) != from.String(), "its version is "+out)
	})
	verify("the upgrade of " + m.name)

	const isInstalledProgram = "test /proc/$(systemctl show -p MainPID --value holdfast-deadman)/exe -ef /usr/sbin/cldeadman"
	if _, err := m.try("sh", "-c", isInstalledProgram); err == nil {
		m.t.Errorf("the package has replaced the deadman of %s, but the page says that the old one runs on", m.name)
	}
	m.shell(replace)
	m.await("the new deadman runs", func() string {
		_, err := m.try("sh", "-c", isInstalledProgram)
		return lacks(err == nil, "the unit does not run the installed program")
	})
	verify("the replacement of the deadman of " + m.name)
}

// failedSince counts the rows that were sent in vain between the nth acknowledged row and the latest.
func (c *writing) failedSince(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.acks[len(c.acks)-1].n - c.acks[n-1].n - (len(c.acks) - n)
}
