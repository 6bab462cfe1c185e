//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// The zoo is a set of applications that behave like real ones, on machines with systemd and logind. Each is crashed,
// moved, restarted and started by hand, and loses its machine. Whatever it does, either one copy runs where the cluster
// says, or the cluster reports that it failed.
//
// A running copy holds a lock that all machines see, and records where it is. A second copy finds the lock taken and
// leaves a note, so the verdict depends on neither the cluster nor this test.

// A beast is one of the applications. Its scripts are shell text, with $me for its name.
type beast struct {
	name, manners string
	start, stop   string
	monitor       string // an entry of application_monitors without its name; may be empty
	home          int    // the first node of its group, counting from 1
	address       string // of its group
}

const (
	zooDir  = sharedDir + "/zoo"  // where the applications write
	zooBin  = sharedDir + "/keep" // their programs
	byName  = "type: process, processes: [%s], failure_action: fallover, restart_count: 3, stabilization: 1s"
	byFile  = "type: process, pid_file: %s, failure_action: fallover, restart_count: 3, stabilization: 1s"
	byAsked = "type: custom, monitor_method: %s, monitor_interval: 2s, failure_action: fallover, restart_count: 3, stabilization: 1s"
	kill    = "kill $(cut -d\" \" -f2 " + zooDir + "/$me.at) 2>/dev/null; true"
)

// live runs one copy of an application. $1 is its name, and the other arguments are its program.
const live = `#!/bin/sh
exec 9>>` + zooDir + `/$1.lock
if ! flock -n 9; then
    echo "$(hostname) started a second copy of $1" >>` + zooDir + `/twice
    exit 1
fi
echo "$(hostname) $$" >` + zooDir + `/$1.at
shift
exec "$@"
`

func zoo() []beast {
	run := zooBin + "/live $me " + zooBin + "/$me infinity"
	quiet := " </dev/null >/dev/null 2>&1 &"
	return []beast{
		{name: "daemon", manners: "daemonises", start: "setsid " + run + quiet, stop: kill, monitor: fmt.Sprintf(byName, "daemon"), home: 1},
		{name: "login", manners: "is started through su", start: "su - keeper -c '" + run + quiet + "'", stop: "su - keeper -c '" + kill + "'",
			monitor: fmt.Sprintf(byName, "login"), home: 2},
		{name: "filed", manners: "keeps its pid file on a shared disk", start: run + quiet + "\necho $! >" + zooDir + "/$me.pid", stop: kill,
			monitor: fmt.Sprintf(byFile, zooDir+"/filed.pid"), home: 1},
		{name: "twina", manners: "shares its program's name", start: zooBin + "/live $me " + zooBin + "/twin infinity" + quiet, stop: kill,
			monitor: fmt.Sprintf(byName, "twin"), home: 1},
		{name: "twinb", manners: "shares its program's name", start: zooBin + "/live $me " + zooBin + "/twin infinity" + quiet, stop: kill,
			monitor: fmt.Sprintf(byName, "twin"), home: 2},
		{name: "asked", manners: "is asked at its service address", home: 1, address: "10.78.1.101",
			start: zooBin + "/live $me " + sharedDir + "/cllab app run --app $me --data " + zooDir + "/$me.data --listen 10.78.1.101:9000" + quiet,
			stop:  "hostname >>" + zooDir + "/$me.stops\n" + kill, monitor: fmt.Sprintf(byAsked, zooBin+"/asked.check")},
		{name: "content", manners: "always says that it is well", start: run + quiet, stop: kill, monitor: fmt.Sprintf(byAsked, "/bin/true"), home: 2},
		{name: "stubborn", manners: "hangs on SIGTERM", start: "trap '' TERM\n" + run + quiet, stop: kill, monitor: fmt.Sprintf(byName, "stubborn"), home: 3},
		{name: "noisy", manners: "floods its standard output", start: run + " </dev/null &\n(while sleep 0.2 && kill -0 $!; do head -c 4000000 /dev/zero; done) </dev/null &",
			stop: kill, monitor: fmt.Sprintf(byName, "noisy"), home: 3},
		{name: "slow", manners: "needs longer to start than its restart interval", start: "sleep 8\n" + run + quiet, stop: kill, monitor: fmt.Sprintf(byName, "slow"), home: 3},
	}
}

