package linux

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// A volumeBox provides volume groups without LVM: loop devices that a fake sysfs presents as logical volumes.
type volumeBox struct {
	t              *testing.T
	dir, sys, file string
	n              int
	x              *AllFileSystems
}

func newVolumeBox(t *testing.T) *volumeBox {
	needLoop(t)
	b := &volumeBox{t: t, dir: t.TempDir()}
	b.sys, b.file = filepath.Join(b.dir, "sys"), filepath.Join(b.dir, "fstab")
	check(t, os.MkdirAll(filepath.Join(b.sys, "block"), 0o755))
	check(t, os.WriteFile(b.file, []byte("# a comment\nUUID=0000 / ext4 defaults 0 1\n/dev/none none swap sw 0 0\n"), 0o644))
	b.x = NewAllFileSystems(AllFileSystemsOptions{Runner: executortest.Runner(t, ""), SysDir: b.sys, Table: b.file})
	return b
}

// volume creates an active logical volume with a file system, and returns its device.
func (b *volumeBox) volume(group, name string) string {
	b.t.Helper()
	out, err := exec.Command("losetup", "--find", "--show", image(b.t, b.dir, group+name)).Output()
	check(b.t, err)
	device := strings.TrimSpace(string(out))
	b.t.Cleanup(func() { _ = exec.Command("losetup", "--detach", device).Run() })
	number, seen := numberOf(device)
	if !seen {
		b.t.Fatalf("%s is no block device", device)
	}
	b.n++
	dir := filepath.Join(b.sys, "block", fmt.Sprint("dm-", b.n))
	check(b.t, os.MkdirAll(filepath.Join(dir, "dm"), 0o755))
	for file, text := range map[string]string{"dm/name": mapperName(group, name), "dm/uuid": "LVM-" + group + name,
		"dev": fmt.Sprintf("%d:%d", unix.Major(number), unix.Minor(number))} {
		check(b.t, os.WriteFile(filepath.Join(dir, file), []byte(text+"\n"), 0o644))
	}
	return device
}

// line adds a line to the node's table.
func (b *volumeBox) line(device, point string) {
	b.t.Helper()
	f, err := os.OpenFile(b.file, os.O_APPEND|os.O_WRONLY, 0)
	check(b.t, err)
	_, err = fmt.Fprintf(f, "%s %s ext4 noauto,noatime 0 0\n", device, point)
	check(b.t, err)
	check(b.t, f.Close())
	b.t.Cleanup(func() {
		for unix.Unmount(point, unix.MNT_DETACH) == nil { //nolint:revive // until nothing is left
		}
	})
}

func allOf(group string) executor.Resource {
	return executor.Resource{Kind: executor.KindAllFileSystems, Name: group, Group: "rg", All: &executor.AllFileSystems{VolumeGroup: group}}
}

// group creates a volume group with two nested file systems. The inner one comes first in the table.
func (b *volumeBox) group(n int) executor.Resource {
	b.t.Helper()
	name := fmt.Sprint("vg-", n)
	inner, outer := b.volume(name, "inner"), b.volume(name, "outer")
	b.line(inner, filepath.Join(b.dir, name, "in"))
	b.line(outer, filepath.Join(b.dir, name))
	return allOf(name)
}

// points lists the mounts below the box, in mount order.
func (b *volumeBox) points(below string) []string {
	b.t.Helper()
	all, err := mtab.Read("self")
	check(b.t, err)
	var out []string
	for _, m := range all {
		if rest, ok := strings.CutPrefix(m.Point, filepath.Join(b.dir, below)); ok {
			out = append(out, rest)
		}
	}
	return out
}

func (b *volumeBox) stops(r executor.Resource) {
	b.t.Helper()
	if res := b.x.Stop(b.t.Context(), r); res.Err != nil || res.Status != executor.Stopped {
		b.t.Fatalf("stop: %+v", res)
	}
}

func (b *volumeBox) starts(r executor.Resource) executor.Result {
	b.t.Helper()
	res := b.x.Start(b.t.Context(), r)
	if res.Err != nil || res.Status != executor.Running {
		b.t.Fatalf("start: %+v", res)
	}
	return res
}

func TestAllFileSystemsConformanceCatchesLiars(t *testing.T) {
	needLoop(t)
	executortest.Mutants(t, "TestAllFileSystemsConformance")
}

func TestAllFileSystemsConformance(t *testing.T) {
	needLoop(t)
	executortest.Run(t, func(t *testing.T) executortest.Subject {
		b := newVolumeBox(t)
		return executortest.Subject{Executor: b.x,
			Resource: func(_ *testing.T, n int) executor.Resource { return b.group(n) },
			Present:  func(_ *testing.T, r executor.Resource) bool { return len(b.points(r.Name)) > 0 },
			Invalid:  func(*testing.T) executor.Resource { check(t, os.WriteFile(b.file, nil, 0o644)); return allOf("nosuch") },
			Stubborn: func(t *testing.T) executor.Resource {
				r := b.group(7)
				b.starts(r)
				holdOpen(t, filepath.Join(b.dir, r.Name, "in"))
				return r
			},
			Blind: func(t *testing.T) executor.Resource {
				r := b.group(8)
				check(t, os.RemoveAll(b.sys))
				return r
			}}
	})
}

