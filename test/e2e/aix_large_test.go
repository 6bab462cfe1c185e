//go:build linux

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// The large cluster has the shape of a database's, on the emulator of AIX: two nodes, and 30 nested file systems in
// four volume groups that are mirrored across two arrays, with an NFS export. The repository is on neither array.

const (
	arrayA, arrayB = "A", "B"
	largeExport    = "/app/db/n0"
)

// largeGroups are listed so that the outermost file system is in the last one.
var largeGroups = []string{"datavg", "logvg", "archvg", "homevg"}

// largePoints lists the mount points. The nth is that of logical volume lvN, in another volume group than the one before.
func largePoints() []string {
	points := []string{"/app", "/app/db"}
	for n := range 7 {
		for _, below := range []string{"", "/data", "/data/log", "/data/log/archive"} {
			points = append(points, fmt.Sprintf("/app/db/n%d%s", n, below))
		}
	}
	return points
}

// largeDisks lists the PVIDs of the nth volume group: two in array A, then two in array B.
func largeDisks(n int) (pvids []string) {
	for d := range 4 {
		pvids = append(pvids, fmt.Sprintf("00f6f42a8bd9ea%d%d", n, d))
	}
	return pvids
}

// A largeSetup varies the large cluster. Of setup, the fields fence, more and settings go into the definition.
type largeSetup struct {
	setup
	// furnish changes a node's emulator before the cluster is formed. It may be nil.
	furnish func(x *fake.World, index int)
	// monitored gives the application a monitor that asks SRC.
	monitored bool
}

// beginLargeAIX forms the large cluster, with its group online on node1.
func beginLargeAIX(t *testing.T, s largeSetup) *aixWorld {
	t.Helper()
	file := filepath.Join(t.TempDir(), filepath.Base(volume))
	check(t, os.WriteFile(file, nil, 0o600))
	check(t, os.Truncate(file, 64<<20))
	s.nodes, s.networks, s.files = 2, 1, append(s.files, file)
	w := bootAIX(t, s.setup, func(w *aixWorld, x *fake.World, index int) {
		w.furnishLarge(x, index)
		if s.furnish != nil {
			s.furnish(x, index)
		}
	})
	w.formAIX(w.largeDefinition(s.monitored))
	return w
}

func (w *aixWorld) furnishLarge(x *fake.World, index int) {
	w.furnish(x, index) // for its subsystems
	x.ODM.Channels = largeChannel()
	clear(x.Shared.Groups)
	clear(x.Shared.Disks)
	clear(x.ODM.Disks)
	for n, name := range largeGroups {
		id, disks, log := fmt.Sprintf("00f6f42a00004c000000017a0bd889a%d", n), largeDisks(n), fmt.Sprint("loglv", n)
		for d, pvid := range disks {
			x.Shared.Disks[pvid] = &fake.Disk{Group: id, Policy: "no_reserve", Array: []string{arrayA, arrayB}[d/2]}
			x.ODM.Disks[fmt.Sprint("hdisk", 10+index+4*n+d)] = pvid
		}
		copies := [][]string{disks[:2], disks[2:]}
		g := &fake.Group{Name: name, ID: id, Timestamp: "61a5", Volumes: map[string]*fake.Volume{log: {Type: "jfs2log", Copies: copies}}}
		k := &fake.Known{ID: id, Timestamp: g.Timestamp, Major: 50 + n, Volumes: []string{log}}
		x.Shared.Groups[id], x.ODM.Groups[name] = g, k
		for i, point := range largePoints() {
			if 3-i%4 != n {
				continue
			}
			lv := fmt.Sprint("lv", i)
			g.Volumes[lv], k.Volumes = &fake.Volume{Type: "jfs2", Guard: true, Point: point, Copies: copies}, append(k.Volumes, lv)
			x.ODM.FileSystems[point] = &fake.Stanza{Dev: "/dev/" + lv, Log: "/dev/" + log, Mount: "false", Vfs: "jfs2", Options: "rw"}
			dir := filepath.Join(w.cfg.Shared, "lv", lv)
			check(w.t, os.MkdirAll(dir, 0o755))
			check(w.t, os.WriteFile(filepath.Join(dir, "content"), []byte(point+"\n"), 0o644))
		}
	}
}

