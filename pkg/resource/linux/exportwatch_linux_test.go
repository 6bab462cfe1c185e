package linux

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// exportfs writes a new table and renames it over the old one. Its lock file, in the same directory, triggers no
// notification.
func TestExportChangesAreSignalled(t *testing.T) {
	dir := t.TempDir()
	table := filepath.Join(dir, "etab")
	changes, err := fileChanges(t.Context(), table)
	check(t, err)
	for range 3 {
		check(t, os.WriteFile(table+".tmp", []byte("/data *(rw)\n"), 0o600))
		check(t, os.WriteFile(filepath.Join(dir, ".etab.lock"), nil, 0o600))
		select {
		case <-changes:
			t.Fatal("told of another file")
		case <-time.After(50 * time.Millisecond):
		}
		check(t, os.Rename(table+".tmp", table))
		select {
		case <-changes:
		case <-time.After(10 * time.Second):
			t.Fatal("a new table was not told in 10 s")
		}
	}
	if _, err := fileChanges(t.Context(), filepath.Join(dir, "missing", "etab")); err == nil {
		t.Error("a directory that does not exist is watched")
	}
}

// A restart or reload of the NFS server runs `exportfs -r`, which removes exports that are not in /etc/exports. The
// loss is signalled, detected and repaired.
func TestExportsLostOnServerReloadAreRestored(t *testing.T) {
	x, _ := newExports(t)
	r := export(t, t.TempDir(), 1, "10.1.1.0/24")
	if res := x.Start(t.Context(), r); res.Err != nil {
		t.Fatal(res)
	}
	changes, err := x.Changes(t.Context())
	check(t, err)
	tool(t, "exportfs", "-r")
	select {
	case <-changes:
	case <-time.After(10 * time.Second):
		t.Fatal("nothing was told in 10 s")
	}
	if res := x.Probe(t.Context(), r); res.Status != executor.Stopped {
		t.Errorf("after the reload: %+v", res)
	}
	if res := x.Start(t.Context(), r); res.Status != executor.Running || res.Err != nil {
		t.Errorf("exported again: %+v", res)
	}
}
