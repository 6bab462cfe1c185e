//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// This file tests a cluster whose agents use the AIX executors, on an emulator of AIX's commands (test/fake/aix).
// Addresses and mounts are real ones in the lab, while volume groups, ODM and SRC are emulated. With -O nothing keeps
// two nodes off a volume group. So every varyon and mount is compared with the current holder, under the storage's own
// lock, and the lab's record of which nodes were alive then decides whether it was an overlap.

// An aixWorld is a world with the emulator.
type aixWorld struct {
	*world
	cfg    fake.Config // as seen from outside: only Shared can be used
	stop   context.CancelFunc
	nurses sync.WaitGroup
	looks  int
}

const (
	aixVG  = "datavg"
	aixDev = "/dev/datalv"
)

// beginAIX starts the lab, installs the emulator, and forms the cluster.
func beginAIX(t *testing.T, s setup) *aixWorld {
	t.Helper()
	w := bootAIX(t, s, (*aixWorld).furnish)
	w.formAIX(w.aixDefinition())
	return w
}

// bootAIX starts the lab and installs the emulator. furnish gives the node with the index its disks and subsystems.
func bootAIX(t *testing.T, s setup, furnish func(w *aixWorld, x *fake.World, index int)) *aixWorld {
	t.Helper()
	s.bare, s.system, s.commandDir, s.notExclusive = true, "aix", "/shared/aix/bin", "/shared/aix/storage/"
	s.files = append(s.files, emulator(t))
	w := &aixWorld{world: begin(t, s)}
	w.cfg = fake.Config{Shared: w.SharedPath("aix/storage")}
	for i, n := range w.nodes {
		cfg := fake.Config{Node: n, Shared: w.cfg.Shared, ODM: w.NodePath(n, "lib", "aix"), Run: filepath.Join(t.TempDir(), n)}
		check(t, fake.Change(cfg, func(x *fake.World) { furnish(w, x, i) }))
	}
	ctx, cancel := context.WithCancel(context.Background())
	w.stop = cancel
	t.Cleanup(func() {
		cancel()
		w.nurses.Wait()
		for _, n := range w.nodes {
			if out, err := os.ReadFile(w.NodePath(n, "run", "app.out")); t.Failed() && err == nil {
				t.Logf("%s: the application says: %s", n, out)
			}
		}
	})
	for _, n := range w.nodes {
		w.nurses.Go(func() { w.nurse(ctx, n) })
	}
	w.nurses.Go(func() { w.watchStorage(ctx) })
	return w
}

// emulator creates the directory that the nodes see as /shared/aix. It must exist before the daemons start, because
// they ask it for the current boot.
func emulator(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "aix")
	check(t, os.MkdirAll(dir, 0o755))
	build := exec.Command("go", "build", "-trimpath", "-o", filepath.Join(dir, "aixemu"), "../fake/aix/aixemu")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the emulator: %v: %s", err, out)
	}
	inside := fake.Config{Shared: "/shared/aix/storage", ODM: "/var/lib/holdfast/aix", Run: "/var/run/holdfast/aix", Real: true,
		BootFile: "/var/run/holdfast/boot_id", Proc: "/.linux/proc", Devices: "/dev"}
	check(t, fake.Install(filepath.Join(dir, "bin"), "/shared/aix/aixemu", inside))
	return dir
}

