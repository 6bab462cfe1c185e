package durable_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// XFS simulates a power cut: "shutdown -f" writes its metadata log and drops everything else in memory. A file that was
// only renamed comes back empty, which is why this package exists.
func TestPowerCutLeavesOldOrNewFile(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	for _, tool := range []string{"mkfs.xfs", "xfs_io"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip("xfsprogs is not installed: ", err)
		}
	}
	if executortest.RerunWithOwnMounts(t) {
		return
	}
	run := func(name string, args ...string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s %v: %v: %s", name, args, err, out)
		}
	}
	dir := t.TempDir()
	image, point := filepath.Join(dir, "image"), filepath.Join(dir, "point")
	if err := os.Mkdir(point, 0o700); err != nil {
		t.Fatal(err)
	}
	run("truncate", "-s", "320M", image)
	run("mkfs.xfs", "-q", image)
	mount := func() {
		t.Helper()
		run("mount", "-o", "loop", image, point)
	}
	mount()
	t.Cleanup(func() { _ = exec.Command("umount", "-l", point).Run() }) // the test's own context is already cancelled
	kept, lost := filepath.Join(point, "kept"), filepath.Join(point, "lost")
	for _, path := range []string{kept, lost} {
		if err := durable.Write(path, []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := durable.Write(kept, []byte("new"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(lost+".new", []byte("new"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(lost+".new", lost); err != nil {
		t.Fatal(err)
	}
	run("xfs_io", "-x", "-c", "shutdown -f", point)
	run("umount", point)
	mount()
	if text, err := os.ReadFile(kept); err != nil || string(text) != "new" {
		t.Errorf("a file that was written durably holds %q, %v", text, err)
	}
	if text, err := os.ReadFile(lost); err != nil || len(text) != 0 {
		t.Errorf("a file that was only renamed holds %q, %v: the power cut was none, and the test shows nothing", text, err)
	}
}
