package executor

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFileBeneathSeesOnlyWhatTheMountHides(t *testing.T) {
	empty, stale := t.TempDir(), t.TempDir()
	runtime.LockOSThread() // never unlocked, so that the thread ends with its namespace
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skip("needs a mount namespace: ", err)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
	old := filepath.Join(stale, "old")
	must(os.WriteFile(old, nil, 0o600))
	for point, want := range map[string]string{empty: "", stale: old} {
		must(unix.Mount("none", point, "tmpfs", 0, ""))
		must(os.WriteFile(filepath.Join(point, "new"), nil, 0o600))
		if got := FileBeneath(point); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		must(unix.Unmount(point, 0))
	}
}
