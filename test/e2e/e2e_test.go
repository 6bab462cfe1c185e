//go:build linux

package e2e

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/marks"
)

var (
	crashes   = flag.Int("crashes", 30, "TestHundredCrashes: how many crashes in a row")
	kills     = flag.Int("kills", 50, "TestAgentKilledFiftyTimes: how many")
	rounds    = flag.Int("rounds", 0, "TestBesideKeepalived, TestBesidePacemaker: how often each fault is measured; 0 skips them")
	flapFor   = flag.Duration("flap", 2*time.Minute, "TestFlappingCut: how long the link goes up and down")
	labPrefix = flag.String("lab", "e2e", "beginning of the labs' names")
	binDir    = flag.String("bin", os.Getenv("HOLDFAST_BIN"), "directory of the binaries (default ../../bin)")
)

// The group that most tests run: a service IP, a file system, an application.
const (
	group   = "app_rg"
	service = "10.77.1.100"
	target  = service + ":8080"
)

// patience is the timeout for all waits. It is not a promise of the product.
const patience = 90 * time.Second

func TestMain(m *testing.M) {
	if os.Getenv(receiverEnv) != "" {
		os.Exit(receive())
	}
	if order := os.Getenv(loadEnv); order != "" {
		os.Exit(load(order))
	}
	if order := os.Getenv(clientsEnv); order != "" {
		os.Exit(wait(order))
	}
	flag.Parse()
	os.Exit(runAll(m))
}

func runAll(m *testing.M) int {
	if *binDir == "" {
		*binDir = "../../bin"
	}
	dir, err := filepath.Abs(*binDir)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	*binDir = dir
	for _, p := range []string{"cllab", "fence_cllab", "clstrmgrd", "clworker", "cldeadman", "clmgr", "clRGinfo"} {
		if _, err := os.Stat(filepath.Join(dir, p)); err == nil {
			continue
		}
		build := exec.Command("make", "-s", "-C", "../..", "build")
		build.Stdout, build.Stderr = os.Stderr, os.Stderr
		if err := build.Run(); err != nil {
			fmt.Fprintln(os.Stderr, "e2e: the binaries are missing and cannot be built:", err)
			return 1
		}
		break
	}
	return m.Run()
}

// long marks a test that -short skips.
func long(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("left out by -short; `make test-all` runs it")
	}
}

// A setup describes the cluster that a test needs.
type setup struct {
	nodes    int      // default 3
	witness  bool     // one more node, the last, is a witness
	networks int      // default 1
	prefer   string   // the networks' distribution preference
	links    int      // interfaces of each node on each network; default 1
	ips      []string // more service IPs of the group, on net1
	// profile is "careful" in tests, so that a busy machine loses no node. Only a test about timing names another one.
	// Benchmarks get "default".
	profile string
	subnet  string // the first two octets; default 10.77
	fence   bool
	rooms   bool        // two sites and a third for the witness; see world.sites
	subnets bool        // with rooms: each has its own
	cloud   *cloudShape // the lab imitates a cloud
	// app, monitor and rg add keys to the application controller, the monitor and the group, settings adds to the
	// settings, and more to the whole file. They are YAML in flow style ("key: value, key: value"), except for more,
	// which is an unindented block.
	app, monitor, rg, more, settings string
	units                            []unit            // more groups
	start, stop                      []string          // replace the application's programs, with arguments
	nodeOrder                        []string          // of the group; default all
	share                            map[string]string // files below /shared, by name
	content                          map[string]string // files in the group's file system, by name
	files                            []string          // more files and directories for /shared
	body                             string            // resources and groups for the file, replacing the usual group
	bare                             bool              // nodes and daemons, but no cluster
	disk                             string            // the repository volume of two nodes; default a shared, formatted file
	noGroup                          bool
	noWatch                          bool
	noAutoBoot                       bool
	noDaemons                        bool   // nodes only
	system, commandDir               string // of the executors
	programs                         string // a directory with cllab and the daemons, if not the usual ones
	// notExclusive is the name prefix of things that several nodes may hold, such as the lock on an emulator's state,
	// whose waiters the watcher sees too.
	notExclusive string
	// allFileSystems gives the group all file systems of its volume group, on the AIX emulator.
	allFileSystems bool
}

// A world is one lab with its watcher and the test's state.
type world struct {
	*lab.Lab
	t     testing.TB
	setup setup
	nodes []string // with the witness
	watch *lab.Watch
	probe *lab.Probe
	dumps int

	clients map[string]*client.Client
}

var labs atomic.Int64

