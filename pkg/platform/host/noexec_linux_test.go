package host

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// The prohibition cannot be lifted, so the test runs in a process of its own.
func TestForbiddenProgramsDoNotRun(t *testing.T) {
	const child = "HOLDFAST_TEST_FORBID"
	if os.Getenv(child) == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), child+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	why := errors.New("not here")
	kernel := ForbidPrograms(why)
	if err := Start(t.Context(), exec.Command("/bin/true")); !errors.Is(err, why) {
		t.Errorf("Start: %v", err)
	}
	if kernel != nil {
		t.Skip(kernel)
	}
	if err := exec.Command("/bin/true").Run(); !errors.Is(err, syscall.EPERM) {
		t.Errorf("a program that is started without Start: %v", err)
	}
}
