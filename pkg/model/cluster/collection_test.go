package cluster

import (
	"strings"
	"testing"
	"time"
)

func TestFileCollections(t *testing.T) {
	base := func() *Definition {
		return &Definition{Name: "c", Nodes: []Node{{Name: "a", Addresses: map[string]string{"n": "10.0.0.1/24"}}, {Name: "b", Addresses: map[string]string{"n": "10.0.0.2/24"}},
			{Name: "x", Addresses: map[string]string{"n": "10.0.0.3/24"}}}, Networks: []Network{{Name: "n"}},
			FileCollections: []FileCollection{{Name: "f", Files: []string{"/etc/hosts", "/opt/app/conf"}, Source: "a"}}}
	}
	if p := base().Validate(); len(p) > 0 {
		t.Fatalf("a good one is refused: %v", p)
	}
	for name, tc := range map[string]struct {
		change func(*Definition)
		want   string
	}{
		"no files":           {func(d *Definition) { d.FileCollections[0].Files = nil }, "has no files"},
		"relative":           {func(d *Definition) { d.FileCollections[0].Files = []string{"etc/hosts"} }, "is not absolute"},
		"dots":               {func(d *Definition) { d.FileCollections[0].Files = []string{"/opt/../etc/hosts"} }, "unnecessary parts"},
		"the root":           {func(d *Definition) { d.FileCollections[0].Files = []string{"/"} }, "is a directory"},
		"the kernel's":       {func(d *Definition) { d.FileCollections[0].Files = []string{"/proc/sys/kernel/panic"} }, "belongs to the kernel"},
		"twice":              {func(d *Definition) { d.FileCollections[0].Files = []string{"/a", "/a"} }, "twice"},
		"unknown node":       {func(d *Definition) { d.FileCollections[0].Nodes = []string{"a", "q"} }, `no node "q"`},
		"unknown source":     {func(d *Definition) { d.FileCollections[0].Source = "q" }, `no node "q"`},
		"a source elsewhere": {func(d *Definition) { d.FileCollections[0].Nodes = []string{"b", "x"} }, "is not among"},
		"by itself, and from nowhere": {func(d *Definition) {
			d.FileCollections[0].Source, d.FileCollections[0].SyncWhenChanged = "", true
		}, "whose copy wins"},
		"two collections": {func(d *Definition) {
			d.FileCollections = append(d.FileCollections, FileCollection{Name: "g", Files: []string{"/etc/hosts"}})
		}, "already belongs to the collection f"},
		"too many": {func(d *Definition) {
			d.FileCollections[0].Files = strings.Split(strings.Repeat("/a ", MaxCollectionFiles)+"/b", " ")
		}, "has 257 files"},
		"an interval of a second": {func(d *Definition) { d.Settings.CollectionInterval = time.Second }, "is not allowed"},
	} {
		d := base()
		tc.change(d)
		var text []string
		for _, p := range d.Validate() {
			text = append(text, p.Path+": "+p.Text)
		}
		if !strings.Contains(strings.Join(text, "\n"), tc.want) {
			t.Errorf("%s: %q, wanted %q", name, text, tc.want)
		}
	}
}

// Removing a node stops the automatic synchronisation of collections that used it as their source.
func TestForgetNodeUpdatesCollections(t *testing.T) {
	d := &Definition{Nodes: []Node{{Name: "a"}, {Name: "b"}}, FileCollections: []FileCollection{
		{Name: "alone", Files: []string{"/a"}, Nodes: []string{"a"}},
		{Name: "some", Files: []string{"/b"}, Nodes: []string{"a", "b"}, Source: "a", SyncWhenChanged: true, SyncWithCluster: true}}}
	d.Forget("node", "a")
	if len(d.FileCollections) != 1 {
		t.Fatalf("%+v", d.FileCollections)
	}
	f := d.FileCollections[0]
	if f.Name != "some" || len(f.Nodes) != 1 || f.Source != "" || f.SyncWhenChanged || f.SyncWithCluster {
		t.Errorf("%+v", f)
	}
}
