package host

import (
	"os"
	"strconv"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

// The test's own program is the emulator of AIX's commands, when it is called by the name of one.
func init() {
	if fake.Called(os.Args[0]) {
		os.Exit(fake.Main(os.Args))
	}
}

// ps cuts a name at eight characters, and a monitor would then not find the processes of its owner.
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