func (w *aixWorld) largeDefinition(monitored bool) string {
	var b strings.Builder
	p := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	p("name: large\nnetworks: [{name: net1, prefix: 24}]\nnodes:")
	for i, n := range w.nodes {
		p("  - {name: %s, addresses: {net1: 10.77.1.%d/24}}", n, i+1)
	}
	p("volume_groups:")
	for n, name := range largeGroups {
		p("  - {name: %s, physical_volumes: %s}", name, flow(largeDisks(n)))
	}
	p("service_ips: [{name: app_svc, address: %s, network: net1}]", service)
	p("nfs_exports: [{name: app_exp, directory: %s, clients: [10.77.1.50], options: rw}]", largeExport)
	var monitors []string
	if monitored {
		monitors = []string{"app_mon"}
		p("application_monitors: [{name: app_mon, type: agent, monitor_interval: 5s, stabilization: 5s, failure_action: fallover}]")
	}
	p(`application_controllers: [{name: app, agent: "src:app", start_timeout: 20s, stop_timeout: 10s, monitors: %s}]`, flow(monitors))
	p("resource_groups: [{name: %s, nodes: %s, fallback: NFB, service_ips: [app_svc], volume_groups: %s, all_file_systems: true, "+
		"forced_varyon: true, nfs_exports: [app_exp], applications: [app]}]", group, flow(w.nodes), flow(largeGroups))
	p("repositories: [{name: repo, device: %s}]", volume)
	if w.setup.fence {
		p("fence_devices: [{name: power, agent: %s, nodes: %s, timeout: 5s}]", program("fence_cllab"), flow(w.nodes))
	}
	p("settings: {%s}\n%s", strings.TrimSuffix("profile: "+w.setup.profile+", "+w.setup.settings, ", "), w.setup.more)
	return b.String()
}

// servesLarge waits until the group is online on the node, and each mount point shows its own file system.
func (w *aixWorld) servesLarge(node string) {
	w.t.Helper()
	w.onlineOn(group, node)
	w.await("all file systems are there on "+node, func() string {
		r := w.run(node, "/bin/sh", "-c", "cat "+strings.Join(largePoints(), "/content ")+"/content")
		if !slices.Equal(strings.Fields(r.Stdout), largePoints()) {
			return cmp.Or(r.Stderr, r.Stdout, "no answer")
		}
		if !strings.Contains(w.emulated(node, "exportfs"), largeExport) {
			return "nothing is exported"
		}
		return ""
	})
}

// arrays changes the shared storage, whichever nodes are up.
func (w *aixWorld) arrays(change func(s *fake.Shared)) {
	w.t.Helper()
	check(w.t, fake.Change(fake.Config{Shared: w.cfg.Shared, ODM: w.t.TempDir(), Run: w.t.TempDir()}, func(x *fake.World) { change(x.Shared) }))
}

// checkShows waits until clmgr check has the text on the node.
func (w *aixWorld) checkShows(node, text string) {
	w.t.Helper()
	w.await("clmgr check says "+text, func() string {
		if out := w.run(node, "/bin/sh", "-c", "sleep 0.5; "+program("clmgr")+" check -v").Stdout; !strings.Contains(out, text) {
			return "it says: " + out
		}
		return ""
	})
}

// checkShowsOfAll waits until the problems have the text after the name of each volume group, and check -v names all.
func (w *aixWorld) checkShowsOfAll(node, text string) {
	w.t.Helper()
	w.await("each volume group "+text, func() string {
		out := w.run(node, "/bin/sh", "-c", "sleep 0.5; "+program("clmgr")+" check -o json").Stdout
		if slices.ContainsFunc(largeGroups, func(name string) bool { return !strings.Contains(out, name+" "+text) }) {
			return "it says: " + out
		}
		return ""
	})
	for _, name := range largeGroups {
		w.checkShows(node, name)
	}
}

// precede runs a line of shell before each call of an emulated command, on all nodes.
func (w *aixWorld) precede(command, line string) {
	w.t.Helper()
	w.must("node1", "/bin/sh", "-ec", `cd /shared/aix; [ -d real ] || cp -a bin real
		printf '#!/bin/sh\n%s\nexec /shared/aix/real/%s "$@"\n' "$1" "$0" >new; chmod 755 new; mv new bin/$0`, command, line)
}

func (w *aixWorld) sharedLines(name string) int {
	text, _ := os.ReadFile(w.SharedPath(name)) // no file, no lines
	return strings.Count(string(text), "\n")
}

