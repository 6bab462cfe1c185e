package cspoc

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
)

// A copyRig copies /etc/f from node a to node b, for a group or for a collection. Only known is a stand-in.
type copyRig struct {
	*testNodes
	known drift.Known
}

func newCopyRig(t *testing.T) *copyRig {
	w := &copyRig{testNodes: newTestNodes(t, "a", "b"), known: drift.Known{Differs: true, Compared: true}}
	w.files()
	w.def.FileCollections = []cluster.FileCollection{{Name: "fc", Files: []string{"/etc/f"}, Source: "a"}}
	w.def.ResourceGroups = []cluster.ResourceGroup{{Name: "shop", Nodes: []string{"a", "b"}}}
	for _, d := range w.all {
		d.known = func(_, _, _ string) drift.Known { return w.known }
	}
	return w
}

func (w *copyRig) path(node string) string { return filepath.Join(w.dirs[node], "etc/f") }

func (w *copyRig) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *copyRig) attributes(node string) fileattr.Attributes {
	w.t.Helper()
	f, err := openReplacement(w.path(node))
	w.must(err)
	defer f.Close()
	return f.Attributes
}

// put writes the file. With a list, the mode's bits for the group are the mask.
func (w *copyRig) put(node, content string, mode uint32, list *fileattr.List) {
	w.t.Helper()
	w.write(node, "etc/f", content, 0o600)
	a := w.attributes(node)
	a.Mode, a.List = mode, list
	f, err := os.Open(w.path(node))
	w.must(err)
	defer f.Close()
	w.must(a.Apply(f))
}

// listFor names the test's own user, because a user namespace may know no other.
func listFor(group, rights uint32) *fileattr.List {
	return &fileattr.List{Group: group, Named: []fileattr.Entry{{ID: uint32(os.Getuid()), Rights: rights}}}
}

func (w *copyRig) run(r api.RemoteRequest) api.FileResult {
	w.t.Helper()
	r.ID = member.NewID()
	op := w.do("a", r)
	return op.Nodes[len(op.Nodes)-1].Files[0]
}

func (w *copyRig) sync(c api.CollectionSync) api.FileResult {
	if c.Source = "a"; c.Group != "" {
		c.Files = []string{"/etc/f"}
	} else {
		c.Names = []string{"fc"}
	}
	return w.run(api.RemoteRequest{Collection: &c})
}

func (w *copyRig) restore() api.FileResult {
	return w.run(api.RemoteRequest{Nodes: []string{"b"}, Restore: &api.FileRestore{Path: "/etc/f"}})
}

func forBoth(t *testing.T, test func(w *copyRig, c api.CollectionSync)) {
	for name, c := range map[string]api.CollectionSync{"group": {Group: "shop"}, "collection": {}} {
		t.Run(name, func(t *testing.T) { test(newCopyRig(t), c) })
	}
}

func TestCopyKeepsAttributesAndCanBeUndone(t *testing.T) {
	forBoth(t, func(w *copyRig, c api.CollectionSync) {
		w.put("a", "new", 0o600, nil)
		w.put("b", "old", 0o640, listFor(0, 4))
		if err := unix.Setxattr(w.path("b"), "user.own", []byte("b"), 0); err != nil {
			w.t.Log("this file system has no attributes of users:", err)
		}
		then := time.Unix(1e9, 0)
		w.must(os.Chtimes(w.path("b"), then, then))
		before := w.attributes("b")
		r, after := w.sync(c), w.attributes("b")
		if w.read("b", "etc/f") != "new" || !after.Equal(&before) || r.Undo != "clmgr restore file /etc/f NODE=b" {
			w.t.Fatalf("%+v: %+v became %+v", r, before, after)
		}
		kept, _ := os.Stat(formerStore(w.all["b"].backups).ContentOf(w.path("b")))
		if beside, _ := os.ReadDir(filepath.Dir(w.path("b"))); len(beside) != 1 || kept.Mode() != 0o600 {
			w.t.Errorf("beside it: %v; the former copy: %v", beside, kept.Mode())
		}
		w.put("b", "edited", 0o644, nil)
		r, after = w.restore(), w.attributes("b")
		if info, _ := os.Stat(w.path("b")); w.read("b", "etc/f") != "old" || !after.Equal(&before) || !info.ModTime().Equal(then) {
			w.t.Fatalf("%+v: %+v", r, after)
		}
		if edit, _ := os.ReadFile(r.Detail[strings.LastIndex(r.Detail, " ")+1:]); string(edit) != "edited" || w.restore().State != api.FileSame {
			w.t.Errorf("the edit is lost, or a second restore changes the file: %+v", r)
		}
	})
}

func TestEditOutlivesLaterCopies(t *testing.T) {
	forBoth(t, func(w *copyRig, c api.CollectionSync) {
		w.put("b", "edited", 0o600, nil)
		w.known.AcceptedFor, c.Overwrite = "shop", true
		var details []string
		for _, content := range []string{"one", "two", "three"} {
			w.put("a", content, 0o600, nil)
			details = append(details, w.sync(c).Detail)
		}
		_, aside, _ := strings.Cut(details[0], "set aside as ")
		if edit, err := os.ReadFile(aside); string(edit) != "edited" || w.read("b", "etc/f") != "three" || strings.Contains(details[2], "aside") {
			w.t.Errorf("%q, %v: %q", edit, err, details)
		}
	})
}

