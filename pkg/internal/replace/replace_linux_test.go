package replace

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func oldFile(t *testing.T) (path string, s Store) {
	path = filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, []byte("old"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path, Store(filepath.Join(t.TempDir(), "kept"))
}

func open(t *testing.T, path string) *File {
	f, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

func TestEditDuringAReplacementStays(t *testing.T) {
	path, s := oldFile(t)
	f := open(t, path)
	if err := os.WriteFile(path, []byte("edited"), 0o755); err != nil {
		t.Fatal(err)
	}
	err := s.Replace(f, strings.NewReader("new"), &f.Attributes)
	text, _ := os.ReadFile(path)
	if left, _ := os.ReadDir(filepath.Dir(path)); !errors.Is(err, ErrChanged) || string(text) != "edited" || len(left) != 1 {
		t.Errorf("%v: %q, %v", err, text, left)
	}
}

// A write and a change of the owner both take capabilities away.
func TestCapabilitiesStay(t *testing.T) {
	const name, bindService = "security.capability", "\x01\x00\x00\x02\x00\x04\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	path, s := oldFile(t)
	if err := unix.Setxattr(path, name, []byte(bindService), 0); err != nil {
		t.Skip("only root can give capabilities:", err)
	}
	f := open(t, path)
	if err := s.Replace(f, strings.NewReader("new"), &f.Attributes); err != nil || string(open(t, path).Extended[name]) != bindService {
		t.Errorf("replaced: %v", err)
	}
	if _, err := s.Restore(open(t, path)); err != nil || string(open(t, path).Extended[name]) != bindService {
		t.Errorf("restored: %v", err)
	}
}

func TestImmutableFileIsRefused(t *testing.T) {
	const immutable = 0x10
	path, s := oldFile(t)
	fd := int(open(t, path).open.Fd())
	flags, _ := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	if err := unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags|immutable)); err != nil {
		t.Skip("only root can make a file immutable:", err)
	}
	defer func() { _ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags)) }()
	f := open(t, path)
	if err := s.Replace(f, strings.NewReader("new"), &f.Attributes); err == nil || !strings.Contains(err.Error(), "immutable") {
		t.Error(err)
	}
}