// idlesWithoutListings counts the listings during three scans of the file systems, which include the rare checks. The
// monitor of a subsystem asks for none. The periodic verification may fall into that time; it lists them once on each
// node, to find the time service. The count begins after a first scan, because the nodes inspect a group some seconds
// after its move.
func (w *aixWorld) idlesWithoutListings() {
	w.t.Helper()
	w.precede("lsfs", `case "$(/shared/aix/real/lsvg -o)" in *datavg*) echo >>/shared/scans ;; esac`)
	awaitScans := func(want int) {
		w.await(fmt.Sprint("the group's node has ended scan ", want, " of its file systems"), func() string {
			if n := w.sharedLines("scans"); n < want*len(largeGroups) {
				return fmt.Sprint(n, " calls of lsfs")
			}
			return ""
		})
	}
	awaitScans(1)
	before := w.sharedLines("listings")
	awaitScans(4)
	if n := w.sharedLines("listings") - before; n > len(w.nodes) {
		all, _ := os.ReadFile(w.SharedPath("listings")) // only for the message
		w.t.Errorf("the idle nodes have listed all processes %d times; the last of these:\n%s", n, all)
	}
}

func TestLargeAIXClusterMovesAndCrashes(t *testing.T) {
	long(t)
	w := beginLargeAIX(t, largeSetup{fence: true, monitored: true})
	w.servesLarge("node1")
	w.checkShows("node1", "All is well")
	w.precede("ps", `case "$1" in ax* | -e* | -A*) echo "$(date +%T) $(hostname) $*" >>/shared/listings ;; esac`)
	// Each varyonvg waits until all four have begun.
	w.precede("varyonvg", `echo >>/shared/begun; for i in $(seq 100); do
		[ $(wc -l </shared/begun) -lt 4 ] || { echo >>/shared/met; break; }; sleep 0.1; done`)
	w.place("node2")
	listings := w.sharedLines("listings")
	if t.Logf("the move has listed all processes %d times", listings); listings > 15 {
		t.Error("that is too often")
	}
	if n := w.sharedLines("met"); n != len(largeGroups) {
		t.Errorf("%d volume groups were varied on side by side", n)
	}
	w.servesLarge("node2")
	w.whole()
	w.idlesWithoutListings()
	check(t, w.Crash(w.ctx(), "node2"))
	w.elsewhere("node2")
	w.servesLarge("node1")
	w.judgeStorage()
}

func TestNFSServerOnAIXIsStartedAndRepairedInPlace(t *testing.T) {
	long(t)
	w := beginLargeAIX(t, largeSetup{fence: true})
	serves := func() string {
		if said := w.emulated("node1", "lssrc", "-g", "nfs"); strings.Count(said, " active") != 2 {
			return said
		}
		return ""
	}
	if said := serves(); said != "" {
		t.Fatalf("after the start: %s", said)
	}
	application := w.emulated("node1", "lssrc", "-s", "app")
	w.emulated("node1", "stopsrc", "-s", "rpc.mountd")
	w.await("the server is back", serves)
	w.checkShows("node1", "All is well")
	if now := w.emulated("node1", "lssrc", "-s", "app"); now != application {
		t.Errorf("the application was disturbed: %s", now)
	}
}

func TestLargeAIXClusterLosesAnArray(t *testing.T) {
	long(t)
	w := beginLargeAIX(t, largeSetup{fence: true})
	application := w.emulated("node1", "lssrc", "-s", "app")
	w.arrays(func(s *fake.Shared) { s.FailArray(arrayB) })
	w.checkShowsOfAll("node2", "is missing on node node1")
	w.arrays(func(s *fake.Shared) { s.ReturnArray(arrayB); s.SlowSync = true })
	w.checkShowsOfAll("node2", "has stale partitions")
	if now := w.emulated("node1", "lssrc", "-s", "app"); now != application {
		t.Errorf("the application was disturbed: %s", now)
	}
	w.place("node2") // in the middle of syncvg
	w.arrays(func(s *fake.Shared) { s.SlowSync = false })
	w.checkShows("node1", "All is well")

	// A room fails, with a node and the array that had the only current copy a moment ago.
	check(t, w.Crash(w.ctx(), "node2"))
	w.arrays(func(s *fake.Shared) { s.FailArray(arrayA) })
	w.elsewhere("node2")
	w.servesLarge("node1")
	w.checkShowsOfAll("node1", "is missing on node node1")
	w.arrays(func(s *fake.Shared) { s.ReturnArray(arrayA) })
	check(t, w.PowerOn(w.ctx(), "node2"))
	w.checkShows("node1", "All is well")
	w.judgeStorage()
}

