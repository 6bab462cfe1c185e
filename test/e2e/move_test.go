//go:build linux

package e2e

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	hardware "github.com/holdfast-ha/holdfast/test/machines"
	"github.com/holdfast-ha/holdfast/test/pacemaker"
)

// These tests type docs/guides/move-from-pacemaker.md on two machines. The service runs on node2, and node1 is its first choice.

// webUnderPacemaker takes the resource of the web server. The address has a label, and another prefix than the node's.
var webUnderPacemaker = `property stonith-enabled=false
rsc_defaults resource-stickiness=100
primitive web_fs ocf:heartbeat:Filesystem params device=` + hardware.DiskPath(recipeDisk) + ` directory=/var/www fstype=xfs op monitor interval=20s
primitive web_ip ocf:heartbeat:IPaddr2 params ip=` + recipeAddress + ` cidr_netmask=%d nic=eth0 iflabel=web op monitor interval=10s
primitive web_server %s op monitor interval=10s
group web web_fs web_ip web_server
location web_home web 50: node1
location web_start web inf: node2
`

func TestMoveFromPacemaker(t *testing.T) {
	t.Run("agent", func(t *testing.T) {
		testMoveFromPacemaker(t, fmt.Sprintf(webUnderPacemaker, 24, "ocf:heartbeat:nginx params configfile=/etc/nginx/nginx.conf"))
	})
	t.Run("unit", func(t *testing.T) { testMoveFromPacemaker(t, fmt.Sprintf(webUnderPacemaker, 32, "systemd:nginx")) })
}

func testMoveFromPacemaker(t *testing.T, configuration string) {
	long(t)
	if err := pacemaker.Unavailable(); err != nil {
		t.Skip(err)
	}
	s := beginMove(t)
	node1, node2 := s.nodes[0], s.nodes[1]
	node1.shell("mkfs.xfs -q " + hardware.DiskPath(recipeDisk) + " && mount " + hardware.DiskPath(recipeDisk) + " /var/www && " +
		"mkdir /var/www/html && echo shared >/var/www/html/index.html && umount /var/www")
	old, err := pacemaker.Start(t.Context(), s.room, configuration)
	check(t, err)
	runsOn := func(m *machine) func(pacemaker.Status) bool {
		return func(st pacemaker.Status) bool {
			return len(st.Roles) == 3 && st.Roles["web_server@"+m.name] == "Started"
		}
	}
	check(t, old.Await(t.Context(), node1.hw, runsOn(node2)))
	node1.must("cibadmin", "--delete", "--xml-text", `<rsc_location id="web_start"/>`)

	undisturbed := s.watchService(node2)
	s.typeUnder("1. Import the configuration")
	s.typeUnder("2. Create the cluster")
	s.refused("Pacemaker runs, and also has")
	s.typeUnder("3. Put Pacemaker into maintenance")
	s.typeUnder("4. Let Holdfast take over")
	s.awaitCheck("Pacemaker runs in maintenance mode")
	s.typeUnder("5. Switch Pacemaker off")
	undisturbed("the move")
	if strings.Contains(configuration, "systemd:") {
		if before := node2.must("systemctl", "show", "--property=Before", "nginx"); !strings.Contains(before, "holdfast-shutdown.service") {
			t.Errorf("a shutdown would stop the unit behind the cluster's back: %s", before)
		}
		s.moveAway(node2, node1) // Holdfast releases what Pacemaker has started
		s.moveAway(node1, node2)
	}

	node2.off()
	s.serves(node1)
	node2.boot()
	node2.await("it takes part again", node2.takesPart)
	s.awaitCheck("All is well")

	undisturbed = s.watchService(node1)
	s.typeUnder("The way back")
	check(t, old.Await(t.Context(), node1.hw, runsOn(node1)))
	node1.must("crm_resource", "--wait")
	undisturbed("the way back")
	node1.must("crm_resource", "--resource", "web", "--move", "--node", "node2")
	check(t, old.Await(t.Context(), node1.hw, runsOn(node2)))
	s.hasNothing(node1)
}

const webUnderKeepalived = `global_defs {
  router_id %s
}
vrrp_instance web {
  state BACKUP
  nopreempt
  interface eth0
  virtual_router_id 51
  priority %d
  advert_int 1
  virtual_ipaddress {
    ` + recipeAddress + `/24 label eth0:web
  }
}
`

