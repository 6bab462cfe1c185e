//go:build linux

package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

var witnessPrompt = regexp.MustCompile(`(?m)^(node[123])# (.*)$`)

// TestRecipePostgreSQLStandby follows docs/recipes/postgresql-standby.md on three fresh machines, with Debian's layout.
func TestRecipePostgreSQLStandby(t *testing.T) {
	t.Parallel()
	long(t)
	r := postgresRecipe()
	r.page = "postgresql-standby.md"
	needPrograms(t, r.program, agentDir+"pgsql", "dpkg")
	page, err := os.ReadFile("../../docs/recipes/" + r.page)
	check(t, err)
	s := &recipeCluster{recipe: r, t: t, group: "db", text: postgresMajor.ReplaceAllString(string(page), r.version)}
	if before, _, _ := strings.Cut(s.text, "Test the failover"); strings.Count(before, "# clmgr ") > 6 {
		t.Errorf("%s needs more than six clmgr commands", r.page)
	}
	var all []*machine
	s.room, all = bootRoom(t, hardware.Options{Machines: 3, Isolated: true})
	s.nodes = all[:2]
	node1, node2 := all[0], all[1]
	defer func() { // before the machines lose their context
		for _, m := range s.nodes {
			if t.Failed() {
				out, _ := m.try("sh", "-c", "clmgr query events TAIL=12; clmgr check; tail -n 8 /var/log/postgresql/*.log")
				t.Logf("%s:\n%s", m.name, out)
			}
		}
	}()
	newPackages(t, all...)
	prepare(s.nodes...)
	together(all, func(m *machine) {
		m.install(newVersion)
		m.write("/etc/hosts", "127.0.0.1 localhost\n10.78.1.1 node1\n10.78.1.2 node2\n10.78.1.3 node3\n")
		if m != all[2] {
			m.shell(r.fresh)
			m.must("systemctl", "enable", "--now", "holdfast-deadman", "holdfast", "holdfast-services")
		}
	})
	node1.shell(r.seed)

	s.typeSection("Prepare both nodes")
	s.typeClusterSection(all)
	s.typeSection("Add the database")
	s.load = startWriter(t, s.room, r)
	s.serves(node1)
	s.typeSection("Test the failover")
	s.serves(node2)
	if out := node1.must("clmgr", "verify", "cluster"); strings.Contains(out, "V122") && !strings.Contains(out, "V1226") {
		t.Errorf("the verification objects to the recipe:\n%s", out)
	}

	node2.off()
	node1.await("node1 has taken over", func() string { return s.onlineOn(node1) })
	s.awaitWrites()
	s.rejoin(node2)
	s.serves(node1)

	for _, m := range s.nodes {
		m.shell("echo max_connections=60 >/etc/postgresql/" + r.version + "/main/conf.d/limit.conf")
	}
	s.typeSection("Change `max_connections`")
	s.serves(node1)
	if got := node1.must("runuser", "-u", "postgres", "--", "psql", "-Atc", "show max_connections"); !strings.HasSuffix(strings.TrimSpace(got), "60") {
		t.Errorf("max_connections is %s", got)
	}
	s.verifyRows()
}

// typeClusterSection types the commands that create the cluster, with the tokens that the first one prints.
func (s *recipeCluster) typeClusterSection(all []*machine) {
	_, section, _ := strings.Cut(s.text, ". Create the cluster\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var tokens []string
	for i, line := range witnessPrompt.FindAllStringSubmatch(section, -1) {
		m, command := all[line[1][len("node")]-'1'], line[2]
		if strings.Contains(command, "TOKEN") {
			command, tokens = strings.Replace(command, "TOKEN", tokens[0], 1), tokens[1:]
		}
		if out := m.shell(command); i == 0 {
			if tokens = tokenLine.FindAllString(out, -1); len(tokens) != 2 {
				s.t.Fatalf("%s does not print two tokens:\n%s", command, out)
			}
			m.must("clmgr", "modify", "cluster", "PROFILE=careful") // for a busy host
		}
	}
}

// serves waits until the primary is on this node, the other copy is current, and the client writes.
func (s *recipeCluster) serves(holder *machine) {
	s.t.Helper()
	holder.await("all is well on "+holder.name, func() string {
		if out, status := holder.checkStatus(); status != 0 {
			return out
		}
		if out, _ := holder.try("clRGinfo"); !strings.Contains(out, "ONLINE SECONDARY") {
			return out
		}
		return s.onlineOn(holder)
	})
	s.awaitWrites()
}
