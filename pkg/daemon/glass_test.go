package daemon

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/membership/repodisk"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/breakglass"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// A glassBench is node n1 with no daemon, in a simulated world.
type glassBench struct {
	t     *testing.T
	dir   string
	world *executortest.World
	o     GlassOptions
	out   bytes.Buffer

	ctx    context.Context // the command's context
	cancel func()
}

func newGlassBench(t *testing.T, definition string) *glassBench {
	t.Helper()
	b := &glassBench{t: t, dir: t.TempDir(), ctx: t.Context()}
	var err error
	if b.world, err = executortest.NewWorld(""); err != nil {
		t.Fatal(err)
	}
	node, err := config.DecodeNode("node", fmt.Appendf(nil, "name: n1\nstate_dir: %s/state\nrun_dir: %s/run\nlog_dir: %s/log\ndeadman: {backend: none}\n",
		b.dir, b.dir, b.dir))
	if err != nil {
		t.Fatal(err)
	}
	b.o = GlassOptions{Node: node, Version: "test", Logger: testLog(), Clock: testClock{}, BootID: "boot1", Executors: b.world.Registry("n1"),
		Group: "g", Out: &b.out, By: "root", dial: func(context.Context, string) error { return errors.New("no route to host") }}
	if definition != "" {
		d, err := config.DecodeCluster("test", []byte(definition))
		if err != nil {
			t.Fatal(err)
		}
		b.know(d)
	}
	return b
}

// know stores d as this node's last known definition.
func (b *glassBench) know(d *cluster.Definition) {
	b.t.Helper()
	view := state.New()
	view.Definition, view.DefinitionVersion, view.Index = d, 7, 99
	view.Groups = map[string]*state.Group{"g": {Generation: 5}}
	view.Nodes = map[string]*state.Node{}
	for _, n := range []string{"n2", "b"} { // the other nodes have never been seen
		view.Nodes[n] = &state.Node{Name: n, Armed: &lease.Armed{Node: n, Class: lease.Independent, Mode: lease.ModeReset, Watchdog: 20 * time.Second}}
	}
	if err := os.MkdirAll(b.o.Node.StateDir, 0o755); err != nil {
		b.t.Fatal(err)
	}
	m := membertest.New(b.t, "n1").Member("n1")
	k := breakglass.NewKeeper(m, b.o.Node.StateDir, func() (uint64, uint64, error) { return view.Index, 1, nil })
	k.Pass(view, m.Now())
	m.Close(context.Canceled)
	if _, err := os.Stat(b.lastKnown()); err != nil {
		b.t.Fatal(err)
	}
}

func (b *glassBench) lastKnown() string { return filepath.Join(b.o.Node.StateDir, "last-known.json") }

func (b *glassBench) start() error {
	b.t.Helper()
	b.out.Reset()
	return BreakGlassStart(b.ctx, b.o)
}

func (b *glassBench) stop() error {
	b.t.Helper()
	b.out.Reset()
	return BreakGlassStop(b.ctx, b.o)
}

// held lists what n1 holds in the world, in the order of the definition.
func (b *glassBench) held() string {
	b.t.Helper()
	var out []string
	for _, r := range []struct {
		kind executor.Kind
		name string
	}{{executor.KindServiceIP, "ip"}, {executor.KindServiceIP, "ip2"}, {executor.KindFileSystem, "fs"}, {executor.KindApplication, "app"}} {
		who, err := b.world.Holders(r.kind, r.name)
		if err != nil {
			b.t.Fatal(err)
		}
		if len(who) > 0 {
			out = append(out, r.name)
		}
	}
	return strings.Join(out, " ")
}

func (b *glassBench) marks() []*breakglass.Mark {
	b.t.Helper()
	marks, err := breakglass.Marks(b.o.Node.StateDir)
	if err != nil {
		b.t.Fatal(err)
	}
	return marks
}

// daemon runs the daemon's startup check of the marks. It returns nil if they allow the daemon to start.
func (b *glassBench) daemon(boot string) error {
	b.t.Helper()
	o := b.o.Options
	o.BootID = boot
	a, err := New(o)
	if err != nil {
		b.t.Fatal(err)
	}
	return breakglass.MayStart(o.Node.StateDir, boot, a.log)
}

// said checks that the words were printed, in this order.
func (b *glassBench) said(words ...string) {
	b.t.Helper()
	rest := b.out.String()
	for _, w := range words {
		at := strings.Index(rest, w)
		if at < 0 {
			b.t.Fatalf("%q is not said, or not in its turn:\n%s", w, b.out.String())
		}
		rest = rest[at+len(w):]
	}
}

func refusedWith(t *testing.T, err error, words ...string) {
	t.Helper()
	if !errors.Is(err, ErrGlassRefused) {
		t.Fatalf("%v is no refusal", err)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Fatalf("%q does not say %q", err, w)
		}
	}
}

