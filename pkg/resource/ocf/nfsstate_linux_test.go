package ocf

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor/executortest"
)

// Stand-ins for the type's other scripts end its start before it touches an NFS server.
func TestNFSStateFollowsOnlyRootsLinks(t *testing.T) {
	standIns, data, system := t.TempDir(), t.TempDir(), t.TempDir()
	executortest.Script(t, standIns, "monitor", "exit 7")
	executortest.Script(t, standIns, "stop", "echo prepared; exit 1")
	if err := errors.Join(os.Chmod(system, 0o755), os.Symlink(t.TempDir(), data+"/roots"), os.Symlink(system, data+"/users"),
		os.Mkdir(data+"/planted", 0o755), os.Symlink(system+"/file", data+"/planted/main.sqlite")); err != nil {
		t.Fatal(err)
	}
	if err := os.Lchown(data+"/users", 4711, 4711); err != nil {
		t.Skip("another user's files need root: ", err)
	}
	for dir, want := range map[string]string{"new/a b": "prepared", "roots/new": "prepared",
		"users": "symbolic link", "users/new": "symbolic link", "planted": "symbolic link"} {
		start := exec.CommandContext(t.Context(), "../../../deploy/examples/types/nfs_state/start")
		start.Env = append(os.Environ(), "HOLDFAST_TYPE_DIR="+standIns, "OCF_RESKEY_directory="+data+"/"+dir)
		if out, _ := start.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("%s: got %q, want %q", dir, out, want)
		}
	}
	for dir, want := range map[string]os.FileMode{system: 0o755, data + "/new/a b": 0o700} {
		if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s does not have mode %o: %v", dir, want, err)
		}
	}
}
