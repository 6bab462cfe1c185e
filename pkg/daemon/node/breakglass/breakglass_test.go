package breakglass

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository/repositorytest"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// A bench is node n1 with no daemon, in a simulated world.
type bench struct {
	t     *testing.T
	dir   string
	world *executortest.World
	o     Options
	out   bytes.Buffer
	audit bytes.Buffer // the audit log

	executors  executor.Registry
	openVolume func(repository.Options) (*repository.Volume, error)
	register   func(node string, devices []cluster.FenceDevice) error // for disks that support reservations

	ctx    context.Context // the command's context
	cancel func()
}

func newBench(t *testing.T, definition string) *bench {
	t.Helper()
	b := &bench{t: t, dir: t.TempDir(), ctx: t.Context()}
	var err error
	if b.world, err = executortest.NewWorld(""); err != nil {
		t.Fatal(err)
	}
	node, err := config.DecodeNode("node", fmt.Appendf(nil, "name: n1\nstate_dir: %s/state\nrun_dir: %s/run\nlog_dir: %s/log\ndeadman: {backend: none}\n",
		b.dir, b.dir, b.dir))
	if err != nil {
		t.Fatal(err)
	}
	b.executors = b.world.Registry("n1")
	b.o = Options{Node: node, Group: "g", Out: &b.out, By: "root", Dial: func(context.Context, string) error { return errors.New("no route to host") }}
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
func (b *bench) know(d *cluster.Definition) {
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
	k := NewKeeper(m, b.o.Node.StateDir, logEndsAt(view.Index))
	k.Pass(view, m.Now())
	m.Close(context.Canceled)
	if _, err := os.Stat(b.lastKnown()); err != nil {
		b.t.Fatal(err)
	}
}

func logEndsAt(index uint64) LogEnd {
	return func() (uint64, uint64, error) { return index, 1, nil }
}

// A starting daemon passes through old states: without a leader it stays at its snapshot, and with one it replays the
// log. Neither may overwrite the stored definition.
func TestOlderStateNeverReplacesStoredDefinition(t *testing.T) {
	for name, c := range map[string]struct {
		leader       string
		logEnd, want uint64
	}{
		"the node boots alone":          {"", 120, 99},
		"the node replays the log":      {"n1", 120, 99},
		"the log is of another cluster": {"n1", 4, 4},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for _, index := range []uint64{99, 4} {
				view := state.New()
				view.Definition, view.DefinitionVersion, view.Index = membertest.Definition("n1"), index, index
				nodes := membertest.New(t, "n1")
				nodes.Lead(c.leader)
				m := nodes.Member("n1")
				NewKeeper(m, dir, logEndsAt(c.logEnd)).Pass(view, m.Now())
				m.Close(context.Canceled)
			}
			if known, err := loadLastKnown(dir); err != nil || known.Index != c.want {
				t.Errorf("%+v, %v; want index %d", known, err, c.want)
			}
		})
	}
}

// needs returns the daemon's parts that a command uses.
func (b *bench) needs() (Needs, error) {
	dir := b.o.Node.StateDir
	runner, err := executor.NewRunner(executor.RunnerOptions{Dir: filepath.Join(dir, "runner"), Node: "n1", BootID: "boot1", CgroupRoot: "none"})
	if err != nil {
		return Needs{}, err
	}
	tombstones, err := executor.OpenTombstones(filepath.Join(dir, "tombstones"))
	if err != nil {
		return Needs{}, err
	}
	return Needs{Log: slog.New(slog.DiscardHandler), Audit: func() *slog.Logger { return slog.New(slog.NewJSONHandler(&b.audit, nil)) }, BootID: "boot1",
		IdentityDir: filepath.Join(dir, "identity"), Runner: runner, Tombstones: tombstones, OpenVolume: b.openVolume, VolumeRest: time.Second,
		Worker: func(node string, view *state.State) *resources.Worker {
			c := membertest.New(b.t, node)
			c.Show(view)
			return resources.New(c.Member(node), resources.Needs{Executors: b.executors, Runner: runner, Tombstones: tombstones, Metrics: metrics.New("0")})
		},
		Register: func(_ context.Context, node string, devices []cluster.FenceDevice) error {
			return b.register(node, devices)
		}}, nil
}

func (b *bench) lastKnown() string { return filepath.Join(b.o.Node.StateDir, "last-known.json") }

func (b *bench) start() error {
	b.t.Helper()
	b.out.Reset()
	return Start(b.ctx, b.o, b.needs)
}

