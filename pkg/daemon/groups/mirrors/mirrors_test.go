package mirrors

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/resource/drbd"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/test/fake/volume"
)

// A disk is a stand-in for one node's executor.
type disk struct {
	executor.Executor
	content         drbd.Content
	image           string // a real file, which the guard against erasing a repository volume reads
	format          string
	refusal, defect error
	tasks           []drbd.Task
}

func (d *disk) MetadataFormat() string { return cmp.Or(d.format, "v08") }

func (d *disk) Inspect(context.Context, executor.Resource, string) (drbd.Content, error) {
	return d.content, d.refusal
}

func (d *disk) Format(_ context.Context, _ executor.Resource, t drbd.Task) error {
	d.tasks = append(d.tasks, t)
	return d.defect
}

type lab struct {
	*membertest.Cluster
	part *Mirrors
	a, b *disk
}

// newLab has a third node w, on which the operator works. It is not the leader.
func newLab(t *testing.T) *lab {
	l := &lab{Cluster: membertest.New(t, "w", "a", "b"), a: &disk{}, b: &disk{}}
	l.a.content.Bytes, l.b.content.Bytes = 1<<30, 1<<30
	d := membertest.Definition("w", "a", "b")
	d.MirroredDisks = []cluster.MirroredDisk{{Name: "shop", Disk: "/dev/shop"}, {Name: "unused", Disk: "/dev/unused", Port: 7789}}
	d.FileSystems = []cluster.FileSystem{{Name: "fs", Device: "/dev/holdfast/shop", MountPoint: "/shop", Type: "xfs"}}
	d.ResourceGroups = []cluster.ResourceGroup{{Name: "rg", Nodes: []string{"a", "b"}, MirroredDisks: []string{"shop"}, FileSystems: []string{"fs"}}}
	d.Defaults()
	l.Found(d)
	l.Lead("a")
	l.part = New(l.Member("w"), nil)
	for name, x := range map[string]*disk{"a": l.a, "b": l.b} {
		x.image = t.TempDir() + "/disk"
		if err := errors.Join(os.WriteFile(x.image, nil, 0o600), os.Truncate(x.image, repository.MinLabSize)); err != nil {
			t.Fatal(err)
		}
		New(l.Member(name), executor.Registry{executor.KindMirroredDisk: x}).contentOf = func(string, bool) (ondisk.Content, error) { return repository.ContentOf(x.image, true) }
	}
	return l
}

func (l *lab) ask(q api.FormatMirror) (api.MirrorFormatting, error) {
	return l.part.Format(context.Background(), api.Caller{User: "root"}, q)
}

func (l *lab) format(from string, between func()) (api.MirrorFormatting, error) {
	plan, err := l.ask(api.FormatMirror{Name: "shop", From: from, Look: true})
	if err != nil {
		return plan, err
	}
	between()
	return l.ask(api.FormatMirror{Name: "shop", From: from, Confirm: "shop", Plan: plan.Plan})
}

func (l *lab) copies() *copies.Set { return l.Member("w").View().Group("rg").Copies }

func (l *lab) name(source string) {
	l.Commit(&state.Command{Copy: &copies.Command{Group: "rg", Source: &copies.Source{Node: source, Formatted: true}}})
}

func whole(current, parent uint64) *drbd.Metadata {
	return &drbd.Metadata{Format: "v08", Whole: true, Current: current, Parent: parent}
}

func TestFormatErasesBothDisksAndMakesTheFileSystemOnTheSmaller(t *testing.T) {
	l := newLab(t)
	l.a.content.Bytes, l.a.content.Holds = 2<<30, "an XFS file system"
	done, err := l.format("", func() {
		if len(l.a.tasks)+len(l.b.tasks) > 0 {
			t.Error("a look has formatted a disk")
		}
	})
	if err != nil || !slices.Contains(done.Steps, "/dev/shop on a (2048 MiB) has an XFS file system. This is erased.") {
		t.Fatalf("%+v, %v", done, err)
	}
	if !slices.Equal(l.b.tasks, []drbd.Task{{Source: true, FileSystem: "xfs", MountPoint: "/shop"}}) || !slices.Equal(l.a.tasks, []drbd.Task{{}}) {
		t.Errorf("a: %+v, b: %+v", l.a.tasks, l.b.tasks)
	}
	if set := l.copies(); !slices.Equal(set.Current, []string{"b"}) || set.IsKept("a") {
		t.Errorf("%+v", set)
	}
}

