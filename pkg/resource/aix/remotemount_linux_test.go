package aix

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The emulator always has nim1:/export/fixes on /fixes.
func TestRemoteMountLeavesOtherMountsOfItsDirectoryAlone(t *testing.T) {
	m := machines(t, 1)[0]
	r, x := m.fs(0), m.sys.FileSystems()
	r.FileSystem.Device, r.FileSystem.Type, r.FileSystem.MountPoint = "10.1.1.100:/export/fixes", "nfs", filepath.Join(t.TempDir(), "mnt")
	if err := x.Validate(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	expectStatus(t, "before", x.Probe(t.Context(), r), executor.Stopped)
	started(t, x, r)
	stopped(t, x, r)
	if table := m.must("mount"); strings.Contains(table, "10.1.1.100") || !strings.Contains(table, "nim1") {
		t.Error(table)
	}
}