func (b *bench) stop() error {
	b.t.Helper()
	b.out.Reset()
	return Stop(b.ctx, b.o, b.needs)
}

// held lists what n1 holds in the world, in the order of the definition.
func (b *bench) held() string {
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

func (b *bench) marks() []*Mark {
	b.t.Helper()
	marks, err := Marks(b.o.Node.StateDir)
	if err != nil {
		b.t.Fatal(err)
	}
	return marks
}

// daemon runs the daemon's startup check of the marks. It returns nil if they allow the daemon to start.
func (b *bench) daemon(boot string) error {
	b.t.Helper()
	return MayStart(b.o.Node.StateDir, boot, slog.New(slog.DiscardHandler))
}

// said checks that the words were printed, in this order.
func (b *bench) said(words ...string) {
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
	if !errors.Is(err, ErrRefused) {
		t.Fatalf("%v is no refusal", err)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Fatalf("%q does not say %q", err, w)
		}
	}
}

// A start runs the steps in the daemon's order and blocks the daemon for this boot; a stop releases in reverse order.
func TestStartAndStop(t *testing.T) {
	b := newBench(t, testCluster)
	b.o.Confirm = "g n3 n2"
	if err := b.start(); err != nil {
		t.Fatal(err)
	}
	if got := b.held(); got != "ip ip2 fs app" {
		t.Errorf("held: %s", got)
	}
	b.said("version 7", "log index 99", "interface lo", "not checked: node n2", "not checked: node n3", "no repository volume", "service_ip ip ",
		"service_ip ip2", "file_system fs", "application app", "is started on node n1")
	if k := b.marks(); len(k) != 1 || k[0].State != Running || k[0].Generation != 5 || strings.Join(k[0].Begin, ",") !=
		"service_ip ip,service_ip ip2,file_system fs,application app" {
		t.Errorf("marks: %+v", k)
	}
	err := b.daemon("boot1")
	if !errors.Is(err, ErrHeld) || !strings.Contains(err.Error(), "clmgr stop resource_group g --break-glass") {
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
	for _, w := range []string{`"result":"begun"`, `"result":"done"`, `"result":"refused"`, "declared dead: n2, n3", `"user":"root"`} {
		if !strings.Contains(b.audit.String(), w) {
			t.Errorf("the record lacks %s:\n%s", w, b.audit.String())
		}
	}
}

// A refused command changes nothing.
func TestRefusals(t *testing.T) {
	good := "g n2 n3"
	refuse := func(what string, set func(b *bench), words ...string) {
		t.Run(what, func(t *testing.T) {
			b := newBench(t, testCluster)
			b.o.Confirm = good
			set(b)
			refusedWith(t, b.start(), words...)
			if b.held() != "" || len(b.marks()) != 0 {
				t.Errorf("held: %s, %d marks", b.held(), len(b.marks()))
			}
		})
	}
	refuse("nobody to ask", func(b *bench) { b.o.Confirm = "" }, `CONFIRM="g n2 n3"`)
	for _, c := range []string{"n2 n3", "g", "g n2", "g n2 n3 n1", "h n2 n3", "g n2 n2", "yes"} {
		refuse("confirmation "+c, func(b *bench) { b.o.Confirm = c }, "does not name", "n2, n3")
	}
	refuse("typed wrong", func(b *bench) { b.o.Confirm, b.o.Ask = "", strings.NewReader("yes\n") }, "does not name")
	refuse("nothing typed", func(b *bench) { b.o.Confirm, b.o.Ask = "", strings.NewReader("") }, "nothing was typed")
	refuse("unknown group", func(b *bench) { b.o.Group = "nope" }, "no resource group nope")
	refuse("another path as a group", func(b *bench) { b.o.Group = "../x" }, "cannot be called")
	refuse("another node's group", func(b *bench) { b.o.Group = "h" }, "not for node n1")
	refuse("another node answers", func(b *bench) {
		b.o.Dial = func(_ context.Context, a string) error {
			if a == "10.1.0.3:6191" {
				return nil
			}
			return errors.New("no route to host")
		}
	}, "node n3 is alive", "10.1.0.3:6191")
	refuse("the daemon runs", func(b *bench) {
		release, err := HoldMachine(b.o.Node)
		if err != nil {
			b.t.Fatal(err)
		}
		b.t.Cleanup(release)
	}, "is running", "stop the daemon first")
	refuse("the deadman runs", func(b *bench) {
		b.o.Node.Deadman = config.Deadman{Backend: config.BackendLab, Socket: filepath.Join(b.dir, "deadman.sock")}
		l, err := net.Listen("unix", b.o.Node.Deadman.Socket)
		if err != nil {
			b.t.Fatal(err)
		}
		b.t.Cleanup(func() { l.Close() })
	}, "the deadman of this node runs")
	refuse("nothing is known", func(b *bench) {
		if err := os.Remove(b.lastKnown()); err != nil {
			b.t.Fatal(err)
		}
	}, "give a cluster file with -f")
	refuse("interrupted at the question", func(b *bench) {
		r, w := io.Pipe()
		b.t.Cleanup(func() { w.Close() })
		b.o.Confirm, b.o.Ask = "", r
		b.ctx, b.cancel = context.WithCancel(b.t.Context())
		b.o.Dial = func(context.Context, string) error { b.cancel(); return errors.New("no route to host") }
	}, "nothing was typed")
	refuse("what is known is damaged", func(b *bench) {
		if err := os.WriteFile(b.lastKnown(), []byte(`{"format":1,"defin`), 0o600); err != nil {
			b.t.Fatal(err)
		}
	}, "give a cluster file with -f")
}

// A cluster file is enough when the node has no stored definition. A machine that responds but runs no daemon is
// reported.
func TestStartFromClusterFile(t *testing.T) {
	b := newBench(t, "")
	b.o.File, b.o.Confirm = filepath.Join(b.dir, "cluster.yaml"), "g n2 n3"
	b.o.Dial = func(context.Context, string) error { return fmt.Errorf("dial: %w", syscall.ECONNREFUSED) }
	if err := os.WriteFile(b.o.File, []byte(testCluster), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := b.start(); err != nil {
		t.Fatal(err)
	}
	b.said("the cluster file "+b.o.File, "the machine of node n2 is up (no daemon listens", "is started")
	b.o.File = "" // the mark records what was started
	if err := b.stop(); err != nil || b.held() != "" {
		t.Errorf("held: %s, %v", b.held(), err)
	}
}

// When a step fails, the earlier steps are undone in reverse order. If one cannot be undone, the mark stays.
func TestUndo(t *testing.T) {
	b := newBench(t, testCluster)
	b.o.Confirm = "g n2 n3"
	b.world.Inject(executortest.Fault{Resource: "app", Op: executortest.OpStart, Err: errors.New("no licence"), Times: 1})
	err := b.start()
	if err == nil || errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "no licence") || !strings.Contains(err.Error(), "stopped again") {
		t.Fatal(err)
	}
	b.said("application app: FAILED", "application app: stopped", "file_system fs", "service_ip ip2", "service_ip ip ")
	if b.held() != "" || len(b.marks()) != 0 || b.daemon("boot1") != nil {
		t.Errorf("held: %s, %d marks", b.held(), len(b.marks()))
	}

	b.world.Inject(executortest.Fault{Resource: "app", Op: executortest.OpStart, Err: errors.New("no licence"), Times: 1})
	clear := b.world.Inject(executortest.Fault{Resource: "fs", Op: executortest.OpStop, Err: errors.New("busy")})
	if err := b.start(); err == nil || !strings.Contains(err.Error(), "busy") || !strings.Contains(err.Error(), "--break-glass") {
		t.Fatal(err)
	}
	if k := b.marks(); b.held() != "ip ip2 fs" || len(k) != 1 || k[0].State != Failed || !errors.Is(b.daemon("boot1"), ErrHeld) {
		t.Errorf("held: %s, marks %+v", b.held(), k)
	}
	if err := b.stop(); err == nil || len(b.marks()) != 1 || b.held() != "ip ip2 fs" {
		t.Errorf("a stop that fails: %v, held: %s", err, b.held())
	}
	clear()
	if err := b.stop(); err != nil || b.held() != "" || len(b.marks()) != 0 {
		t.Errorf("the stop afterwards: %v, held: %s", err, b.held())
	}
}

// At a terminal, each step needs confirmation. Resources that were already running are left alone, even by an undo.
func TestInteractiveStartConfirmsEachStep(t *testing.T) {
	b := newBench(t, testCluster)
	b.o.Ask = strings.NewReader("g n2 n3\ny\nyes\nn\n")
	if r := b.world.Executor(executor.KindServiceIP, "n1").Start(t.Context(), executor.Resource{Kind: executor.KindServiceIP, Name: "ip2"}); r.Err != nil {
		t.Fatal(r.Err)
	}
	err := b.start()
	if err == nil || !strings.Contains(err.Error(), "application app was not wanted") {
		t.Fatal(err)
	}
	b.said(`type "g n2 n3"`, "start service_ip ip ", "started", "service_ip ip2", "runs already", "start file_system fs", "start application app?",
		"is stopped again", "file_system fs", "service_ip ip ")
	if b.held() != "ip2" || len(b.marks()) != 0 {
		t.Errorf("held: %s, %d marks", b.held(), len(b.marks()))
	}
}

// Interrupting a start between two steps restores the previous state.
func TestInterruptedBetweenSteps(t *testing.T) {
	b := newBench(t, testCluster)
	r, w := io.Pipe()
	b.o.Ask = r
	b.ctx, b.cancel = context.WithCancel(t.Context())
	go func() {
		defer b.cancel()
		for _, line := range []string{"g n2 n3\n", "y\n", "y\n"} { // the last line is read once the previous one has been consumed
			if _, err := io.WriteString(w, line); err != nil {
				t.Error(err)
			}
		}
	}()
	if err := b.start(); err == nil || errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "stopped again") {
		t.Errorf("the start ends with %v", err)
	}
	if b.held() != "" || len(b.marks()) != 0 {
		t.Errorf("held: %s, %d marks", b.held(), len(b.marks()))
	}
}

