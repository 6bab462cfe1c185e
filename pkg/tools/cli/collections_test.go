package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPathsThatACollectionCannotCopyAreNamed(t *testing.T) {
	l, dir := newLab(t), t.TempDir()
	link := filepath.Join(dir, "link")
	if err := os.Symlink("elsewhere", link); err != nil {
		t.Fatal(err)
	}
	got := l.run("add", "file_collection", "web", "FILES="+strings.Join([]string{dir, link, dir + "/*.conf", dir + "/later"}, ","))
	for _, want := range []string{"is a directory here", "is a link here", "takes no patterns"} {
		if got.status != 0 || !strings.Contains(got.errors, want) || strings.Contains(got.errors, "later") {
			t.Errorf("want %q: %d %q", want, got.status, got.errors)
		}
	}
	if got := l.run("modify", "file_collection", "web", "FILES-="+dir); got.status != 0 || got.errors != "" {
		t.Errorf("the repair: %d %q", got.status, got.errors)
	}
}
