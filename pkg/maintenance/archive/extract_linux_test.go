package archive

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// tree creates files that contain their own names.
func tree(t testing.TB, dir string, names ...string) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("needs root, for owners")
	}
	for _, name := range names {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		write(t, filepath.Join(dir, name), name)
	}
}

func imageOf(t testing.TB, source Source) (*Store, catalog.Ref) {
	t.Helper()
	s := newStore(t)
	image, err := s.Take(t.Context(), system, source, Options{})
	must(t, err)
	return s, image.Ref()
}

func regularFiles(t testing.TB, dir string) (names []string) {
	must(t, filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			names = append(names, strings.TrimPrefix(path, dir+"/"))
		}
		return err
	}))
	return names
}

func mountSmall(t testing.TB, dir, kind, options string) {
	if err := syscall.Mount("target", dir, kind, 0, options); err != nil {
		t.Skip("a file system cannot be mounted here: ", err)
	}
	t.Cleanup(func() { must(t, syscall.Unmount(dir, 0)) })
}

// meddled interferes between a restore's checks and its writes.
type meddled struct {
	*Store
	reads   int
	between func(*Reading)
}

func (m *meddled) Read(r catalog.Ref) (*Reading, error) {
	reading, err := m.Store.Read(r)
	if m.reads++; m.reads == 2 && err == nil {
		m.between(reading)
	}
	return reading, err
}

func TestListAndRestoreSelectSameFiles(t *testing.T) {
	source := t.TempDir()
	tree(t, source, "a/f", "a/sub/g", "ab", "my music/x", "n1", "n[1]", `back\slash`)
	s, ref := imageOf(t, Files{Root: source})
	for only, want := range map[string]string{
		"/a": "a/f,a/sub/g", "/a/,/a/f": "a/f,a/sub/g", "/a/*/g": "a/sub/g", "/my music": "my music/x",
		"/n[1]": "n[1]", "/n[12]": "n1", `/back\slash`: `back\slash`, "/a,/none": "",
	} {
		o := catalog.Restoring{Trust: unsigned, To: t.TempDir(), Only: strings.Split(only, ",")}
		view, refused := View(t.Context(), s, ref, o)
		out, err := Restore(t.Context(), s, ref, o)
		if have := strings.Join(regularFiles(t, o.To), ","); have != want || int64(len(view.Content)) != out.Entries ||
			errors.Is(err, ErrNoMatch) != (want == "") || errors.Is(refused, ErrNoMatch) != (want == "") {
			t.Errorf("%s: %q, %d listed, %d restored, %v", only, have, len(view.Content), out.Entries, err)
		}
	}
	to := t.TempDir()
	tree(t, to, "a/sub/g")
	if _, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: to, Only: []string{"/a"}}); !errors.Is(err, ErrExists) || len(regularFiles(t, to)) != 1 {
		t.Errorf("a file below the directory exists: %v", err)
	}
}

func TestLinkCreatedDuringRestoreIsNotFollowed(t *testing.T) {
	source, to, outside := t.TempDir(), t.TempDir(), t.TempDir()
	tree(t, source, "home/bob/docs/passwd", "home/zoe")
	tree(t, to, "home/bob/docs/old")
	s, ref := imageOf(t, Files{Root: source})
	docs := to + "/home/bob/docs"
	_, err := Restore(t.Context(), &meddled{Store: s, between: func(*Reading) {
		must(t, os.RemoveAll(docs), os.Symlink(outside, docs), os.Lchown(docs, 4711, 4711))
	}}, ref, catalog.Restoring{Trust: unsigned, To: to, Overwrite: true})
	if !errors.Is(err, ErrPartial) || !strings.Contains(err.Error(), "docs/passwd") || len(regularFiles(t, outside)) > 0 ||
		!slices.Contains(regularFiles(t, to), "home/zoe") {
		t.Errorf("%v; outside: %q", err, regularFiles(t, outside))
	}
}