// Disks that support reservations must accept this node's writes before anything is started.
func TestStartRegistersWithDisksFirst(t *testing.T) {
	b := newBench(t, "")
	d, err := config.DecodeCluster("test", []byte(testCluster))
	if err != nil {
		t.Fatal(err)
	}
	d.FenceDevices = []cluster.FenceDevice{{Name: "disks", Storage: true, Nodes: []string{"n1", "n2"}}, {Name: "other", Storage: true, Nodes: []string{"n3"}}}
	b.know(d)
	b.o.Confirm = "g n2 n3"
	b.register = func(string, []cluster.FenceDevice) error { return errors.New("reservation conflict") }
	if err := b.start(); err == nil || !strings.Contains(err.Error(), "reservation conflict") || b.held() != "" || len(b.marks()) != 0 {
		t.Errorf("without a registration: %v, held: %s, %d marks", err, b.held(), len(b.marks()))
	}
	b.register = func(node string, devices []cluster.FenceDevice) error {
		if node != "n1" || len(devices) != 1 || devices[0].Name != "disks" || b.held() != "" {
			t.Errorf("%s registers with %+v, and holds: %s", node, devices, b.held())
		}
		return nil
	}
	if err := b.start(); err != nil || b.held() != "ip ip2 fs app" {
		t.Errorf("with one: %v, held: %s", err, b.held())
	}
}

