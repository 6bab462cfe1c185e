package linux

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// sharedDir returns a directory whose mounts propagate, as all do under systemd. It has the directories var and export.
func sharedDir(t *testing.T) string {
	dir := t.TempDir()
	check(t, unix.Mount("shared", dir, "tmpfs", 0, ""))
	t.Cleanup(func() { check(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	check(t, unix.Mount("", dir, "", unix.MS_SHARED, ""))
	check(t, os.Mkdir(dir+"/var", 0o755))
	check(t, os.Mkdir(dir+"/export", 0o755))
	return dir
}

// linesOn counts the kernel's own lines for a mount point.
func linesOn(t *testing.T, point string) int {
	table, err := os.ReadFile("/proc/self/mounts")
	check(t, err)
	return strings.Count(string(table), " "+point+" ")
}

func TestFileSystemBelowBoundDirectory(t *testing.T) {
	needLoop(t)
	for name, c := range map[string]struct {
		before, meanwhile []string // where var is bound to
		user              string
	}{
		"onto itself":        {before: []string{"var"}, user: "var"},
		"onto itself twice":  {before: []string{"var", "var"}, user: "var"},
		"while it runs":      {meanwhile: []string{"var"}, user: "var"},
		"onto another":       {before: []string{"export"}, user: "export"},
		"itself and another": {before: []string{"var", "export"}, user: "export"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, x := sharedDir(t), newFS(t)
			bind := func(targets []string) {
				for _, to := range targets {
					check(t, unix.Mount(dir+"/var", filepath.Join(dir, to), "", unix.MS_BIND|unix.MS_REC, ""))
				}
			}
			r := fileSystem("data", image(t, t.TempDir(), "data"), dir+"/var/data", "ext4", "loop")
			bind(c.before)
			expect(t, "start", x.Start(t.Context(), r), executor.Running)
			bind(c.meanwhile)
			lines := func() int { return linesOn(t, dir+"/var/data") + linesOn(t, dir+"/export/data") }
			if lines() < 2 {
				t.Fatal("the kernel has made no copy")
			}
			expect(t, "probe", x.Probe(t.Context(), r), executor.Running)
			if strayed := x.Strayed(t.Context(), r); len(strayed) > 0 {
				t.Error(strayed)
			}
			check(t, os.Mkdir(dir+"/var/data/in", 0o755))
			check(t, unix.Mount("inside", dir+"/var/data/in", "tmpfs", 0, ""))
			holder(t, filepath.Join(dir, c.user, "data"), false)
			expect(t, "stop", x.Stop(t.Context(), r), executor.Stopped)
			if lines() > 0 {
				t.Error("it is said to be stopped, and is still mounted")
			}
		})
	}
}

// Without propagation, the mount below the bind mount is no copy, and no umount reaches it.
func TestHiddenMountThatIsNoCopyIsNotReleased(t *testing.T) {
	needLoop(t)
	dir, x := sharedDir(t), newFS(t)
	check(t, unix.Mount("", dir, "", unix.MS_PRIVATE, ""))
	r := fileSystem("data", image(t, t.TempDir(), "data"), dir+"/var/data", "ext4", "loop")
	expect(t, "start", x.Start(t.Context(), r), executor.Running)
	check(t, unix.Mount(dir+"/var", dir+"/var", "", unix.MS_BIND|unix.MS_REC, ""))
	if res := x.Stop(t.Context(), r); res.Status == executor.Stopped || res.Err == nil || linesOn(t, dir+"/var/data") == 0 {
		t.Errorf("%+v", res)
	}
}

func TestAllFileSystemsBelowBoundDirectory(t *testing.T) {
	for _, to := range []string{"var", "export"} {
		t.Run(to, func(t *testing.T) {
			b, dir := newVolumeBox(t), sharedDir(t)
			check(t, unix.Mount(dir+"/var", filepath.Join(dir, to), "", unix.MS_BIND, ""))
			b.line(b.volume("vg", "outer"), dir+"/var/data")
			b.line(b.volume("vg", "inner"), dir+"/var/data/in")
			b.starts(allOf("vg"))
			holder(t, dir+"/var/data/in", false)
			b.stops(allOf("vg"))
			if linesOn(t, dir+"/var/data")+linesOn(t, dir+"/export/data") > 0 {
				t.Error("they are said to be stopped, and are still mounted")
			}
		})
	}
}
