package worker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// Name is the name of the program's file.
const Name = "clworker"

// remedy is appended to each error about the program itself.
const remedy = "Install the package holdfast again, or put the clworker of this version beside clstrmgrd"

// Path finds clworker and checks that it is executable. It checks on every call, because the file may come and go while
// the daemon runs.
func Path() (string, error) {
	path, err := location()
	if err != nil {
		return "", err
	}
	info, err := os.Stat(path)
	if err == nil && (!info.Mode().IsRegular() || info.Mode().Perm()&0o111 == 0) {
		err = errors.New("it is not an executable file")
	}
	if err != nil {
		return "", Unusable(path, err)
	}
	return path, nil
}

// program returns the path of this program, which keeps its old name after an upgrade has replaced the file. Tests
// replace it.
var program = host.Program

// location returns the expected path of clworker, next to this program.
func location() (string, error) {
	self, err := program()
	if err != nil {
		return "", fmt.Errorf("%s cannot be found: %w", Name, err)
	}
	// On AIX, self is the name that was typed, which may be a link.
	if target, err := filepath.EvalSymlinks(self); err == nil {
		self = target
	}
	return filepath.Join(filepath.Dir(self), Name), nil
}

// Unusable returns the error for a clworker that cannot run.
func Unusable(path string, cause error) error {
	if errors.Is(cause, fs.ErrNotExist) {
		return fmt.Errorf("%s is missing. %s", path, remedy)
	}
	return fmt.Errorf("%s cannot be run: %w. %s", path, cause, remedy)
}

// Exec replaces this process with clworker, and returns only if that fails. The process keeps its id and its standard
// input.
func Exec(args []string) error {
	path, err := Path()
	if err != nil {
		return err
	}
	return Unusable(path, syscall.Exec(path, append([]string{path}, args...), os.Environ()))
}

// Check runs clworker to verify that it accepts this program's orders, and returns its path.
func Check(ctx context.Context) (string, error) {
	path, err := Path()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, path, "--order-version")
	cmd.WaitDelay = time.Second
	host.DropPriority(cmd)
	out, err := cmd.Output()
	if err != nil {
		return "", Unusable(path, err)
	}
	switch known, err := strconv.Atoi(strings.TrimSpace(string(out))); {
	case err != nil:
		return "", Unusable(path, errors.New("it is some other program"))
	case known < Version:
		return "", Unusable(path, errors.New("it is older than clstrmgrd"))
	}
	return path, nil
}

// ProbePort is the command that opens a group's probe port, and leaves a process behind that answers there.
const ProbePort = "probe-port"
