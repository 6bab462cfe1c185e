package archive

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// A restore never replaces a file unless asked to. A refused restore changes nothing.
func TestRestoreOverFiles(t *testing.T) {
	source, to := t.TempDir(), t.TempDir()
	makeTree(t, source)
	s := newStore(t)
	image, err := s.Take(t.Context(), system, Files{Root: source}, Options{})
	must(t, err)
	must(t, os.MkdirAll(filepath.Join(to, "etc"), 0o711))
	write(t, filepath.Join(to, "etc/hosts"), "mine")
	must(t, os.Symlink("/nowhere", filepath.Join(to, "etc/none")), os.Chmod(to, 0o711))
	before := describe(t, to+"/etc").text + describe(t, to+"/etc/hosts").text

	refused := func(want error, o catalog.Restoring) {
		t.Helper()
		if o.To == "" {
			o.To, o.Trust = to, unsigned
		}
		if _, err := Restore(t.Context(), s, image.Ref(), o); !errors.Is(err, want) {
			t.Errorf("%+v: %v, want %v", o, err, want)
		}
		if after := describe(t, to+"/etc").text + describe(t, to+"/etc/hosts").text; after != before {
			t.Errorf("%+v changed something:\n%s\n%s", o, before, after)
		}
	}
	refused(ErrExists, catalog.Restoring{})
	refused(ErrExists, catalog.Restoring{Only: []string{"/etc/hosts"}})
	refused(ErrExists, catalog.Restoring{Only: []string{"etc/n*"}})
	refused(ErrNoMatch, catalog.Restoring{Only: []string{"/etc/passwd"}})
	refused(ErrForeign, catalog.Restoring{Trust: unsigned, To: source, Node: "node2"})

	restored, err := Restore(t.Context(), s, image.Ref(), catalog.Restoring{Trust: unsigned, To: to, Only: []string{"/etc/da*", "/fifo"}})
	if err != nil || restored.Entries != 2 {
		t.Errorf("%+v, %v", restored, err)
	}
	if info, err := os.Stat(to); err != nil || info.Mode().Perm() != 0o711 {
		t.Errorf("the directory itself was changed: %v", err)
	}
	if _, err := Restore(t.Context(), s, image.Ref(), catalog.Restoring{Trust: unsigned, To: to, Only: []string{"/etc/second name"}}); err == nil || !strings.Contains(err.Error(), "hard link to ./etc/hosts") {
		t.Error(err)
	}
	must(t, os.Rename(filepath.Join(to, "etc"), filepath.Join(to, "real")), os.Symlink("real", filepath.Join(to, "etc")))
	_, err = Restore(t.Context(), s, image.Ref(), catalog.Restoring{Trust: unsigned, To: to, Overwrite: true})
	must(t, err)
	if link, err := os.Readlink(filepath.Join(to, "etc")); err != nil || link != "real" {
		t.Errorf("a link to a directory was replaced: %v", err)
	}
	must(t, os.Remove(filepath.Join(to, "etc")), os.Rename(filepath.Join(to, "real"), filepath.Join(to, "etc")))
	_, err = Restore(t.Context(), s, image.Ref(), catalog.Restoring{Trust: unsigned, To: to, Overwrite: true})
	must(t, err)
	sameTrees(t, source, to)
}

// The loss of any property of a restored file is detected.
func TestCompareDetectsEachDifference(t *testing.T) {
	source := t.TempDir()
	makeTree(t, source)
	s := newStore(t)
	image, err := s.Take(t.Context(), system, Files{Root: source}, Options{})
	must(t, err)
	in := func(name string) string { return filepath.Join(source, name) }
	for want, change := range map[string]func() error{
		"":           func() error { return nil },
		"missing":    func() error { return os.Remove(in("etc/link")) },
		"attributes": func() error { return unix.Lremovexattr(in("etc/program"), "security.capability") },
		"hard link": func() error {
			return errors.Join(os.Remove(in("etc/second name")), os.WriteFile(in("etc/second name"), nil, 0o644))
		},
		"owner":          func() error { return os.Lchown(in("etc/data"), 1, 0) },
		"mode":           func() error { return os.Chmod(in("etc/none"), 0o600) },
		"time":           func() error { return os.Chtimes(in("-"), time.Time{}, time.Unix(5, 0)) },
		"a file instead": func() error { return errors.Join(os.Remove(in("fifo")), os.WriteFile(in("fifo"), nil, 0o620)) },
		"points to":      func() error { return relink(in("etc/broken"), "/somewhere") },
		"size":           func() error { return keepTime(in("end"), func() error { return os.Truncate(in("end"), 1) }) },
		"content": func() error {
			return keepTime(in("holes"), func() error { // a zero in the middle of data
				f, err := os.OpenFile(in("holes"), os.O_WRONLY, 0)
				if err != nil {
					return err
				}
				_, err = f.WriteAt([]byte{0, 0, 0}, 5<<20+100)
				return errors.Join(err, f.Close())
			})
		},
	} {
		must(t, os.RemoveAll(source), os.Mkdir(source, 0o755))
		_, err := Restore(t.Context(), s, image.Ref(), catalog.Restoring{Trust: unsigned, To: source})
		must(t, err, change())
		list, err := s.openList(image.String())
		must(t, err)
		err = Compare(t.Context(), list, source)
		list.Close()
		if want == "" && err != nil || want != "" && (!errors.Is(err, ErrDifferent) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v", want, err)
		}
	}
}

func relink(name, to string) error {
	info, err := os.Lstat(name)
	if err != nil {
		return err
	}
	at := unix.NsecToTimespec(info.ModTime().UnixNano())
	return errors.Join(os.Remove(name), os.Symlink(to, name), unix.UtimesNanoAt(unix.AT_FDCWD, name, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW))
}

func keepTime(name string, change func() error) error {
	info, err := os.Stat(name)
	return errors.Join(err, change(), os.Chtimes(name, time.Time{}, info.ModTime()))
}

// Files that change or vanish while they are read are counted, and so is their directory. The image is good.
func TestFilesChangedDuringBackupAreCounted(t *testing.T) {
	source := t.TempDir()
	large := strings.Repeat("0123456789abcdef", 1<<18)
	for _, name := range []string{"1 grows", "3 vanishes", "4 stays"} {
		write(t, filepath.Join(source, name), large)
	}
	var once sync.Once
	reading := sourceFunc(func(ctx context.Context, w io.Writer) (catalog.Report, error) {
		return Files{Root: source}.Stream(ctx, writerFunc(func(p []byte) (int, error) {
			once.Do(func() { // tar blocks in the first file, because its output is not being read
				f, err := os.OpenFile(filepath.Join(source, "1 grows"), os.O_APPEND|os.O_WRONLY, 0)
				must(t, err)
				_, err = f.WriteString("more")
				must(t, err, f.Close(), os.Remove(filepath.Join(source, "3 vanishes")))
			})
			return w.Write(p)
		}))
	})
	s := newStore(t)
	image, err := s.Take(t.Context(), system, reading, Options{})
	must(t, err)
	if r := image.Sum.Report; r.Changed != 3 || !slices.ContainsFunc(r.Messages, func(m string) bool { return strings.Contains(m, "3 vanishes: File removed") }) {
		t.Errorf("%+v", r)
	}
	if _, err := Prove(t.Context(), s, image.Ref(), t.TempDir(), catalog.Restoring{}); err != nil {
		t.Error(err)
	}
}
