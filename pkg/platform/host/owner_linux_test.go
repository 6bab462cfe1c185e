package host

import (
	"os"
	"strconv"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// The test binary acts as the emulator of AIX's commands when it is invoked under the name of one of them.
func init() {
	if fake.Called(os.Args[0]) {
		os.Exit(fake.Main(os.Args))
	}
}

// ps truncates user names to eight characters, so a monitor that relied on the name would not find the owner's
// processes.
func TestProcessOwnerIsNumeric(t *testing.T) {
	self, err := os.Executable()
	dir := t.TempDir()
	if err == nil {
		err = fake.Install(dir, self, fake.Config{Shared: t.TempDir(), ODM: t.TempDir(), Run: t.TempDir()})
	}
	if err != nil {
		t.Fatal(err)
	}
	Use(AIX, dir)
	defer Use("", "")
	if list, err := Processes(t.Context(), os.Getpid()); err != nil || len(list) != 1 || list[0].User != strconv.Itoa(os.Getuid()) {
		t.Errorf("%+v, %v", list, err)
	}
}
