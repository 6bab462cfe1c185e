package cspoc

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

func oldFile(t *testing.T) (path string, s formerStore) {
	path = filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, []byte("old"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path, formerStore(filepath.Join(t.TempDir(), "kept"))
}

func open(t *testing.T, path string) *replacement {
	f, err := openReplacement(path)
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
	_, err := s.Replace(f, strings.NewReader("new"), &f.Attributes)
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
	if _, err := s.Replace(f, strings.NewReader("new"), &f.Attributes); err != nil || string(open(t, path).Extended[name]) != bindService {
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
	if _, err := s.Replace(f, strings.NewReader("new"), &f.Attributes); err == nil || !strings.Contains(err.Error(), "immutable") {
		t.Error(err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func edit(t *testing.T, path, content string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(content), 0o755))
}

func put(t *testing.T, s formerStore, path, content string) error {
	f := open(t, path)
	_, err := s.Replace(f, strings.NewReader(content), &f.Attributes)
	return err
}

func wantAside(t *testing.T, s formerStore, path string, want ...string) {
	t.Helper()
	versions, err := os.ReadDir(s.asideOf(path))
	must(t, err)
	var got []string
	for _, v := range versions {
		name := filepath.Join(s.asideOf(path), v.Name())
		text, err := os.ReadFile(name)
		must(t, err)
		if got = append(got, string(text)); open(t, name).Mode != 0o600 {
			t.Errorf("others can read or run %s", name)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("set aside: %q, want %q", got, want)
	}
}

func TestEachForeignVersionIsSetAsideOnce(t *testing.T) {
	path, s := oldFile(t)
	for i, foreign := range []string{"", "", "edit 1", "edit 2", "", "edit 1", "", ""} {
		if foreign != "" {
			edit(t, path, foreign)
		}
		must(t, put(t, s, path, "sync "+strconv.Itoa(i)))
	}
	wantAside(t, s, path, "edit 1", "edit 2", "old")
}

func TestRestoreSetsOnlyEditsAside(t *testing.T) {
	path, s := oldFile(t)
	must(t, put(t, s, path, "first sync"))
	for i, foreign := range []string{"", "edit 1", "edit 2", "", ""} {
		must(t, put(t, s, path, "sync "+strconv.Itoa(i)))
		if foreign != "" {
			edit(t, path, foreign)
		}
		_, err := s.Restore(open(t, path))
		must(t, err)
	}
	wantAside(t, s, path, "edit 1", "edit 2", "old")
}

func TestCopiesOfUnknownOriginAreSetAside(t *testing.T) {
	for _, record := range []string{`{"format":1,"digest":"00","attributes":{"uid":0,"gid":0,"mode":420}}`, "damaged"} {
		path, s := oldFile(t)
		must(t, errors.Join(os.Mkdir(string(s), 0o700), os.Mkdir(filepath.Dir(s.recordOf(path)), 0o700)))
		edit(t, s.recordOf(path), record)
		edit(t, s.ContentOf(path), "former")
		edit(t, s.displacedOf(path), "displaced")
		must(t, errors.Join(put(t, s, path, "sync 1"), put(t, s, path, "sync 2")))
		wantAside(t, s, path, "displaced", "former", "old")
	}
}

func TestEditStaysUntilThereIsRoomForIt(t *testing.T) {
	path, s := oldFile(t)
	must(t, put(t, s, path, "sync 1"))
	large := filepath.Join(s.asideOf(path), "large")
	edit(t, large, "")
	must(t, os.Truncate(large, maxAside-block))
	must(t, put(t, s, path, "sync 2")) // its own version needs no room
	edit(t, path, "edit")
	if err := put(t, s, path, "sync 3"); err == nil || !strings.Contains(err.Error(), s.asideOf(path)) {
		t.Errorf("without room: %v", err)
	}
	must(t, os.Remove(large))
	must(t, put(t, s, path, "sync 3"))
	wantAside(t, s, path, "edit", "old")
}

func TestEditStaysWhenTheDiskIsFull(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("mounting a file system needs root")
	}
	if executortest.RerunWithOwnMounts(t) {
		return
	}
	path, _ := oldFile(t)
	s := formerStore(t.TempDir())
	if err := unix.Mount("tmpfs", string(s), "tmpfs", 0, "size=16k"); err != nil {
		t.Skip("cannot mount a small file system:", err)
	}
	defer func() { _ = unix.Unmount(string(s), unix.MNT_DETACH) }()
	edit(t, path, strings.Repeat("x", 20<<10))
	if err := put(t, s, path, "new"); !errors.Is(err, unix.ENOSPC) || open(t, path).Size != 20<<10 {
		t.Errorf("%v: %d bytes", err, open(t, path).Size)
	}
	wantAside(t, s, path)
}
