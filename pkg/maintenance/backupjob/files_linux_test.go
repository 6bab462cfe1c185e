package backupjob

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// read lists the regular files that a source writes, without the directory.
func read(t *testing.T, source archive.Source, dir string) (names []string) {
	t.Helper()
	_, err := archive.Pack(t.Context(), source, &strings.Builder{}, &strings.Builder{}, archive.Options{Compression: catalog.Plain, Watch: func(e *listing.Entry) {
		if e.Kind == listing.File {
			names = append(names, strings.TrimPrefix(e.Name, "."+dir+"/"))
		}
	}})
	need(t, err)
	slices.Sort(names)
	return names
}

// GNU tar excludes exactly the files that the matcher for restores and FILES selects.
func TestTarExcludesAgreeWithMatcher(t *testing.T) {
	s := newSite(t, 1)
	all := []string{".hidden", "My Music/1", "a1.txt", "a[1].txt", "ann/.cache/x", "ann/cache/junk", "ann/src/cache/code", `b\c`, "café", "x.tmp", "y.tmp/in"}
	for _, name := range all {
		s.put(name, "x")
	}
	for _, pattern := range []string{"/*/cache", "/*/cache/", "/ann/*", "/a*k", "/ann/**/code", "/My Music", "/a[1].txt", "cache", "*.tmp", ".*", "a[1].txt",
		`a\[1].txt`, "a[!x].txt", "a[[:digit:]].txt", "a[0-9].*", `b\c`, "caf?", "caf??", "ann*junk", "*cache"} {
		if pattern[0] == '/' {
			pattern = s.data + pattern
		}
		want := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return rules.Excludes([]string{pattern}, s.data+"/"+name) })
		if got := read(t, archive.Files{Root: "/", Names: []string{s.data}, Exclude: []string{pattern}}, s.data); !slices.Equal(got, want) {
			t.Errorf("%s: tar has %q, want %q", pattern, got, want)
		}
	}
	link := s.data + "-link"
	need(t, os.Symlink(s.data+"/ann", link))
	if got := read(t, archive.Files{Root: "/", Names: []string{link}, Exclude: []string{link + "/*cache"}}, s.data); !slices.Equal(got, []string{"ann/src/cache/code"}) {
		t.Errorf("behind a link: %q", got)
	}
}

// A shell stands in for ssh. TestBackupOfRemoteHost uses the real one.
func TestPatternsInFiles(t *testing.T) {
	s := newSite(t, 1)
	for _, name := range []string{"ann/mail/1", ".bob/mail/2", "ann/deep/mail/3", "it's [a] file", "plain"} {
		s.put(name, "x")
	}
	before := sshCommand
	t.Cleanup(func() { sshCommand = before })
	sshCommand = []string{"sh", "-c", `exec sh -c "$5"`, "ssh"}
	for _, host := range []string{"", "db9"} {
		o := s.order
		o.Host, o.Files = host, []string{s.data + "/*/mail/", s.data + "/it's [a] file", s.data + "/*.none"}
		o.Exclude = []string{"tmp/", s.data + "/a b"}
		from, err := o.origin(t.Context())
		need(t, err)
		if got := read(t, from.stream, s.data); !slices.Equal(got, []string{".bob/mail/2", "ann/mail/1", "it's [a] file"}) {
			t.Errorf("%q: %q", host, got)
		}
		for _, want := range []string{"nothing matches " + s.data + "/*.none", "tmp/ was taken as /tmp", "nothing matches EXCLUDE"} {
			if !strings.Contains(o.found.String(), want) {
				t.Errorf("%q: %s lacks %q", host, o.found.String(), want)
			}
		}
		o.Files = []string{s.data + "/*.none"}
		if _, err := o.origin(t.Context()); err == nil {
			t.Errorf("%q: a backup of nothing", host)
		}
	}
	for i := range 1000 {
		s.put(fmt.Sprint("many/-", i), "x")
	}
	s.order.Files = []string{s.data + "/many/*"}
	if r, err := s.backUp(); err != nil || r.Image.Sum.Files != 1000 {
		t.Errorf("%+v, %v", r.Image, err)
	}
}

func TestNotesNameFilesThatCannotBeRestored(t *testing.T) {
	s := newSite(t, 1)
	s.put("old", "x")
	need(t, os.Chtimes(s.data+"/old", time.Time{}, time.Unix(-1e6, 0)))
	r, err := s.backUp()
	if err != nil || !strings.Contains(r.Notes, "2242: "+s.data+"/old") {
		t.Errorf("%s, %v", r.Notes, err)
	}
}

