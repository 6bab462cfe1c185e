package linux

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	fake "github.com/holdfast-ha/holdfast/test/fake/lvm"
)

// underRace is set under the race detector, which makes every program wait a second on exit. The emulator runs many
// commands.
var underRace bool

// emulator returns the program that emulates LVM: the test binary, or under the race detector a build without it.
var emulator = sync.OnceValues(func() (string, error) {
	if !underRace {
		return os.Executable()
	}
	dir, err := os.MkdirTemp("", "lvmemu") // in this run's own namespace, or else one small program is left behind
	if err != nil {
		return "", err
	}
	build := exec.Command("go", "build", "-o", dir, "../../../test/fake/lvm/lvmemu")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the emulator: %w: %s", err, out)
	}
	return filepath.Join(dir, "lvmemu"), nil
})

// An lvmHost is one emulated node.
type lvmHost struct {
	t     *testing.T
	cfg   fake.Config
	x     *VolumeGroups
	owner error    // the answer to a takeover request
	asked []string // the system ids that it was asked about
}

// lvmHosts creates emulated nodes n1, n2, ... that share volume groups vg0 to vg3. Each group has three disks, with a
// linear volume on the first and a mirrored volume on all of them. n1 owns the groups.
func lvmHosts(t *testing.T, n int) []*lvmHost {
	t.Helper()
	program, err := emulator()
	check(t, err)
	root := t.TempDir()
	var out []*lvmHost
	for i := range n {
		name := fmt.Sprintf("n%d", i+1)
		h := &lvmHost{t: t, cfg: fake.Config{Node: name, Shared: filepath.Join(root, "shared"), Run: filepath.Join(root, name)}}
		dir := filepath.Join(root, name+"-bin")
		check(t, fake.Install(dir, program, h.cfg))
		h.x = NewVolumeGroup(VolumeGroupOptions{Runner: executortest.Runner(t, "none"), CommandDir: dir, SysDir: h.cfg.Sys(),
			Owner: func(_ context.Context, _ executor.Resource, id string) error {
				h.asked = append(h.asked, id)
				return h.owner
			}})
		out = append(out, h)
	}
	out[0].change(func(w *fake.World) {
		for i := range 4 {
			g := &fake.Group{UUID: fmt.Sprintf("5dXFm%d-ZXpX-QgTi-ZS0A-myib-dwbF-FJEdDC", i), SystemID: "n1", AutoOn: true,
				Volumes: map[string]*fake.Volume{"lin-1": {Disks: []int{0}}, "mir": {Disks: []int{0, 1, 2}, Raid: true}, "snap": {Disks: []int{0}, Skip: true}}}
			for d := range 3 {
				g.Disks = append(g.Disks, &fake.Disk{UUID: fmt.Sprintf("disk-%d-%d", i, d)})
			}
			w.Shared.Groups[lvmName(i)] = g
		}
	})
	return out
}

// Hyphens are special to device-mapper, so some names contain them, and one name is a prefix of another.
func lvmName(i int) string { return []string{"vg", "vg-1", "vg-1-2", "data"}[i] }

func lvmGroup(i int) executor.Resource {
	name := lvmName(i)
	return executor.Resource{Kind: executor.KindVolumeGroup, Name: name, Group: "rg", VolumeGroup: &executor.VolumeGroup{
		Name: name, Mode: cluster.VolumeGroupExclusive}}
}

func (h *lvmHost) change(f func(w *fake.World)) {
	h.t.Helper()
	check(h.t, fake.Change(h.cfg, f))
}

// group changes a volume group.
func (h *lvmHost) group(i int, f func(g *fake.Group)) {
	h.t.Helper()
	h.change(func(w *fake.World) { f(w.Shared.Groups[lvmName(i)]) })
}

func (h *lvmHost) fault(arg, mode, text string) {
	h.change(func(w *fake.World) {
		w.Run.Faults = append(w.Run.Faults, &fake.Fault{Arg: arg, Mode: mode, Text: text})
	})
}

