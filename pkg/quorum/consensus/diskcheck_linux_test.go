package consensus

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The kernel does not promise that a write of no bytes waits, and an idle member would not notice a freeze without it.
func TestDiskCheckWritesNothingButWaitsForAFrozenFileSystem(t *testing.T) {
	dir, image := t.TempDir(), filepath.Join(t.TempDir(), "image")
	run := func(line string) error { return exec.Command("sh", "-ec", line, dir, image).Run() }
	if os.Geteuid() != 0 || run(`truncate -s 16M "$1"; mkfs.ext4 -qF "$1"; mount -o loop "$1" "$0"`) != nil {
		t.Skip("needs root, mkfs.ext4 and a loop device")
	}
	defer func() { must(t, run(`fsfreeze -u "$0" || true; umount -l "$0"`)) }()
	must(t, run(`head -c 8192 /dev/zero >"$0"/`+boltName+`; sync -f "$0"`))
	check := openDiskCheck(dir)
	defer check.close()
	var before, after unix.Stat_t
	must(t, unix.Stat(filepath.Join(dir, boltName), &before))
	must(t, run(`fsfreeze -f "$0"`))

	done := make(chan error, 1)
	go func() { done <- check.run() }()
	for tries := 0; !aThreadWaitsIn(unix.SYS_PWRITE64); tries++ {
		if len(done) > 0 || tries > 6000 || sleep.For(t.Context(), 10*time.Millisecond) != nil {
			t.Fatal("the check does not wait for the file system")
		}
	}
	must(t, run(`fsfreeze -u "$0"`))
	must(t, <-done)
	if must(t, unix.Stat(filepath.Join(dir, boltName), &after)); after != before {
		t.Errorf("the check has changed the file from %+v to %+v", before, after)
	}
}

func TestNoDiskCheckWhereReadsComeFromMemory(t *testing.T) {
	dir, image := t.TempDir(), filepath.Join(t.TempDir(), "image")
	run := func(line string) error { return exec.Command("sh", "-ec", line, dir, image).Run() }
	if os.Geteuid() != 0 || run(`truncate -s 16M "$1"; mkfs.ext4 -qF "$1"; mount -o loop,data=journal "$1" "$0"`) != nil {
		t.Skip("needs root, mkfs.ext4 and a loop device")
	}
	defer func() { must(t, run(`umount -l "$0"`)) }()
	must(t, run(`head -c 8192 /dev/zero >"$0"/`+boltName))
	check := openDiskCheck(dir)
	defer check.close()
	if check != nil {
		t.Error("a read that the journal's pages answer counts as a check of the disk")
	}
}

func aThreadWaitsIn(call int) bool {
	files, _ := filepath.Glob("/proc/self/task/*/syscall")
	for _, f := range files {
		if text, _ := os.ReadFile(f); strings.HasPrefix(string(text), strconv.Itoa(call)+" ") {
			return true
		}
	}
	return false
}
