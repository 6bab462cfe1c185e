//go:build linux

package e2e

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/test/compat"
)

const demoUnit = "[Service]\nExecStart=/bin/sleep infinity\nTimeoutStopSec=10s\n"

// servingUnit answers on port 8070, and logs who asks.
const servingUnit = `[Service]
ExecStart=/usr/sbin/nginx -c /etc/demo.conf
TimeoutStopSec=10s
`

const servingSettings = `daemon off; pid /run/demo.pid; events {}
http { access_log /run/demo.log; server { listen 8070; return 200; } }
`

// lastReleaseChanges use what the later releases have added, so that the new daemons must read it from an old one's log.
var lastReleaseChanges = [][]string{
	{"clmgr", "modify", "application_controller", "demo", "MONITOR_TIMEOUT=45", "CONFIG=/etc/demo.conf"},
	{"clmgr", "modify", "cluster", "LOST_SERVER=take_disks", "PORT_PROBES=false"},
	{"clmgr", "modify", "resource_group", "demo_rg", "PORT=8070"},
	{"clmgr", "modify", "resource_group", "demo_rg", "URL=http://localhost:8070/"},
	{"clmgr", "add", "condition", "limited", "SCRIPT=/usr/bin/true", "TIMEOUT=1"},
	{"clmgr", "add", "condition", "detached", "SCRIPT=/usr/bin/true", "DETACHED=true"},
	{"clmgr", "add", "application_controller", "told", "STARTSCRIPT=/usr/bin/true", "STOPSCRIPT=/usr/bin/true", "DETACHED=true", "SEQUENCE=vrrp"},
	{"clmgr", "modify", "node", "node1", "SITE=north"},
	{"clmgr", "modify", "node", "node2", "SITE=north"},
	{"clmgr", "modify", "node", "node3", "SITE=south"},
	{"clmgr", "modify", "cluster", "DIALECT=powerha", "BAD_LINK=move"},
	{"clmgr", "add", "site", "north"},
	{"clmgr", "modify", "application_controller", "demo", "MONITORS_SUSPENDED=true", "ASSISTANT=/usr/bin/true", "STANDBY_ASSISTANT=/usr/bin/true"},
}

// needsUpgrade is a change that the last release cannot read.
var needsUpgrade = []string{"clmgr", "modify", "resource_group", "demo_rg", "NFS_STATE=none"}

// oldClmgr is the release's clmgr, as on a workstation that is upgraded later.
const oldClmgr = "/root/old/clmgr"

