package linux

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Directories stand in for /proc. test/vm/recipe-nfs.sh kills the real daemon.
func TestServerNeedsThreadsAndMountDaemon(t *testing.T) {
	s := &NFSServer{Dir: t.TempDir(), Proc: t.TempDir()}
	for _, step := range []struct{ dir, file, text, want string }{
		{s.Proc, "1/comm", "systemd", "the NFS server does not run"},
		{s.Dir, "threads", "8", "rpc.mountd does not run"},
		{s.Proc, "20/comm", "rpc.mountd", ""},
		{s.Proc, "20/comm", "bash", "rpc.mountd does not run"}, // its process ID is reused
		{s.Proc, "30/comm", "nfsv4.exportd", ""},
		{s.Dir, "threads", "0", "the NFS server does not run"},
	} {
		path := filepath.Join(step.dir, step.file)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(step.text+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := s.Check(); (err == nil) != (step.want == "") || err != nil && !strings.Contains(err.Error(), step.want) {
			t.Errorf("with %s in %s: got %v, want %q", step.text, step.file, err, step.want)
		}
	}
}
