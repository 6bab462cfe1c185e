package backupjob

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Snapshots are mounted privately, and files keep their usual paths. Without a snapshot, the live files are read.
func TestReadVolumes(t *testing.T) {
	if _, err := os.Stat("/dev/loop-control"); err != nil || os.Geteuid() != 0 {
		t.Skip("only root can mount snapshots")
	}
	dir := t.TempDir()
	run := func(program string, args ...string) string {
		t.Helper()
		out, err := exec.Command(program, args...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s %v: %v: %s", program, args, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	// Two file systems with a file each. The inner one is mounted in the outer one.
	from := []executor.Frozen{{MountPoint: dir + "/db", Type: "ext4"}, {MountPoint: dir + "/db/log", Type: "ext4"}}
	for i := range from {
		image, content := from[i].MountPoint[len(dir)+1:], t.TempDir()
		image = dir + "/" + strings.ReplaceAll(image, "/", "-") + ".image"
		if err := os.MkdirAll(content+"/log", 0o755); err != nil {
			t.Fatal(err)
		}
		write(t, content+"/file", image)
		run("truncate", "--size=8M", image)
		run("mkfs.ext4", "-q", "-d", content, image)
		from[i].Device = run("losetup", "--find", "--show", image)
		t.Cleanup(func() { run("losetup", "--detach", from[i].Device) })
		if err := os.MkdirAll(from[i].MountPoint, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	write(t, dir+"/db/file", "live") // written by the application after the snapshot
	store := dir + "/store"
	if err := os.Mkdir(store, 0o755); err != nil {
		t.Fatal(err)
	}
	do := func(o task) orders.Report {
		o.Report, o.Store, o.State, o.Owner = dir+"/report", store, "/proc", "c"
		o.About, o.Compress, o.Keep = catalog.About{Job: "data", Of: "datavg", Node: "n1"}, "gzip", 2
		if err := work(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		return orders.ReadReport(o.Report)
	}
	if r := do(task{Do: "create"}); r.Error != "" {
		t.Fatal(r.Error)
	}
	v := &orders.Volumes{Group: "datavg", FileSystems: from}
	if r := do(task{Do: "take", Volumes: v}); !strings.Contains(r.Error, "the store "+store+" is in volume group datavg itself") || !r.Final {
		t.Errorf("a store in the volume group: %+v", r)
	}
	// From here on the store is a separate file system.
	run("mount", "-t", "tmpfs", "store", store)
	t.Cleanup(func() { run("umount", store) })
	if r := do(task{Do: "create"}); r.Error != "" {
		t.Fatal(r.Error)
	}
	for _, c := range []struct{ live, outer, inner string }{{"", dir + "/db.image", dir + "/db-log.image"}, {"nothing is free", "live", ""}} {
		v.Live = c.live
		r := do(task{Do: "take", Volumes: v})
		if r.Error != "" || r.Image == nil || r.Image.Root != "/" {
			t.Fatalf("%q: %+v", c.live, r)
		}
		to := t.TempDir()
		if r := do(task{Do: "restore", Image: r.Image.Ref().String(), Restore: catalog.Restoring{Trust: unsigned, To: to}}); r.Error != "" {
			t.Fatal(r.Error)
		}
		for path, want := range map[string]string{"/db/file": c.outer, "/db/log/file": c.inner} {
			if text, _ := os.ReadFile(to + dir + path); string(text) != want {
				t.Errorf("%q: %s has %q, want %q", c.live, path, text, want)
			}
		}
	}
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil || slices.ContainsFunc(from, func(f executor.Frozen) bool { return strings.Contains(string(mounts), f.Device+" ") }) {
		t.Errorf("a snapshot is mounted for everybody: %v\n%s", err, mounts)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