// The packages of the last release are upgraded node by node under running groups. In between, old and new daemons hand a
// group to each other and survive a crash.
func TestUpgradeFromNewestRelease(t *testing.T) {
	from := compat.Newest()
	long(t)
	t.Parallel()
	if why := from.Missing(t); why != "" {
		t.Skip(why)
	}
	needPrograms(t, "nginx")
	all := machines(t, 3)
	n1, n2, n3 := all[0], all[1], all[2]
	oldPackages(t, from, all...)
	newPackages(t, all...)
	prepare(all...)
	for _, m := range all {
		m.write("/usr/lib/systemd/system/demo.service", servingUnit)
		m.write("/etc/demo.conf", servingSettings)
	}
	typePage(t, all)
	n1.await("the group is online", n1.runs)
	n1.must("clmgr", "add", "application_controller", "demo", "AGENT=systemd:demo.service")
	n1.must("clmgr", "add", "resource_group", "demo_rg", "NODES=node2,node3", "FALLBACK=NFB", "APPLICATIONS=demo")
	n2.await("the unit runs", n2.runsDemo)
	for _, change := range lastReleaseChanges {
		n1.must(change...)
	}
	definition := n1.must("clmgr", "export")

	u := beginUpgrade(t, all, from, true)
	u.install(n2)
	if out := n2.must("clmgr", "simulate", "--live", "crash node1"); !strings.Contains(out, "shop_rg") {
		t.Errorf("clmgr simulates: %s", out)
	}
	// The new daemon stops a group that the old one has started, and then takes it over from an old daemon that
	// crashes.
	n1.must("clmgr", "move", "resource_group", "demo_rg", "NODE=node3")
	if n3.runsDemo() != "" || n2.runsDemo() == "" {
		t.Fatalf("after the move the unit is %q on node2 and %q on node3 (empty: active)", n2.runsDemo(), n3.runsDemo())
	}
	n3.off()
	n2.await("the unit is taken over", n2.runsDemo)
	n3.boot()
	n3.await("the old node is back", n3.takesPart)

	u.install(n3)
	if out, err := n2.try(needsUpgrade...); err == nil || !strings.Contains(out, "node1") || !strings.Contains(out, "upgrade") {
		t.Errorf("a change that the daemon of node1 would not understand: %v: %s", err, out)
	}
	u.install(n1)
	// node1 has been serving since the old release, under the same arming.
	n1.await("the tolerance is in force", func() string {
		const want = "without a fence device 8.1 s after a crash"
		if out := n1.must("clmgr", "-a", "BEARS,TAKEOVER", "query", "cluster"); !strings.Contains(out, "one node for 5 s") || !strings.Contains(out, want) {
			return out
		}
		return ""
	})
	u.end()
	for _, m := range all {
		if now := m.must("clmgr", "export"); !sameExport(t, definition, now) {
			t.Errorf("the definition was\n%s\nand on %s it is\n%s", definition, m.name, now)
		}
	}
	n1.must(takesTurn...)
	n1.must(probesPort...)
	listener := n1.shell("until curl -sf http://127.0.0.1:62000; do sleep 0.1; done; pgrep -u nobody -f probe-port")
	n1.must("systemctl", "restart", "holdfast")
	n1.await("the daemon is back", n1.takesPart)
	if now := n1.must("pgrep", "-u", "nobody", "-f", "probe-port"); now != listener {
		t.Errorf("the listener of the probe port was %s, and is %s after a restart of the daemon", listener, now)
	}
	n1.must(oldClmgr, "query", "resource_group", "shop_rg")
	n1.must(needsUpgrade...)
	n1.mustHaveFormat(state.Format)
	n2.must("clmgr", "stop", "turn")
	n2.must("truncate", "-s", "0", "/run/demo.log")
	n1.must("clmgr", "modify", "application_controller", "demo", "MONITORS_SUSPENDED=false")
	n2.await("the monitor asks the unit that runs since the upgrade", func() string {
		if out := n2.must("cat", "/run/demo.log"); !strings.Contains(out, `"holdfast"`) {
			return "its log is: " + out
		}
		return ""
	})

	// The service IP and the scripts' application were acquired by the old daemon too.
	n1.must("clmgr", "move", "resource_group", "shop_rg", "NODE=node2")
	n2.await("the group has moved", n2.runs)
	if out := n1.must("ip", "-o", "address"); strings.Contains(out, "10.78.1.100") {
		t.Errorf("node1 still has the service IP: %s", out)
	}
	if got := n2.must("cat", "/run/shop-node"); strings.TrimSpace(got) != "node2 node2" { // its node file has no name
		t.Errorf("the start script's HOLDFAST_NODE and LOCALNODENAME are %q", got)
	}
	if twice := n1.twice(); twice != "" {
		t.Errorf("the application ran twice: %s", twice)
	}
}

var (
	takesTurn  = []string{"clmgr", "start", "turn", "node3"}
	probesPort = []string{"clmgr", "modify", "resource_group", "shop_rg", "PROBE_PORT=62000"}
)

// runsDemo returns "" if the unit demo is active, and otherwise its state.
func (m *machine) runsDemo() string {
	out, _ := m.try("systemctl", "is-active", "demo.service")
	return strings.TrimPrefix(strings.TrimSpace(out), "active")
}

