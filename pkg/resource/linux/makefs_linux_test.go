package linux

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/lvm"
)

// mkfs is a fake mkfs. It records its arguments, and fails if a marker file tells it to.
const mkfs = `#!/bin/sh
dir=$(dirname "$0")
echo "$*" >> "$dir/made"
[ ! -e "$dir/broken" ] || { echo 'mkfs.ext4: Input/output error while writing out and closing file system' >&2; exit 1; }
`

func TestMakeFileSystem(t *testing.T) {
	h := lvmHosts(t, 2)
	r, dir := lvmGroup(1), h[0].x.o.CommandDir
	for _, n := range []string{"mkfs.ext4", "mkfs.xfs"} {
		check(t, os.WriteFile(filepath.Join(dir, n), []byte(mkfs), 0o700))
		check(t, os.WriteFile(filepath.Join(h[1].x.o.CommandDir, n), []byte(mkfs), 0o700))
	}
	h[0].group(1, func(g *fake.Group) { g.Free = 100 << 20 })
	volumes := func() []string {
		var out []string
		h[0].group(1, func(g *fake.Group) {
			for n := range g.Volumes {
				out = append(out, n)
			}
		})
		slices.Sort(out)
		return out
	}
	was := volumes()
	refuses := func(h *lvmHost, n executor.NewFileSystem, want string) {
		t.Helper()
		if _, err := h.x.Make(t.Context(), r, n); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, wanted %q", n, err, want)
		}
		if now := volumes(); !slices.Equal(now, was) {
			t.Errorf("%+v: there are %v, and were %v", n, now, was)
		}
	}
	data := executor.NewFileSystem{Name: "da-ta", Bytes: 50<<20 + 1, Type: "xfs"}
	refuses(h[0], data, "no logical volume of volume group vg-1 is active")
	h[0].starts(r)
	refuses(h[1], data, "no logical volume of volume group vg-1 is active") // it belongs to n1
	refuses(h[0], executor.NewFileSystem{Name: "mir", Bytes: 1 << 20}, "a logical volume mir already, which was not changed")
	refuses(h[0], executor.NewFileSystem{Name: "big", Bytes: 1 << 30}, "insufficient free space")
	refuses(h[0], executor.NewFileSystem{Name: "new", Bytes: 1 << 20, Type: "vfat"}, "type vfat cannot be created")
	refuses(h[0], executor.NewFileSystem{Name: "new", Bytes: 1 << 20, Type: "btrfs"}, "mkfs.btrfs")
	check(t, os.WriteFile(filepath.Join(dir, "broken"), nil, 0o600))
	refuses(h[0], data, "Input/output error while writing out")
	check(t, os.Remove(filepath.Join(dir, "broken")))

	device, err := h[0].x.Make(t.Context(), r, data)
	if err != nil || device != "/dev/vg-1/da-ta" {
		t.Fatalf("%q, %v", device, err)
	}
	if made, _ := os.ReadFile(filepath.Join(dir, "made")); !strings.HasSuffix(string(made), "-q -f /dev/vg-1/da-ta\n") {
		t.Errorf("mkfs was called with %q", made)
	}
	h[0].group(1, func(g *fake.Group) {
		if v := g.Volumes["da-ta"]; v == nil || v.Bytes != 52<<20 || slices.Contains(v.Tags, tagNew) || g.Free != 48<<20 {
			t.Errorf("%+v, free %d", v, g.Free)
		}
	})
	was = volumes()
	refuses(h[0], data, "already")
	if res := h[0].x.Probe(t.Context(), r); res.Status != executor.Running {
		t.Errorf("%+v", res)
	}
	h[0].stops(r)
	h[1].starts(r)
}

// A logical volume whose file system was never created is unused. The group starts without it, and the next attempt
// reuses it.
func TestInterruptedMakeFileSystemIsResumed(t *testing.T) {
	h := lvmHosts(t, 1)[0]
	r := lvmGroup(0)
	h.starts(r)
	h.group(0, func(g *fake.Group) { g.Free = 100 << 20 })
	check(t, os.WriteFile(filepath.Join(h.x.o.CommandDir, "mkfs.ext4"), []byte("#!/bin/sh\nexec sleep 60\n"), 0o700))
	ctx, cancel := context.WithCancel(t.Context())
	made := make(chan error)
	go func() {
		_, err := h.x.Make(ctx, r, executor.NewFileSystem{Name: "new", Bytes: 1 << 20})
		made <- err
	}()
	for end := time.Now().Add(30 * time.Second); !slices.Contains(h.active("vg"), "new") && time.Now().Before(end); {
		runtime.Gosched()
	}
	cancel()
	if err := <-made; err == nil {
		t.Fatal("it was made")
	}
	h.change(func(w *fake.World) { delete(w.Run.Active, "vg/new") })
	if res := h.x.Monitor(t.Context(), r, 0); res.Status != executor.Running || res.Err != nil {
		t.Errorf("the volume group without it: %+v", res)
	}
	h.stops(r)
	h.starts(r)
	check(t, os.WriteFile(filepath.Join(h.x.o.CommandDir, "mkfs.ext4"), []byte(mkfs), 0o700))
	if _, err := h.x.Make(t.Context(), r, executor.NewFileSystem{Name: "new", Bytes: 1 << 20}); err != nil {
		t.Error(err)
	}
}