// active lists the node's active volumes, according to the emulator.
func (h *lvmHost) active(group string) []string {
	var out []string
	h.change(func(w *fake.World) {
		for id := range w.Run.Active {
			if g, v, _ := strings.Cut(id, "/"); g == group {
				out = append(out, v)
			}
		}
	})
	slices.Sort(out)
	return out
}

// calls lists the modifying commands that were run.
func (h *lvmHost) calls() string {
	var out []string
	h.change(func(w *fake.World) { out = w.Run.Calls })
	return strings.Join(out, "\n")
}

func (h *lvmHost) label(i int) string {
	var id string
	h.group(i, func(g *fake.Group) { id = g.SystemID })
	return id
}

func (h *lvmHost) starts(r executor.Resource) executor.Result {
	h.t.Helper()
	res := h.x.Start(h.t.Context(), r)
	if res.Err != nil || res.Status != executor.Running {
		h.t.Fatalf("start of %s on %s: %+v", r.Name, h.cfg.Node, res)
	}
	return res
}

// refuses expects a start to fail with the given reason and to leave nothing active.
func (h *lvmHost) refuses(r executor.Resource, why string) {
	h.t.Helper()
	res := h.x.Start(h.t.Context(), r)
	if res.Err == nil || res.Status == executor.Running || !strings.Contains(res.Err.Error(), why) {
		h.t.Errorf("start of %s on %s: %+v, wanted %q", r.Name, h.cfg.Node, res, why)
	}
	if at := h.active(r.Name); len(at) > 0 {
		h.t.Errorf("%s is active on %s: %v", r.Name, h.cfg.Node, at)
	}
}

func (h *lvmHost) stops(r executor.Resource) {
	h.t.Helper()
	if res := h.x.Stop(h.t.Context(), r); res.Err != nil || res.Status != executor.Stopped {
		h.t.Fatalf("stop of %s on %s: %+v", r.Name, h.cfg.Node, res)
	}
	if at := h.active(r.Name); len(at) > 0 {
		h.t.Fatalf("%s is active on %s after its stop: %v", r.Name, h.cfg.Node, at)
	}
}

func TestVolumeGroupConformanceCatchesLiars(t *testing.T) {
	executortest.Mutants(t, "TestVolumeGroupConformance")
}

func TestVolumeGroupConformance(t *testing.T) {
	executortest.Run(t, func(t *testing.T) executortest.Subject {
		h := lvmHosts(t, 1)[0]
		return executortest.Subject{Executor: h.x,
			Resource: func(_ *testing.T, n int) executor.Resource { return lvmGroup(n) },
			Present:  func(_ *testing.T, r executor.Resource) bool { return len(h.active(r.Name)) > 0 },
			Invalid: func(*testing.T) executor.Resource {
				r := lvmGroup(0)
				r.VolumeGroup.Mode = cluster.VolumeGroupEnhanced
				return r
			},
			Slow: func(_ *testing.T, start bool) executor.Resource {
				h.fault(map[bool]string{true: "--activate y", false: "--activate n"}[start], "hang", "")
				return lvmGroup(3)
			},
			Stubborn: func(t *testing.T) executor.Resource {
				r := lvmGroup(1)
				h.starts(r)
				h.change(func(w *fake.World) { w.Run.Open = []string{r.Name + "/mir"} })
				return r
			},
			Blind: func(t *testing.T) executor.Resource {
				check(t, os.WriteFile(filepath.Join(h.cfg.Run, "blind"), nil, 0o644))
				h.change(func(*fake.World) {})
				return lvmGroup(0)
			}}
	})
}

