package archive

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// names lists the entries of a directory in the store.
func names(t testing.TB, s *Store, dir string) []string {
	t.Helper()
	entries, err := os.ReadDir(s.at.path(dir))
	must(t, err)
	var out []string
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return out
}

func take(t testing.TB, s *Store, n int) catalog.Image {
	t.Helper()
	i, err := s.Take(t.Context(), system, files(n), Options{Compression: catalog.Zstd})
	must(t, err)
	return i
}

// A store that fills up reports it, keeps its images, and is left with no partial image.
func TestFullStoreKeepsExistingImages(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("store", dir, "tmpfs", 0, "size=3m"); err != nil {
		t.Skip("a file system cannot be mounted here: ", err)
	}
	t.Cleanup(func() { must(t, syscall.Unmount(dir, 0)) })
	s, err := Create(t.Context(), dir, "cluster1")
	must(t, err)
	first := take(t, s, 10)
	large := sourceFunc(func(_ context.Context, w io.Writer) (catalog.Report, error) {
		_, err := io.CopyN(w, zeroReader{}, 50<<20)
		return catalog.Report{}, err
	})
	for range 2 {
		_, err = s.Take(t.Context(), system, large, Options{Opaque: true})
		if !errors.Is(err, catalog.ErrFull) || !strings.Contains(err.Error(), "after 2 MiB") {
			t.Errorf("%v", err)
		}
	}
	if have := names(t, s, system.Subject.String()); !slices.Equal(have, []string{"1", counterFile}) {
		t.Errorf("the store has %q", have)
	}
	if _, err := s.Check(t.Context(), first.Ref(), Options{}); err != nil {
		t.Error(err)
	}
	_, err = s.update(first.Ref(), func(i *catalog.Image) error { i.Sum.Size = 4 << 20; return nil })
	must(t, err)
	if err := s.CheckRoom(system.Subject); !errors.Is(err, catalog.ErrFull) || !strings.Contains(err.Error(), "needs about 4 MiB") {
		t.Error(err)
	}
	if same, err := SameFileSystem(dir+"/not/there", dir); !same || err != nil {
		t.Errorf("a directory does not share its own file system: %v", err)
	}
	if same, err := SameFileSystem(dir, filepath.Dir(dir)); same || err != nil {
		t.Errorf("two file systems are one: %v", err)
	}
}

// A node whose store is on its own disk must not back up the image that it is writing.
func TestStoreInsideSourceIsExcluded(t *testing.T) {
	root := t.TempDir()
	write(t, filepath.Join(root, "file"), "content")
	must(t, os.MkdirAll(filepath.Join(root, "var/[*]"), 0o755), os.Symlink("var", filepath.Join(root, "link")))
	s, err := Create(t.Context(), filepath.Join(root, "link/[*]/store"), "cluster1")
	must(t, err)
	image, err := s.Take(t.Context(), system, Files{Root: root}, Options{})
	must(t, err)
	var have []string
	must(t, s.Entries(image.Ref(), func(e listing.Entry) error { have = append(have, e.Name); return nil }))
	if want := []string{"./", "./file", "./link", "./var/", "./var/[*]/", "./var/[*]/store/"}; !slices.Equal(have, want) || image.Root != root {
		t.Errorf("%q, below %s", have, image.Root)
	}
}

type zeroReader struct{}

func (zeroReader) Read(p []byte) (int, error) { clear(p); return len(p), nil }

func TestRefusedStores(t *testing.T) {
	dir := t.TempDir()
	if _, err := Open(t.Context(), dir, "cluster1"); !errors.Is(err, catalog.ErrNoStore) {
		t.Errorf("an empty directory, as below a share that is not mounted: %v", err)
	}
	if _, err := Create(t.Context(), "backup", "cluster1"); err == nil {
		t.Error("a relative path is a store")
	}
	s, err := Create(t.Context(), dir, "cluster1")
	must(t, err)
	take(t, s, 1)
	for _, open := range []func(context.Context, string, string, ...string) (*Store, error){Create, Open} {
		other, err := open(t.Context(), dir, "cluster2")
		must(t, err)
		if _, err := other.Take(t.Context(), system, files(1), Options{}); !errors.Is(err, ErrOtherCluster) {
			t.Error(err)
		}
		s, err := open(t.Context(), dir, "cluster1")
		must(t, err)
		subjects, err := s.Subjects()
		if err != nil || !slices.Equal(subjects, []catalog.Subject{system.Subject}) {
			t.Errorf("%v, %v", subjects, err)
		}
	}
	for _, name := range []string{"", "..", "a/b", ".x", "a\nb"} {
		about := system
		if about.Of = name; true {
			if _, err := s.Take(t.Context(), about, files(1), Options{}); err == nil {
				t.Errorf("%q is a subject", name)
			}
		}
	}
	must(t, os.WriteFile(filepath.Join(dir, storeFile), []byte(`{"version":2,"owner":"cluster1"}`), 0o600))
	if _, err := Open(t.Context(), dir, "cluster1"); err == nil || !strings.Contains(err.Error(), "later version") {
		t.Error(err)
	}
}

