package takeover

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// The nodes share one emulated machine, as they share the real one.
func TestTakeoverOnEmulator(t *testing.T) {
	if _, err := os.Stat("../fake/aix/aixemu"); err != nil {
		t.Skip("the self-test's archive lacks the emulator's source")
	}
	s := &site{t: t}
	programs(t)
	dir, err := os.MkdirTemp("", "emulator")
	s.must(err)
	t.Cleanup(func() { s.must(os.RemoveAll(dir)) })
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", dir+"/aixemu", "../fake/aix/aixemu").CombinedOutput(); err != nil {
		t.Fatalf("build the emulator: %v: %s", err, out)
	}
	s.must(fake.Install(dir+"/bin", dir+"/aixemu", fake.Config{Node: "lpar1", Shared: dir + "/shared", ODM: dir + "/odm", Run: dir + "/run", Proc: "/proc"}))
	t.Setenv("PATH", dir+"/bin:"+os.Getenv("PATH"))
	s.must(exec.CommandContext(t.Context(), dir+"/bin/lsvg").Run()) // it makes its files
	if os.Geteuid() == 0 {
		s.user = s.nobody()
	}
	s.must(filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		s.give(path)
		return err
	}))
	takeOver(t)
}