// begin starts a lab for a test, and stops it when the test ends.
func begin(t testing.TB, s setup) *world {
	t.Helper()
	if s.nodes == 0 {
		s.nodes = 3
	}
	if s.networks == 0 {
		s.networks = 1
	}
	if s.profile == "" {
		s.profile = "careful"
		if _, measures := t.(*testing.B); measures {
			s.profile = "default"
		}
	}
	w := &world{t: t, setup: s, clients: map[string]*client.Client{}}
	for n := 1; n <= s.nodes; n++ {
		w.nodes = append(w.nodes, lab.NodeName(n))
	}
	if s.witness {
		w.nodes = append(w.nodes, lab.NodeName(s.nodes+1))
	}
	opt := lab.Options{Binary: filepath.Join(cmp.Or(s.programs, *binDir), "cllab"), Name: fmt.Sprintf("%s-%d-%d", *labPrefix, os.Getpid(), labs.Add(1)),
		Nodes: s.nodes, Witness: s.witness, Networks: s.networks, Links: s.links, Profile: s.profile, Subnet: s.subnet,
		Fence: s.fence, Bare: s.bare, NoDaemons: s.noDaemons, NoAutoBoot: s.noAutoBoot, RebootDelay: 500 * time.Millisecond,
		System: s.system, CommandDir: s.commandDir, Share: slices.Clone(s.files)}
	if s.rooms {
		if _, err := os.Stat("/dev/net/tun"); err != nil {
			t.Skip("not installed: the kernel's module tun")
		}
		opt.Sites, opt.RoundTrip, opt.SiteSubnets = w.sites(), roundTrip, s.subnets
	}
	if s.cloud != nil {
		needPrograms(t, agentDir+"Dummy", "bash", "ip")
		opt.Cloud, opt.HostPrefix = true, s.cloud.google
	}
	if !s.bare && !s.noGroup {
		dir := t.TempDir()
		opt.ClusterFile = filepath.Join(dir, "cluster.yaml")
		image := makeImage(t, dir)
		if image != "" {
			opt.Share = append(opt.Share, image)
			fillImage(t, image, s.content)
		} else {
			bound := filepath.Join(dir, "app")
			check(t, os.Mkdir(bound, 0o755))
			opt.Share = append(opt.Share, bound)
		}
		for name, text := range s.share {
			path := filepath.Join(dir, name)
			check(t, os.WriteFile(path, []byte(text), 0o644))
			opt.Share = append(opt.Share, path)
		}
		check(t, os.WriteFile(opt.ClusterFile, []byte(w.definition(image != "")), 0o644))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	l, err := lab.Up(ctx, opt)
	if err != nil {
		w.Lab = lab.Open(lab.Dir(opt.Name))
		w.dump()
		_ = os.RemoveAll(w.Dir)
		t.Fatal(err)
	}
	w.Lab = l
	t.Cleanup(w.end)
	w.prepareCloud()
	if !s.noWatch {
		w.watch, err = l.StartWatch(ctx, lab.WatchOptions{})
		check(t, err)
	}
	return w
}

// end checks the watcher's observations, dumps the logs if the test failed, and always shuts the lab down.
func (w *world) end() {
	if w.probe != nil {
		_, _ = w.probe.Stop()
	}
	w.judge()
	if w.t.Failed() {
		w.dump()
	}
	for _, c := range w.clients {
		c.Close()
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := w.Down(ctx, false); err != nil {
		w.t.Errorf("take the lab down: %v", err)
	}
}

// judge stops the watcher and fails the test on any overlap.
func (w *world) judge() {
	if w.watch == nil {
		return
	}
	report, err := w.watch.Stop()
	w.watch = nil
	if err != nil {
		w.t.Errorf("the watcher: %v", err)
		return
	}
	overlaps := slices.DeleteFunc(report.Overlaps, func(o lab.Overlap) bool {
		return w.setup.notExclusive != "" && strings.HasPrefix(o.What, w.setup.notExclusive)
	})
	for _, o := range overlaps {
		w.t.Errorf(marks.Overlap+": %s %s was on %s at once, from %s for %v", o.Kind, o.What, strings.Join(o.Nodes, " and "),
			o.Begin.Format("15:04:05.000"), o.Took)
	}
	w.t.Logf("watcher: %d looks in %.0f s, at worst %v apart, %d overlaps", report.Samples, report.End.Sub(report.Begin).Seconds(),
		report.WorstGap.Round(time.Millisecond), len(overlaps))
	// A node sends only a few heartbeats within the silence limit, so a gap of half the limit can already lose it.
	if timings, err := lease.Profile(w.setup.profile); err == nil && report.WorstGap > timings.Silence/2 {
		w.t.Logf(marks.Stalled+": the watcher did not run for %v; the %s profile loses a node after %v",
			report.WorstGap.Round(time.Millisecond), w.setup.profile, timings.Silence)
	}
	if notes, _ := filepath.Glob(w.SharedPath("*/data/double-start")); len(notes) > 0 {
		text, _ := os.ReadFile(notes[0])
		w.t.Errorf(marks.Overlap+": the application itself noted a double start: %s", text)
	}
}

// makeImage creates the group's file system if this machine can mount one. Otherwise a directory is bind-mounted
// instead.
func makeImage(t testing.TB, dir string) string {
	mkfs, err := exec.LookPath("mkfs.ext4")
	if _, e := os.Stat("/dev/loop-control"); os.Getuid() != 0 || err != nil || e != nil {
		return ""
	}
	image := filepath.Join(dir, "app.img")
	f, err := os.Create(image)
	check(t, err)
	check(t, errors.Join(f.Truncate(16<<20), f.Close()))
	if out, err := exec.Command(mkfs, "-q", "-F", image).CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v: %s", err, out)
	}
	return image
}

// fillImage writes files into an ext4 file system that is not mounted.
func fillImage(t testing.TB, image string, content map[string]string) {
	t.Helper()
	for name, text := range content {
		source := filepath.Join(t.TempDir(), name)
		check(t, os.WriteFile(source, []byte(text), 0o644))
		if out, err := exec.CommandContext(t.Context(), "debugfs", "-w", "-R", "write "+source+" "+name, image).CombinedOutput(); err != nil {
			t.Fatalf("debugfs: %v: %s", err, out)
		}
	}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ctx bounds one step of a test. It outlives the test's own context, which ends before the clean-up.
func (w *world) ctx() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	w.t.Cleanup(cancel)
	return ctx
}
