//go:build linux

package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/test/compat"
	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

var witnessPrompt = regexp.MustCompile(`(?m)^(node[123])# (.*)$`)

// followStandbyRecipe types docs/guides/recipes/postgresql-standby.md on three fresh machines, with Debian's layout, and goes on
// with a writing client. install puts Holdfast's packages there.
func followStandbyRecipe(t *testing.T, install func(all []*machine), then func(s *recipeCluster, all []*machine)) {
	r := postgresRecipe()
	r.page = "postgresql-standby.md"
	needPrograms(t, r.program, agentDir+"pgsql", "dpkg")
	page, err := os.ReadFile("../../docs/guides/recipes/" + r.page)
	check(t, err)
	s := &recipeCluster{recipe: r, t: t, group: "db", text: postgresMajor.ReplaceAllString(string(page), r.version)}
	if before, _, _ := strings.Cut(s.text, "Test the failover"); strings.Count(before, "# clmgr ") > 6 {
		t.Errorf("%s needs more than six clmgr commands", r.page)
	}
	var all []*machine
	s.room, all = bootRoom(t, hardware.Options{Machines: 3, Isolated: true})
	s.nodes = all[:2]
	node1 := all[0]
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
	install(all)
	together(all, func(m *machine) {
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
	then(s, all)
	s.verifyRows()
}

func TestRecipePostgreSQLStandby(t *testing.T) {
	t.Parallel()
	long(t)
	followStandbyRecipe(t, func(all []*machine) { together(all, func(m *machine) { m.install(newVersion) }) }, (*recipeCluster).useStandby)
}

// The servers of the last release go on under new daemons, and both kinds hand over to each other.
func TestStandbyUpgradesFromNewestRelease(t *testing.T) {
	t.Parallel()
	long(t)
	if why := compat.Newest().Missing(t); why != "" {
		t.Skip(why)
	}
	followStandbyRecipe(t, func(all []*machine) {
		oldPackages(t, compat.Newest(), all...)
		together(all, func(m *machine) { m.install(oldVersion) })
	}, func(s *recipeCluster, all []*machine) {
		node1, node2 := all[0], all[1]
		upgrade := func(m *machine) {
			postmaster := "head -1 /var/lib/postgresql/*/main/postmaster.pid"
			before := node1.shell(postmaster) + node2.shell(postmaster)
			m.install(newVersion)
			m.await("the new daemon takes part", m.takesPart)
			if s.serves(node1); node1.shell(postmaster)+node2.shell(postmaster) != before {
				t.Errorf("the upgrade of %s has restarted a server", m.name)
			}
		}
		s.serves(node1)
		upgrade(node1)
		for _, m := range []*machine{node2, node1} {
			m.must("clmgr", "move", "resource_group", s.group, "NODE="+m.name)
			s.serves(m)
		}
		upgrade(node2)
		if f := node1.newestStoredFormat(); f > compat.Newest().Format {
			t.Errorf("the log has format %d, which the witness cannot read", f)
		}
		node1.off()
		node2.await("node2 has taken over", func() string { return s.onlineOn(node2) })
		s.rejoin(node1)
		s.serves(node2)
	})
}

func TestRecipeAddressForReading(t *testing.T) {
	t.Parallel()
	long(t)
	followStandbyRecipe(t, func(all []*machine) { together(all, func(m *machine) { m.install(newVersion) }) }, func(s *recipeCluster, all []*machine) {
		node1, node2 := all[0], all[1]
		// reads waits until the address leads to the server on that node, and that server has the role.
		reads := func(m *machine, inRecovery string) {
			t.Helper()
			m.await("the address for reading is on "+m.name, func() string {
				out, _ := m.try("sh", "-c", `ip -o address | grep -qF "inet 10.78.1.101/" &&
					PGPASSWORD=CHANGE-ME psql -h 10.78.1.101 -U postgres -Atc 'select pg_is_in_recovery()'`)
				if strings.TrimSpace(out) != inRecovery {
					return "it answers " + out
				}
				return ""
			})
		}
		settles := func(primary, standby *machine) {
			t.Helper()
			reads(standby, "t")
			s.serves(primary)
			primary.await("all is well", func() string {
				if out, _ := primary.checkStatus(); !strings.Contains(out, "All is well") {
					return out
				}
				return ""
			})
		}
		s.serves(node1)
		s.typeSection("An address for reading")
		settles(node1, node2)
		node1.must("clmgr", "move", "resource_group", s.group, "NODE=node2")
		settles(node2, node1)
		node1.off()
		reads(node2, "f")
		s.rejoin(node1)
		settles(node2, node1)
		node2.off()
		reads(node1, "f")
		s.rejoin(node2)
		settles(node1, node2)
		t.Log(node1.must("clmgr", "status"), node1.must("clmgr", "query", "events", "TAIL=70"))
	})
}

func (s *recipeCluster) useStandby(all []*machine) {
	t, r, node1, node2 := s.t, s.recipe, all[0], all[1]
	s.serves(node1)
	s.typeSection("Test the failover")
	s.serves(node2)
	if out := node1.must("clmgr", "verify", "cluster"); strings.Contains(out, "V122") {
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
}

// typeClusterSection types the commands that create the cluster, with the tokens that the first one prints.
func (s *recipeCluster) typeClusterSection(all []*machine) {
	_, section, _ := strings.Cut(s.text, ". Create the cluster\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var tokens []string
	for i, line := range witnessPrompt.FindAllStringSubmatch(section, -1) {
		m, command := all[line[1][len("node")]-'1'], line[2]
		if strings.Contains(command, "TOKEN") {
			command, tokens = strings.Replace(command, "TOKEN=...", tokens[0], 1), tokens[1:]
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
