package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

func TestStoreOnOverlayIsRecognizedButItsCopyIsNot(t *testing.T) {
	if executortest.RerunWithOwnMounts(t) {
		return
	}
	top := t.TempDir()
	in := func(name string) string { return filepath.Join(top, name) }
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := unix.Mount("tmpfs", top, "tmpfs", 0, ""); err != nil {
		t.Skip("this user may not mount:", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(top, unix.MNT_DETACH) })
	must(errors.Join(os.Mkdir(in("upper"), 0o700), os.Mkdir(in("work"), 0o700), os.Mkdir(in("root"), 0o700)))
	options := "xino=off,lowerdir=" + t.TempDir() + ",upperdir=" + in("upper") + ",workdir=" + in("work")
	if err := unix.Mount("overlay", in("root"), "overlay", 0, options); err != nil {
		t.Skip("no overlay file system:", err)
	}
	must(os.MkdirAll(in("root/other/store"), 0o700))
	must(os.Rename(in("root/other/store"), in("root/store")))
	id, err := createIdentity(in("root/store"), "cluster", "server", "machine")
	must(err)
	if id.Place.Born == 0 {
		t.Skip("this kernel's tmpfs has no creation times")
	}
	must(unix.Unmount(in("root"), 0))
	must(unix.Mount("overlay", in("root"), "overlay", 0, options))
	check := func(dir string) error {
		id, err := LoadIdentity(in(dir))
		must(err)
		return id.check("cluster", "server", "machine")
	}
	must(check("root/store"))

	// The kernel's clock for files is coarse, so the copy is repeated until it has a later time.
	for range 100_000 {
		must(errors.Join(os.RemoveAll(in("root/copy")), os.CopyFS(in("root/copy"), os.DirFS(in("root/store")))))
		if p, err := placeOf(in("root/copy"), ""); err != nil || p.Born != id.Place.Born {
			break
		}
	}
	if err := check("root/copy"); !errors.Is(err, ErrAmnesia) {
		t.Errorf("a copy of the store: %v", err)
	}
}