func TestVolumeGroupTakeover(t *testing.T) {
	h := lvmHosts(t, 2)
	r := lvmGroup(1)
	h[0].starts(r)
	if got := h[0].active(r.Name); strings.Join(got, " ") != "lin-1 mir" {
		t.Errorf("active: %v; the one to be skipped must be left out", got)
	}
	h[0].group(1, func(g *fake.Group) {
		if g.AutoOn {
			t.Error("it would be activated at boot")
		}
	})
	h[0].stops(r)
	res := h[1].starts(r)
	if !strings.Contains(res.Detail, "taken over from n1") || h[1].label(1) != "n2" || fmt.Sprint(h[1].asked) != "[n1]" {
		t.Errorf("%+v, label %s, asked %v", res, h[1].label(1), h[1].asked)
	}
	// Once n2 owns it, Owner is not asked again, and LVM on n1 refuses it by itself.
	h[1].stops(r)
	h[1].starts(r)
	if len(h[1].asked) != 1 {
		t.Errorf("asked %v", h[1].asked)
	}
	h[0].owner = errors.New("volume group vg-1 is active on node n2, which lives")
	before := h[0].calls()
	h[0].refuses(r, "which lives")
	if after := h[0].calls(); after != before || h[0].label(1) != "n2" {
		t.Errorf("it was refused, and these were called: %s", strings.TrimPrefix(after, before))
	}
	h[0].change(func(w *fake.World) {
		if len(w.Shared.Overlaps) > 0 {
			t.Error(w.Shared.Overlaps)
		}
	})
	// Without an Owner callback, nothing is taken over.
	h[0].x.o.Owner = nil
	h[0].refuses(r, "which may still use it")
	// A label that could be read as several is never passed to LVM.
	h[1].stops(r)
	h[0].x.o.Owner = func(context.Context, executor.Resource, string) error { return nil }
	h[0].group(1, func(g *fake.Group) { g.SystemID = `n2"] x=["` })
	h[0].refuses(r, "Cannot access VG")
	if strings.Contains(h[0].calls(), `x=["`) {
		t.Error(h[0].calls())
	}
}

func TestVolumeGroupWithMissingDisks(t *testing.T) {
	lose := func(h *lvmHost, disks ...int) {
		h.group(0, func(g *fake.Group) {
			for i, d := range g.Disks {
				d.Missing = nil
				if slices.Contains(disks, i) {
					d.Missing = []string{"*"}
				}
			}
		})
	}
	forced := lvmGroup(0)
	forced.VolumeGroup.Forced = true

	t.Run("a minority that nothing needs", func(t *testing.T) { // LVM cannot change the label, so it is activated under the old one
		h := lvmHosts(t, 2)
		lose(h[1], 2)
		res := h[1].starts(lvmGroup(0))
		if h[1].label(0) != "n1" || !strings.Contains(res.Detail, "1 of its 3 disks") {
			t.Errorf("%+v, label %s", res, h[1].label(0))
		}
		if res := h[1].x.Monitor(t.Context(), lvmGroup(0), 0); res.Status != executor.Degraded || res.Err != nil || !strings.Contains(res.Detail, "disk-0-2") {
			t.Errorf("%+v", res)
		}
		h[1].stops(lvmGroup(0))
	})
	t.Run("one that a volume needs", func(t *testing.T) {
		h := lvmHosts(t, 2)
		lose(h[1], 0)
		res := h[1].x.Start(t.Context(), lvmGroup(0))
		if res.Err == nil || res.Status == executor.Running || !strings.Contains(res.Err.Error(), "lin-1 did not become active") || !strings.Contains(res.Err.Error(), "forced_varyon") {
			t.Errorf("%+v", res)
		}
		h[1].stops(lvmGroup(0)) // stop the volumes that came up
		if res := h[1].starts(forced); !strings.Contains(res.Detail, "forced, without disk-0-0") {
			t.Errorf("%+v", res)
		}
	})
	t.Run("most", func(t *testing.T) {
		h := lvmHosts(t, 2)
		lose(h[1], 1, 2)
		before := h[1].calls()
		h[1].refuses(lvmGroup(0), "has no quorum because 2 of its 3 disks are missing on this node (disk-0-1, disk-0-2)")
		if h[1].calls() != before {
			t.Error(h[1].calls())
		}
		h[1].starts(forced)
	})
	t.Run("all", func(t *testing.T) {
		h := lvmHosts(t, 1)
		lose(h[0], 0, 1, 2)
		h[0].refuses(forced, "was not found on this node")
	})
	t.Run("while it runs", func(t *testing.T) {
		h := lvmHosts(t, 1)
		r := lvmGroup(0)
		h[0].starts(r)
		if res := h[0].x.Monitor(t.Context(), r, 0); res.Status != executor.Running || res.Err != nil {
			t.Errorf("%+v", res)
		}
		lose(h[0], 0)
		if res := h[0].x.Monitor(t.Context(), r, 0); res.Status != executor.Degraded || res.Err == nil || !strings.Contains(res.Err.Error(), "lin-1 are incomplete") {
			t.Errorf("%+v", res)
		}
		lose(h[0], 0, 1, 2) // LVM no longer knows it, but its devices remain, so it is not stopped
		if res := h[0].x.Probe(t.Context(), r); res.Status != executor.Degraded || !strings.Contains(res.Detail, "none of its disks was found") {
			t.Errorf("%+v", res)
		}
		if res := h[0].x.Monitor(t.Context(), r, 0); res.Err == nil || !strings.Contains(res.Err.Error(), "is lost") {
			t.Errorf("%+v", res)
		}
		h[0].change(func(w *fake.World) { w.Run.Open = []string{r.Name + "/lin-1"} })
		if res := h[0].x.Stop(t.Context(), r); res.Err == nil || res.Status == executor.Stopped || !strings.Contains(res.Err.Error(), "busy") {
			t.Errorf("a stop of an open volume: %+v", res)
		}
		h[0].change(func(w *fake.World) { w.Run.Open = nil })
		h[0].stops(r)
	})
}

