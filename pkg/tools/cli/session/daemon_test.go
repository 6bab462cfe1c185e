package session

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// The archive for AIX has bin/clmgr and sbin/clstrmgrd, and clmgr is called through a link.
func TestFindDaemonInAIXLayout(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	clmgr, daemon, link := filepath.Join(root, "bin/clmgr"), filepath.Join(root, "sbin/clstrmgrd"), filepath.Join(t.TempDir(), "clmgr")
	for _, p := range []string{clmgr, daemon} {
		err = errors.Join(err, os.Mkdir(filepath.Dir(p), 0o755), os.WriteFile(p, nil, 0o755))
	}
	if err := errors.Join(err, os.Symlink(clmgr, link)); err != nil {
		t.Fatal(err)
	}
	for _, self := range []string{clmgr, link} {
		if got, err := findDaemon(self); got != daemon {
			t.Errorf("from %s: %q, %v", self, got, err)
		}
	}
}
