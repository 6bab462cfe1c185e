package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
	"github.com/holdfast-ha/holdfast/pkg/tools/snmp/mib"
)

// An agent is a real snmpd on a free port of the loopback interface, with files of its own.
type agent struct {
	t                           *testing.T
	program, dir, address, smux string
	stop                        func()
}

const smuxPassword = "clsmuxpd_password"

func newAgent(t *testing.T) *agent {
	t.Helper()
	program, err := exec.LookPath("snmpd")
	if err != nil {
		program = "/usr/sbin/snmpd" // not in every user's PATH
	}
	if _, err := os.Stat(program); err != nil {
		t.Skip("snmpd is not installed")
	}
	if _, err := exec.LookPath("snmpwalk"); err != nil {
		t.Skip("snmpwalk is not installed")
	}
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	a := &agent{t: t, program: program, dir: t.TempDir(), address: udp.LocalAddr().String(), smux: tcp.Addr().String()}
	a.write("snmpd.conf", fmt.Sprintf("agentaddress udp:%s\nrocommunity public 127.0.0.1\nrwcommunity private 127.0.0.1\nmaster agentx\nagentXSocket %s\nsmuxsocket %s\nsmuxpeer %s %s\n",
		a.address, a.socket(), a.smux, mib.Root, smuxPassword))
	a.write("password", smuxPassword+"\n")
	return a
}

func (a *agent) socket() string { return filepath.Join(a.dir, "agentx") }

func (a *agent) write(name, text string) {
	a.t.Helper()
	if err := os.WriteFile(filepath.Join(a.dir, name), []byte(text), 0o600); err != nil {
		a.t.Fatal(err)
	}
}

// start returns when snmpd says that it is ready.
func (a *agent) start() {
	a.t.Helper()
	c := exec.Command(a.program, "-f", "-Lo", "-C", "-c", filepath.Join(a.dir, "snmpd.conf"))
	c.Env = a.environment()
	out, err := c.StdoutPipe()
	if err != nil {
		a.t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		a.t.Fatal(err)
	}
	stopped := false
	a.stop = func() {
		if !stopped {
			stopped = true
			_ = c.Process.Kill()
			_ = c.Wait()
		}
	}
	a.t.Cleanup(a.stop)
	end := time.AfterFunc(10*time.Second, func() { _ = c.Process.Kill() })
	defer end.Stop()
	var all []string
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "NET-SNMP version") {
			go func() { _, _ = io.Copy(io.Discard, out) }()
			return
		}
		all = append(all, lines.Text())
	}
	a.t.Fatalf("snmpd did not start:\n%s", strings.Join(all, "\n"))
}

// environment keeps the tools of net-snmp away from this machine's files.
func (a *agent) environment() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "SNMP_PERSISTENT_DIR=" + a.dir + "/state", "SNMPCONFPATH=" + a.dir + "/none", "MIBDIRS=../../deploy/snmp", "MIBS="}
}

// ask runs a tool of net-snmp, and returns its output without the root of the names.
func (a *agent) ask(command string, names ...string) string {
	a.t.Helper()
	words := append(strings.Fields(command), a.address)
	c := exec.CommandContext(a.t.Context(), words[0], append(words[1:], names...)...)
	c.Env = a.environment()
	out, err := c.CombinedOutput()
	if err != nil {
		return strings.TrimSpace(string(out)) + " (" + err.Error() + ")"
	}
	return strings.ReplaceAll(strings.TrimSpace(string(out)), mib.Root.String(), "")
}

// until repeats a query until the answer contains want.
func (a *agent) until(want, command string, names ...string) {
	a.t.Helper()
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	got := ""
	for end := time.Now().Add(15 * time.Second); time.Now().Before(end); <-again.C {
		if got = a.ask(command, names...); strings.Contains(got, want) {
			return
		}
	}
	a.t.Fatalf("%s %v answers %s, want %s", command, names, got, want)
}

// serve runs clsnmp until the returned function is called. It returns once snmpd has accepted it.
func (a *agent) serve(o options) (stop func()) {
	a.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	said, done := make(chan string, 100), make(chan struct{})
	go func() {
		defer close(done)
		o.serve(ctx, func(format string, args ...any) { said <- fmt.Sprintf(format, args...) })
	}()
	stop = func() { cancel(); <-done }
	a.t.Cleanup(stop)
	select {
	case first := <-said:
		if !strings.HasPrefix(first, "SNMP shows the cluster below .1.3.6.1.4.1.2.3.1.2.1.5") {
			a.t.Fatal(first)
		}
	case <-time.After(10 * time.Second):
		a.t.Fatal("snmpd does not answer")
	}
	return stop
}

func status() api.Status {
	return api.Status{
		Cluster:  api.Cluster{Name: "demo", ID: 1234, State: api.ClusterStable, Leader: "node1", LocalNode: "node1", AgeSeconds: new(0.0), StaleSeconds: 5},
		Networks: []api.Network{{Name: "net1", State: api.Up}},
		Nodes: []api.Node{
			{Name: "node1", ID: 1, State: api.NodeNormal, Networks: []api.NodeNetwork{{Name: "net1", State: api.Up}},
				Addresses: []api.Address{{Label: "node1_boot", Address: "10.77.1.1", Network: "net1", State: api.Up}, {Label: "app_svc", Address: "10.77.1.100", Network: "net1", State: api.Up}}},
			{Name: "node2", ID: 2, State: api.NodeOffline, Networks: []api.NodeNetwork{{Name: "net1", State: api.Up}}},
		},
		Groups: []api.Group{{Name: "app_rg", ID: 1, Instances: []api.Instance{{Node: "node1", State: api.GroupOnline}, {Node: "node2", State: api.GroupOffline}}}},
	}
}