// A mark from an earlier boot is obsolete; an unreadable mark blocks the daemon.
func TestMarks(t *testing.T) {
	b := newBench(t, testCluster)
	b.o.Confirm = "g n2 n3"
	if err := b.start(); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(b.o.Node.StateDir, "break-glass", "g.json")
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, bad := range []string{"", "{", strings.Replace(string(whole), `"format": 1`, `"format": 2`, 1), strings.Replace(string(whole), `"group": "g"`, `"group": "h"`, 1)} {
		if err := os.WriteFile(path, []byte(bad), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := b.daemon("boot1"); !errors.Is(err, ErrHeld) {
			t.Errorf("the daemon starts beside the mark %.40q: %v", bad, err)
		}
	}
	if err := os.WriteFile(path, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := b.daemon("boot2"); err != nil || len(b.marks()) != 0 {
		t.Errorf("a mark of another boot: %v, %d marks", err, len(b.marks()))
	}
}

const glassTwo = `
name: test
nodes:
  - {name: a, addresses: {net1: 10.1.0.1/24}}
  - {name: b, addresses: {net1: 10.1.0.2/24}}
networks: [{name: net1}]
service_ips: [{name: ip, address: 10.1.0.9, network: net1}]
resource_groups: [{name: g, nodes: [a, b], service_ips: [ip]}]
repositories: [{name: repo, device: /dev/repo}]
`

const testVolumeCluster = "6b0d2c9e-7a54-4f0f-9d5e-0d6c1a2b3c4d"

// volumePair returns a repository volume opened by two nodes, a and b.
func volumePair(t *testing.T) (a *repository.Volume, handle *repositorytest.Handle, b *repository.Volume) {
	t.Helper()
	d := repositorytest.NewDisk(repository.MinLabSize)
	var members []repository.Member
	for _, n := range []string{"a", "b"} {
		members = append(members, repository.Member{Name: n, MemberCert: repositorytest.Authority(n).MemberCert()})
	}
	if _, err := repository.Format(repository.FormatOptions{Device: d.Open(), Size: d.Size(), Cluster: testVolumeCluster, Node: "a",
		Members: members, Authority: repositorytest.Authority("a"), Timings: repository.TimingsFor(1500 * time.Millisecond), Lab: true}); err != nil {
		t.Fatal(err)
	}
	open := func(name string) (*repository.Volume, *repositorytest.Handle) {
		h := d.Open()
		vol, err := repository.Open(repository.Options{Cluster: testVolumeCluster, Node: name, Authority: repositorytest.Authority(name),
			Dir: t.TempDir(), Role: repository.RoleAgent, Device: h, Size: d.Size()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { vol.Close() })
		return vol, h
	}
	a, handle = open("a")
	b, _ = open("b")
	return a, handle, b
}

// The volume is watched for as long as a lease may last. A heartbeat in that time refuses the start, and so does an
// unreadable volume unless the operator confirms that separately. Held groups are recorded on the volume, and the other
// node's daemon honours the record.
func TestStartChecksRepositoryVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, handle, other := volumePair(t)
		b := newBench(t, glassTwo)
		b.o.Node.Name, b.o.Confirm = "", "g b" // by its identity this is node a
		b.executors = b.world.Registry("a")
		_, err := identity.NewCluster(filepath.Join(b.o.Node.StateDir, "identity"), "test", "a")
		if err != nil {
			t.Fatal(err)
		}
		for range 6 {
			if err := errors.Join(a.WriteBeat(repository.Beat{Incarnation: 7, Boot: "a/1"}), other.WriteBeat(repository.Beat{Incarnation: 7, Boot: "b/1"})); err != nil {
				t.Fatal(err)
			}
			time.Sleep(500 * time.Millisecond)
		}
		a.Close()
		seen := func() (groups []string) {
			beats, err := other.ReadBeats()
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range beats {
				if s.Node == "a" {
					groups = s.Beat.BreakGlass
				}
			}
			return groups
		}
		b.openVolume = func(o repository.Options) (*repository.Volume, error) {
			o.Cluster, o.Authority, o.Device, o.Size = testVolumeCluster, repositorytest.Authority("a"), handle, repository.MinLabSize
			return repository.Open(o)
		}

		stop := make(chan struct{})
		beating := make(chan struct{})
		go func() { // b is alive: it writes once within the required 25 s of silence
			defer close(beating)
			select {
			case <-time.After(15 * time.Second):
				if err := other.WriteBeat(repository.Beat{Boot: "b/1"}); err != nil {
					t.Error(err)
				}
			case <-stop:
			}
		}()
		refusedWith(t, b.start(), "node b is alive", "repository volume")
		close(stop)
		<-beating

		// b has announced the lease of a migration that this node never heard of. It is silent for 100 s, but alive.
		if err := other.WriteBeat(repository.Beat{Boot: "b/1", Lease: 123 * time.Second}); err != nil {
			t.Fatal(err)
		}
		wakes := time.AfterFunc(100*time.Second, func() {
			if err := other.WriteBeat(repository.Beat{Boot: "b/1"}); err != nil {
				t.Error(err)
			}
		})
		defer wakes.Stop()
		refusedWith(t, b.start(), "node b is alive", "repository volume")
		b.said("is watched for 2m3s")

		handle.Before = func(bool, int64, int) error { return errors.New("input/output error") }
		refusedWith(t, b.start(), "cannot be read", "g b "+WithoutVolume)
		b.o.Confirm += " " + WithoutVolume
		if err := b.start(); err != nil {
			t.Fatal(err)
		}
		b.said("cannot be read", "is started")
		if err := b.stop(); err != nil {
			t.Fatal(err)
		}
		handle.Before = nil

		b.o.Confirm = "g b"
		began := time.Now()
		if err := b.start(); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took < 20*time.Second {
			t.Errorf("the volume was watched for %v, and the watchdog that b had armed has 20s", took)
		}
		if got := seen(); !slices.Equal(got, []string{"g"}) {
			t.Errorf("b sees %q", got)
		}
		if err := b.stop(); err != nil {
			t.Fatal(err)
		}
		if got := seen(); len(got) != 0 {
			t.Errorf("b sees %q after the release", got)
		}
		// A group that the other node holds through a break-glass start is not started here.
		if err := other.WriteBeat(repository.Beat{BreakGlass: []string{"g"}}); err != nil {
			t.Fatal(err)
		}
		refusedWith(t, b.start(), "node b holds group g by a break-glass start")
	})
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