// Each node reaches one array. The second must not go on with the half that has missed the first one's writes.
func TestLargeAIXClusterRefusesTheOldHalf(t *testing.T) {
	long(t)
	w := beginLargeAIX(t, largeSetup{fence: true})
	w.whole()
	w.arrays(func(s *fake.Shared) { s.FailArray(arrayB, "node1"); s.FailArray(arrayA, "node2") })
	w.checkShowsOfAll("node2", "is missing on node node1")
	check(t, w.Crash(w.ctx(), "node1"))
	w.checkShows("node2", "only a mirror with old data")
	w.arrays(func(s *fake.Shared) { s.ReturnArray(arrayA) })
	w.clmgr("node2", "clear", "resource_group", group)
	w.servesLarge("node2")
	w.judgeStorage()
}

func TestLargeAIXClusterWatchesEachFileSystem(t *testing.T) {
	long(t)
	w := beginLargeAIX(t, largeSetup{fence: true})
	types := func(line string) { w.must("node1", "/bin/sh", "-ec", "PATH=/shared/aix/bin:$PATH; "+line) }
	application, lost := w.emulated("node1", "lssrc", "-s", "app"), largePoints()[29]
	types("mklv -y newlv -t jfs2 logvg 64M; crfs -v jfs2 -d newlv -m /app/new -A no; mkdir /app/new; mount /app/new; umount " + lost)
	w.checkShows("node1", "nothing mounted on "+lost)
	types("umount /app/new; rmfs /app/new")
	w.checkShows("node1", "All is well")
	w.servesLarge("node1")
	if now := w.emulated("node1", "lssrc", "-s", "app"); now != application {
		t.Errorf("the application was disturbed: %s", now)
	}

	since := w.lastEvent()
	types("umount " + lost + "; echo >" + lost + "/stray")
	check(t, w.Kill(w.ctx(), "node1", "agent")) // the next daemon knows what was mounted
	w.happened(since, "resource_restored", "node1")
	w.servesLarge("node1")
	if w.emulated("node1", "lssrc", "-s", "app") == application {
		t.Error("the application goes on with the files that it has made beneath the mount point")
	}
	w.judgeStorage()
}

// undisturbed fails unless the application is still the same process on node1.
func (w *aixWorld) undisturbed(application string) {
	w.t.Helper()
	if now := w.emulated("node1", "lssrc", "-s", "app"); now != application {
		w.t.Fatalf("the application was disturbed: %s", now)
	}
}

func TestLargeAIXClusterRunsOnWithoutAnUnusedFileSystem(t *testing.T) {
	long(t)
	for name, need := range map[string]string{"written": "echo >/app/db/n6/data/log/archive/stray", "stopped": "stopsrc -s app"} {
		t.Run(name, func(t *testing.T) {
			w := beginLargeAIX(t, largeSetup{fence: true, monitored: true})
			types := func(line string) { w.must("node1", "/bin/sh", "-ec", "PATH=/shared/aix/bin:$PATH; "+line) }
			w.servesLarge("node1")
			w.whole()
			application := w.emulated("node1", "lssrc", "-s", "app")
			w.precede("mount", `case "$*" in *n6/data/log/archive*)
				[ ! -e /var/lib/holdfast/broken ] || { echo >>/shared/refused; echo "I/O error" >&2; exit 1; } ;; esac`)
			types("echo >/var/lib/holdfast/broken; umount /app/db/n6/data/log/archive")
			w.checkShows("node2", "cannot be mounted again on node1")
			w.await("the mount is tried again", func() string {
				if w.sharedLines("refused") < 2 {
					return "one attempt"
				}
				return ""
			})
			w.checkShows("node1", "cannot be mounted again on node1")
			w.undisturbed(application)

			types(need)
			w.servesLarge("node2")
			w.judgeStorage()
		})
	}
}

func TestLargeAIXClusterWarnsWhileLsvgFails(t *testing.T) {
	long(t)
	w := beginLargeAIX(t, largeSetup{fence: true})
	w.checkShows("node2", "All is well")
	application := w.emulated("node1", "lssrc", "-s", "app")
	w.precede("lsvg", `[ ! -e /var/lib/holdfast/broken ] || { echo "lsvg: out of memory" >&2; exit 1; }`)
	w.must("node1", "/bin/sh", "-c", "echo >/var/lib/holdfast/broken")
	w.checkShowsOfAll("node2", "of "+group+" cannot be checked on node1")
	if out := w.run("node2", program("clmgr"), "check").Stdout; strings.Contains(out, "All is well") {
		t.Errorf("clmgr check says: %s", out)
	}
	w.must("node1", "/bin/sh", "-c", "rm /var/lib/holdfast/broken")
	w.checkShows("node2", "All is well")
	w.servesLarge("node1")
	w.undisturbed(application)
}