// zooFile returns the cluster file.
func zooFile(all []beast) string {
	var b strings.Builder
	p := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	p("name: zoo\nnodes:")
	for n := 1; n <= 3; n++ {
		p("  - {name: node%d, addresses: {lan: 10.78.1.%d/24}}", n, n)
	}
	p("networks: [{name: lan}]\nservice_ips:")
	for _, x := range all {
		if x.address != "" {
			p("  - {name: %s_svc, address: %s, network: lan}", x.name, x.address)
		}
	}
	p("application_controllers:")
	for _, x := range all {
		p("  - {name: %s, start_script: %s/%s.start, stop_script: %s/%s.stop, stop_timeout: 5s, monitors: [%s_mon]}", x.name, zooBin, x.name, zooBin, x.name, x.name)
	}
	p("application_monitors:")
	for _, x := range all {
		p("  - {name: %s_mon, %s}", x.name, x.monitor)
	}
	p("resource_groups:")
	for _, x := range all {
		nodes := []string{"node1", "node2", "node3"}
		nodes = slices.Concat(nodes[x.home-1:], nodes[:x.home-1])
		ip := ""
		if x.address != "" {
			ip = ", service_ips: [" + x.name + "_svc]"
		}
		p("  - {name: %s_rg, nodes: [%s], startup: OHN, fallover: FNPN, fallback: NFB, applications: [%s]%s}", x.name, strings.Join(nodes, ", "), x.name, ip)
	}
	return b.String()
}

// A keeper looks after the zoo.
type keeper struct {
	*testing.T
	nodes  []*machine
	beasts []beast
	shared string // the shared directory, as seen from the host
}

