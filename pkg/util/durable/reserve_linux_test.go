package durable_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// disk creates a dedicated file system on a loop device.
func disk(t *testing.T, kind string, mib int) string {
	t.Helper()
	image, dir := filepath.Join(t.TempDir(), "image"), t.TempDir()
	if err := os.WriteFile(image, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(image, int64(mib)<<20); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][]string{{"mkfs." + kind, "-q", image}, {"mount", "-o", "loop", image, dir}} {
		if out, err := exec.Command(c[0], c[1:]...).CombinedOutput(); err != nil {
			t.Skipf("no file system of type %s can be made here: %v: %s", kind, err, out)
		}
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", dir).CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	})
	return dir
}

// stuff fills the disk to the last byte.
func stuff(t *testing.T, dir string) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(dir, "stuff"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for size := 1 << 20; size > 0; {
		if _, err := f.Write(make([]byte, size)); errors.Is(err, syscall.ENOSPC) {
			size /= 2
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Sync(); err != nil && !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
}

// On a full disk, one small file can be written per slice of the reserve, even if another writer takes the rest of each
// slice.
func TestReserveAllowsSmallWritesOnFullDisk(t *testing.T) {
	for kind, size := range map[string]int{"ext4": 64, "xfs": 320} {
		t.Run(kind, func(t *testing.T) {
			dir := disk(t, kind, size)
			const slices, size = 16, 16 * 512 << 10
			if err := durable.Reserve(dir, size); err != nil {
				t.Fatal(err)
			}
			deep := filepath.Join(dir, "a", "b")
			if err := os.MkdirAll(deep, 0o700); err != nil {
				t.Fatal(err)
			}
			for i := range slices - 1 {
				stuff(t, dir)
				text := fmt.Sprintf("%d: %04096d", i, 0)
				if err := durable.Write(filepath.Join(deep, "promise"), []byte(text), 0o600); err != nil {
					t.Fatalf("write %d, with %d bytes left in reserve: %v", i, durable.Reserved(dir), err)
				}
				if got, err := os.ReadFile(filepath.Join(deep, "promise")); err != nil || string(got) != text {
					t.Fatalf("write %d: %.20q, %v", i, got, err)
				}
			}
			if left := durable.Reserved(dir); left >= size {
				t.Errorf("%d bytes are left in reserve: the disk was never full", left)
			}
			if err := durable.Reserve(dir, size); !durable.IsFull(err) {
				t.Errorf("the reserve is complete again on a full disk: %v", err)
			}
			if err := os.Remove(filepath.Join(dir, "stuff")); err != nil {
				t.Fatal(err)
			}
			if err := durable.Reserve(dir, size); err != nil || durable.Reserved(dir) != size {
				t.Errorf("with room again: %v, %d bytes in reserve", err, durable.Reserved(dir))
			}
		})
	}
}

// A disk that has run out of inodes because of many small files also counts as full.
func TestReserveIncludesInodes(t *testing.T) {
	dir := disk(t, "ext4", 16)
	if err := durable.Reserve(dir, 4<<20); err != nil {
		t.Fatal(err)
	}
	for i := 0; ; i++ {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint("session", i)), nil, 0o600); errors.Is(err, syscall.ENOSPC) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if err := durable.Write(filepath.Join(dir, "promise"), []byte("kept"), 0o600); err != nil {
		t.Error(err)
	}
}

// If there is no reserve or it is used up, writing to a full disk fails and the old content is kept.
func TestFullDiskKeepsOldContent(t *testing.T) {
	dir := disk(t, "ext4", 16)
	path := filepath.Join(dir, "promise")
	if err := durable.Write(path, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	stuff(t, dir)
	if err := durable.Write(path, make([]byte, 64<<10), 0o600); !durable.IsFull(err) {
		t.Errorf("error %v", err)
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != "old" {
		t.Errorf("%q, %v", got, err)
	}
}
