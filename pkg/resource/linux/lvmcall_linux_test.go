package linux

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	fake "github.com/holdfast-ha/holdfast/test/fake/lvm"
)

// A realLVM is the real LVM of one of several hosts that see the same disks. Each has its own configuration, system ID,
// hints and devices file. The tests run without device-mapper, so nothing is activated.
type realLVM struct {
	t   *testing.T
	dir string
	x   *VolumeGroups
}

func newRealLVM(t *testing.T, id, devices string) *realLVM {
	t.Helper()
	lvm, err := findTool("lvm")
	if err != nil {
		t.Skip("LVM is not installed")
	}
	h := &realLVM{t: t, dir: filepath.Join(t.TempDir(), id)}
	for _, d := range []string{"devices", "run", "lock"} {
		check(t, os.MkdirAll(filepath.Join(h.dir, d), 0o755))
	}
	h.configure(id, devices)
	script := fmt.Sprintf(`#!/bin/sh
mkdir -p /run/lvm
export LVM_SYSTEM_DIR=%[1]s DM_DISABLE_UDEV=1 LVM_SUPPRESS_FD_WARNINGS=1
exec unshare -m sh -c 'mount --bind %[1]s/run /run/lvm && exec %[2]s "$@"' sh "$@"
`, h.dir, lvm)
	check(t, os.WriteFile(filepath.Join(h.dir, "lvm"), []byte(script), 0o755))
	check(t, os.WriteFile(filepath.Join(h.dir, "dmsetup"), []byte("#!/bin/sh\n"), 0o755))
	h.x = NewVolumeGroup(VolumeGroupOptions{Runner: executortest.Runner(t, "none"), CommandDir: h.dir,
		Owner: func(context.Context, executor.Resource, string) error { return nil }})
	return h
}

func (h *realLVM) configure(id, devices string) {
	h.t.Helper()
	conf := fmt.Sprintf("devices { %s }\nbackup { backup=0 archive=0 }\nglobal { activation=0 system_id_source=lvmlocal locking_dir=%q }\nlocal { system_id=%q }\n",
		devices, filepath.Join(h.dir, "lock"), id)
	check(h.t, os.WriteFile(filepath.Join(h.dir, "lvm.conf"), []byte(conf), 0o600))
}

func (h *realLVM) lvm(args ...string) string {
	h.t.Helper()
	out, err := exec.Command(filepath.Join(h.dir, "lvm"), args...).CombinedOutput()
	if err != nil {
		h.t.Fatalf("lvm %v: %v: %s", args, err, out)
	}
	return string(out)
}

// A volume group is extended on the node that holds it (by clmgr or by hand), and another node must take it over. That
// node sees the new disk, but its LVM leaves it out.
func TestTakeoverOfVolumeGroupExtendedElsewhere(t *testing.T) {
	needLoop(t)
	only := func(disks ...string) string {
		return fmt.Sprintf(`[ "a|^(%s)$|", "r|.*|" ]`, strings.Join(disks, "|"))
	}
	for name, c := range map[string]struct {
		settings func(disks []string) string // of the node that takes over
		refused  bool
	}{
		"by the hints":        {func(d []string) string { return "use_devicesfile=0 filter=" + only(d...) }, false},
		"by the devices file": {func(d []string) string { return `use_devicesfile=1 hints="none" filter=` + only(d...) }, false},
		"by a filter":         {func(d []string) string { return "use_devicesfile=0 filter=" + only(d[0]) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			var disks []string
			for i := range 2 {
				path := filepath.Join(t.TempDir(), fmt.Sprint("disk", i))
				check(t, os.WriteFile(path, nil, 0o600))
				check(t, os.Truncate(path, 16<<20))
				disks = append(disks, loopDevice(t, path))
			}
			a := newRealLVM(t, "n1", "use_devicesfile=0 filter="+only(disks...))
			b := newRealLVM(t, "n2", c.settings(disks))
			r := lvmGroup(0)
			r.VolumeGroup.Name = fmt.Sprintf("lvm-grown-%d", os.Getpid())
			r.VolumeGroup.Forced = true // it must not be used for a disk that is present
			group := r.VolumeGroup.Name
			a.lvm("vgcreate", group, disks[0])
			if strings.Contains(name, "devices file") {
				b.lvm("vgimportdevices", "--foreign", group)
			}
			b.lvm("vgs", "--foreign", group) // a plain LVM scan, which leaves hints
			a.lvm("vgextend", group, disks[1])
			addVolume(t, a.lvm, filepath.Join(a.dir, "backup"), group)
			if out := b.lvm("vgs", "--foreign", "--noheadings", "-o", "vg_missing_pv_count", group); !strings.Contains(out, "1") {
				t.Fatalf("LVM misses no disk on the other node, so there is nothing to be seen here: %s", out)
			}

			v, err := b.x.known(t.Context(), r)
			if c.refused {
				if err == nil || !strings.Contains(err.Error(), "because LVM ignores its disks "+disks[1]) || strings.Contains(err.Error(), "forced_varyon") {
					t.Errorf("%+v, %v", v, err)
				}
				if err := b.x.Validate(t.Context(), r); err == nil || !strings.Contains(err.Error(), disks[1]) {
					t.Errorf("the verification says: %v", err)
				}
				return
			}
			if err != nil || len(v.disks) != 2 || len(v.lost()) > 0 {
				t.Fatalf("%+v, %v", v, err)
			}
			if v, err = b.x.takeOver(t.Context(), r, v, "n2"); err != nil || v.SystemID != "n2" {
				t.Errorf("%+v, %v", v, err)
			}
		})
	}
}

