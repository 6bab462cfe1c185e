package update

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// rebootLimit is the timeout for Linux to accept the reboot command.
const rebootLimit = time.Minute

// RebootCommand returns the command that reboots the system. If commandDir is set, only that directory is searched.
func RebootCommand(aix bool, commandDir string) (executor.Command, error) {
	c := executor.Command{Scope: executor.Scope{Kind: "update", Name: "reboot"}, Op: "reboot", Trusted: true}
	if aix {
		// AIX's shutdown is a script that runs until the machine goes down, and stops this daemon along the way. A
		// timeout would kill it halfway. -F skips the one-minute warning to users.
		c.Args, c.Background = []string{"-Fr"}, true
	} else {
		c.Args, c.Timeout = []string{"-r", "now"}, rebootLimit
	}
	dirs := []string{"/usr/sbin", "/sbin"}
	if commandDir != "" {
		dirs = []string{commandDir}
	}
	for _, dir := range dirs {
		c.Path = filepath.Join(dir, "shutdown")
		if _, err := os.Stat(c.Path); err == nil {
			return c, nil
		}
	}
	return c, errors.New("the command shutdown was not found")
}