// The error names the open volumes, using LVM's report if nothing else has more detail.
func TestVolumeGroupBusy(t *testing.T) {
	h := lvmHosts(t, 1)[0]
	r := lvmGroup(2)
	h.starts(r)
	h.change(func(w *fake.World) { w.Run.Open = []string{r.Name + "/mir"} })
	res := h.x.Stop(t.Context(), r)
	if res.Err == nil || !strings.Contains(res.Detail, "in use") || !strings.Contains(res.Detail, "a loop device or swap): mir") {
		t.Errorf("%+v", res)
	}
	// A stacked device of the same volume group is not a foreign holder, but any other is named.
	devices, err := h.x.devices(r.Name)
	check(t, err)
	if len(devices) != 1 {
		t.Fatalf("%+v", devices)
	}
	check(t, os.Mkdir(filepath.Join(h.cfg.Sys(), "block", devices[0].kernel, "holders", "md7"), 0o755))
	if res := h.x.Stop(t.Context(), r); !strings.Contains(res.Detail, "is used by md7") {
		t.Errorf("%+v", res)
	}
}

// The outcome of every command is verified, and no exit status is trusted.
func TestVolumeGroupDoesNotTrustExitStatus(t *testing.T) {
	t.Run("the label", func(t *testing.T) {
		h := lvmHosts(t, 2)
		h[1].fault("--systemid n2", "lie", `  Volume group "vg" successfully changed`)
		h[1].refuses(lvmGroup(0), `its system id is "n1" instead of "n2"`)
	})
	t.Run("the activation", func(t *testing.T) {
		h := lvmHosts(t, 1)[0]
		h.fault("--activate y", "lie", `  2 logical volume(s) in volume group "vg" now active`)
		h.refuses(lvmGroup(0), "lin-1, mir did not become active")
	})
	t.Run("the deactivation", func(t *testing.T) {
		h := lvmHosts(t, 1)[0]
		h.starts(lvmGroup(0))
		h.fault("--activate n", "lie", `  0 logical volume(s) in volume group "vg" now active`)
		if res := h.x.Stop(t.Context(), lvmGroup(0)); res.Err == nil || res.Status == executor.Stopped {
			t.Errorf("%+v", res)
		}
	})
	t.Run("a failure that is none", func(t *testing.T) { // lvm fails for an unrelated reason, but did the work
		h := lvmHosts(t, 1)[0]
		h.fault("fullreport", "noise", `VG "other" is damaged`)
		h.starts(lvmGroup(0))
		h.stops(lvmGroup(0))
	})
}