func TestUntriedUsesOfVersionNineAreRefused(t *testing.T) {
	for _, c := range []struct {
		formatOnA, from, want string
		peers                 int
	}{{"v08", "", "Install the same version", 1}, {"v09", "b", "drbdadm forget-peer", 2}, {"v09", "b", "", 1}, {"v09", "", "", 2}} {
		l := newLab(t)
		l.a.format, l.b.format = c.formatOnA, "v09"
		l.b.content.Metadata = &drbd.Metadata{Format: "v09", Whole: true, Current: 32, Peers: c.peers}
		_, err := l.format(c.from, func() {})
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want) || len(l.a.tasks)+len(l.b.tasks) > 0) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestFromKeepsThePeersCopyOnlyIfItIsRelated(t *testing.T) {
	for _, c := range []struct {
		peer *drbd.Metadata
		keep bool
	}{{nil, false}, {whole(32, 0), true}, {whole(16, 0), true}, {&drbd.Metadata{Format: "v08", Current: 48}, false}} {
		l := newLab(t)
		l.a.content.Metadata, l.b.content.Metadata = c.peer, whole(32, 16)
		_, err := l.format("b", func() {})
		if err != nil || !slices.Equal(l.b.tasks, []drbd.Task{{Source: true, Keep: true}}) || !slices.Equal(l.a.tasks, []drbd.Task{{Keep: c.keep}}) {
			t.Errorf("%+v: %v; a: %+v, b: %+v", c.peer, err, l.a.tasks, l.b.tasks)
		}
	}
}

func TestRefusalWritesNothingOnEitherNode(t *testing.T) {
	for words, spoil := range map[string]func(l *lab, a, b *drbd.Content){
		"node b: it is mounted":   func(l *lab, _, _ *drbd.Content) { l.b.refusal = errors.New("it is mounted") },
		"If that cluster is gone": func(l *lab, _, _ *drbd.Content) { volume.Format(t, l.b.image) },
		"disk.unreadable":         func(l *lab, _, _ *drbd.Content) { l.b.image += ".unreadable" },
		"Did you mean FROM=b?":    func(_ *lab, _, b *drbd.Content) { b.Holds = "an ext file system" },
		"keep its data: no room":  func(_ *lab, a, _ *drbd.Content) { a.NoRoom = "no room" },
		"Enlarge it there":        func(_ *lab, _, b *drbd.Content) { b.Bytes -= 4096 },
		"half copied":             func(_ *lab, a, _ *drbd.Content) { a.Metadata = &drbd.Metadata{Format: "v08", Current: 16} },
		"Convert it first":        func(_ *lab, a, _ *drbd.Content) { a.Metadata = &drbd.Metadata{Format: "v09", Whole: true} },
		"on b. Use FROM=b":        func(_ *lab, a, b *drbd.Content) { a.Metadata, b.Metadata = whole(16, 0), whole(32, 16) },
		"after a split brain":     func(_ *lab, a, b *drbd.Content) { a.Metadata, b.Metadata = whole(32, 16), whole(48, 16) },
		"is not a current copy": func(l *lab, a, b *drbd.Content) { // both disks were enlarged
			a.Holds, b.Holds = "an XFS file system", "an XFS file system"
			l.name("b")
		},
		"clmgr confirm data_loss rg NODE=a": func(l *lab, a, b *drbd.Content) {
			a.Metadata, b.Metadata = whole(16, 0), whole(32, 0)
			l.name("b")
		},
	} {
		l := newLab(t)
		spoil(l, &l.a.content, &l.b.content)
		if _, err := l.format("a", func() {}); err == nil || !strings.Contains(err.Error(), words) || len(l.a.tasks)+len(l.b.tasks) > 0 {
			t.Errorf("%s: %v; a: %+v, b: %+v", words, err, l.a.tasks, l.b.tasks)
		}
	}
}

func TestBadRequestsAreRefused(t *testing.T) {
	l := newLab(t)
	for words, q := range map[string]api.FormatMirror{
		"did you mean":        {Name: "shp", Look: true},
		"is in no group":      {Name: "unused", Look: true},
		"are on a and b":      {Name: "shop", From: "w", Look: true},
		"confirm must repeat": {Name: "shop", Confirm: "yes", Plan: "1"},
		"have changed":        {Name: "shop", Confirm: "shop", Plan: "1"},
	} {
		if _, err := l.ask(q); err == nil || !strings.Contains(err.Error(), words) || len(l.a.tasks)+len(l.b.tasks) > 0 {
			t.Errorf("%+v: %v", q, err)
		}
	}
}

func TestAnswerToAnOldQuestionErasesNothing(t *testing.T) {
	for _, change := range []func(*lab){func(l *lab) { l.b.content.Holds = "an XFS file system" }, func(l *lab) { l.name("a") }} {
		l := newLab(t)
		if _, err := l.format("", func() { change(l) }); api.CodeOf(err) != api.CodeConflict || len(l.a.tasks)+len(l.b.tasks) > 0 {
			t.Errorf("%v; a: %+v, b: %+v", err, l.a.tasks, l.b.tasks)
		}
	}
}

func TestPeerIsNotErasedIfTheSourceFails(t *testing.T) {
	l := newLab(t)
	l.a.defect = errors.New("drbdmeta has refused")
	if _, err := l.format("a", func() {}); err == nil || len(l.b.tasks) > 0 || l.copies().IsCurrent("a") {
		t.Errorf("%v; b: %+v; %+v", err, l.b.tasks, l.copies())
	}
}