// A corrupted image no longer counts, so the previous one is kept. Numbers are never reused.
func TestRetentionIgnoresCorruptedImages(t *testing.T) {
	s := newStore(t)
	for range 4 {
		take(t, s, 30)
	}
	last := catalog.Ref{Subject: system.Subject, Number: 4}
	image, err := s.Image(last)
	must(t, err)
	path := s.at.path(last.String() + "/" + image.File())
	content, err := os.ReadFile(path)
	must(t, err)
	content[len(content)/2] ^= 1
	must(t, os.WriteFile(path, content, 0o600))
	if image, err = s.Check(t.Context(), last, Options{}); !errors.Is(err, catalog.ErrDamaged) || image.State != backup.Damaged || image.Reason == "" {
		t.Fatalf("%s is %s: %v", image, image.State, err)
	}
	if _, err := Restore(t.Context(), s, last, catalog.Restoring{Trust: unsigned, To: t.TempDir()}); err == nil {
		t.Error("a damaged image is restored as if it were good")
	}
	reading, err := s.Read(catalog.Ref{Subject: system.Subject, Number: 2}) // a restore is using it
	must(t, err)
	prune := func(keep int, want ...uint64) {
		t.Helper()
		deleted, suspects, err := s.Prune(system.Subject, keep)
		if err != nil || len(suspects) > 0 || !slices.Equal(deleted, want) {
			t.Errorf("KEEP=%d: deleted %d instead of %d; %d, %v", keep, deleted, want, suspects, err)
		}
	}
	prune(1) // image 1 is the first of its month
	if err := s.Delete(catalog.Ref{Subject: system.Subject, Number: 2}); !errors.Is(err, ErrUsed) {
		t.Error(err)
	}
	reading.Close()
	second := catalog.Ref{Subject: system.Subject, Number: 2}.String()
	must(t, os.WriteFile(s.at.path(second+"/dump.sql"), nil, 0o600))
	prune(1, 2)
	if kept := names(t, s, second+".kept"); !slices.Equal(kept, []string{"dump.sql"}) {
		t.Errorf("of the deleted image's directory, %q is kept", kept)
	}
	must(t, s.at.removeAll(second+".kept"))
	prune(1)
	must(t, s.Delete(last))
	if err := s.Delete(last); !errors.Is(err, catalog.ErrNoImage) {
		t.Error(err)
	}
	if next := take(t, s, 1); next.Number != 5 {
		t.Errorf("after image 4 comes %d", next.Number)
	}
	// Only one of 30 files is left, so later images replace nothing until an administrator has reviewed them.
	take(t, s, 1)
	deleted, suspects, err := s.Prune(system.Subject, 1)
	if err != nil || len(deleted) > 0 || !slices.Equal(suspects, []uint64{5, 6}) {
		t.Errorf("deleted %d in spite of %d, %v", deleted, suspects, err)
	}
	_, err = s.Accept(catalog.Ref{Subject: system.Subject, Number: 6})
	must(t, err)
	_, err = s.Keep(catalog.Ref{Subject: system.Subject, Number: 3}, true)
	must(t, err)
	prune(1, 5)
}

// Two writers get different numbers. A dead writer's leftovers are removed after a day, and a live writer's image is
// kept.
func TestIncompleteImages(t *testing.T) {
	s := newStore(t)
	dead, err := s.Begin(system, Options{})
	must(t, err)
	living, err := s.Begin(system, Options{})
	must(t, err)
	if dead.Ref().Number != 1 || living.Ref().Number != 2 {
		t.Fatalf("%s and %s", dead.Ref(), living.Ref())
	}
	dead.unlock()
	old := time.Now().Add(-25 * time.Hour)
	for _, in := range []*Incoming{dead, living} {
		for _, name := range names(t, s, in.dir) {
			must(t, os.Chtimes(s.at.path(in.dir+"/"+name), old, old))
		}
	}
	images, err := s.Images(system.Subject)
	must(t, err)
	if len(images) != 2 || images[0].State != backup.Incomplete || images[0].Used || !images[1].Used {
		t.Fatalf("%v", images)
	}
	if _, err := s.Read(dead.Ref()); err == nil {
		t.Error("an incomplete image is given out")
	}
	deleted, _, err := s.Prune(system.Subject, 1)
	if err != nil || !slices.Equal(deleted, []uint64{1}) {
		t.Errorf("deleted %d, %v", deleted, err)
	}
	sum, err := Pack(t.Context(), files(3), living, living.List(), Options{})
	must(t, err)
	sum.Checksum++ // differs from what the other side sent
	if _, err := living.Keep(t.Context(), sum); !errors.Is(err, catalog.ErrDamaged) {
		t.Error(err)
	}
	living.Abandon()
	if have := names(t, s, system.Subject.String()); !slices.Equal(have, []string{counterFile}) {
		t.Errorf("left: %q", have)
	}
}