// If LVM hangs, fails or prints garbage, a volume group with devices is unknown, never stopped.
func TestVolumeGroupIsUnknownWhenLVMFails(t *testing.T) {
	for _, mode := range []string{"fail", "garbage", "hang"} {
		t.Run(mode, func(t *testing.T) {
			h := lvmHosts(t, 1)[0]
			h.starts(lvmGroup(0))
			if mode == "hang" {
				h.x.o.QueryTimeout = time.Second
			}
			h.fault("fullreport", mode, "Internal error: something went wrong")
			if res := h.x.Probe(t.Context(), lvmGroup(0)); res.Status != executor.Unknown || res.Err == nil {
				t.Errorf("%+v", res)
			}
			if res := h.x.Probe(t.Context(), lvmGroup(1)); res.Status != executor.Stopped { // the kernel knows this without LVM
				t.Errorf("%+v", res)
			}
			h.refuses(lvmGroup(1), "query LVM about volume group")
			h.stops(lvmGroup(0))
		})
	}
	h := lvmHosts(t, 1)[0]
	h.x.o.Self = func(id string) error { return errors.New(id + " is known to nobody") }
	h.refuses(lvmGroup(0), "n1 is known to nobody")
	h.x.o.Self = nil
	h.fault("lvm systemid", "lie", "  system ID: ")
	h.refuses(lvmGroup(0), "no system id on this node")
	if err := h.x.Validate(t.Context(), lvmGroup(0)); err == nil || !strings.Contains(err.Error(), "system_id_source") {
		t.Error(err)
	}
}

func TestVolumeGroupKinds(t *testing.T) {
	h := lvmHosts(t, 1)[0]
	r := lvmGroup(0)
	imports := lvmGroup(0)
	imports.VolumeGroup.AutoImport = true
	reset := func(f func(g *fake.Group)) {
		h.group(0, func(g *fake.Group) {
			g.Exported, g.LockType, g.Unknown = false, "", nil
			f(g)
		})
	}
	for _, c := range []struct {
		why  string
		with func(g *fake.Group)
	}{
		{"shared by lvmlockd", func(g *fake.Group) { g.LockType = "sanlock" }},
		{"is exported", func(g *fake.Group) { g.Exported = true }},
		{"was not found on this node", func(g *fake.Group) { g.Unknown = []string{"n1"} }},
	} {
		reset(c.with)
		h.refuses(r, c.why)
		if err := h.x.Validate(t.Context(), r); err == nil || !strings.Contains(err.Error(), c.why) {
			t.Errorf("%s: %v", c.why, err)
		}
	}
	for _, with := range []func(g *fake.Group){func(g *fake.Group) { g.Exported = true }, func(g *fake.Group) { g.Unknown = []string{"n1"} }} {
		reset(with)
		h.starts(imports)
		h.stops(imports)
	}
	reset(func(g *fake.Group) { g.Volumes = map[string]*fake.Volume{"snap": {Disks: []int{0}, Skip: true}} })
	h.refuses(r, "no logical volume")
}

