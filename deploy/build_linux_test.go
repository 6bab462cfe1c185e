package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
)

// Several builds may use one directory of programs at once. A file that one of them wrote there could be cut short
// while another packs it.
func TestPackagingWritesNothingBesideThePrograms(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	bin := t.TempDir()
	programs := []string{"clstrmgrd", "clworker", "cldeadman", "clsnmp", "fence_powervs", "clmgr", "clstat", "cllab"}
	for _, name := range programs {
		if err := os.Symlink(self, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	build := exec.CommandContext(t.Context(), "package/build.sh", bin, t.TempDir(), "1.0.0", runtime.GOARCH, "deb")
	build.Env = append(os.Environ(), "NFPM=true", "LINKS=clRGinfo") // true stands in for the packager, which only reads
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if found, err := os.ReadDir(bin); err != nil || len(found) != len(programs) {
		t.Errorf("after the build, the directory of the programs has %v: %v", found, err)
	}
}