func (w *aixWorld) furnish(x *fake.World, shift int) {
	const id = "00f6f42a00004c000000017a0bd88942"
	if x.Shared.Groups[id] == nil {
		x.Shared.Groups[id] = &fake.Group{Name: aixVG, ID: id, Timestamp: "61a5f0c81c2e7f3a", Quorum: true,
			Volumes: map[string]*fake.Volume{"loglv": {Type: "jfs2log"}, "datalv": {Type: "jfs2", Guard: true}}}
	}
	for d := range 2 {
		pvid := fmt.Sprintf("00f6f42a8bd9ee%02x", d)
		x.Shared.Disks[pvid] = &fake.Disk{Group: id, Policy: "no_reserve"}
		x.ODM.Disks[fmt.Sprintf("hdisk%d", 1+shift+d)] = pvid // a different number on each node
	}
	if shift != 1 { // the second node does not know it yet
		x.ODM.Groups[aixVG] = &fake.Known{ID: id, Timestamp: "61a5f0c81c2e7f3a", Major: 40, Volumes: []string{"datalv", "loglv"}}
	}
	if w.setup.allFileSystems { // where the volume group is imported, the mount points come with it
		v := x.Shared.Groups[id].Volumes
		v["datalv"].Point, v["handlv"] = "/app", &fake.Volume{Type: "jfs2"}
		if k := x.ODM.Groups[aixVG]; k != nil {
			k.Volumes = append(k.Volumes, "handlv")
			x.ODM.FileSystems["/app"] = &fake.Stanza{Dev: aixDev, Mount: "false", Vfs: "jfs2", Options: "rw"}
		}
	}
	for _, name := range []string{"nfsd", "rpc.mountd"} { // stand-ins that serve nothing
		x.ODM.Subsystems[name] = &fake.Subsystem{Group: "nfs", Path: "/bin/sleep", Args: "3600", Signals: true, Wait: 2}
	}
	x.ODM.Subsystems["app"] = &fake.Subsystem{Group: "apps", Path: program("cllab"), Signals: true, Wait: 2,
		Args: "app run --data /app/data --pid-file /var/run/app.pid --log /var/run/app.log --listen " + target, Stdout: "/var/run/holdfast/app.out", Stderr: "/var/run/holdfast/app.out"}
}

// nurse keeps the subsystem master running on a node, across its reboots.
func (w *aixWorld) nurse(ctx context.Context, node string) {
	for ctx.Err() == nil {
		_, _ = w.Exec(ctx, node, []string{"/shared/aix/aixemu", "srcmstr", "/shared/aix/bin"}, lab.ExecOptions{})
		select {
		case <-ctx.Done():
		case <-time.After(50 * time.Millisecond): // the node is down or still booting
		}
	}
}