// The executor must not create a devices file on a host without one, because LVM would then see only these disks.
func TestNoDevicesFileIsCreated(t *testing.T) {
	needLoop(t)
	var disks []string
	for i := range 2 {
		path := filepath.Join(t.TempDir(), fmt.Sprint("disk", i))
		check(t, os.WriteFile(path, nil, 0o600))
		check(t, os.Truncate(path, 16<<20))
		disks = append(disks, loopDevice(t, path))
	}
	a := newRealLVM(t, "n1", fmt.Sprintf(`use_devicesfile=1 filter=[ "a|^(%s)$|", "r|.*|" ]`, strings.Join(disks, "|")))
	r := lvmGroup(0)
	r.VolumeGroup.Name, r.VolumeGroup.AutoImport = fmt.Sprintf("lvm-lost-%d", os.Getpid()), true
	a.lvm("vgcreate", r.VolumeGroup.Name, disks[0], disks[1])
	check(t, os.RemoveAll(filepath.Join(a.dir, "devices", "system.devices")))
	tool(t, "wipefs", "-qa", disks[1])
	if v, err := a.x.known(t.Context(), r); v == nil || len(v.lost()) != 1 || !strings.Contains(err.Error(), "no logical volume") {
		t.Errorf("%+v, %v", v, err)
	}
	if _, err := os.Stat(filepath.Join(a.dir, "devices", "system.devices")); err == nil {
		t.Error("there is a devices file")
	}
}

// No setting of lvm.conf changes what the executor reads. The first one is the default since LVM 2.03.26.
func TestReportsWhateverLVMIsSetTo(t *testing.T) {
	needLoop(t)
	path := filepath.Join(t.TempDir(), "disk")
	check(t, os.WriteFile(path, nil, 0o600))
	check(t, os.Truncate(path, 16<<20))
	disk := loopDevice(t, path)
	h := newRealLVM(t, "n1", fmt.Sprintf(`use_devicesfile=0 filter=[ "a|^%s$|", "r|.*|" ]`, disk))
	r, absent := lvmGroup(0), lvmGroup(1)
	r.VolumeGroup.Name = fmt.Sprintf("lvm-set-%d", os.Getpid())
	h.lvm("vgcreate", r.VolumeGroup.Name, disk)
	h.lvm("lvcreate", "-an", "-Zn", "-l1", "-n", "new", "--addtag", "a", "--addtag", tagNew, r.VolumeGroup.Name)
	for _, settings := range []string{
		`log { report_command_log=1 }`,
		`log { report_command_log=1 command_log_selection="all" } report { output_format="json" }`,
		`log { verbose=3 command_names=1 prefix="[lvm] " indent=1 }`,
		`log { silent=1 } report { binary_values_as_numeric=1 list_item_separator=";" compact_output=1 }`,
		`report { buffered=0 aligned=0 headings=0 prefixes=1 quoted=0 columns_as_rows=1 separator="|" compact_output_cols="vg_name" }`,
	} {
		check(t, os.WriteFile(filepath.Join(h.dir, "lvmlocal.conf"), []byte(settings+"\n"), 0o600))
		v, err := h.x.report(t.Context(), r)
		if err != nil || v == nil || len(v.disks) != 1 || len(v.lost()) > 0 || v.Exported != "" || len(v.volumes) != 1 ||
			!v.volumes[0].unfinished() || v.volumes[0].Skip != "" {
			t.Errorf("%s: the report is %+v, %v", settings, v, err)
		}
		if v, err := h.x.report(t.Context(), absent); v != nil || err != nil {
			t.Errorf("%s: an absent volume group gives %+v, %v", settings, v, err)
		}
		if id, err := h.x.systemID(t.Context(), r); id != "n1" || err != nil {
			t.Errorf("%s: the system ID is %q, %v", settings, id, err)
		}
		if groups := h.x.groupsOfDisks(t.Context(), r); groups[disk] != r.VolumeGroup.Name {
			t.Errorf("%s: the disks belong to %v", settings, groups)
		}
	}
}

// Even with FORCED_VARYON set, a disk that was added elsewhere is found, and nothing is activated partially.
func TestVaryonIsNotForcedForVisibleDisks(t *testing.T) {
	h := lvmHosts(t, 2)
	r := lvmGroup(0)
	r.VolumeGroup.Forced = true
	h[0].group(0, func(g *fake.Group) { g.Disks[0].Unlisted, g.Disks[1].Unlisted = []string{"n2"}, []string{"n2"} })
	if res := h[1].starts(r); strings.Contains(res.Detail, "force") || strings.Contains(h[1].calls(), "partial") || h[1].label(0) != "n2" {
		t.Errorf("%+v\n%s", res, h[1].calls())
	}
	h[1].stops(r)
}

// The fake LVM predates 2.03.12: it knows neither the field vg_autoactivation nor the option that changes it.
func TestVolumeGroupWithOldLVM(t *testing.T) {
	h := lvmHosts(t, 2)
	for _, n := range h {
		n.change(func(w *fake.World) { w.Run.Old = true })
	}
	r := lvmGroup(1)
	check(t, h[0].x.Validate(t.Context(), r))
	for _, n := range h {
		n.starts(r)
		if res := n.x.Monitor(t.Context(), r, 0); res.Status != executor.Running || res.Err != nil {
			t.Errorf("%+v", res)
		}
		n.stops(r)
		if strings.Contains(n.calls(), "--setautoactivation") {
			t.Error(n.calls())
		}
	}
}