func daemon(t *testing.T, socket string, backend *servertest.Backend) (stop func()) {
	t.Helper()
	s, err := apiserver.New(apiserver.Config{Backend: backend, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	l, err := apiserver.ListenLocal(socket, apiserver.Access{})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.ServeLocal(l) }()
	stopped := false
	stop = func() {
		if !stopped {
			stopped = true
			s.Close()
			<-done
		}
	}
	t.Cleanup(stop)
	return stop
}

// Debian's snmpd answers the queries that public scripts for PowerHA make.
func TestSnmpdAnswersAsPowerHA(t *testing.T) {
	a := newAgent(t)
	a.start()
	backend, socket := servertest.New(status()), filepath.Join(a.dir, "daemon")
	stopDaemon := daemon(t, socket, backend)
	stop := a.serve(options{agentx: a.socket(), socket: socket})
	root := mib.Root.String()

	// clsmon walks the whole tree by SNMPv1 and picks lines.
	const clsmon = "snmpwalk -v 1 -c public -O faUnQ"
	whole := a.ask(clsmon, root)
	for _, line := range []string{`.1.2.0 = "demo"`, ".1.4.0 = 2", ".1.8.0 = 32", `.1.9.0 = "node1"`, ".1.11.0 = 2", ".2.1.1.2.1 = 2", ".2.1.1.2.2 = 4", `.2.1.1.4.2 = "node2"`,
		`.3.1.1.3.1.10.77.1.100 = "app_svc"`, ".3.1.1.6.1.10.77.1.100 = 2", `.4.1.1.3.1.1 = "net1"`, ".4.1.1.5.1.1 = 2", `.11.1.1.2.1 = "app_rg"`, ".11.3.1.3.1.1 = 2", ".11.3.1.3.1.2 = 4"} {
		if !strings.Contains("\n"+whole+"\n", "\n"+line) {
			t.Errorf("the walk has no line %s", line)
		}
	}
	if t.Failed() {
		t.Log(whole)
	}
	for _, q := range []struct{ script, command, name, want string }{
		{"check_snmp_HACMP", "snmpget -v 1 -c public -Oqnv", ".1.4.0 .1.8.0 .1.9.0", "2\n32\n\"node1\""},
		{"check_hacmp_rg.py", "snmpgetnext -v 1 -c public -Oqne", ".11.1.1.2 .11.3.1.3 .2.1.1.4", ".11.1.1.2.1 \"app_rg\"\n.11.3.1.3.1.1 2\n.2.1.1.4.1 \"node1\""},
		{"a discovery runner", "snmpwalk -v 1 -c public -Oqn", ".1.2", `.1.2.0 "demo"`},
		{"an absent group", "snmpget -v 2c -c public -Oqn", ".11.3.1.3.9.1", ".11.3.1.3.9.1 No Such Instance currently exists at this OID"},
	} {
		names := strings.Fields(q.name)
		for i := range names {
			names[i] = root + names[i]
		}
		if got := a.ask(q.command, names...); got != q.want {
			t.Errorf("%s gets\n%s, want\n%s", q.script, got, q.want)
		}
	}
	const names = "snmpget -v 1 -c public -m RISC6000CLSMUXPD-MIB -Oqs" // hacmp_two_nodes_status asks by name
	if got := a.ask(names, "clusterSubState.0", "nodeState.2", "resGroupNodeState.1.1"); got != "clusterSubState.0 stable\nnodeState.2 down\nresGroupNodeState.1.1 online" {
		t.Errorf("by name:\n%s", got)
	}
	if got := a.ask("snmpbulkwalk -v 2c -c public -O faUnQ", root); got != whole {
		t.Errorf("snmpbulkwalk shows\n%s", got)
	}

	// Writes are refused, and the attempt does no harm.
	set := func(refusal string) {
		t.Helper()
		if got := a.ask("snmpset -v 2c -c private -t 5 -r 0", root+".1.4.0", "i", "4"); !strings.Contains(got, refusal) {
			t.Errorf("a write is answered with %s", got)
		}
		if got := a.ask(clsmon, root); got != whole {
			t.Errorf("after a write the tree is\n%s", got)
		}
	}
	set("notWritable")

	backend.Change(func(st *api.Status) { st.Cluster.AgeSeconds = new(60.0) })
	a.until("clusterSubState.0 unknown\nnodeState.1 unknown\nresGroupNodeState.1.1 unknown", names, "clusterSubState.0", "nodeState.1", "resGroupNodeState.1.1")
	backend.Change(func(st *api.Status) { st.Cluster.AgeSeconds = new(0.0) })
	stopDaemon()
	a.until("No Such Object", "snmpget -v 2c -c public", root+".1.4.0")
	daemon(t, socket, backend)
	a.until("clusterState.0 up", names, "clusterState.0")
	a.stop()
	a.start()
	a.until("clusterState.0 up", names, "clusterState.0")
	stop()

	// The same tree over SMUX, as on AIX.
	a.write("wrong", "guess\n")
	if err := (options{smux: a.smux, passwordFile: filepath.Join(a.dir, "wrong")}).connect(t.Context(), nil)(func() { t.Error("snmpd takes a wrong password") }); !strings.Contains(err.Error(), "password") {
		t.Errorf("a wrong password: %v", err)
	}
	a.serve(options{smux: a.smux, passwordFile: filepath.Join(a.dir, "password"), socket: socket})
	if got := a.ask(clsmon, root); got != whole {
		t.Errorf("over SMUX the tree is\n%s", got)
	}
	set("noSuchName")
}
