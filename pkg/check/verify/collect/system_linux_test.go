package collect

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
)

// The superblock is read as the file system's own programs write it.
func TestSuperblocks(t *testing.T) {
	for kind, mkfs := range map[string][]string{"ext": {"mkfs.ext4", "-q", "-F", "-U", "11111111-2222-3333-4444-555555555555"},
		"xfs": {"mkfs.xfs", "-q", "-f", "-m", "uuid=11111111-2222-3333-4444-555555555555"}} {
		path, err := exec.LookPath(mkfs[0])
		if err != nil {
			t.Logf("%s is not installed here", mkfs[0])
			continue
		}
		image := filepath.Join(t.TempDir(), "image")
		f, err := os.Create(image)
		if err != nil {
			t.Fatal(err)
		}
		if err := f.Truncate(512 << 20); err != nil { // sparse; XFS wants 300 MiB
			t.Fatal(err)
		}
		_ = f.Close()
		if out, err := exec.Command(path, append(mkfs[1:], image)...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		if d := deviceAt(image); d.Type != kind || d.UUID != "11111111-2222-3333-4444-555555555555" {
			t.Errorf("%s: %+v", kind, d)
		}
	}
	if d := deviceAt("/dev/no-such-device"); d.Exists || d.Error != "" {
		t.Errorf("%+v", d)
	}
	if d := deviceAt("UUID=no-such-uuid"); d.Exists {
		t.Errorf("%+v", d)
	}
	if d := deviceAt(strings.Repeat("x", 5)); !d.Exists || d.Kind != "other" {
		t.Errorf("%+v", d)
	}
}

// While a program keeps a disk open, the kernel keeps what was read from it. Another node's mkfs does not change that.
func TestFileSystemIsReadPastTheCache(t *testing.T) {
	const before, after = "11111111-2222-3333-4444-555555555555", "66666666-7777-8888-9999-000000000000"
	mkfs, err := exec.LookPath("mkfs.ext2")
	if err != nil {
		t.Skip("needs mkfs.ext2")
	}
	image := filepath.Join(t.TempDir(), "image")
	format := func(uuid string) {
		if out, err := exec.Command(mkfs, "-q", "-F", "-U", uuid, image, "4M").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	format(before)
	out, err := exec.Command("losetup", "--find", "--show", image).Output()
	if err != nil {
		t.Skipf("needs a loop device: %v", err)
	}
	device := strings.TrimSpace(string(out))
	defer func() { _ = exec.Command("losetup", "--detach", device).Run() }()
	held, err := os.Open(device)
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	if _, err := held.Read(make([]byte, 1<<20)); err != nil {
		t.Fatal(err)
	}
	format(after)
	if got := FileSystemOn(device); got != after {
		t.Errorf("got the file system %q, want %s", got, after)
	}
	if got, _, err := ondisk.Read(device); got.UUID != after {
		t.Errorf("got the content %+v (%v), want %s", got, err, after)
	}
}