func TestPathsLongerThanTheKernelTakesAreRestored(t *testing.T) {
	s := newSite(t, 1)
	root, err := os.OpenRoot(s.data)
	need(t, err)
	defer root.Close()
	deep := strings.Repeat(strings.Repeat("d", 250)+"/", 20)
	need(t, root.MkdirAll(deep, 0o755))
	need(t, root.WriteFile(deep+"file", []byte("content"), 0o640))
	need(t, root.Symlink("file", deep+"link"))
	need(t, root.Link(deep+"file", deep+"twin"))
	r, err := s.backUp()
	if err != nil || !strings.Contains(r.Notes, "clmgr can restore but plain tar cannot: "+s.data[:8]) {
		t.Fatalf("%s, %v", r.Notes, err)
	}
	to := t.TempDir()
	_, err = archive.Prove(t.Context(), s.real, r.Image.Ref(), to, catalog.Restoring{Trust: seal.Trust{Anyway: true}})
	need(t, err)
	_, err = archive.Restore(t.Context(), s.real, r.Image.Ref(), catalog.Restoring{To: to, Trust: seal.Trust{Anyway: true}})
	need(t, err)
	restored, err := os.OpenRoot(to + s.data)
	need(t, err)
	defer restored.Close()
	if text, err := restored.ReadFile(deep + "twin"); err != nil || string(text) != "content" {
		t.Errorf("%q, %v", text, err)
	}
}

func TestStoreThatOthersCanReplaceStillGetsItsImages(t *testing.T) {
	s := newSite(t, 1)
	s.put("a", "x")
	parent := filepath.Dir(s.data) // the store is beside the data
	need(t, os.Chmod(parent, 0o777))
	if r, err := s.backUp(); err != nil || !strings.Contains(r.Notes, parent+", which is above it, has mode 777") {
		t.Errorf("%s, %v", r.Notes, err)
	}
}

func TestSubvolumesAreReadAndOtherFileSystemsReported(t *testing.T) {
	dir := t.TempDir()
	t.Cleanup(func() { _ = exec.Command("umount", "-Rl", dir+"/own").Run() })
	if out, err := exec.Command("sh", "-ec", `cd "$0"; truncate -s 150M disk; mkfs.btrfs -q disk; mkdir own; mount -o loop disk own; cd own
		btrfs subvolume create db; btrfs subvolume create db/inner; echo x >db/table; echo x >db/inner/log; btrfs subvolume snapshot -r db snap
		mkdir 'a: share' scratch; mount -t tmpfs tmpfs 'a: share'; mount -t tmpfs tmpfs scratch`, dir).CombinedOutput(); err != nil {
		t.Skipf("this needs root and btrfs: %v, %s", err, out)
	}
	var skipped []string
	f := archive.Files{Root: "/", OneFS: true, Exclude: []string{"scratch"}, Skipped: func(name string) { skipped = append(skipped, name) }}
	f.Names = withSubvolumes([]string{dir + "/own"}, f)
	if got := read(t, f, dir+"/own"); !slices.Equal(got, []string{"db/inner/log", "db/table"}) || !slices.Equal(skipped, []string{dir + "/own/a: share", dir + "/own/snap"}) {
		t.Errorf("read %q, named %q", got, skipped)
	}
}

// Scripts stand in for a tar that scans a sparse file, and for one that hangs.
func TestBusySourceWithoutOutputIsNotIdle(t *testing.T) {
	for script, works := range map[string]bool{
		`exec dd if=/dev/zero of=/dev/null count=1000000000`: true,
		`exec sleep 60`: false,
	} {
		idle, limit := time.Second, 30*time.Second
		if works { // it runs for two periods, each longer than a busy machine's pause
			idle, limit = 3*time.Second, 7*time.Second
		}
		options := archive.Options{Compression: catalog.Plain, Opaque: true, Idle: idle}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		_, err := archive.Pack(ctx, archive.Command{Path: "sh", Args: []string{"-c", script}, Watch: true}, &strings.Builder{}, &strings.Builder{}, options)
		if cancel(); err == nil || strings.Contains(err.Error(), "no data") == works {
			t.Errorf("%s: %v", script, err)
		}
	}
}

func TestCommandOutputAndLeftoverChildrenAreReported(t *testing.T) {
	program := t.TempDir() + "/backup"
	run := func(script string) (r orders.Report, err error) {
		need(t, os.WriteFile(program, []byte("#!/bin/sh\n"+script), 0o755))
		err = (&task{Do: "take", Command: program}).run(t.Context(), nil, &r, nil)
		return r, err
	}
	if _, err := run("echo no tape; exit 12"); err == nil || !strings.Contains(err.Error(), "12: \"no tape\"") {
		t.Error(err)
	}
	if r, err := run("while echo; do sleep 1; done &"); err != nil || !strings.Contains(r.Notes, "left a process") {
		t.Errorf("%+v, %v", r, err)
	}
}

// unsigned admits the images of a store that has no key.
var unsigned = seal.Trust{Unverified: true}
