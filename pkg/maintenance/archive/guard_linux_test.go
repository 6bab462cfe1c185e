package archive

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// A user who owns a directory cannot make root write elsewhere by placing a link in it. The system's own links are
// followed.
func TestOtherUsersLinksAreNotFollowed(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, for owners")
	}
	source, outside := t.TempDir(), t.TempDir()
	must(t, os.MkdirAll(filepath.Join(source, "home/bob/docs"), 0o755))
	write(t, filepath.Join(source, "home/bob/docs/passwd"), "bob::0:0")
	s := newStore(t)
	image, err := s.Take(t.Context(), system, Files{Root: source}, Options{})
	must(t, err)
	for _, o := range []catalog.Restoring{{Overwrite: true}, {Only: []string{"/home/bob/docs/passwd"}}, {Only: []string{"/home/bob/docs"}, Overwrite: true}} {
		for _, owner := range []int{4711, 0} {
			o.To, o.Trust = t.TempDir(), unsigned
			link := filepath.Join(o.To, "home/bob/docs")
			must(t, os.MkdirAll(filepath.Dir(link), 0o755), os.Symlink(outside, link), os.Lchown(link, owner, owner))
			_, err := Restore(t.Context(), s, image.Ref(), o)
			_, written := os.Stat(filepath.Join(outside, "passwd"))
			if owner != 0 && (!errors.Is(err, ErrLink) || written == nil) || owner == 0 && (err != nil || written != nil) {
				t.Errorf("%+v with a link of user %d: %v, %v", o, owner, err, written)
			}
			if written == nil {
				must(t, os.Remove(filepath.Join(outside, "passwd")))
			}
		}
	}
}

// If there is not enough space, no file is replaced.
func TestRestoreWithoutSpaceReplacesNothing(t *testing.T) {
	source, to := t.TempDir(), t.TempDir()
	if err := syscall.Mount("target", to, "tmpfs", 0, "size=1m"); err != nil {
		t.Skip("a file system cannot be mounted here: ", err)
	}
	t.Cleanup(func() { must(t, syscall.Unmount(to, 0)) })
	write(t, filepath.Join(source, "a"), strings.Repeat("new", 1<<20))
	write(t, filepath.Join(to, "a"), "old")
	s := newStore(t)
	image, err := s.Take(t.Context(), system, Files{Root: source}, Options{})
	must(t, err)
	_, err = Restore(t.Context(), s, image.Ref(), catalog.Restoring{Trust: unsigned, To: to, Overwrite: true})
	if text, _ := os.ReadFile(filepath.Join(to, "a")); err == nil || !strings.Contains(err.Error(), "no room") || string(text) != "old" {
		t.Errorf("%v; the file has %d bytes", err, len(text))
	}
}

// A compressor gets a signal when its output is no longer read. The error must report the underlying cause.
func TestFullStoreIsReportedWithBzip2(t *testing.T) {
	full := writerFunc(func([]byte) (int, error) { return 0, syscall.ENOSPC })
	random := sourceFunc(func(_ context.Context, w io.Writer) (catalog.Report, error) {
		_, err := io.CopyN(w, rand.NewChaCha8([32]byte{1}), 5<<20) // incompressible
		return catalog.Report{}, err
	})
	_, err := Pack(t.Context(), random, full, io.Discard, Options{Compression: catalog.Bzip2, Opaque: true})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Error(err)
	}
}

// brokenDisk has an image that cannot be read.
type brokenDisk struct {
	place
	broken bool
}

func (d *brokenDisk) open(name string) (io.ReadCloser, error) {
	f, err := d.place.open(name)
	if err == nil && d.broken && strings.Contains(name, "image.") {
		f.Close()
		return io.NopCloser(failingReader{}), nil
	}
	return f, err
}

type failingReader struct{}

func (failingReader) Read([]byte) (int, error) { return 0, &os.PathError{Op: "read", Err: syscall.EIO} }

// An unreadable image has an unknown state. It does not count, so the previous image is kept. It counts again once it
// can be read.
func TestUnreadableImageDoesNotCount(t *testing.T) {
	s := newStore(t)
	take(t, s, 3)
	disk := &brokenDisk{place: s.at, broken: true}
	s = &Store{at: disk}
	ref := catalog.Ref{Subject: system.Subject, Number: 1}
	if i, err := s.Check(t.Context(), ref, Options{}); err == nil || errors.Is(err, catalog.ErrDamaged) || i.State != backup.Unknown {
		t.Errorf("%s: %v", i.State, err)
	}
	disk.broken = false
	if i, err := s.Check(t.Context(), ref, Options{}); err != nil || i.State != backup.Good || i.Reason != "" {
		t.Errorf("%s: %v", i.State, err)
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("stopped"))
	if _, err := s.Check(ctx, ref, Options{}); err == nil || errors.Is(err, catalog.ErrDamaged) {
		t.Errorf("a check that was stopped: %v", err)
	}
}

// The leftovers of a killed test are removed. The files of a running test or of anyone else are kept.
func TestAbandonedTestRestoresAreRemoved(t *testing.T) {
	scratch := t.TempDir()
	for _, name := range []string{"holdfast-test-2147483647-1", "holdfast-test-1-1", "holdfast-test-mine"} {
		must(t, os.MkdirAll(filepath.Join(scratch, name, "files"), 0o700))
	}
	removeAbandoned(scratch)
	left, err := filepath.Glob(scratch + "/*")
	if err != nil || len(left) != 2 {
		t.Errorf("%q %v", left, err)
	}
}
