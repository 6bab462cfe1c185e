package backupjob

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// A smallStore is a real store on a simulated small disk.
type smallStore struct {
	stores.Store
	dir  string
	size int64
}

func (s *smallStore) used() (bytes int64) {
	_ = filepath.WalkDir(s.dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(e.Name(), "image.tar") {
			info, _ := e.Info()
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}

// Take fails like a disk that fills up during the backup.
func (s *smallStore) Take(ctx context.Context, about catalog.About, source archive.Source, o archive.Options) (catalog.Image, error) {
	image, err := s.Store.Take(ctx, about, source, o)
	if err == nil && s.used() > s.size {
		return catalog.Image{}, errors.Join(catalog.ErrFull, s.Delete(image.Ref()))
	}
	return image, err
}

func need(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A site is a job with real files, the real tar and a real store.
type site struct {
	t     *testing.T
	data  string
	real  *archive.Store
	store *smallStore
	order task
}

func newSite(t *testing.T, keep int) *site {
	dir, err := os.MkdirTemp("/dev/shm", "holdfast-test-") // each image is flushed several times
	if err != nil {
		dir = t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s := &site{t: t, data: dir + "/data"}
	need(t, os.Mkdir(s.data, 0o755))
	s.real, err = archive.Create(t.Context(), dir+"/store", "c")
	need(t, err)
	s.store = &smallStore{s.real, dir + "/store", 1 << 40}
	s.order = task{State: t.TempDir(), Files: []string{s.data}, Compress: "none", Keep: keep,
		About: catalog.About{Subject: catalog.Subject{Job: "db", Of: "n1"}}}
	return s
}

func (s *site) put(name, text string) {
	s.t.Helper()
	need(s.t, os.MkdirAll(filepath.Dir(s.data+"/"+name), 0o755))
	need(s.t, os.WriteFile(s.data+"/"+name, []byte(text), 0o644))
}

func (s *site) backUp() (r orders.Report, err error) {
	o := s.order
	err = o.take(s.t.Context(), s.store, &archive.Progress{}, &r)
	return r, err
}

func (s *site) images() []catalog.Image {
	images, err := s.real.List("db")
	need(s.t, err)
	return images
}

// needed returns the images that stay for another reason than their age.
func (s *site) needed() []rules.Image {
	facts := catalog.Facts(s.images(), s.order.About.Subject)
	for i := range facts {
		facts[i].Begun = time.Time{}
	}
	deletable, _ := rules.Prune(facts, s.order.Keep)
	return slices.DeleteFunc(facts, func(i rules.Image) bool { return slices.Contains(deletable, i.Number) })
}

func TestWrongDataOfTheSameSizeLeavesAGoodImage(t *testing.T) {
	s := newSite(t, 5)
	for _, text := range []string{"right", "wrong", "wrong", "wrong", "wrong", "wrong", "wrong"} {
		s.put("dump", text)
		_, err := s.backUp()
		need(t, err)
	}
	if images := s.images(); len(images) != 6 || images[0].Number != 1 {
		t.Error(images)
	}
}

func TestFourHundredNights(t *testing.T) {
	for seed := range uint64(4) {
		if testing.Short() && seed > 0 {
			break
		}
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { fourHundredNights(t, seed) })
	}
}

// Each fault lasts several nights, often more than KEEP. Images are judged by the data that the test has put into the
// files.
func fourHundredNights(t *testing.T, seed uint64) {
	const files, imageSize = 20, 192 << 10
	random, keep, dumps := rand.New(rand.NewPCG(seed, 1)), 2+int(seed/2), seed%2 == 1
	s := newSite(t, keep)
	fill := func(count, size, version int) {
		need(t, os.RemoveAll(s.data))
		need(t, os.Mkdir(s.data, 0o755))
		for i := range count {
			s.put(fmt.Sprint(i), strings.Repeat(fmt.Sprintf("%7d\n", version), size/8))
		}
	}
	troubles := []string{"not mounted", "truncated", "shrinking", "missing", "crash", "damage", "disk taken", "encrypted"}
	real := map[uint64]bool{} // images with at least nine tenths of the true data
	trouble, left, size, version, quiet := "", 5, 8000, 0, 0
	seen := map[string]int{}
	for night := range 400 {
		if testing.Short() && night == 60 {
			break
		}
		if left--; left < 0 {
			if trouble == "encrypted" { // the administrator has restored the files and confirms it
				fill(files, 8000, 0)
				s.store.size = 1 << 40
				r, _ := s.backUp()
				_, err := s.real.Accept(r.Image.Ref())
				need(t, err)
				real[r.Image.Number] = true
			}
			if trouble, left = map[bool]string{true: troubles[len(seen)%len(troubles)]}[trouble == ""], 2+random.IntN(8); len(seen) == len(troubles) && trouble != "" {
				trouble = troubles[random.IntN(len(troubles))]
			}
			if trouble == "encrypted" && dumps { // indistinguishable from this job's normal behaviour
				seen[trouble]++
				trouble = "crash"
			}
			if trouble != "" {
				seen[trouble]++
			}
			s.store.size = int64(keep+1+5*random.IntN(2)) * imageSize
			size, quiet = 8000, 0
		}
		if dumps {
			version++
		}
		fill(files, size, version)
		switch trouble {
		case "not mounted":
			fill(0, 0, 0)
		case "truncated":
			fill(files, 8*random.IntN(2), version)
		case "shrinking":
			size = size * 85 / 100
			fill(files, size, version)
			if !dumps { // a change of all files would raise the alarm before the size does
				fill(files*size/8000, 8000, version)
			}
		case "missing":
			need(t, os.RemoveAll(s.data))
		case "encrypted":
			fill(files, size, -night)
		case "disk taken":
			s.store.size = imageSize
		case "crash":
			dir := fmt.Sprintf("%s/db/n1/%d.incomplete", s.store.dir, s.images()[len(s.images())-1].Number+1)
			need(t, os.Mkdir(dir, 0o700))
			need(t, os.WriteFile(dir+"/image.tar", make([]byte, imageSize), 0o600))
		case "damage":
			if good := orders.GoodImages(s.images(), s.order.About.Subject); len(good) > 1 && real[good[0].Number] && real[good[1].Number] {
				i := good[random.IntN(2)]
				need(t, os.WriteFile(s.store.dir+"/"+i.String()+"/"+i.File(), make([]byte, imageSize), 0o600))
				if _, err := s.real.Check(t.Context(), i.Ref(), archive.Options{}); err == nil {
					t.Fatal("the damage was not found")
				}
			}
		}
		r, err := s.backUp()
		whole := trouble == "" || trouble == "crash" || trouble == "damage"
		if r.Image != nil {
			real[r.Image.Number] = whole
		}
		lost := trouble == "not mounted" || trouble == "truncated" || trouble == "missing" || trouble == "encrypted" || size < 4000
		if whole && err != nil || lost && err == nil {
			t.Fatalf("night %d, %q: %v; %+v", night, trouble, err, catalog.Facts(s.images(), s.order.About.Subject))
		}
		usable, images := 0, s.images()
		for _, i := range images {
			if i.State.Counts() && real[i.Number] {
				usable++
			}
		}
		if usable == 0 || len(images) > 4*keep+4+9 {
			t.Fatalf("night %d, %q: %d of the images %v have the real data", night, trouble, usable, images)
		}
		if quiet++; trouble == "" && quiet > keep+1 {
			facts := catalog.Facts(images, s.order.About.Subject)
			counting := 0
			for _, f := range facts {
				if f.State.Counts() {
					counting++
				}
			}
			if counting < keep || counting > keep+1 /* the first of the month */ || rules.Judge(facts).Next.Changed != 0 {
				t.Fatalf("night %d: the store has not returned to KEEP=%d: %v", night, keep, images)
			}
		}
	}
	t.Log(seen)
}

func TestVanishedPathFailsBackup(t *testing.T) {
	s := newSite(t, 1)
	s.put("big/a", strings.Repeat("x", 100_000))
	s.put("small/b", "b")
	s.put("c.dump", "c")
	s.order.Files = []string{s.data + "/big", s.data + "/small/", s.data + "/*.dump"}
	s.put("big/more", "x")
	s.put("big/still more", "x")
	_, err := s.backUp()
	need(t, err)
	need(t, errors.Join(os.Remove(s.data+"/small/b"), os.Remove(s.data+"/c.dump")))
	var r orders.Report
	for range 3 {
		if r, err = s.backUp(); !errors.Is(err, errFinal) || !strings.Contains(err.Error(), "/small") || !strings.Contains(err.Error(), "*.dump") {
			t.Fatal(err)
		}
	}
	if images := s.images(); images[0].Number != 1 || !r.Image.Collapsed() {
		t.Fatal(images)
	}
	_, err = s.real.Accept(r.Image.Ref())
	need(t, err)
	if r, err = s.backUp(); err != nil || len(s.needed()) != 1 || !strings.Contains(r.Notes, "nothing matches "+s.data+"/*.dump") {
		t.Errorf("%v, %v, %s", err, s.images(), r.Notes)
	}
}

// In each case the new images are as large as the old ones, so the totals show nothing.
func TestLastImageOfPathSurvivesChangeOfFiles(t *testing.T) {
	for name, c := range map[string]struct {
		files, exclude []string
		stays          bool
	}{
		"another path takes its place":  {[]string{"big", "db2"}, nil, true},
		"it is forgotten":               {[]string{"big"}, nil, true},
		"a pattern is mistyped":         {[]string{"big", "db/*.dmp"}, nil, true},
		"its new place is not mounted":  {[]string{"big", "empty"}, nil, true},
		"EXCLUDE takes too much":        {[]string{"big", "db"}, []string{"db"}, true},
		"a path is added":               {[]string{"big", "db", "db2"}, nil, false},
		"the directory above is listed": {[]string{""}, nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1)
			s.put("big/a", strings.Repeat("x", 10_000))
			s.put("db/1.dump", "real")
			s.put("db2/1.dump", "test")
			need(t, os.Mkdir(s.data+"/empty", 0o755))
			s.order.Files = []string{s.data + "/big", s.data + "/db"}
			_, err := s.backUp()
			need(t, err)
			s.order.Files, s.order.Exclude = nil, c.exclude
			for _, f := range c.files {
				s.order.Files = append(s.order.Files, s.data+"/"+f)
			}
			var r orders.Report
			for night := range 3 {
				r, err = s.backUp()
				need(t, err)
				if told := strings.Contains(r.Notes, "no longer reads "+s.data+"/db:"); told != (c.stays && night == 0) {
					t.Errorf("night %d: %q", night, r.Notes)
				}
			}
			facts := s.needed()
			if (facts[0].Number == 1) != c.stays || len(facts) > 2 || len(rules.MakeRoom(facts, 1)) > 0 {
				t.Fatalf("%+v", facts)
			}
			_, err = s.real.Accept(r.Image.Ref())
			need(t, err)
			if _, err = s.backUp(); err != nil || len(s.needed()) != 1 {
				t.Errorf("after the change was accepted: %v, %v", s.images(), err)
			}
		})
	}
}

// The test replaces the kernel's mount table. The files below the mount point look like the real ones.
func TestUnmountedFileSystemIsNoticed(t *testing.T) {
	for name, c := range map[string]struct {
		stays, goes string // lines of the table; @ is the job's directory
		fails       bool
	}{
		"at the path":        {"", "/dev/sdb @/my\\040db ext4", true},
		"above it":           {"", "server:/data @ nfs4", true},
		"right below it":     {"", "tmpfs @/my\\040db/log tmpfs", true},
		"a container's":      {"", "tmpfs @/my\\040db/log/shm tmpfs", false},
		"a user's":           {"", "sshfs @/my\\040db/log fuse.sshfs", false},
		"an automounter's":   {"auto.data @ autofs", "server:/db @/my\\040db nfs4", false},
		"a resource group's": {"", "/dev/mapper/datavg-log @/my\\040db/log xfs", false},
		"beside the path":    {"", "/dev/sdb @/other ext4", false},
	} {
		t.Run(name, func(t *testing.T) {
			s, kernels := newSite(t, 1), mountTable
			t.Cleanup(func() { mountTable = kernels })
			mount := func(lines ...string) {
				var table []mtab.Mount
				for _, line := range lines {
					if f := strings.Fields(line); len(f) == 3 {
						point := strings.ReplaceAll(mtab.Unescape(f[1]), "@", s.data)
						table = append(table, mtab.Mount{Source: f[0], Point: point, Type: f[2]})
					}
				}
				mountTable = func() []mtab.Mount { return table }
			}
			s.put("my db/log/shm/a", "content")
			s.order.Files, s.order.Shared = []string{s.data + "/my db"}, []string{orders.VolumePrefix("datavg")}
			mount(c.stays, c.goes)
			_, err := s.backUp()
			need(t, err)
			mount(c.stays)
			for range 3 {
				if _, err := s.backUp(); (err != nil) != c.fails || err != nil && !strings.Contains(err.Error(), "is no longer mounted") {
					t.Fatalf("without the mount: %v", err)
				}
			}
			if images := s.needed(); (images[0].Number == 1) != c.fails {
				t.Errorf("left are %v", images)
			}
			mount(c.stays, c.goes)
			_, err = s.backUp()
			need(t, err)
		})
	}
}
