//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	hardware "github.com/holdfast-ha/holdfast/test/machines"
)

// This file has helpers for clusters of machines: the administrator's steps to create one, and a client's view of it.

// The address and port of the service in docs/guides/getting-started.md, as shopApp serves it.
const shopTarget = "10.78.1.100:8080"

// page returns docs/guides/getting-started.md, which must contain every command that is typed here.
func page(t *testing.T) (text, clusterFile string) {
	t.Helper()
	b, err := os.ReadFile("../../docs/guides/getting-started.md")
	check(t, err)
	_, rest, _ := strings.Cut(string(b), "```yaml\n")
	clusterFile, _, ok := strings.Cut(rest, "```\n")
	if !ok {
		t.Fatal("docs/guides/getting-started.md has no cluster file")
	}
	// The page's group stays where it is when a machine comes back. The tests' group falls back, which exercises more.
	return string(b), strings.Replace(clusterFile, "fallback: NFB, ", "", 1)
}

var tokenLine = regexp.MustCompile(`TOKEN=(\S+)`)

// prepare gives the machines the prerequisites of docs/guides/getting-started.md: a watchdog, which the test simulates, and an
// application, which keeps a counter in a shared directory and would detect a second copy of itself.
func prepare(all ...*machine) {
	for _, m := range all {
		m.t.Helper()
		m.write("/etc/systemd/system/holdfast-deadman.service.d/lab.conf", "[Service]\nEnvironmentFile=/etc/default/holdfast-lab\n")
		m.write("/etc/default/holdfast-lab", "DEADMAN_OPTIONS=\"--backend lab --device /mnt/outside/watchdog --holder-socket /run/holdfast/holder.sock\"\n")
		m.write("/etc/holdfast/node.yaml", "deadman: {backend: lab, device: /mnt/outside/watchdog}\n")
		for _, do := range []string{"start", "stop"} {
			m.write("/opt/shop/"+do, "#!/bin/sh\necho \"$HOLDFAST_NODE $LOCALNODENAME\" >/run/shop-node\nexec "+sharedDir+"/cllab app "+do+" --app shop --data "+sharedDir+"/shop\n")
		}
	}
}

// founded creates and starts a cluster of n machines with all the units that the documentation recommends. If file is
// empty, it uses the cluster file of docs/guides/getting-started.md. The nodes are node1 and so on, on the network lan.
func founded(t *testing.T, n int, file string) []*machine {
	t.Helper()
	all := machines(t, n)
	found(t, all, file)
	return all
}

// found creates a cluster from existing machines.
func found(t *testing.T, all []*machine, file string) {
	t.Helper()
	newPackages(t, all...)
	prepare(all...)
	if file == "" {
		_, file = page(t)
	}
	all[0].write("/root/cluster.yaml", file)
	together(all, func(m *machine) {
		m.install(newVersion)
		m.must("systemctl", "enable", "--now", "holdfast-deadman", "holdfast", "holdfast-services")
	})
	tokens := tokenLine.FindAllStringSubmatch(all[0].must("clmgr", "add", "cluster", "FILE=/root/cluster.yaml"), -1)
	if len(tokens) != len(all)-1 {
		t.Fatalf("clmgr add cluster names %d tokens, not %d", len(tokens), len(all)-1)
	}
	for i, m := range all[1:] {
		m.must("clmgr", "join", "cluster", "TOKEN="+tokens[i][1])
	}
	all[0].must("clmgr", "online", "cluster")
}

// install installs or upgrades the packages of a version, as an administrator does.
func (m *machine) install(version string) string {
	m.t.Helper()
	return m.must("sh", "-c", "cd /mnt/outside/"+version+" && dpkg -i holdfast-client_*.deb holdfast_*.deb")
}

// takesPart returns "" if the machine's cluster services are running, and otherwise its state.
func (m *machine) takesPart() string {
	out, err := m.try("clmgr", "-c", "-S", "-a", "STATE", "query", "node", m.name)
	if err != nil || strings.TrimSpace(out) != "NORMAL" {
		return m.name + ": " + out
	}
	return ""
}

// runs returns "" if the group shop_rg is online on this machine, and otherwise what is missing.
func (m *machine) runs() string {
	out, err := m.try("clRGinfo", "-s")
	if err != nil || !strings.Contains(out, ":ONLINE:"+m.name+":") {
		return out
	}
	if out, err := m.try("sh", "-c", "ip -o address show dev eth0 | grep -q 'inet 10.78.1.100/' && kill -0 $(cat /run/shop.pid)"); err != nil {
		return "address or process are missing: " + out
	}
	return ""
}

// changes returns the groups' events so far.
func (m *machine) changes() string {
	m.t.Helper()
	out := m.must("clmgr", "query", "events")
	var rg []string
	for line := range strings.Lines(out) {
		if strings.Contains(line, " rg_") {
			rg = append(rg, strings.TrimSpace(line))
		}
	}
	return strings.Join(rg, "\n")
}

// twice reports any start of the application while another copy was running on any machine.
func (m *machine) twice() string {
	m.t.Helper()
	text, err := os.ReadFile(filepath.Join(m.dir, "shared", "shop", "double-start"))
	if err != nil && !os.IsNotExist(err) {
		m.t.Fatal(err)
	}
	return string(text)
}

// A shopper is a client on the machines' network that queries the service continuously.
type shopper struct {
	t   testing.TB
	cmd *exec.Cmd
	out *strings.Builder
	err *strings.Builder
}

// ask starts querying the service at ADDRESS:PORT.
func ask(m *machine, target string) *shopper {
	m.t.Helper()
	s := &shopper{t: m.t, out: &strings.Builder{}, err: &strings.Builder{}}
	s.cmd = exec.Command("nsenter", "-t", fmt.Sprint(m.hub), "-n", filepath.Join(*binDir, "cllab"), "probe", "--here", "-o", "json", "--interval", "20ms", "--min", "500ms", target)
	s.cmd.Stdout, s.cmd.Stderr = s.out, s.err
	check(m.t, hardware.StartChild(s.cmd))
	m.t.Cleanup(func() { _ = s.cmd.Process.Kill() })
	return s
}

// report stops the client and returns its observations.
func (s *shopper) report() *lab.ProbeReport {
	s.t.Helper()
	_ = s.cmd.Process.Signal(os.Interrupt)
	_ = s.cmd.Wait() // status 1 means no answer at all, which the report shows too
	r := &lab.ProbeReport{}
	if err := json.Unmarshal([]byte(s.out.String()), r); err != nil {
		s.t.Fatalf("the client's report: %v: %q %s", err, s.out, s.err)
	}
	for _, o := range r.Outages {
		s.t.Logf("the client had no answer for %v from %s: %s, then %s", o.Length.Round(time.Millisecond), o.Begin.UTC().Format("15:04:05.000"), o.Before.Node, o.After.Node)
	}
	return r
}