// This tests metadata handling with the real LVM on loop devices, as two hosts. Without device-mapper no logical volume
// can be activated, and the executor must report that.
func TestVolumeGroupWithRealLVM(t *testing.T) {
	needLoop(t)
	if _, err := findTool("lvm"); err != nil {
		t.Skip("LVM is not installed")
	}
	dir := t.TempDir()
	var disks []string
	for i := range 2 {
		path := filepath.Join(dir, fmt.Sprint("disk", i))
		check(t, os.WriteFile(path, nil, 0o600))
		check(t, os.Truncate(path, 16<<20))
		disk := loopDevice(t, path)
		disks = append(disks, disk)
	}
	name := fmt.Sprintf("lvm-test-%d", os.Getpid())
	host := func(id string) *VolumeGroups {
		bin := filepath.Join(dir, id)
		check(t, os.Mkdir(bin, 0o755))
		conf := fmt.Sprintf("devices { use_devicesfile=0 global_filter=[\"a|^(%s)$|\",\"r|.*|\"] }\nbackup { backup=0 archive=0 }\n"+
			"global { system_id_source=lvmlocal locking_dir=%q }\nlocal { system_id=%q }\n", strings.Join(disks, "|"), dir, id)
		check(t, os.WriteFile(filepath.Join(bin, "lvm.conf"), []byte(conf), 0o600))
		lvm, err := findTool("lvm")
		check(t, err)
		check(t, os.WriteFile(filepath.Join(bin, "lvm"), fmt.Appendf(nil, "#!/bin/sh\nexport LVM_SYSTEM_DIR=%s DM_DISABLE_UDEV=1\nexec %s \"$@\"\n", bin, lvm), 0o755))
		return NewVolumeGroup(VolumeGroupOptions{Runner: executortest.Runner(t, "none"), CommandDir: bin,
			Owner: func(context.Context, executor.Resource, string) error { return nil }})
	}
	n1, n2 := host("n1"), host("n2")
	lvm := func(args ...string) string {
		t.Helper()
		out, err := exec.Command(filepath.Join(dir, "n1", "lvm"), args...).CombinedOutput()
		if err != nil {
			t.Fatalf("lvm %v: %v: %s", args, err, out)
		}
		return string(out)
	}
	lvm("vgcreate", name, disks[0], disks[1])
	addVolume(t, lvm, filepath.Join(dir, "backup"), name)

	r := lvmGroup(0)
	r.Name, r.VolumeGroup.Name = name, name
	if id, err := n2.systemID(t.Context(), r); id != "n2" || err != nil {
		t.Fatal(id, err)
	}
	v, err := n2.known(t.Context(), r)
	check(t, err)
	if v.SystemID != "n1" || len(v.disks) != 2 || len(v.wanted()) != 1 || v.AutoOn == "" {
		t.Fatalf("%+v", v)
	}
	// LVM itself refuses n2 until it names the volume group's current owner.
	if o := n2.lvm(t.Context(), r, "systemid", "", "vgchange", "--yes", "--systemid", "n2", name); o.Exit != 5 || !strings.Contains(o.Output, "Cannot access VG") {
		t.Fatalf("%+v", o)
	}
	v, err = n2.takeOver(t.Context(), r, v, "n2")
	if err != nil || v.SystemID != "n2" {
		t.Fatalf("%+v, %v", v, err)
	}
	n2.neverAtBoot(t.Context(), r, v)
	if v, err = n1.known(t.Context(), r); err != nil || v.SystemID != "n2" || v.AutoOn != "" {
		t.Fatalf("%+v, %v", v, err)
	}
	if _, err := os.Stat("/sys/class/misc/device-mapper"); err == nil {
		return // this machine could really activate it, which is outside this test
	}
	res := n2.Start(t.Context(), r)
	if res.Err == nil || res.Status != executor.Stopped || !strings.Contains(res.Err.Error(), "lv1 did not become active") {
		t.Errorf("a start without device-mapper: %+v", res)
	}
}

// addVolume adds a logical volume through the volume group's metadata backup, because lvcreate needs device-mapper.
func addVolume(t *testing.T, lvm func(args ...string) string, file, group string) {
	t.Helper()
	lvm("vgcfgbackup", "-f", file, group)
	text, err := os.ReadFile(file)
	check(t, err)
	end := strings.LastIndex(string(text), "}")
	volume := `logical_volumes { lv1 { id = "aaaaaa-aaaa-aaaa-aaaa-aaaa-aaaa-aaaaaa" status = ["READ", "WRITE", "VISIBLE"] flags = [] segment_count = 1
		segment1 { start_extent = 0 extent_count = 2 type = "striped" stripe_count = 1 stripes = ["pv0", 0] } } }`
	check(t, os.WriteFile(file, []byte(string(text[:end])+volume+string(text[end:])), 0o600))
	lvm("vgcfgrestore", "--force", "-f", file, group)
}

// loopDevice binds a file to a free loop device.
func loopDevice(t *testing.T, path string) string {
	t.Helper()
	losetup, err := findTool("losetup")
	check(t, err)
	out, err := exec.Command(losetup, "-f", "--show", path).CombinedOutput()
	if err != nil {
		t.Fatalf("losetup: %v: %s", err, out)
	}
	disk := strings.TrimSpace(string(out))
	t.Cleanup(func() {
		f, err := os.Open(disk)
		check(t, err)
		defer f.Close()
		check(t, unix.IoctlSetInt(int(f.Fd()), unix.LOOP_CLR_FD, 0))
	})
	return disk
}
