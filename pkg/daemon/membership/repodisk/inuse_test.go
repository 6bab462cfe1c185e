package repodisk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestOwnStorageIsRecognisedUnderAnotherName(t *testing.T) {
	disk := filepath.Join(t.TempDir(), "disk")
	if err := errors.Join(os.WriteFile(disk, nil, 0o600), os.Link(disk, disk+"2")); err != nil {
		t.Fatal(err)
	}
	repository := &cluster.Definition{Repositories: []cluster.Repository{{Name: "r", Device: disk, UUID: "u"}}}
	data := &cluster.Definition{FileSystems: []cluster.FileSystem{{Name: "f", Device: disk}}}
	for _, c := range []struct {
		d       *cluster.Definition
		answers bool
		want    string
	}{{repository, true, "repository r"}, {repository, false, ""}, {data, false, "file_system f"}} {
		if got := ownerOf(c.d, disk+"2", func(string) bool { return c.answers }); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