func TestRestoreRefusesPathsControlledByOtherUsers(t *testing.T) {
	source, outside := t.TempDir(), t.TempDir()
	tree(t, source, "d/f")
	s, ref := imageOf(t, Files{Root: source})
	for what, prepare := range map[string]func(dir string) error{
		"a link of root in a user's directory": func(dir string) error {
			return errors.Join(os.Mkdir(dir+"/to", 0o755), os.Chown(dir+"/to", 4711, 0), os.Symlink(outside, dir+"/to/d"))
		},
		"a link of root to a user's link": func(dir string) error {
			return errors.Join(os.Symlink(outside, dir+"/his"), os.Lchown(dir+"/his", 4711, 0), os.Symlink("his", dir+"/to"))
		},
		"a user's directory in /tmp": func(dir string) error {
			return errors.Join(os.Chmod(dir, 0o777|os.ModeSticky), os.Mkdir(dir+"/to", 0o755), os.Chown(dir+"/to", 4711, 0))
		},
	} {
		dir := t.TempDir()
		must(t, prepare(dir))
		_, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: dir + "/to", Overwrite: true})
		if err == nil || errors.Is(err, ErrPartial) || len(regularFiles(t, outside))+len(regularFiles(t, dir)) > 0 {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// entries writes an archive of empty files.
func entries(headers ...tar.Header) Source {
	return sourceFunc(func(_ context.Context, w io.Writer) (catalog.Report, error) {
		out := tar.NewWriter(w)
		for _, h := range headers {
			if err := out.WriteHeader(&h); err != nil {
				return catalog.Report{}, err
			}
		}
		return catalog.Report{}, out.Close()
	})
}

// An archive from a machine outside the cluster may contain arbitrary names.
func TestImageCannotEscapeTargetDirectory(t *testing.T) {
	dir := t.TempDir()
	tree(t, dir, "outside/secret")
	for _, source := range []Source{
		entries(tar.Header{Name: "../outside/f"}),
		entries(tar.Header{Name: "./l", Typeflag: tar.TypeSymlink, Linkname: dir + "/outside"}, tar.Header{Name: "./l/f"}),
		entries(tar.Header{Name: "./h", Typeflag: tar.TypeLink, Linkname: "../outside/secret"}),
	} {
		s, ref := imageOf(t, source)
		if _, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: dir + "/to"}); err == nil || len(regularFiles(t, dir)) != 1 {
			t.Errorf("%v, %q", err, regularFiles(t, dir))
		}
		must(t, os.RemoveAll(dir+"/to"))
	}
}

func TestParentsKeepOwnerAndACLsAreNotInherited(t *testing.T) {
	source := t.TempDir()
	tree(t, source, "home/ann/.ssh/key")
	must(t, syscall.Mkfifo(source+"/home/ann/.ssh/pipe", 0o640))
	for _, dir := range []string{"/home/ann", "/home/ann/.ssh"} {
		must(t, os.Chown(source+dir, 4711, 4712), os.Chmod(source+dir, 0o710))
	}
	for _, names := range [][]string{nil, {"/home/ann/.ssh"}} { // the second image has no entry for /home/ann
		s, ref := imageOf(t, Files{Root: source, Names: names})
		to := t.TempDir()
		must(t, unix.Setxattr(to, "system.posix_acl_default",
			acl([3]uint32{1, 7, nobody}, [3]uint32{2, 7, 99}, [3]uint32{4, 5, nobody}, [3]uint32{16, 7, nobody}, [3]uint32{32, 0, nobody}), 0))
		_, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: to, Only: []string{"/home/ann/.ssh/*"}})
		must(t, err)
		for _, name := range []string{"/home", "/home/ann", "/home/ann/.ssh", "/home/ann/.ssh/key", "/home/ann/.ssh/pipe"} {
			var want, have unix.Stat_t
			attributes, _, err := attributesOf(to+name, false)
			must(t, err, unix.Stat(source+name, &want), unix.Stat(to+name, &have))
			if want.Mode != have.Mode || want.Uid != have.Uid || want.Gid != have.Gid || attributes != "" {
				t.Errorf("%q: %s has mode %o, owner %d:%d and %q", names, name, have.Mode, have.Uid, have.Gid, attributes)
			}
		}
	}
}

// ramfs has no ACLs. The group must not get the permissions of the mask.
func TestLostACLIsReportedAndGrantsNoAccess(t *testing.T) {
	source, to := t.TempDir(), t.TempDir()
	tree(t, source, "f")
	mountSmall(t, to, "ramfs", "")
	must(t, unix.Setxattr(source+"/f", "system.posix_acl_access",
		acl([3]uint32{1, 6, nobody}, [3]uint32{2, 6, 99}, [3]uint32{4, 0, nobody}, [3]uint32{16, 6, nobody}, [3]uint32{32, 0, nobody}), 0))
	s, ref := imageOf(t, Files{Root: source})
	out, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: to})
	must(t, err)
	if info, err := os.Stat(to + "/f"); err != nil || info.Mode() != 0o600 || !strings.Contains(fmt.Sprint(out.Warnings), "posix_acl_access") {
		t.Errorf("%v, %v, %q", info.Mode(), err, out.Warnings)
	}
}