func TestMakeVolumeGroup(t *testing.T) {
	h := lvmHosts(t, 2)
	for _, x := range h {
		check(t, os.WriteFile(filepath.Join(x.x.o.CommandDir, "mkfs.ext4"), []byte(mkfs), 0o700))
	}
	const a, b, used = "/dev/disk/by-id/a", "/dev/disk/by-id/b", "/dev/disk/by-id/used"
	spare := func() (out map[string]string) {
		h[0].change(func(w *fake.World) { out = maps.Clone(w.Shared.Spare) })
		return out
	}
	h[0].change(func(w *fake.World) { w.Shared.Spare = map[string]string{a: "", b: "", used: "ext4"} })
	before := spare()
	r := lvmGroup(0)
	r.Name, r.VolumeGroup.Name = "newvg", "newvg"
	one := executor.NewFileSystem{Name: "one", Bytes: 100 << 20, Disks: []string{a}}
	refuses := func(r executor.Resource, n executor.NewFileSystem, want string) {
		t.Helper()
		if _, err := h[0].x.Make(t.Context(), r, n); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, wanted %q", n, err, want)
		}
		if now := spare(); !maps.Equal(now, before) {
			t.Errorf("%+v: the disks are %v", n, now)
		}
	}
	refuses(lvmGroup(0), one, "volume group vg exists already")
	refuses(r, executor.NewFileSystem{Name: "one", Bytes: 1 << 20, Disks: []string{a, used}}, "Aborted wiping of ext4")
	refuses(r, executor.NewFileSystem{Name: "one", Bytes: 2 << 30, Disks: []string{a}}, "insufficient free space") // and nothing is left of the volume group
	if device, err := h[0].x.Make(t.Context(), r, one); err != nil || device != "/dev/newvg/one" {
		t.Fatalf("%q, %v", device, err)
	}
	h[0].change(func(w *fake.World) {
		if g := w.Shared.Groups["newvg"]; g == nil || g.AutoOn || g.SystemID != "n1" {
			t.Errorf("%+v", g)
		}
	})
	if res := h[0].x.Start(t.Context(), r); res.Status != executor.Running || res.Err != nil {
		t.Errorf("%+v", res)
	}

	two := executor.NewFileSystem{Name: "two", Bytes: 1 << 30}
	if _, err := h[0].x.Make(t.Context(), r, two); err == nil {
		t.Error("there was no space")
	}
	if err := h[0].x.AddDisks(t.Context(), r, []string{used}); err == nil || !strings.Contains(err.Error(), "Aborted wiping") {
		t.Errorf("a disk that is not empty: %v", err)
	}
	check(t, h[0].x.AddDisks(t.Context(), r, []string{b}))
	if _, err := h[0].x.Make(t.Context(), r, two); err != nil {
		t.Error(err)
	}

	h[0].change(func(w *fake.World) { w.Run.Open = []string{"newvg/two"} })
	if err := h[0].x.Unmake(t.Context(), r, "two", "", false); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("one that is open: %v", err)
	}
	h[0].change(func(w *fake.World) { w.Run.Open = nil })
	for range 2 {
		check(t, h[0].x.Unmake(t.Context(), r, "two", "", false))
	}
	if err := h[0].x.Unmake(t.Context(), r, "one", "", false); err == nil || !strings.Contains(err.Error(), "the last logical volume") {
		t.Errorf("the last one: %v", err)
	}
	if err := h[0].x.Unmake(t.Context(), r, "two", "", true); err == nil || !strings.Contains(err.Error(), "has no logical volume two") {
		t.Errorf("a look at one that is gone: %v", err)
	}
	h[0].stops(r)
	h[1].starts(r)
	if err := h[0].x.AddDisks(t.Context(), r, []string{used}); err == nil || !strings.Contains(err.Error(), "is active") {
		t.Errorf("a node without the volume group: %v", err)
	}
}