// watchStorage polls the storage many times a second, and checks that no volume group is varied on in two live boots.
func (w *aixWorld) watchStorage(ctx context.Context) {
	for ctx.Err() == nil {
		st, err := w.Lab.Status(ctx)
		if err != nil {
			return
		}
		boots := map[string]bool{}
		for _, n := range st.Nodes {
			if n.State == lab.StateUp {
				boots[n.BootID] = true
			}
		}
		var s fake.Shared
		text, err := os.ReadFile(filepath.Join(w.cfg.Shared, "shared.json"))
		if err == nil {
			err = json.Unmarshal(text, &s)
		}
		if err == nil {
			w.looks++
			for _, g := range s.Groups {
				var on []string
				for n, boot := range g.On {
					if boots[boot] {
						on = append(on, n)
					}
				}
				if len(on) > 1 {
					w.t.Errorf("OVERLAP: volume group %s is varied on by %v at once", g.Name, on)
				}
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// formAIX creates the cluster and brings its group online.
func (w *aixWorld) formAIX(definition string) {
	t := w.t
	t.Helper()
	check(t, os.WriteFile(w.SharedPath("cluster.yaml"), []byte(definition), 0o644))
	w.await("the agents answer", func() string {
		for _, n := range w.nodes {
			if _, err := w.status(n); err != nil {
				return err.Error()
			}
		}
		return ""
	})
	var founded struct {
		Tokens []struct{ Node, Token string }
	}
	check(t, json.Unmarshal([]byte(w.clmgr("node1", "-o", "json", "add", "cluster", "FILE=/shared/cluster.yaml")), &founded))
	for _, tok := range founded.Tokens {
		w.clmgr(tok.Node, "join", "cluster", "TOKEN="+tok.Token)
	}
	if len(w.nodes) == 2 {
		w.clmgr("node1", "-f", "format", "repository", "repo")
	}
	w.clmgr("node1", "online", "cluster")
	w.onlineOn(group, "node1")
}

func (w *aixWorld) aixDefinition() string {
	var b strings.Builder
	p := func(format string, args ...any) { fmt.Fprintf(&b, format, args...) }
	p("name: aixlab\nnodes:\n")
	for i, n := range w.nodes {
		var addrs []string
		for k := 1; k <= w.setup.networks; k++ {
			addrs = append(addrs, fmt.Sprintf("net%d: 10.77.%d.%d/24", k, k, i+1))
		}
		p("  - {name: %s, addresses: {%s}}\n", n, strings.Join(addrs, ", "))
	}
	p("networks:\n")
	for k := 1; k <= w.setup.networks; k++ {
		p("  - {name: net%d, prefix: 24}\n", k)
	}
	p("service_ips: [{name: app_svc, address: %s, network: net1}]\n", service)
	p("persistent_ips: [{name: n2_per, address: 10.77.1.90, node: node2, network: net1}]\n")
	p("volume_groups: [{name: %s, physical_volumes: [00f6f42a8bd9ee00, 00f6f42a8bd9ee01]}]\n", aixVG)
	p("file_systems: [{name: app_fs, device: %s, mount_point: /app, stop_timeout: 2s}]\n", aixDev)
	files := "file_systems: [app_fs]"
	if w.setup.allFileSystems {
		files = "all_file_systems: true"
	}
	p("nfs_exports: [{name: app_exp, directory: /app, clients: [10.77.1.50], options: rw}]\n")
	p("application_controllers: [{name: app, agent: \"src:app\", start_timeout: 20s, stop_timeout: 10s}]\n")
	p("resource_groups: [{name: %s, nodes: %s, startup: OHN, fallover: FNPN, fallback: NFB, service_ips: [app_svc], volume_groups: [%s], %s, "+
		"nfs_exports: [app_exp], applications: [app], vg_auto_import: true}]\n", group, flow(w.nodes), aixVG, files)
	if len(w.nodes) == 2 {
		p("repositories: [{name: repo, device: %s}]\n", volume)
	}
	if w.setup.fence {
		p("fence_devices: [{name: power, agent: %s, nodes: %s, timeout: 5s}]\n", program("fence_cllab"), flow(w.nodes))
	}
	p("settings: {profile: %s}\n", w.setup.profile)
	return b.String()
}

// storage changes the shared storage and a node's state from outside.
func (w *aixWorld) storage(node string, f func(x *fake.World)) {
	w.t.Helper()
	check(w.t, fake.Change(fake.Config{Node: node, Shared: w.cfg.Shared, ODM: w.NodePath(node, "lib", "aix"), Run: w.NodePath(node, "run", "aix")}, f))
}

// emulated runs one of the emulated commands in a node.
func (w *aixWorld) emulated(node, name string, args ...string) string {
	w.t.Helper()
	return w.must(node, append([]string{"/shared/aix/bin/" + name}, args...)...)
}

// complete checks that the emulator sees all of the group's resources on the node.
func (w *aixWorld) complete(node string) {
	w.t.Helper()
	for _, c := range []struct{ name, args, want string }{{"lsvg", "-o", aixVG}, {"mount", "", aixDev}, {"exportfs", "", "/app -rw,access=10.77.1.50"},
		{"ifconfig", "-a", "inet " + service + " "}, {"lssrc", "-s app", "active"}} {
		if out := w.emulated(node, c.name, strings.Fields(c.args)...); !strings.Contains(out, c.want) {
			w.t.Errorf("%s: %s %s does not show %q:\n%s", node, c.name, c.args, c.want, out)
		}
	}
	for _, n := range w.up() {
		if n != node {
			if out := w.emulated(n, "lsvg", "-o"); strings.Contains(out, aixVG) {
				w.t.Errorf("%s is varied on on %s too", aixVG, n)
			}
		}
	}
}

// ownBootID returns the id that a node's daemon uses for this boot. That is the lab's id, or on AIX, which has none,
// one that the daemon has generated.
func (w *world) ownBootID(n lab.NodeStatus) string {
	if w.setup.system != "aix" {
		return n.BootID
	}
	var made struct{ Mark, ID string }
	text, err := os.ReadFile(w.NodePath(n.Name, "lib", "boot.json"))
	if err != nil || json.Unmarshal(text, &made) != nil || made.Mark != fake.BootTime(n.BootID) {
		return "not known yet"
	}
	return made.ID
}

// judgeStorage checks the storage's own notes against the lab's events, which show which nodes were alive at the time.
func (w *aixWorld) judgeStorage() {
	w.t.Helper()
	w.stop()
	w.nurses.Wait()
	var s fake.Shared
	text, err := os.ReadFile(filepath.Join(w.cfg.Shared, "shared.json"))
	check(w.t, err)
	check(w.t, json.Unmarshal(text, &s))
	st, err := w.Lab.Status(w.ctx())
	check(w.t, err)
	for _, line := range s.OldData {
		w.t.Errorf("OLD DATA: %s", line)
	}
	crashes := 0
	for _, line := range s.Overlaps {
		if w.stillLived(line, st.Events) {
			w.t.Errorf("OVERLAP: %s", line)
		} else {
			crashes++
		}
	}
	journal, _ := os.ReadFile(filepath.Join(w.cfg.Shared, "journal"))
	w.t.Logf("storage: %d looks, %d varyons, %d take-overs from boots that had ended, and no overlap", w.looks,
		strings.Count(string(journal), " varyon "), crashes)
	if w.looks < 50 {
		w.t.Errorf("the storage was looked at only %d times", w.looks)
	}
}

// stillLived reports whether the earlier holder was still alive, given a line such as "TIME volume group datavg is
// varied on by node2 (boot B) while node1 (boot A) has it".
func (w *aixWorld) stillLived(line string, events []lab.Event) bool {
	f := strings.Fields(line)
	at, err := time.Parse(time.RFC3339Nano, f[0])
	check(w.t, err)
	i := slices.Index(f, "while")
	node, boot := f[i+1], strings.TrimSuffix(f[i+3], ")")
	up := false
	for _, e := range events {
		switch {
		case e.Node != node:
		case e.Kind == "up" && strings.Contains(e.Detail, boot[:8]):
			up = true
		case up && slices.Contains([]string{"crash", "reset", "power_off"}, e.Kind):
			return at.Before(e.Time.Add(e.Took))
		}
	}
	return true
}

func TestAIXClusterOnEmulator(t *testing.T) {
	long(t)
	w := beginAIX(t, setup{networks: 2, fence: true, profile: "default"})
	w.complete("node1")
	w.ask()
	// Make planned moves, starting with a node that must first import the volume group.
	for _, to := range []string{"node2", "node3", "node1"} {
		w.place(to)
		w.complete(to)
	}
	if out := w.emulated("node2", "lsvg"); !strings.Contains(out, aixVG) {
		t.Errorf("node2 did not import the volume group: %s", out)
	}
	if out := w.emulated("node2", "ifconfig", "-a"); !strings.Contains(out, "inet 10.77.1.90 ") {
		t.Errorf("the persistent address is not on node2:\n%s", out)
	}

	t.Run("new file system", func(t *testing.T) { // requested anywhere, created where the volume group is, and known to the next node
		from := w.online(group)
		to := w.other(from)
		w.expect("a new file system", w.run(to, "clmgr", "add", "file_system", "/new", "VOLUME_GROUP="+aixVG, "SIZE=1G"), 0,
			"file system new (1GiB on /dev/new) was created on node "+from+" and added to group "+group)
		w.refused(to, 1, []string{"new"}, "add", "file_system", "/new", "VOLUME_GROUP="+aixVG, "SIZE=1G")
		w.must(from, "/bin/sh", "-c", "echo kept >/new/file")
		w.place(to)
		if out := w.must(to, "/bin/cat", "/new/file"); out != "kept\n" {
			t.Errorf("%s has %q in it", to, out)
		}
		w.expect("it is removed", w.run(from, "clmgr", "-f", "delete", "file_system", "new", "DESTROY=yes", "TIMEOUT=15"), 0, "its logical volume "+aixVG+"/new was deleted")
		if out := w.emulated(to, "mount") + w.run(to, "/shared/aix/bin/lsfs", "-c").Stdout; strings.Contains(out, "/new") {
			t.Errorf("%s has it still: %s", to, out)
		}
		w.place(from)
	})

	t.Run("crash", func(t *testing.T) {
		w.whole()
		volume := func(x *fake.World) (v *fake.Volume) {
			for _, g := range x.Shared.Groups {
				v = g.Volumes["datalv"]
			}
			return v
		}
		w.storage("node1", func(x *fake.World) { volume(x).Unclean = true }) // the crash leaves a file system that replaying its log does not repair
		clients := w.startClients(target + "*100")
		w.await("the next nodes know the connections", func() string { // netstat is slow on a busy machine, and then runs less often
			for _, n := range w.nodes {
				if known := w.metric(n, "holdfast_connections_known"); n != "node1" && known < 100 {
					return fmt.Sprintf("%s knows %v", n, known)
				}
			}
			return ""
		})
		check(t, w.Crash(w.ctx(), "node1"))
		to := w.elsewhere("node1")
		clients.ended(t, target, 100)
		w.answersFrom(to)
		w.complete(to)
		w.storage(to, func(x *fake.World) {
			if volume(x).Unclean {
				t.Errorf("%s mounted a file system that was not checked", to)
			}
		})
		check(t, w.Boot(w.ctx(), "node1"))
		w.whole()
	})

	t.Run("locked volume group", func(t *testing.T) {
		from := w.online(group)
		to := w.other(from)
		w.storage(to, func(x *fake.World) { x.ODM.Locks[aixVG] = &fake.Lock{Command: "varyonvg"} })
		w.place(to) // the lock of a dead command is cleared
		w.complete(to)
		// A lock held by a running command is not cleared, so the group moves to the third node.
		third := w.other(to)
		w.storage(third, func(x *fake.World) {
			x.ODM.Locks[aixVG] = &fake.Lock{Command: "reorgvg"}
			x.Run.LVM = []string{"reorgvg"}
		})
		since := w.lastEvent()
		w.run("node1", "clmgr", "move", "resource_group", group, "NODE="+third)
		on := w.elsewhere(third)
		w.complete(on)
		if !slices.ContainsFunc(w.events(since), func(e api.Event) bool { return strings.Contains(e.Sentence, "reorgvg runs on this node") }) {
			t.Errorf("the cause is not in the history: %v", w.events(since))
		}
		if out := w.emulated(third, "errpt", "-a", "-j", "AA8AB241"); !strings.Contains(out, "could not be acquired on node "+third) {
			t.Errorf("the failure is not in the error log of %s: %s", third, out)
		}
		w.storage(third, func(x *fake.World) { delete(x.ODM.Locks, aixVG); x.Run.LVM = nil })
	})

	t.Run("busy file system", func(t *testing.T) {
		from := w.online(group)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		done := make(chan struct{})
		go func() { // an administrator's shell in /app
			defer close(done)
			_, _ = w.Exec(ctx, from, []string{"/bin/sleep", "600"}, lab.ExecOptions{Dir: "/app"})
		}()
		w.await("the shell is in /app", func() string {
			if out := w.run(from, "/shared/aix/bin/fuser", "-xuc", "/app"); strings.Count(out.Stdout, " ") < 2 {
				return "fuser does not see it: " + out.Stdout
			}
			return ""
		})
		to := w.other(from)
		w.place(to)
		w.complete(to)
		<-done // it was killed
	})

	t.Run("lost volume group", func(t *testing.T) { // closed by LVM after losing its quorum
		w.whole()
		from := w.online(group)
		since := w.lastEvent()
		w.storage(from, func(x *fake.World) {
			delete(x.Run.On, aixVG)
			for _, g := range x.Shared.Groups {
				delete(g.On, from)
			}
		})
		w.happened(since, "vg_lost", from)
		to := w.elsewhere(from)
		w.answersFrom(to)
		w.complete(to)
		w.whole()
	})

	t.Run("lost NIC", func(t *testing.T) {
		w.whole()
		from := w.online(group)
		since := w.lastEvent()
		check(t, w.Unplug(w.ctx(), from, "net1"))
		to := w.elsewhere(from)
		w.answersFrom(to)
		w.complete(to)
		check(t, w.Heal(w.ctx(), from))
		w.happened(since, "network_up", from) // interfaces are checked only every 2 s
		w.whole()
	})

	t.Run("lost network", func(t *testing.T) { // on all nodes: no node is better, so nothing moves
		w.whole()
		on := w.online(group)
		since := w.lastEvent()
		for _, n := range w.nodes { // the holder last, or the group would rightly move to a node that still has the network
			if n != on {
				check(t, w.Unplug(w.ctx(), n, "net1"))
				w.happened(since, "network_down", n)
			}
		}
		check(t, w.Unplug(w.ctx(), on, "net1"))
		w.happened(since, "network_down", on)
		time.Sleep(5 * time.Second) // nothing must happen in this time
		if now := w.online(group); now != on {
			t.Errorf("the group moved from %s to %s although no node has the network", on, now)
		}
		since = w.lastEvent()
		for _, n := range w.nodes {
			check(t, w.Heal(w.ctx(), n))
		}
		for _, n := range w.nodes {
			w.happened(since, "network_up", n)
		}
		w.whole()
		w.answersFrom(w.online(group))
	})

	t.Run("isolated node", func(t *testing.T) { // both networks of the holder
		w.whole()
		from := w.online(group)
		check(t, w.Cut(w.ctx(), from, "", lab.Both))
		to := w.elsewhere(from)
		w.answersFrom(to)
		check(t, w.Heal(w.ctx(), from))
		w.complete(to)
		check(t, w.PowerOn(w.ctx(), from)) // it was switched off because it was silent
	})

	t.Run("new volume group", w.newVolumeGroup)

	w.served(16) // the steps above stop the group 14 times; a start on a node that then fails may add to that
	if moves := w.loserFirst(); moves < 8 {
		t.Errorf("the watcher saw only %d moves", moves)
	}
	w.judgeStorage()
}

// A group that has all file systems of its volume group moves with them. File systems mounted by hand are released too,
// and a crash of their holder causes no double mount. The storage records each mount of a file system that another node
// has.
func TestAllFileSystemsOnEmulator(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginAIX(t, setup{networks: 1, fence: true, allFileSystems: true})
	w.complete("node1")
	w.must("node1", "/bin/mkdir", "-p", "/app/hand")
	w.emulated("node1", "mount", "-o", "log=/dev/loglv", "/dev/handlv", "/app/hand") // mount needs this option if /etc/filesystems has no entry
	w.place("node2")                                                                 // node2 does not know the volume group yet
	w.complete("node2")
	if out := w.emulated("node1", "mount"); strings.Contains(out, "/app") {
		t.Errorf("node1 has still mounted:\n%s", out)
	}
	check(t, w.Crash(w.ctx(), "node2"))
	w.complete(w.elsewhere("node2"))
	w.judgeStorage()
}

// With two AIX nodes and a repository volume, the surviving node has the volume's vote and takes over.
func TestTwoAIXNodesOnEmulator(t *testing.T) {
	long(t)
	file := filepath.Join(t.TempDir(), filepath.Base(volume))
	check(t, os.WriteFile(file, nil, 0o600))
	check(t, os.Truncate(file, 64<<20))
	w := beginAIX(t, setup{nodes: 2, networks: 1, fence: true, profile: "default", files: []string{file}})
	w.complete("node1")
	w.ask()
	w.place("node2")
	check(t, w.Crash(w.ctx(), "node2"))
	w.answersFrom(w.elsewhere("node2"))
	w.complete("node1")
	check(t, w.PowerOn(w.ctx(), "node2")) // the fence device has switched it off
	w.whole()
	w.judgeStorage()
}

func TestStorageJudgeDetectsLiveHolder(t *testing.T) {
	w := &aixWorld{world: &world{t: t}}
	begin := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	events := []lab.Event{{Time: begin, Node: "node1", Kind: "up", Detail: "boot 0123abcd"}, {Time: begin, Node: "node2", Kind: "reset"},
		{Time: begin.Add(10 * time.Second), Node: "node1", Kind: "crash", Took: time.Second}, {Time: begin.Add(20 * time.Second), Node: "node1", Kind: "up", Detail: "boot 4567abcd"}}
	for boot, ends := range map[string]time.Duration{"0123abcd-9": 11 * time.Second, "4567abcd-9": time.Hour, "89efabcd-9": time.Hour} {
		for _, after := range []time.Duration{time.Second, 10500 * time.Millisecond, 11 * time.Second, 30 * time.Second} {
			line := begin.Add(after).Format(time.RFC3339Nano) + " volume group datavg is varied on by node2 (boot x) while node1 (boot " + boot + ") has it"
			if got := w.stillLived(line, events); got != (after < ends) {
				t.Errorf("%s after %v: %v", boot, after, got)
			}
		}
	}
}