// An image copied to the location of another is not accepted as that image.
func TestMisplacedImageIsRejected(t *testing.T) {
	s := newStore(t)
	take(t, s, 3)
	must(t, os.MkdirAll(s.at.path("system/node2"), 0o700), os.Rename(s.at.path("system/node1/1"), s.at.path("system/node2/1")))
	images, err := s.Images(catalog.Subject{Job: "system", Of: "node2"})
	if err != nil || len(images) != 1 || images[0].State != backup.Damaged || !strings.Contains(images[0].Reason, "is a copy of system/node1/1") {
		t.Errorf("%v, %v", images, err)
	}
}

// A stopped backup leaves neither an image nor a process.
func TestCancelledBackupLeavesNothingBehind(t *testing.T) {
	s := newStore(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	pid := make(chan int, 1)
	source := sourceFunc(func(ctx context.Context, w io.Writer) (catalog.Report, error) {
		return Command{Path: "sh", Args: []string{"-c", "echo $$; sleep 1000 & exec sleep 1000"}}.Stream(ctx, writerFunc(func(p []byte) (int, error) {
			var n int
			for _, c := range strings.TrimSpace(string(p)) {
				n = n*10 + int(c-'0')
			}
			pid <- n
			cancel(errors.New("stopped by an operator"))
			return w.Write(p)
		}))
	})
	_, err := s.Take(ctx, system, source, Options{Opaque: true})
	if err == nil || !strings.Contains(err.Error(), "stopped by an operator") {
		t.Error(err)
	}
	group := <-pid
	for tries := 0; !errors.Is(syscall.Kill(-group, 0), syscall.ESRCH); tries++ { // init reaps the one in the background
		if tries > 1000 {
			t.Fatal("its processes are still there")
		}
		<-time.After(10 * time.Millisecond)
	}
	if have := names(t, s, system.Subject.String()); !slices.Equal(have, []string{counterFile}) {
		t.Errorf("left: %q", have)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// mksysb and savevg write the image file themselves.
func TestTakeFileWithExternalProgram(t *testing.T) {
	s := newStore(t)
	about := system
	about.Format = "mksysb"
	i, err := s.TakeFile(t.Context(), about, func(_ context.Context, path string) (catalog.Report, error) {
		return catalog.Report{Messages: []string{"0512-038"}}, os.WriteFile(path, []byte("a boot image"), 0o644)
	}, Options{Compression: catalog.Zstd})
	must(t, err)
	if i.File() != "image.mksysb" || i.Sum.Size != 12 || i.Sum.Entries != 1 || i.Sum.Report.Messages[0] != "0512-038" {
		t.Errorf("%s: %+v", i.File(), i.Sum)
	}
	if _, err := Restore(t.Context(), s, i.Ref(), catalog.Restoring{Trust: unsigned, To: "/tmp"}); !errors.Is(err, ErrOpaque) {
		t.Error(err)
	}
	_, err = s.TakeFile(t.Context(), about, func(context.Context, string) (catalog.Report, error) { return catalog.Report{}, errors.New("0512-009") }, Options{})
	if err == nil || err.Error() != "0512-009" {
		t.Error(err)
	}
}

// A clean-up that removes large files leaves the records behind. They must not be mistaken for images and push real
// ones out.
func TestImageWithoutArchiveDoesNotCount(t *testing.T) {
	s, err := Create(t.Context(), t.TempDir(), "cluster1")
	must(t, err)
	take(t, s, 10)
	newest := take(t, s, 10)
	path, aside := s.at.path(newest.String()+"/"+newest.File()), filepath.Join(t.TempDir(), "aside")
	must(t, os.Rename(path, aside))
	images, err := s.List("")
	must(t, err)
	if len(images) != 2 || !images[0].State.Counts() || !images[1].Gone() || !strings.Contains(images[1].Reason, newest.File()) {
		t.Errorf("without the newest archive: %+v", images)
	}
	if deleted, _, err := s.Prune(system.Subject, 1); len(deleted) > 0 || err != nil {
		t.Errorf("deleted %v: %v", deleted, err)
	}
	must(t, os.Rename(aside, path))
	if images, err := s.Find(newest.Ref()); err != nil || len(images) != 1 || !images[0].State.Counts() {
		t.Errorf("with the archive back: %+v, %v", images, err)
	}
}

// If a number were reused, the new image would be mistaken for the lost one, and would look older once the lost one is
// put back.
func TestNumbersAreNotReusedAfterJobDirectoryIsLost(t *testing.T) {
	s := newStore(t)
	lost := take(t, s, 3)
	must(t, os.RemoveAll(s.at.path(system.Job)))
	next, err := s.Take(t.Context(), system, files(3), Options{Above: lost.Number})
	if err != nil || next.Number != lost.Number+1 {
		t.Errorf("image %d follows image %d: %v", next.Number, lost.Number, err)
	}
}

// unsigned admits the images of a store that has no key.
var unsigned = seal.Trust{Unverified: true}
