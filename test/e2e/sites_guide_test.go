//go:build linux

package e2e

import (
	"os"
	"strings"
	"testing"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

// The test types docs/guides/two-sites.md on five machines with the packages and Debian's PostgreSQL, while a client writes.
func TestTwoSitesGuide(t *testing.T) {
	t.Parallel()
	long(t)
	r := postgresRecipe()
	needPrograms(t, r.program, agentDir+"pgsql", "dpkg")
	recipe, err := os.ReadFile("../../docs/guides/recipes/postgresql-standby.md")
	check(t, err)
	s := &recipeCluster{recipe: r, t: t, group: "db", text: postgresMajor.ReplaceAllString(string(recipe), r.version)}
	var all []*machine
	s.room, all = bootRoom(t, hardware.Options{Machines: 5, Isolated: true})
	s.nodes = all[:4]
	newPackages(t, all...)
	prepare(s.nodes...)
	together(all, func(m *machine) {
		m.install(newVersion)
		m.write("/etc/hosts", "127.0.0.1 localhost\n10.78.1.1 node1\n10.78.1.2 node2\n10.78.1.3 node3\n10.78.1.4 node4\n10.78.1.5 node5\n")
		if m != all[4] {
			m.shell(r.fresh)
			m.must("systemctl", "enable", "--now", "holdfast-deadman", "holdfast", "holdfast-services")
		}
	})
	all[0].shell(r.seed)
	s.typeSection("Prepare both nodes")

	// Either node of the south may be the first to catch up.
	page := readGuide(t, "docs/guides/two-sites.md", "db starts on node4", "db starts on node3")
	var tokens []string
	for _, p := range page.prompts() {
		m, command, answer := all[p[0][len("node")]-'1'], p[1], ""
		switch {
		case command == "clmgr join cluster":
			answer, tokens = tokens[0], tokens[1:]
		case command == "clmgr status" && m == all[0]: // the page says to wait until all is well
			m.awaitCheck(0, "also of a whole site")
		case strings.HasPrefix(command, "clmgr move"):
			s.load = startWriter(t, s.room, r)
			s.awaitWrites()
		case command == "clmgr status": // the page says to switch the south off first
			m.awaitCheck(0, "also of a whole site")
			together(all[2:4], (*machine).off)
			m.awaitCheck(1, "site south is down")
			s.awaitWrites()
		}
		out := m.terminal(postgresMajor.ReplaceAllString(command, r.version), answer)
		if page.printed(m.name, command, answer, out); t.Failed() {
			t.Fatal(m.journal())
		}
		if strings.HasPrefix(command, "clmgr add cluster") {
			tokens = tokenLine.FindAllString(out, -1)
			m.must("clmgr", "modify", "cluster", "PROFILE=careful") // for a busy host
		}
	}
	together(all[2:4], s.rejoin)
	all[0].awaitCheck(0, "also of a whole site")
	for _, to := range all[:2] { // at least one is a move to the neighbour, for which the primary does not wait
		to.must("clmgr", "move", "resource_group", "db", "NODE="+to.name)
		s.awaitWrites()
		to.awaitCheck(0, "also of a whole site")
		to.await("all standbys follow", func() string {
			out := to.must("clmgr", "explain", "db")
			return lacks(strings.Count(out, "waits only for") >= 2, out)
		})
	}
	s.verifyRows()
}

func (m *machine) awaitCheck(code int, words string) {
	m.t.Helper()
	m.await("clmgr check says "+words, func() string {
		out, status := m.checkStatus()
		return lacks(status == code && strings.Contains(out, words), out)
	})
}