func TestMoveFromKeepalived(t *testing.T) {
	long(t)
	needPrograms(t, "keepalived")
	s := beginMove(t)
	node1, node2 := s.nodes[0], s.nodes[1]
	node1.write("/root/node2.conf", fmt.Sprintf(webUnderKeepalived, "node2", 100))
	for _, m := range []*machine{node2, node1} {
		m.write("/etc/keepalived/keepalived.conf", fmt.Sprintf(webUnderKeepalived, m.name, 200-50*m.index))
		m.shell("chmod 644 /etc/keepalived/keepalived.conf && echo shared >/var/www/html/index.html && systemctl enable --now nginx keepalived")
		m.await("the service answers", s.ask)
	}
	undisturbed := s.watchService(node2)
	lines := s.linesUnder("From keepalived")
	s.typeLines(lines[:1])
	s.typeUnder("2. Create the cluster")
	s.refused("keepalived runs, and also has address " + recipeAddress)
	s.typeLines(lines[1:])
	undisturbed("the move")

	node1.must("clmgr", "move", "resource_group", "web", "NODE=node1")
	s.serves(node1)
	if out := node2.must("ip", "-o", "address"); strings.Contains(out, recipeAddress) {
		t.Errorf("node2 has kept keepalived's address:\n%s", out)
	}
}

// A moving is two machines on which the page is typed.
type moving struct {
	t     *testing.T
	room  *hardware.Room
	nodes []*machine
	page  string
	token string
	http  *http.Client
}

func beginMove(t *testing.T) *moving {
	t.Helper()
	needPrograms(t, "nginx", "mkfs.xfs", "dpkg")
	page, err := os.ReadFile("../../docs/guides/move-from-pacemaker.md")
	check(t, err)
	s := &moving{t: t, page: string(page)}
	s.room, s.nodes = bootRoom(t, hardware.Options{Machines: 2, Isolated: true, Disks: map[string]int64{recipeRepository: 64 << 20, recipeDisk: 1 << 30}})
	s.http = &http.Client{Timeout: answerLimit, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) { return s.room.Dial(address, answerLimit) }}}
	t.Cleanup(func() {
		if t.Failed() {
			for _, m := range s.nodes {
				log, _ := m.try("tail", "-n", "40", "/var/log/holdfast/log/clstrmgr.debug") // empty if the machine is off
				t.Logf("%s:\n%s\n%s", m.name, log, m.hw.Journal("-n", "30", "-u", "pacemaker", "-u", "keepalived"))
			}
		}
	})
	newPackages(t, s.nodes...)
	prepare(s.nodes...)
	together(s.nodes, func(m *machine) {
		m.write("/etc/hosts", "127.0.0.1 localhost\n10.78.1.1 node1\n10.78.1.2 node2\n")
		m.install(newVersion)
		m.must("systemctl", "enable", "--now", "holdfast-deadman", "holdfast")
	})
	return s
}