// A release unmounts everything from the volume group, including mounts on other directories, manual mounts, and mounts
// no longer in the table.
func TestAllFileSystemsReleaseManualMounts(t *testing.T) {
	b := newVolumeBox(t)
	r := b.group(1)
	scratch := b.volume("vg-1", "scratch")
	other := b.volume("vg-1-1", "lv") // in another volume group with the same name prefix
	res := b.starts(r)
	if !strings.Contains(res.Detail, "vg--1-scratch") || strings.Contains(res.Detail, "outer;") {
		t.Errorf("the volume without a line in the table is not told: %s", res.Detail)
	}
	if got := b.points("vg-1"); !slices.Equal(got, []string{"", "/in"}) {
		t.Errorf("mounted in the order %q", got)
	}
	hand, strange := filepath.Join(b.dir, "by hand"), filepath.Join(b.dir, "strange")
	for _, dir := range []string{hand, strange, filepath.Join(b.dir, "again")} {
		check(t, os.Mkdir(dir, 0o755))
	}
	tool(t, "mount", scratch, hand)
	tool(t, "mount", "--bind", filepath.Join(b.dir, "vg-1", "in"), filepath.Join(b.dir, "again"))
	tool(t, "mount", other, strange)
	t.Cleanup(func() { _ = unix.Unmount(strange, unix.MNT_DETACH) })
	chroot := filepath.Join(b.dir, "vg-1", "in", "proc")
	check(t, os.Mkdir(chroot, 0o755))
	tool(t, "mount", "-t", "proc", "proc", chroot)
	check(t, os.WriteFile(b.file, nil, 0o644)) // somebody has tidied up
	if res := b.x.Probe(t.Context(), r); res.Status != executor.Degraded {
		t.Errorf("what the table does not know is there: %+v", res)
	}
	b.stops(r)
	if got := b.points(""); !slices.Equal(got, []string{"/strange"}) {
		t.Errorf("after the release there is %q", got)
	}
}

// A line that was added to the table later is no reason to stop the running file systems. The next start mounts it.
func TestAllFileSystemsTolerateNewFstabEntry(t *testing.T) {
	b := newVolumeBox(t)
	r := b.group(1)
	b.starts(r)
	point := filepath.Join(b.dir, "late")
	b.line(b.volume("vg-1", "late"), point)
	if res := b.x.Probe(t.Context(), r); res.Status != executor.Running || !strings.Contains(res.Detail, "not mounted: "+point) {
		t.Errorf("probe: %+v", res)
	}
	b.starts(r)
	if !slices.Contains(b.points(""), "/late") {
		t.Error("it was not mounted")
	}
	b.stops(r)
}

// Each administrator's mistake is refused with advice, and nothing is mounted.
func TestAllFileSystemsRejectMisconfiguration(t *testing.T) {
	b := newVolumeBox(t)
	refuses := func(r executor.Resource, why string) {
		t.Helper()
		if res := b.x.Start(t.Context(), r); res.Err == nil || res.Status == executor.Running || !strings.Contains(res.Err.Error(), why) {
			t.Errorf("start of %s: %+v, wanted %q", r.Name, res, why)
		}
	}
	refuses(allOf("off"), "volume group off is not active")
	b.volume("bare", "lv")
	refuses(allOf("bare"), "has no line for a file system of volume group bare")

	r := b.group(1)
	inside := filepath.Join(b.dir, "vg-1", "x")
	check(t, os.MkdirAll(inside, 0o755))
	check(t, unix.Mount("none", inside, "tmpfs", 0, ""))
	refuses(r, "would hide what is mounted on "+inside)
	check(t, unix.Unmount(inside, 0))
	b.starts(r)
	b.stops(r)

	check(t, os.WriteFile(b.file, []byte("/dev/vg/lv /data xfs defaults 0 0\n"), 0o644))
	if err := b.x.Validate(t.Context(), allOf("vg")); err == nil || !strings.Contains(err.Error(), "add the option noauto") {
		t.Errorf("a line that is mounted at boot: %v", err)
	}
}

func TestAllFileSystemsNestAcrossVolumeGroupsAndAreWatched(t *testing.T) {
	b := newVolumeBox(t)
	points := []string{"/db", "/db/data", "/db/data/log", "/db/data/log/old"}
	group := []executor.Resource{allOf("a"), allOf("b")}
	for i, p := range points {
		r := &group[1-i%2]
		r.Definition = &cluster.Definition{ResourceGroups: []cluster.ResourceGroup{{Name: "rg", VolumeGroups: []string{"a", "b"}}}}
		b.line(b.volume(r.Name, filepath.Base(p)), b.dir+p)
	}
	r, last := group[0], b.dir+points[3]
	sees := func(what string, status executor.Status, err error) {
		t.Helper()
		if res := b.x.Monitor(t.Context(), r, 0); res.Status != status || !errors.Is(res.Err, err) {
			t.Errorf("%s: %+v", what, res)
		}
	}
	for range 2 {
		b.starts(group[0])
		b.starts(group[1])
		if got := b.points(""); !slices.Equal(got, points) {
			t.Errorf("mounted in the order %q", got)
		}
		check(t, unix.Mount("none", b.dir+"/db", "tmpfs", 0, ""))
		sees("hidden", executor.Degraded, nil)
		tool(t, "umount", b.dir+"/db", last)
		sees("unmounted", executor.Degraded, executor.ErrUnmounted)
		check(t, os.WriteFile(last+"/stray", nil, 0o600))
		sees("written beneath", executor.Stopped, nil)
		check(t, os.Remove(last+"/stray"))
		check(t, b.x.Start(executor.WithPutBack(t.Context()), r).Err)
		sees("put back", executor.Running, nil)
		slices.Reverse(group)
		b.stops(group[0])
		b.stops(group[1])
	}
}