// An upgrade installs the current packages on the machines one by one, while shop_rg serves a client from the first
// machine.
type upgrade struct {
	t       *testing.T
	all     []*machine
	from    compat.Release
	genuine bool // false if the current code stands in for the release
	client  *shopper
	events  string // of shop_rg, before the upgrade
}

func beginUpgrade(t *testing.T, all []*machine, from compat.Release, genuine bool) *upgrade {
	all[0].must("install", "-D", "/usr/bin/clmgr", oldClmgr)
	u := &upgrade{t: t, all: all, from: from, genuine: genuine, client: ask(all[0], shopTarget)}
	u.events = u.shopEvents()
	return u
}

func (u *upgrade) shopEvents() string {
	lines := strings.Split(u.all[0].changes(), "\n")
	return strings.Join(slices.DeleteFunc(lines, func(l string) bool { return !strings.Contains(l, "shop_rg") }), "\n")
}

// install upgrades a machine that still has the release. Up to this point, the log must contain nothing that the
// release cannot read.
func (u *upgrade) install(m *machine) {
	u.t.Helper()
	for _, other := range u.all {
		if f := other.newestStoredFormat(); u.genuine && f > u.from.Format {
			u.t.Errorf("the log of %s has format %d, although %s reads only format %d", other.name, f, m.name, u.from.Format)
		}
	}
	m.install(newVersion)
	m.await("the new daemon takes part", func() string {
		if out, err := m.try("clmgr", "-c", "-S", "-a", "VERSION", "query", "cluster"); err != nil || u.isOld(out) {
			return "its version is " + out
		}
		return m.takesPart()
	})
	for _, other := range u.all {
		other.must("clmgr", "query", "cluster") // both old and new daemons answer
		if missing := other.takesPart(); missing != "" {
			u.t.Errorf("after the upgrade of %s: %s", m.name, missing)
		}
	}
}

func (u *upgrade) isOld(version string) bool { return strings.TrimSpace(version) == u.from.String() }

// end waits until the log knows all new versions, and checks that nothing has touched shop_rg.
func (u *upgrade) end() {
	u.t.Helper()
	n1 := u.all[0]
	for _, m := range u.all {
		n1.await("the log knows the new version of "+m.name, func() string { // a format that all nodes understand is used without a reboot
			if out := n1.must("clmgr", "-c", "-S", "-a", "VERSION", "query", "node", m.name); u.isOld(out) {
				return out
			}
			return ""
		})
	}
	n1.await("the group is online where it was", n1.runs)
	if moved := strings.TrimPrefix(u.shopEvents(), u.events); strings.TrimSpace(moved) != "" {
		u.t.Errorf("the upgrade touched the group: %s", moved)
	}
	if r := u.client.report(); r.First != r.Last && r.First.PID != r.Last.PID {
		u.t.Errorf("the upgrade cost a restart of the application: %+v answered first, %+v last", r.First, r.Last)
	}
}

var storedFormat = regexp.MustCompile(`\d+`)

// newestStoredFormat returns the newest format among the entries in the machine's on-disk log.
func (m *machine) newestStoredFormat() int {
	m.t.Helper()
	return slices.Max(m.storedFormats())
}

func (m *machine) mustHaveFormat(format int) {
	m.t.Helper()
	if all := m.storedFormats(); !slices.Contains(all, format) {
		m.t.Errorf("the log of %s has the formats %v, but not %d", m.name, all, format)
	}
}

func (m *machine) storedFormats() (formats []int) {
	m.t.Helper()
	out := m.must("grep", "-aoE", `"format":[0-9]+,"command"`, "/var/lib/holdfast/raft/raft.db")
	for _, number := range storedFormat.FindAllString(out, -1) {
		n, err := strconv.Atoi(number)
		check(m.t, err)
		formats = append(formats, n)
	}
	slices.Sort(formats)
	return slices.Compact(formats)
}