func TestPathsOfAnyLength(t *testing.T) {
	source := t.TempDir()
	tree(t, source, "zebra")
	root, err := os.OpenRoot(source)
	must(t, err)
	defer root.Close()
	deep := strings.Repeat(strings.Repeat("d", 250)+"/", 20)
	must(t, root.MkdirAll(deep, 0o755), root.WriteFile(deep+"f", []byte("deep"), 0o644), root.Symlink("f", deep+"l"), root.Link(deep+"f", "second"))
	s, ref := imageOf(t, Files{Root: source})
	_, err = Prove(t.Context(), s, ref, t.TempDir(), catalog.Restoring{})
	must(t, err, root.Remove(deep+"f"))
	_, err = Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: source, Overwrite: true})
	must(t, err)
	if text, err := root.ReadFile(deep + "f"); string(text) != "deep" {
		t.Error(err)
	}

	s, ref = imageOf(t, entries(tar.Header{Name: strings.Repeat("n", 300) + "/f"}, tar.Header{Name: "zebra"}))
	to := t.TempDir()
	if _, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: to}); !errors.Is(err, ErrPartial) || len(regularFiles(t, to)) != 1 {
		t.Errorf("a name that no file system takes: %v", err)
	}
}

// Free space is counted per file system, and only one file at a time needs it twice.
func TestRestoreAcrossMountPoints(t *testing.T) {
	source, to := t.TempDir(), t.TempDir()
	tree(t, source, "first", "small/a")
	must(t, os.Mkdir(to+"/small", 0o755))
	mountSmall(t, to+"/small", "tmpfs", "size=1m")
	for _, name := range []string{"a", "b", "c", "d"} {
		write(t, source+"/small/"+name, strings.Repeat(name, 200<<10))
	}
	s, ref := imageOf(t, Files{Root: source})
	for range 2 {
		_, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: to, Overwrite: true})
		must(t, err)
	}
	must(t, os.Link(source+"/first", source+"/small/second"))
	s, ref = imageOf(t, Files{Root: source})
	if _, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: to, Overwrite: true}); !errors.Is(err, ErrPartial) || !strings.Contains(err.Error(), "another file system") {
		t.Error(err)
	}
	write(t, source+"/small/e", strings.Repeat("e", 500<<10))
	s, ref = imageOf(t, Files{Root: source})
	if _, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: to, Overwrite: true}); err == nil || !strings.Contains(err.Error(), "/small has no room") {
		t.Error(err)
	}
}

// If the store fails or returns different bytes after the image was checked, no file is left half written, and a second
// restore completes.
func TestInterruptedRestoreLeavesNoPartialFiles(t *testing.T) {
	source := t.TempDir()
	tree(t, source, "a", "b", "c")
	write(t, source+"/b", strings.Repeat("b", 1<<20))
	for _, rest := range []io.Reader{failingReader{}, zeroReader{}} {
		s, ref := imageOf(t, Files{Root: source})
		to := t.TempDir()
		write(t, to+"/b", "mine")
		o := catalog.Restoring{Trust: unsigned, To: to, Overwrite: true}
		_, err := Restore(t.Context(), &meddled{Store: s, between: func(r *Reading) {
			r.Packed = io.MultiReader(io.LimitReader(r.Packed, 500<<10), rest)
		}}, ref, o)
		text, _ := os.ReadFile(to + "/b")
		if !errors.Is(err, ErrPartial) || errors.Is(err, catalog.ErrDamaged) != (rest == zeroReader{}) || string(text) != "mine" ||
			!slices.Equal(regularFiles(t, to), []string{"a", "b"}) {
			t.Errorf("%v; %q", err, regularFiles(t, to))
		}
		_, err = Restore(t.Context(), s, ref, o)
		must(t, err)
		sameTrees(t, source, to)
	}
}

// tar stores a file twice if it is named twice, the second time as a link to itself.
func TestRestoreHandlesDuplicateNames(t *testing.T) {
	own := func(h tar.Header) tar.Header { h.Uid, h.Gid = os.Geteuid(), os.Getegid(); return h }
	s, ref := imageOf(t, entries(own(tar.Header{Name: "./f"}), own(tar.Header{Name: "./f", Typeflag: tar.TypeLink, Linkname: "./f"})))
	to := t.TempDir()
	_, err := Restore(t.Context(), s, ref, catalog.Restoring{Trust: unsigned, To: to})
	if left, _ := os.ReadDir(to); err != nil || len(left) != 1 {
		t.Errorf("%v, %v", left, err)
	}
}
