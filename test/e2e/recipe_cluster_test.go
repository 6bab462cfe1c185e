//go:build linux

package e2e

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

// The address and the disks that the pages use.
const (
	recipeAddress    = "10.78.1.100"
	recipeRepository = "0x5000c500a1b2c3d4"
	recipeDisk       = "0x5000c500a1b2c3d5"
)

// A recipeCluster is two machines on which a recipe is typed, and a client that writes to its service.
type recipeCluster struct {
	recipe
	t     testing.TB
	room  *hardware.Room
	nodes []*machine
	load  *writing

	text       string // of the page
	group      string
	mountPoint string
	reinstall  string // the page's command for it, with dpkg in place of apt-get
}

var (
	promptLine    = regexp.MustCompile(`(?m)^(node1|node2|both)# (.*)$`)
	addCommand    = regexp.MustCompile(`clmgr add resource_group (\S+) .*MOUNT_POINT=(\S+)`)
	aptCommand    = regexp.MustCompile(`apt-get install --reinstall (.*)`)
	postgresMajor = regexp.MustCompile(`\b15\b`)
)

// followRecipe creates a cluster with this profile, follows the page until the service is added, and starts the client.
func followRecipe(t testing.TB, r recipe, profile string) *recipeCluster {
	t.Helper()
	s := bootForRecipe(t, r)
	s.follow(newVersion, profile)
	return s
}

// bootForRecipe reads the page, and boots two machines that have the packages at hand.
func bootForRecipe(t testing.TB, r recipe) *recipeCluster {
	t.Helper()
	for _, program := range []string{r.program, "mkfs.xfs", "dpkg", "curl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("not installed: ", program)
		}
	}
	s := &recipeCluster{recipe: r, t: t}
	s.room, s.nodes = bootRoom(t, hardware.Options{Machines: 2, Isolated: true,
		Disks: map[string]int64{recipeRepository: 64 << 20, recipeDisk: 1 << 30}})
	t.Cleanup(s.logFailure)
	s.readPage()
	newPackages(t, s.nodes...)
	prepare(s.nodes...)
	return s
}

// follow installs the packages of a version, follows the page until the service is added, and starts the client.
func (s *recipeCluster) follow(version, profile string) {
	s.t.Helper()
	together(s.nodes, func(m *machine) {
		m.must("rm", "-f", "/usr/sbin/policy-rc.d") // a container's file, which keeps packages from starting and stopping services
		m.shell(s.fresh)
		m.shell(s.settings)
		m.install(version)
		m.must("systemctl", "enable", "--now", "holdfast-deadman", "holdfast", "holdfast-services")
		m.write("/etc/hosts", "127.0.0.1 localhost\n10.78.1.1 node1\n10.78.1.2 node2\n")
	})
	s.nodes[0].shell(s.seed)
	s.form(profile)
	for _, title := range []string{"Prepare both nodes", "Move the data", "Add the service"} {
		s.typeSection(title)
	}
	s.load = startWriter(s.t, s.room, s.recipe)
}

func (s *recipeCluster) readPage() {
	s.t.Helper()
	text, err := os.ReadFile("../../docs/guides/recipes/" + s.page)
	check(s.t, err)
	s.text = string(text)
	if s.version != "" {
		s.text = postgresMajor.ReplaceAllString(s.text, s.version)
	}
	add, apt := addCommand.FindStringSubmatch(s.text), aptCommand.FindStringSubmatch(s.text)
	if add == nil || apt == nil && !s.image {
		s.t.Fatalf("%s does not add a group with a mount point, or does not reinstall a package", s.page)
	}
	s.group, s.mountPoint = add[1], add[2]
	if before, _, _ := strings.Cut(s.text, "Test the failover"); strings.Count(before, "# clmgr ") != 1 {
		s.t.Errorf("%s must need exactly one clmgr command", s.page)
	}
	if s.image {
		return
	}
	// The machines cannot reach a mirror, so dpkg gets the files that apt-get would fetch.
	s.reinstall = "dpkg -i"
	for name := range strings.FieldsSeq(apt[1]) {
		must(s.t, "cp", debianPackage(s.t, name), s.room.Shared+"/"+name+".deb")
		s.reinstall += " " + sharedDir + "/" + name + ".deb"
	}
	s.text = strings.ReplaceAll(s.text, apt[0], s.reinstall)
}

