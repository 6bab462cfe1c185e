package repodisk

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestOwnStorageIsRecognisedBelowLoopDevice(t *testing.T) {
	file := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(file, make([]byte, 1<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	attach := func(options ...string) string {
		out, err := exec.Command("losetup", append(options, "--find", "--show", file)...).Output()
		if err != nil {
			t.Skipf("no loop device: %v", err)
		}
		device := strings.TrimSpace(string(out))
		t.Cleanup(func() { _ = exec.Command("losetup", "--detach", device).Run() })
		return device
	}
	front, back, whole := attach("--sizelimit=65536"), attach("--offset=65536"), attach()
	for _, c := range []struct {
		own, target string
		refused     bool
	}{{file, whole, true}, {whole, file, true}, {back, whole, true}, {front, back, false}} {
		d := &cluster.Definition{Repositories: []cluster.Repository{{Name: "r", Device: c.own, UUID: "u"}}}
		if got := ownerOf(d, c.target, func(string) bool { return true }); (got != "") != c.refused {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestOtherNodeObjectsToItsOwnStorage(t *testing.T) {
	file := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	view := twoNodes()
	view.Definition.Repositories = nil
	view.Definition.FileSystems = []cluster.FileSystem{{Name: "data", Device: file}}
	why, err := leading(t, view).serveDiskFits(t.Context(), "n2", file)
	if err != nil || !strings.Contains(why, "file_system data") {
		t.Errorf("%q, %v", why, err)
	}
}
