package backupjob

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
)

// A bench has a store and files, and carries out orders as `clworker backup` does.
type bench struct {
	*testing.T
	dir string
}

func (b bench) path(name string) string { return filepath.Join(b.dir, name) }

func (b bench) write(name, text string, mode os.FileMode) string {
	b.Helper()
	if err := os.WriteFile(b.path(name), []byte(text), mode); err != nil {
		b.Fatal(err)
	}
	return b.path(name)
}

func (b bench) do(o task) orders.Report {
	b.Helper()
	o.Report, o.Store, o.State, o.Owner = b.path("report"), b.path("store"), "/proc", "c"
	if err := work(b.Context(), o); err != nil {
		b.Fatal(err)
	}
	return orders.ReadReport(o.Report)
}

// take backs up the files of a node.
func (b bench) take(node string, change func(*task)) orders.Report {
	b.Helper()
	o := task{Do: "take", About: catalog.About{Subject: catalog.Subject{Job: "system", Of: node}, Node: node}, Files: []string{b.path("files")}, Compress: "gzip", Keep: 5}
	if change != nil {
		change(&o)
	}
	return b.do(o)
}

func (b bench) good(node string) orders.Report {
	b.Helper()
	r := b.take(node, nil)
	if r.Error != "" {
		b.Fatal(r.Error)
	}
	return r
}

// images lists the good images of a node.
func (b bench) images(node string) (numbers []uint64) {
	b.Helper()
	for _, i := range b.do(task{Do: "list"}).Images {
		if i.Of == node && i.State.Counts() {
			numbers = append(numbers, i.Number)
		}
	}
	return numbers
}

// In each of these cases, typical home-made backup scripts report success or delete good images.
func TestCommonBackupScriptMistakesAreAvoided(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("the images' owners can be kept only by root")
	}
	for name, c := range map[string]struct {
		try  func(b bench) orders.Report
		want string // a substring of the reason; empty if the backup succeeds
		kept []uint64
	}{
		"`tar | gzip` ends with 0 although tar has failed": {func(b bench) orders.Report {
			s, err := archive.Open(b.Context(), b.path("store"), "c")
			if err != nil {
				b.Fatal(err)
			}
			tar := archive.Command{Path: "/bin/sh", Args: []string{"-c", "tar --create /bin/sh; exit 2"}}
			if _, err = s.Take(b.Context(), catalog.About{Job: "system", Of: "db1", Node: "db1"}, tar, archive.Options{Compression: catalog.Gzip}); err != nil {
				return orders.Report{Error: err.Error()}
			}
			return orders.Report{}
		}, "has failed", []uint64{1}},
		"a program reads the rest of the script from standard input, so that `exit 1` never runs": {func(b bench) orders.Report {
			program := b.write("program", "#!/bin/sh\ncat >/dev/null\nexit 1\n", 0o755)
			return b.take("db1", func(o *task) { o.Files, o.Command = nil, program })
		}, "has failed", []uint64{1}},
		"the share is not mounted, and the image goes into the directory below": {func(b bench) orders.Report {
			if err := os.Rename(b.path("store/holdfast-store.json"), b.path("elsewhere")); err != nil {
				b.Fatal(err)
			}
			r := b.take("db1", nil)
			if err := os.Rename(b.path("elsewhere"), b.path("store/holdfast-store.json")); err != nil {
				b.Fatal(err)
			}
			return r
		}, "its file system is not mounted", []uint64{1}},
		"the list of files names one that does not exist": {func(b bench) orders.Report {
			return b.take("db1", func(o *task) { o.Files = append(o.Files, b.path("nothing")) })
		}, "no such file", []uint64{1}},
		"four failures leave four torsos, which push out the good images": {func(b bench) orders.Report {
			for range 4 {
				b.take("db1", func(o *task) { o.Files, o.Keep = []string{b.path("nothing")}, 1 })
			}
			return b.take("db1", func(o *task) { o.Keep = 2 })
		}, "", []uint64{1, 2}},
		"`head -n -5` deletes nothing on AIX": {func(b bench) orders.Report {
			for range 6 {
				b.good("db1")
			}
			return b.take("db1", nil)
		}, "", []uint64{1, 4, 5, 6, 7, 8}},
		"the pattern for db1 fits the images of db1_test, too": {func(b bench) orders.Report {
			b.good("db1_test")
			b.good("db1_test")
			b.good("db1")
			r := b.take("db1", func(o *task) { o.Keep = 1 })
			if got := b.images("db1_test"); !slices.Equal(got, []uint64{1, 2}) {
				b.Errorf("images of db1_test: %v", got)
			}
			return r
		}, "", []uint64{1, 3}},
		"the second image of a day has the name of the first": {func(b bench) orders.Report { return b.take("db1", nil) }, "", []uint64{1, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			b := bench{t, t.TempDir()}
			for _, d := range []string{"store", "files"} {
				if err := os.Mkdir(b.path(d), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			b.write("files/a", "content", 0o600)
			if r := b.do(task{Do: "create"}); r.Error != "" {
				t.Fatal(r.Error)
			}
			b.good("db1")
			if r := c.try(b); (r.Error == "") != (c.want == "") || !strings.Contains(r.Error, c.want) {
				t.Errorf("reported: %q, want %q", r.Error, c.want)
			}
			if got := b.images("db1"); !slices.Equal(got, c.kept) {
				t.Errorf("images of db1: %v, want %v", got, c.kept)
			}
		})
	}
}

// The write succeeds, but the store holds different bytes.
func TestImageCorruptedInTransitIsRejected(t *testing.T) {
	dir := t.TempDir()
	s, err := archive.Create(t.Context(), dir, "c")
	if err != nil {
		t.Fatal(err)
	}
	for name, damage := range map[string]func(path string, size int64) error{
		"the end is missing": func(path string, size int64) error { return os.Truncate(path, size-1) },
		"one byte differs": func(path string, size int64) error {
			f, err := os.OpenFile(path, os.O_RDWR, 0)
			if err != nil {
				return err
			}
			defer f.Close()
			_, err = f.WriteAt([]byte{'#'}, size/2)
			return err
		},
	} {
		in, err := s.Begin(catalog.About{Job: "system", Of: "db1", Node: "db1", Begun: time.Now()}, archive.Options{Opaque: true})
		if err != nil {
			t.Fatal(err)
		}
		text := strings.Repeat("content ", 1000)
		sum, err := archive.Pack(t.Context(), archive.Command{Path: "/bin/echo", Args: []string{text}}, in, in.List(), archive.Options{Opaque: true})
		if err != nil {
			t.Fatal(err)
		}
		images, _ := filepath.Glob(fmt.Sprintf("%s/system/db1/*/image.*", dir))
		if len(images) != 1 {
			t.Fatalf("%q", images)
		}
		if err := damage(images[0], sum.Size); err != nil {
			t.Fatal(err)
		}
		if i, err := in.Keep(t.Context(), sum); err == nil {
			t.Errorf("%s: it counts as %s", name, i.State)
		} else if !strings.Contains(err.Error(), "not read back as it was written") {
			t.Errorf("%s: %v", name, err)
		}
		in.Abandon()
		if left, err := s.Images(catalog.Subject{Job: "system", Of: "db1"}); err != nil || len(left) > 0 {
			t.Errorf("%s: left: %+v %v", name, left, err)
		}
	}
}
