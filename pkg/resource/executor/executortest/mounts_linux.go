package executortest

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

const ownMountsVariable = "HOLDFAST_TEST_OWN_MOUNTS"

// RerunWithOwnMounts runs this one test again, in a process with a private mount namespace, and passes its result on.
// The caller returns if done is true, which it is not in that process.
//
// A test needs this if it relies on an unmount to end a file system. Each namespace that another program makes
// meanwhile gets a copy of the machine's mounts, and keeps their file systems alive.
func RerunWithOwnMounts(t *testing.T) (done bool) {
	t.Helper()
	if os.Getenv(ownMountsVariable) == t.Name() {
		return false
	}
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), "/proc/self/exe", "-test.v", "-test.run", only) //nolint:gosec // this very program
	cmd.Env = append(os.Environ(), ownMountsVariable+"="+t.Name())
	// With Unshareflags, unlike Cloneflags, Go also makes the mounts private.
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // the child dies with the thread that created it
	defer runtime.UnlockOSThread()
	out, err := cmd.CombinedOutput()
	ended := func(result string) bool { return bytes.Contains(out, []byte("--- "+result+": "+t.Name()+" ")) }
	switch {
	case errors.Is(err, syscall.EPERM):
		t.Skip("a mount namespace needs root: ", err)
	case err != nil:
		t.Fatalf("in its own mount namespace: %v\n%s", err, out)
	case ended("SKIP"):
		t.Skipf("%s", out)
	case !ended("PASS"):
		t.Fatalf("the test did not run in its own mount namespace:\n%s", out)
	}
	return true
}
