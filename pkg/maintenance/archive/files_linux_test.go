package archive

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
)

// Every file that an administrator names is in the image exactly once, even if it is behind a link. An empty image is
// not valid.
func TestNamedPathsAreBackedUpOnce(t *testing.T) {
	root := t.TempDir()
	must(t, os.MkdirAll(filepath.Join(root, "disk/home/bob"), 0o755), os.MkdirAll(filepath.Join(root, `a\tb`), 0o755), os.Symlink("disk/home", filepath.Join(root, "home")),
		os.Symlink("/etc", filepath.Join(root, "out")))
	write(t, filepath.Join(root, "disk/home/bob/letter"), "dear")
	s := newStore(t)
	for _, c := range []struct {
		names, exclude, want []string
		refused              string
	}{
		{names: []string{"/home"}, want: []string{"./home", "./disk/home/", "./disk/home/bob/", "./disk/home/bob/letter"}},
		{names: []string{"/disk", "/disk/home/bob", "/disk"}, want: []string{"./disk/", "./disk/home/", "./disk/home/bob/", "./disk/home/bob/letter"}},
		{names: []string{`/a\tb`}, want: []string{`./a\tb/`}},
		{names: []string{"/disk"}, exclude: []string{"/disk"}, refused: "all files are excluded"},
		{names: []string{"/disk/home"}, exclude: []string{"disk"}, refused: "all files are excluded"},
		{names: []string{"/out"}, refused: "is a symbolic link to /etc"},
	} {
		image, err := s.Take(t.Context(), system, Files{Root: root, Names: c.names, Exclude: c.exclude}, Options{})
		if c.refused != "" {
			if err == nil || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%q without %q: %v", c.names, c.exclude, err)
			}
			continue
		}
		must(t, err)
		var have []string
		must(t, s.Entries(image.Ref(), func(e listing.Entry) error { have = append(have, e.Name); return nil }))
		if !slices.Equal(have, c.want) {
			t.Errorf("%q: the image has %q", c.names, have)
		}
	}
	if _, err := (Files{Root: root, Names: []string{"/disk"}, Without: []string{filepath.Join(root, "home")}}).Stream(t.Context(), io.Discard); err != nil {
		t.Error(err)
	}
}
