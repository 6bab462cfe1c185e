package nim

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/nim"
)

func TestOldClientErrorDoesNotFailListing(t *testing.T) {
	objects := 0
	m := newMaster(t, func(s *fake.State) {
		objects = len(s.Objects)
		s.Object("aix01").Set("err_info", fake.OldError)
		s.Object("aix01").Set("current_master", "nim")
	})
	if all, err := m.Objects(t.Context()); err != nil || len(all) != objects {
		t.Fatalf("%d of %d objects: %v", len(all), objects, err)
	}
	c, err := m.Client(t.Context(), "aix01")
	if err != nil || !strings.Contains(c.Get("err_info"), "0042-175") || c.Get("current_master") != "nim" {
		t.Fatalf("%+v %v", c, err)
	}
}

func TestLppSourceGetsAllImagesFromDirectoryOrISO(t *testing.T) {
	m := newMaster(t, nil)
	dir := filepath.Dir(m.file("pack/U1.bff", "an update"))
	iso := m.file("pack.iso", `{"installp/ppc/U2.bff": "another update"}`)
	for name, sources := range map[string][2]string{"one": {dir, iso}, "two": {iso, dir}} {
		to := filepath.Join(m.root, name)
		if _, err := m.Define(t.Context(), NewResource{Name: name, Type: TypeSource, Location: to, Source: sources[0]}); err != nil {
			t.Fatal(err)
		}
		if err := m.Modify(t.Context(), name, Change{Add: sources[1]}); err != nil {
			t.Fatal(err)
		}
		if files, err := os.ReadDir(filepath.Join(to, "installp/ppc")); len(files) != 2 {
			t.Errorf("from %v: %v %v", sources, files, err)
		}
	}
	m.change(func(s *fake.State) {
		if len(s.Mounts) > 0 {
			t.Errorf("left mounted: %v", s.Mounts)
		}
	})
}