func TestNewFileHasTheRightsOfItsSource(t *testing.T) {
	for _, list := range []*fileattr.List{nil, listFor(0, 4)} {
		forBoth(t, func(w *copyRig, c api.CollectionSync) {
			w.put("b", "", 0o775, listFor(7, 7))
			inherited := make([]byte, 100)
			n, err := unix.Getxattr(w.path("b"), "system.posix_acl_access", inherited)
			w.must(err)
			w.must(unix.Setxattr(filepath.Dir(w.path("b")), "system.posix_acl_default", inherited[:n], 0))
			w.must(os.Remove(w.path("b")))
			w.put("a", "new", 0o640, list)
			if r, want, got := w.sync(c), w.attributes("a"), w.attributes("b"); r.State != api.FileCreated || !got.Equal(&want) {
				w.t.Errorf("%+v: %+v", r, got)
			}
			if r := w.restore(); r.State != api.FileRemoved || w.read("b", "etc/f") != "[no such file or directory]" {
				w.t.Errorf("%+v", r)
			}
		})
	}
}

func TestRightsAfterACopy(t *testing.T) {
	type rights struct {
		mode uint32
		list *fileattr.List
	}
	group, collection := api.CollectionSync{Group: "shop"}, api.CollectionSync{}
	closing := api.CollectionSync{Group: "shop", Parts: []api.CopyPart{{Node: "b", Path: "/etc/f", Rights: true}}}
	for name, c := range map[string]struct {
		sync                 api.CollectionSync
		source, target, want rights
		content              string
	}{
		"a group's file keeps its mode":         {group, rights{0o644, nil}, rights{0o600, nil}, rights{0o600, nil}, "new"},
		"a mask is not given to the group":      {group, rights{0o640, listFor(0, 4)}, rights{0o600, nil}, rights{0o600, nil}, "new"},
		"a secret is not put into an open file": {group, rights{0o600, nil}, rights{0o644, nil}, rights{0o644, nil}, "old"},
		"a secret is closed":                    {closing, rights{0o640, nil}, rights{0o644, nil}, rights{0o640, nil}, "old"},
		"it is closed with the source's list":   {closing, rights{0o640, listFor(0, 4)}, rights{0o644, nil}, rights{0o640, listFor(0, 4)}, "old"},
		"it is closed and keeps its own list":   {closing, rights{0o600, nil}, rights{0o644, listFor(4, 4)}, rights{0o640, listFor(0, 4)}, "old"},
		"it is not opened to all":               {closing, rights{0o644, nil}, rights{0o600, nil}, rights{0o600, nil}, "old"},
		"it is not opened to the group":         {closing, rights{0o640, nil}, rights{0o600, nil}, rights{0o600, nil}, "old"},
		"a collection's mode leaves the mask":   {collection, rights{0o644, nil}, rights{0o660, listFor(0, 6)}, rights{0o664, listFor(4, 6)}, "new"},
		"a wider mask would wake an entry":      {collection, rights{0o660, nil}, rights{0o640, listFor(4, 6)}, rights{0o640, listFor(4, 6)}, "old"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newCopyRig(t)
			w.put("a", "new", c.source.mode, c.source.list)
			w.put("b", "old", c.target.mode, c.target.list)
			want := w.attributes("b")
			want.Mode, want.List = c.want.mode, c.want.list
			if r, got := w.sync(c.sync), w.attributes("b"); !got.Equal(&want) || w.read("b", "etc/f") != c.content {
				t.Errorf("%+v: mode %o, %+v", r, got.Mode, got.List)
			}
		})
	}
}

func TestCopyIsRefused(t *testing.T) {
	for want, prepare := range map[string]func(w *copyRig){
		"2 hard links":      func(w *copyRig) { w.must(os.Link(w.path("b"), w.path("b")+"2")) },
		"accepted for shop": func(w *copyRig) { w.known.AcceptedFor = "shop" },
		"not a regular file": func(w *copyRig) {
			w.must(os.Rename(w.path("b"), w.path("b")+"2"))
			w.must(os.Symlink("f2", w.path("b")))
		},
	} {
		forBoth(t, func(w *copyRig, c api.CollectionSync) {
			w.put("a", "new", 0o644, nil)
			w.put("b", "old", 0o644, nil)
			prepare(w)
			if r := w.sync(c); r.State != api.FileRefused || !strings.Contains(r.Detail, want) || w.read("b", "etc/f") != "old" {
				w.t.Fatalf("want %q, got %+v", want, r)
			} else if c.Overwrite = true; strings.Contains(r.Detail, "OVERWRITE") != (w.sync(c).State == api.FileReplaced) {
				w.t.Errorf("OVERWRITE does not do what this says: %s", r.Detail)
			}
		})
	}
}

func TestFileThatHasChangedSinceTheComparisonStays(t *testing.T) {
	for i, known := range []drift.Known{{Differs: true, Looked: drift.FileTime() - int64(time.Minute)}, {Differs: true, Unseen: true}} {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			w := newCopyRig(t)
			w.put("a", "new", 0o644, nil)
			w.put("b", "old", 0o644, nil)
			w.all["b"].known = func(_, _, _ string) drift.Known { return known }
			if r := w.sync(api.CollectionSync{Group: "shop"}); !strings.Contains(r.Detail, "has changed on b") || w.read("b", "etc/f") != "old" {
				t.Errorf("%+v", r)
			}
		})
	}
}

func TestRestoreNeedsItsOwnRecord(t *testing.T) {
	w := newCopyRig(t)
	w.put("a", "new", 0o644, nil)
	w.put("b", "old", 0o644, nil)
	if r := w.restore(); !strings.Contains(r.Detail, "no former copy") {
		t.Errorf("%+v", r)
	}
	w.sync(api.CollectionSync{})
	w.must(os.WriteFile(formerStore(w.all["b"].backups).ContentOf(w.path("b")), []byte("of an older daemon"), 0o600))
	if r := w.restore(); !strings.Contains(r.Detail, "by hand") || w.read("b", "etc/f") != "new" {
		t.Errorf("%+v", r)
	}
}