// linesUnder returns the commands under a heading of the page, each with its prompt.
func (s *moving) linesUnder(title string) [][]string {
	s.t.Helper()
	_, section, _ := strings.Cut(s.page, "## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	lines := promptLine.FindAllStringSubmatch(section, -1)
	if len(lines) == 0 {
		s.t.Fatalf("the page has no commands under %q", title)
	}
	return lines
}

func (s *moving) typeUnder(title string) {
	s.t.Helper()
	s.typeLines(s.linesUnder(title))
}

func (s *moving) typeLines(lines [][]string) {
	s.t.Helper()
	for _, line := range lines {
		command := strings.Replace(line[2], "TOKEN=...", s.token, 1)
		if command == "clmgr check" {
			s.awaitCheck("All is well")
			continue
		}
		for _, m := range map[string][]*machine{"node1": s.nodes[:1], "node2": s.nodes[1:], "both": s.nodes}[line[1]] {
			out := m.shell(command)
			if token := tokenLine.FindString(out); token != "" {
				s.token = token
			} else {
				s.t.Logf("%s# %s\n%s", m.name, line[2], out)
			}
		}
		switch {
		case strings.HasPrefix(command, "clmgr import"):
			s.fillIn()
		case strings.HasPrefix(command, "clmgr add cluster"):
			s.nodes[0].must("clmgr", "modify", "cluster", "PROFILE=careful")
		}
	}
}

var (
	witnessLine = regexp.MustCompile(`(?m)^.*witness: true.*\n`)
	addressMark = regexp.MustCompile(`FILL_IN\(192\.0\.2\.(\d)[^)]*\)`)
)

// fillIn does the reader's part of an import: it enters the nodes' addresses, and a shared disk as the third vote.
func (s *moving) fillIn() {
	s.t.Helper()
	text := witnessLine.ReplaceAllString(s.nodes[0].must("cat", "/root/cluster.yaml"), "")
	text = addressMark.ReplaceAllString(text, "10.78.1.$1/24") + "repositories: [{name: vote, device: " + hardware.DiskPath(recipeRepository) + "}]\n"
	s.t.Log(text)
	s.nodes[0].write("/root/cluster.yaml", text)
}

// refused checks that cluster services do not start, and for this reason.
func (s *moving) refused(reason string) {
	s.t.Helper()
	out, err := s.nodes[0].try("clmgr", "online", "cluster")
	if err == nil || !strings.Contains(strings.Join(strings.Fields(out), " "), reason) {
		s.t.Fatalf("clmgr online cluster was not refused with %q: %v: %s", reason, err, out)
	}
	s.t.Log(out)
}

func (s *moving) awaitCheck(says string) {
	s.t.Helper()
	s.nodes[0].await("clmgr check says "+says, func() string {
		if out, status := s.nodes[0].checkStatus(); !strings.Contains(out, says) || (status == 0) != (says == "All is well") {
			return "clmgr check: " + out
		}
		return ""
	})
}

// ask fetches the page from the service on a new connection, and returns "" or what went wrong.
func (s *moving) ask() string {
	r, err := s.http.Get("http://" + recipeAddress + "/")
	if err != nil {
		return err.Error()
	}
	defer r.Body.Close()
	if body, err := io.ReadAll(r.Body); err != nil || string(body) != "shared\n" {
		return fmt.Sprintf("%s: %q, %v", r.Status, body, err)
	}
	return ""
}

// watchService starts a client. The returned function ends it, and fails the test if it has missed an answer, or if the
// server's process, the mount or the address of the holder has changed.
func (s *moving) watchService(holder *machine) (undisturbed func(during string)) {
	s.t.Helper()
	holder.await("the service answers", s.ask)
	const identity = `echo nginx $(cat /run/nginx.pid); grep " /var/www " /proc/self/mountinfo; ip -o address show to ` + recipeAddress
	before := holder.shell(identity)
	// TCP would hide a short loss of the address from the client.
	holder.must("systemd-run", "--unit=addresses", "--property=StandardOutput=truncate:/run/addresses", "ip", "-4", "monitor", "address")
	ctx, cancel := context.WithCancel(s.t.Context())
	var client sync.WaitGroup
	var asked int
	var missed []string
	client.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(writePause) {
			asked++
			if why := s.ask(); why != "" {
				missed = append(missed, why)
			}
		}
	})
	s.t.Cleanup(client.Wait)
	return func(during string) {
		s.t.Helper()
		cancel()
		client.Wait()
		after, changes := holder.shell(identity), holder.shell("systemctl stop addresses && cat /run/addresses")
		if len(missed) > 0 || after != before || changes != "" {
			s.t.Fatalf("%s has disturbed the service. Missed answers: %q\nbefore:\n%safter:\n%saddresses:\n%s", during, missed, before, after, changes)
		}
		s.t.Logf("%s: all %d requests were answered, and %s still has\n%s", during, asked, holder.name, after)
	}
}

// serves waits until Holdfast runs the service on a node.
func (s *moving) serves(m *machine) {
	s.t.Helper()
	m.await("it serves", func() string {
		if out, _ := m.try("clRGinfo", "-s"); !strings.Contains(out, "web:ONLINE:"+m.name+":") {
			return "clRGinfo: " + out
		}
		return s.ask()
	})
}

func (s *moving) moveAway(from, to *machine) {
	s.t.Helper()
	to.must("clmgr", "move", "resource_group", "web", "NODE="+to.name)
	s.serves(to)
	s.hasNothing(from)
}

// hasNothing asks the operating system whether anything of the service is left on a node.
func (s *moving) hasNothing(m *machine) {
	s.t.Helper()
	if left := m.shell("ip -o address show to " + recipeAddress + "; findmnt /var/www; pgrep -a nginx; true"); left != "" {
		s.t.Errorf("%s still has:\n%s", m.name, left)
	}
}