func (k *keeper) note(name string) string {
	text, err := os.ReadFile(filepath.Join(k.shared, "zoo", name))
	if err != nil && !os.IsNotExist(err) {
		k.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// lives returns where a copy of the beast is running, according to its own lock and note.
func (k *keeper) lives(x beast) string {
	fi, err := os.Stat(filepath.Join(k.shared, "zoo", x.name+".lock"))
	check(k.T, err)
	st := fi.Sys().(*syscall.Stat_t)
	locks, err := os.ReadFile("/proc/locks") // proc_locks(5): trying the lock would disturb a copy that is taking it
	check(k.T, err)
	if !strings.Contains(string(locks), fmt.Sprintf(" %02x:%02x:%d ", unix.Major(st.Dev), unix.Minor(st.Dev), st.Ino)) {
		return ""
	}
	node, _, _ := strings.Cut(k.note(x.name+".at"), " ")
	return node
}

// says returns the node on which the cluster shows the beast's group, or else the group's state.
func (k *keeper) says(by *machine, x beast) (node, state string) {
	out, err := by.try("clRGinfo", "-s", x.name+"_rg")
	if err != nil {
		return "", out
	}
	for line := range strings.Lines(out) {
		f := strings.Split(line, ":")
		if len(f) > 2 && f[1] == "ONLINE" {
			return f[2], f[1]
		}
		if len(f) > 2 && f[1] != "OFFLINE" {
			state += f[1] + " on " + f[2] + " "
		}
	}
	return "", state
}

// alarmed reports whether the node that has the group says that the application has failed. It only warns if something
// else started at the same time, as the login session of another beast does, because that could be a supervisor's server.
func (k *keeper) alarmed(by *machine, x beast) bool {
	node, _ := k.says(by, x)
	if node == "" {
		return false
	}
	out, err := k.node(node).try("clRGinfo", "-m", x.name+"_rg")
	if err == nil && strings.Contains(out, "FAILED") {
		return true
	}
	out, _ = k.node(node).try("clmgr", "check", "-v") // a warning has status 1
	return strings.Contains(out, "monitor "+x.name+"_mon of "+x.name+" passes on "+node+", although")
}

// settled waits until each beast runs where the cluster says, on a node that fits, or the cluster reports that it
// failed. A beast whose monitor always succeeds may have been stopped by someone who is working on it, so the cluster
// reports its death and leaves it alone.
func (k *keeper) settled(by *machine, after string, fits func(beast, string) bool) {
	k.Helper()
	by.await("the zoo is quiet after "+after, func() string {
		var wrong []string
		for _, x := range k.beasts {
			at := k.lives(x)
			if at == "" && k.alarmed(by, x) {
				continue
			}
			if node, state := k.says(by, x); at == "" || node != at || fits != nil && !fits(x, at) {
				wrong = append(wrong, fmt.Sprintf("%s, which %s, lives on %q, and the cluster says %q %s", x.name, x.manners, at, node, state))
			}
		}
		return strings.Join(wrong, "\n")
	})
	if text := k.note("twice"); text != "" {
		k.Fatalf("after %s two copies ran: %s", after, text)
	}
}

func TestZoo(t *testing.T) {
	long(t)
	beasts := zoo()
	nodes := machines(t, 3)
	k := &keeper{T: t, nodes: nodes, beasts: beasts, shared: filepath.Join(nodes[0].dir, "shared")}
	k.furnish()
	found(t, nodes, zooFile(beasts))
	home := func(x beast, node string) bool { return node == fmt.Sprintf("node%d", x.home) }
	k.settled(nodes[0], "the first start", home)

	for _, x := range beasts { // all at once
		at := k.lives(x)
		k.node(at).must("sh", "-c", "kill -9 "+strings.Fields(k.note(x.name + ".at"))[1])
	}
	k.settled(nodes[0], "a crash of all applications", home)

	for _, x := range beasts {
		nodes[0].must("clmgr", "--no-wait", "move", "resource_group", x.name+"_rg", fmt.Sprintf("NODE=node%d", x.home%3+1))
	}
	next := func(x beast, node string) bool { return node == fmt.Sprintf("node%d", x.home%3+1) }
	k.settled(nodes[0], "a move of all groups", next)

	k.byHand("daemon", "login")
	k.settled(nodes[0], "a restart by hand", next)

	// The pid file on the shared disk names a process that exists on every machine.
	check(t, os.WriteFile(filepath.Join(k.shared, "zoo", "filed.pid"), []byte("1\n"), 0o644))
	nodes[1].off()
	k.settled(nodes[0], "the death of node2", func(_ beast, node string) bool { return node != "node2" })
	stops := k.note("asked.stops")
	nodes[1].boot()
	nodes[1].await("node2 takes part again", nodes[1].takesPart)
	k.settled(nodes[1], "the return of node2", nil)
	if now := k.note("asked.stops"); now != stops {
		t.Errorf("a node without the group ran its stop script: %s", now)
	}
	for _, m := range nodes { // noisy has been printing 20 MB a second throughout
		if out := m.must("du", "-sm", "/var/log/holdfast/output"); len(strings.Fields(out)[0]) > 2 {
			t.Errorf("%s keeps %s MB of what applications printed", m.name, strings.Fields(out)[0])
		}
	}
	if out := nodes[0].must("clmgr", "query", "events"); strings.Contains(out, "foreign_resource") {
		t.Errorf("what runs elsewhere was taken for foreign:\n%s", out)
	}
}

func (k *keeper) node(name string) *machine {
	i := slices.IndexFunc(k.nodes, func(m *machine) bool { return m.name == name })
	if i < 0 {
		k.Fatalf("there is no %q", name)
	}
	return k.nodes[i]
}

// furnish creates the programs, and the user for those that need one.
func (k *keeper) furnish() {
	k.Helper()
	bin := filepath.Join(k.shared, "keep")
	check(k.T, os.MkdirAll(bin, 0o755))
	check(k.T, os.MkdirAll(filepath.Join(k.shared, "zoo"), 0o755))
	check(k.T, os.Chmod(filepath.Join(k.shared, "zoo"), 0o777))
	program := func(name, text string) {
		check(k.T, os.WriteFile(filepath.Join(bin, name), []byte(text), 0o755))
	}
	program("live", live)
	program("asked.check", "#!/bin/bash\nexec 3<>/dev/tcp/10.78.1.101/9000\n")
	writable := []string{"twice"}
	for _, x := range k.beasts {
		writable = append(writable, x.name+".lock", x.name+".at")
		for what, text := range map[string]string{"start": x.start, "stop": x.stop} {
			program(x.name+"."+what, "#!/bin/sh\nme="+x.name+"\n"+strings.ReplaceAll(text, "$me", x.name)+"\n")
		}
		must(k.T, "cp", "/bin/sleep", filepath.Join(bin, x.name))
	}
	must(k.T, "cp", "/bin/sleep", filepath.Join(bin, "twin"))
	for _, name := range writable { // writable by every user
		path := filepath.Join(k.shared, "zoo", name)
		check(k.T, os.WriteFile(path, nil, 0o666))
		check(k.T, os.Chmod(path, 0o666))
	}
	for _, m := range k.nodes {
		m.must("useradd", "--create-home", "--shell", "/bin/sh", "keeper")
	}
}

// byHand takes groups out of the cluster's control, restarts their applications as an administrator would, and hands
// them back.
func (k *keeper) byHand(names ...string) {
	k.Helper()
	for _, name := range names {
		x := k.beasts[slices.IndexFunc(k.beasts, func(x beast) bool { return x.name == name })]
		m := k.node(k.lives(x))
		m.must("clmgr", "unmanage", "resource_group", name+"_rg")
		m.must(zooBin + "/" + name + ".stop")
		m.await(name+" has ended", func() string { return k.lives(x) })
		old := k.note(name + ".at")
		m.must("sh", "-c", zooBin+"/"+name+".start")
		m.await(name+" lives again", func() string {
			if k.lives(x) == "" || k.note(name+".at") == old {
				return "it does not"
			}
			return ""
		})
		before := k.note(name + ".at")
		m.must("clmgr", "manage", "resource_group", name+"_rg")
		m.await(name+" is in the cluster's care", func() string {
			if node, state := k.says(m, x); node != m.name {
				return state
			}
			return ""
		})
		if now := k.note(name + ".at"); now != before {
			k.Errorf("%s was restarted when the cluster took it over: it was %s, is %s", name, before, now)
		}
	}
}
