package linux

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	fake "github.com/holdfast-ha/holdfast/test/fake/lvm"
)

// withFiles gives the volume group "data" two logical volumes with file systems, one mounted inside the other on the first host, and a raw one.
func withFiles(t *testing.T, h *lvmHost, free int64) (r executor.Resource, root string) {
	t.Helper()
	needLoop(t)
	dir := t.TempDir()
	root, r = filepath.Join(dir, "mnt"), lvmGroup(3)
	h.group(3, func(g *fake.Group) {
		g.Free = free
		g.Volumes = map[string]*fake.Volume{"raw": {Disks: []int{0}, Bytes: 4 << 20}}
		for _, name := range []string{"a-log", "db"} {
			g.Volumes[name] = &fake.Volume{Disks: []int{0}, Bytes: 4 << 20, Image: image(t, dir, name)}
		}
	})
	h.starts(r)
	t.Cleanup(func() { h.x.Stop(context.WithoutCancel(t.Context()), r) })
	device := map[string]string{}
	h.change(func(w *fake.World) { device = w.Run.Devices })
	for _, m := range [][2]string{{"db", root}, {"a-log", filepath.Join(root, "log")}} {
		check(t, os.MkdirAll(m[1], 0o755))
		tool(t, "mount", device["data/"+m[0]], m[1])
		t.Cleanup(func() { _ = unix.Unmount(m[1], unix.MNT_DETACH) })
		check(t, os.WriteFile(filepath.Join(m[1], "file"), []byte("old"), 0o600))
	}
	return r, root
}

// volumesOf lists the logical volumes recorded on the disks.
func (h *lvmHost) volumesOf(i int) string {
	var out []string
	h.group(i, func(g *fake.Group) {
		for name := range g.Volumes {
			out = append(out, name)
		}
	})
	slices.Sort(out)
	return strings.Join(out, " ")
}

// A snapshot holds the files as they were when it was taken. The volume group leaves the node even while the snapshot
// is being read, and leaves nothing behind.
func TestSnapshotDoesNotBlockRelease(t *testing.T) {
	h := lvmHosts(t, 1)[0]
	r, root := withFiles(t, h, 64<<20)
	s, err := h.x.Snapshot(t.Context(), r)
	if err != nil || s.Live != "" || len(s.FileSystems) != 2 || s.FileSystems[1].MountPoint != root+"/log" || !slices.Equal(s.Without, []string{"raw"}) {
		t.Fatalf("%+v %v", s, err)
	}
	check(t, os.WriteFile(root+"/file", []byte("new"), 0o600))
	if res := h.x.Monitor(t.Context(), r, 0); res.Status != executor.Running || res.Err != nil {
		t.Errorf("with a snapshot: %+v", res)
	}

	at := t.TempDir()
	done := make(chan executor.Outcome, 1)
	go func() {
		done <- h.x.o.Runner.Run(t.Context(), executor.Command{Scope: executor.ReaderOf("data"), Op: "take", Path: "/usr/bin/unshare", Trusted: true, Args: []string{"--mount", "/bin/sh", "-c",
			"mount -o ro " + s.FileSystems[0].Device + " " + at + " && cat " + at + "/file >" + at + "-read && exec sleep 1000"}})
	}()
	waitUntil(t, "the snapshot is read", func() bool { text, _ := os.ReadFile(at + "-read"); return len(text) > 0 })
	if text, err := os.ReadFile(at + "-read"); string(text) != "old" {
		t.Errorf("the snapshot has %q %v", text, err)
	}
	for _, point := range []string{root + "/log", root} {
		check(t, unix.Unmount(point, 0))
	}
	if res := h.x.Stop(t.Context(), r); res.Status != executor.Stopped || res.Err != nil {
		t.Fatalf("stop: %+v", res)
	}
	if o := <-done; o.Signal == "" {
		t.Errorf("the reader: %+v", o)
	}
	if left := h.volumesOf(3); left != "a-log db raw" {
		t.Errorf("left: %s", left)
	}
	// A late snapshot request must not reactivate it.
	if s, err := h.x.Snapshot(t.Context(), r); err == nil || len(h.active("data")) > 0 {
		t.Errorf("after the stop: %+v %v, active: %v", s, err, h.active("data"))
	}
}

// A node that is lost during a backup leaves a snapshot behind. The next node removes it, and starts even if it cannot.
func TestSnapshotLeftBehind(t *testing.T) {
	for _, fault := range []string{"", "lvremove"} {
		hosts := lvmHosts(t, 2)
		r, root := withFiles(t, hosts[0], 64<<20)
		if _, err := hosts[0].x.Snapshot(t.Context(), r); err != nil {
			t.Fatal(err)
		}
		for _, point := range []string{root + "/log", root} {
			check(t, unix.Unmount(point, 0))
		}
		hosts[0].change(func(w *fake.World) { // its devices go with it
			for id, device := range w.Run.Devices {
				tool(t, "losetup", "--detach", device)
				delete(w.Run.Devices, id)
			}
			w.Run.Active, w.Shared.Groups["data"].On = nil, nil
		})
		want := "a-log db raw"
		if fault != "" {
			hosts[1].fault(fault, "fail", "Cannot do this.")
			want = "a-log db holdfast_backup0 holdfast_backup1 raw"
		}
		hosts[1].starts(r)
		if left := hosts[1].volumesOf(3); left != want {
			t.Errorf("fault %q, left: %s", fault, left)
		}
		if res := hosts[1].x.Stop(t.Context(), r); res.Status != executor.Stopped {
			t.Errorf("stop: %+v", res)
		}
	}
}

// If there is no room for snapshots, or LVM creates only one of two, the mounted files are read, and no snapshot is
// left.
func TestSnapshotWithoutRoom(t *testing.T) {
	for name, c := range map[string]struct {
		free        int64
		fault, want string
	}{
		"nothing is free": {0, "", "only 0 MiB of free extents"},
		"LVM refuses":     {64 << 20, "--name holdfast_backup1", "LVM made no snapshot of data/a-log: exit status 5: Cannot do this."},
	} {
		h := lvmHosts(t, 1)[0]
		r, _ := withFiles(t, h, c.free)
		if c.fault != "" {
			h.fault(c.fault, "fail", "Cannot do this.")
		}
		s, err := h.x.Snapshot(t.Context(), r)
		if err != nil || !strings.Contains(s.Live, c.want) || len(s.FileSystems) != 2 || s.FileSystems[0].Device != "" || h.volumesOf(3) != "a-log db raw" {
			t.Errorf("%s: %+v %v, left: %s", name, s, err, h.volumesOf(3))
		}
	}
}