// A start runs the steps in the daemon's order and blocks the daemon for this boot; a stop releases in reverse order.
func TestBreakGlassStartAndStop(t *testing.T) {
	b := newGlassBench(t, testCluster)
	b.o.Confirm = "g n3 n2"
	if err := b.start(); err != nil {
		t.Fatal(err)
	}
	if got := b.held(); got != "ip ip2 fs app" {
		t.Errorf("held: %s", got)
	}
	b.said("version 7", "log index 99", "interface lo", "not checked: node n2", "not checked: node n3", "no repository volume", "service_ip ip ",
		"service_ip ip2", "file_system fs", "application app", "is started on node n1")
	if k := b.marks(); len(k) != 1 || k[0].State != breakglass.Running || k[0].Generation != 5 || strings.Join(k[0].Begin, ",") !=
		"service_ip ip,service_ip ip2,file_system fs,application app" {
		t.Errorf("marks: %+v", k)
	}
	err := b.daemon("boot1")
	if !errors.Is(err, breakglass.ErrHeld) || !NeedsAdministrator(err) || !strings.Contains(err.Error(), "clmgr stop resource_group g --break-glass") {
		t.Errorf("the daemon starts: %v", err)
	}
	refusedWith(t, b.start(), "already")

	if err := b.stop(); err != nil {
		t.Fatal(err)
	}
	b.said("application app", "file_system fs", "service_ip ip2", "service_ip ip ", "is released")
	if got := b.held(); got != "" || len(b.marks()) != 0 {
		t.Errorf("held after the stop: %s, %d marks", got, len(b.marks()))
	}
	if err := b.daemon("boot1"); err != nil {
		t.Error(err)
	}
	stones, err := executor.OpenTombstones(filepath.Join(b.o.Node.StateDir, "tombstones"))
	if err != nil || !stones.Has("g", 5) || stones.Has("g", 6) {
		t.Errorf("tombstones: %v, %v", stones.Highest(), err)
	}
	refusedWith(t, b.stop(), "not held here")
	audit, err := os.ReadFile(filepath.Join(b.o.Node.LogDir, "adm", "audit.log"))
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range []string{`"result":"begun"`, `"result":"done"`, `"result":"refused"`, "declared dead: n2, n3", `"user":"root"`} {
		if !strings.Contains(string(audit), w) {
			t.Errorf("the record lacks %s:\n%s", w, audit)
		}
	}
}

// Another node's break-glass start, recorded on the volume, keeps that group and no other from starting here.
func TestGroupHeldByBreakGlassIsNotStarted(t *testing.T) {
	b := newGlassBench(t, testCluster)
	runner, err := executor.NewRunner(executor.RunnerOptions{Dir: filepath.Join(b.dir, "runner"), Node: "n1", BootID: "boot1", CgroupRoot: "none"})
	if err != nil {
		t.Fatal(err)
	}
	tombstones, err := executor.OpenTombstones(filepath.Join(b.dir, "tombstones"))
	if err != nil {
		t.Fatal(err)
	}
	d, err := config.DecodeCluster("test", []byte(testCluster))
	if err != nil {
		t.Fatal(err)
	}
	d.Repositories = []cluster.Repository{{Name: "repo", Device: "/dev/repo", UUID: "u"}}
	c := membertest.New(t, "n1")
	c.Show(&state.State{Definition: d})
	own := c.Member("n1")
	vol := repodisk.New(own, repodisk.Needs{Node: &config.Node{StateDir: b.dir}})
	worker := resources.New(own, resources.Needs{Executors: b.world.Registry("n1"), Runner: runner, Tombstones: tombstones,
		Metrics: metrics.New("0"), Volume: vol})
	vol.WasRead()
	for _, c := range []struct {
		held    []string
		outcome state.Outcome
		want    string
	}{{[]string{"g"}, state.OutcomeAcquireFailed, ""}, {[]string{"h"}, state.OutcomeOnline, "ip ip2 fs app"}, {nil, state.OutcomeOnline, "ip ip2 fs app"}} {
		vol.SawGlass("n2", c.held)
		tgt, err := worker.Target(d, "g", 9)
		if err != nil {
			t.Fatal(err)
		}
		got := worker.StartGroup(t.Context(), tgt)
		if got.Outcome != c.outcome || b.held() != c.want {
			t.Errorf("with %v held by n2: %s (%s), held: %s", c.held, got.Outcome, got.Sentence, b.held())
		}
		if len(c.held) > 0 && c.held[0] == "g" && !strings.Contains(got.Sentence, "node n2 holds group g by a break-glass start") {
			t.Errorf("why: %s", got.Sentence)
		}
	}
}

const testCluster = `
name: test
nodes:
  - {name: n1, addresses: {net1: 10.1.0.1/24, net2: 10.2.0.1/24}}
  - {name: n2, addresses: {net1: 10.1.0.2/24}}
  - {name: n3, addresses: {net1: 10.1.0.3/24}}
networks:
  - {name: net1, prefix: 20}
  - {name: net2}
service_ips:
  - {name: ip, address: 10.1.0.9, network: net1}
  - {name: ip2, address: 10.1.0.8, network: net1, prefix: 28, interface: eth7}
persistent_ips:
  - {name: per, address: 10.1.0.7, node: n1, network: net1}
file_systems:
  - {name: fs, device: /dev/a, mount_point: /a, type: ext4}
application_controllers:
  - {name: app, start_script: /opt/start, stop_script: /opt/stop}
resource_groups:
  - {name: g, nodes: [n1, n2], service_ips: [ip, ip2], file_systems: [fs], applications: [app]}
  - {name: h, nodes: [n2], fs_before_ip: true}
`

type testClock struct{}

func (testClock) Now() lease.Instant { return lease.Instant(time.Hour) }

func testLog() *slog.Logger { return slog.New(slog.DiscardHandler) }
