package session

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/interrupt"
)

// BreakGlass is the option, without its first dash, that starts and releases a group while bypassing the cluster. The
// daemon's program does the work, because it has the executors.
const BreakGlass = "-break-glass"

// runGlass runs clstrmgrd, which is next to clmgr or in the package's location.
func runGlass(ctx context.Context, e Env, args []string) (status int, complaint string) {
	self, err := os.Executable()
	if err != nil { // the system does not say; use the search path
		self, _ = exec.LookPath(os.Args[0]) //nolint:errcheck // the usual places remain
	}
	program, err := findDaemon(self)
	if err != nil {
		return -1, err.Error()
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	// A signal that ends clmgr must not leave half a group behind: the program undoes what it has done.
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 30 * time.Minute
	defer interrupt.Protect()()
	cmd.Stdin, cmd.Stdout, cmd.Stderr = e.Stdin, e.Stdout, &stderr
	err = cmd.Run()
	complaint = strings.TrimSpace(stderr.String())
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode(), complaint
	}
	if err != nil {
		return -1, strings.TrimSpace(fmt.Sprintf("could not run %s: %v\n%s", program, err, complaint))
	}
	return 0, ""
}

// findDaemon looks for the clstrmgrd that belongs to the clmgr at self, which may be empty.
func findDaemon(self string) (string, error) {
	places := []string{"/usr/sbin/clstrmgrd", "/opt/holdfast/sbin/clstrmgrd"}
	if self, err := filepath.EvalSymlinks(self); err == nil && filepath.IsAbs(self) { // on AIX it is the link that was called
		dir := filepath.Dir(self)
		places = append([]string{filepath.Join(dir, "clstrmgrd"), filepath.Join(dir, "../sbin/clstrmgrd")}, places...)
	}
	for _, p := range places {
		if info, err := os.Stat(p); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0 {
			return p, nil
		}
	}
	return "", fmt.Errorf("this needs the program clstrmgrd, but it was not found: %s", strings.Join(places, ", "))
}