// form creates the cluster of docs/guides/two-nodes.md, without a group.
func (s *recipeCluster) form(profile string) {
	s.t.Helper()
	node1, node2 := s.nodes[0], s.nodes[1]
	out := node1.must("clmgr", "add", "cluster", "shop", "NODES=node1,node2", "REPOSITORIES="+hardware.DiskPath(recipeRepository))
	node1.must("clmgr", "modify", "cluster", "PROFILE="+profile)
	token := tokenLine.FindString(out)
	node2.must("clmgr", "join", "cluster", token)
	node1.must("clmgr", "-f", "format", "repository")
	node1.must("clmgr", "online", "cluster")
}

// typeSection runs the commands under a heading of the page, each on the nodes that its prompt names.
func (s *recipeCluster) typeSection(title string) {
	s.t.Helper()
	_, section, numbered := strings.Cut(s.text, ". "+title+"\n")
	if !numbered {
		_, section, _ = strings.Cut(s.text, "## "+title+"\n")
	}
	section, _, _ = strings.Cut(section, "\n## ")
	lines := promptLine.FindAllStringSubmatch(section, -1)
	if len(lines) == 0 {
		s.t.Fatalf("%s has no commands under %q", s.page, title)
	}
	for _, line := range lines {
		nodes := map[string][]*machine{"node1": s.nodes[:1], "node2": s.nodes[1:], "both": s.nodes}[line[1]]
		together(nodes, func(m *machine) {
			if line[2] == "clmgr check" { // on a busy host it may warn briefly, and a reader would retry
				m.await("clmgr check is OK", func() string {
					if out, status := m.checkStatus(); status != 0 {
						return out
					}
					return ""
				})
			} else if out := m.shell(line[2]); strings.HasPrefix(line[2], "clmgr ") {
				s.t.Logf("%s\n%s", line[0], out)
			}
		})
	}
}

// rejoin boots a machine that has crashed.
func (s *recipeCluster) rejoin(m *machine) {
	s.t.Helper()
	m.boot()
	m.await("it takes part again", m.takesPart)
}

// onlineOn returns "" if the cluster shows the group as online on this node, and otherwise what it shows.
func (s *recipeCluster) onlineOn(m *machine) string {
	out, err := m.try("clRGinfo", "-s")
	if err != nil || !strings.Contains(out, s.group+":ONLINE:"+m.name+":") {
		return "clRGinfo: " + out
	}
	return ""
}

// resourcesOn asks the operating system, not the cluster, which of the group's resources a machine has.
func (s *recipeCluster) resourcesOn(m *machine) string {
	out, _ := m.try("sh", "-c", `ip -o address | grep -qF "inet $1/" && echo address
		mountpoint -q "$2" && echo mount
		systemctl -q is-active "$3" && echo server`, "sh", recipeAddress, s.mountPoint, s.unit) // the last test's status
	return strings.Join(strings.Fields(out), " ")
}

func (s *recipeCluster) awaitWrites() int {
	s.t.Helper()
	return s.load.await(s.t, 20)
}

func (s *recipeCluster) logFailure() {
	if !s.t.Failed() {
		return
	}
	for _, m := range s.nodes {
		s.t.Logf("%s:\n%s", m.name, m.hw.Journal("-n", "40", "-o", "short-precise", "-u", s.unit))
		log, _ := m.try("tail", "-n", "40", "/var/log/holdfast/log/clstrmgr.debug") // empty if the machine is off
		s.t.Log(log)
	}
}

// shell runs a command line, which must succeed.
func (m *machine) shell(line string) string {
	m.t.Helper()
	return m.must("bash", "-c", line)
}

// checkStatus returns the output of clmgr check, and its exit status.
func (m *machine) checkStatus() (string, int) {
	out, err := m.try("clmgr", "check", "-vv")
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return out, exit.ExitCode()
	} else if err != nil {
		return err.Error(), -1
	}
	return out, 0
}

// eventCount counts the cluster's events of one name.
func (m *machine) eventCount(name string) int {
	m.t.Helper()
	return strings.Count(m.must("clmgr", "query", "events", "TAIL=1000"), " "+name+" ")
}
