package fileattr

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// SELinuxEnabled reports whether the kernel has a policy, which need not be enforced.
func SELinuxEnabled() bool {
	_, err := os.Stat("/sys/fs/selinux/enforce")
	return err == nil
}

// Unlabelled reports whether SELinux is enabled, and shows the path with the type of files that have no label.
func Unlabelled(path string) bool {
	if !SELinuxEnabled() {
		return false
	}
	label := make([]byte, 4096)
	n, err := unix.Getxattr(path, "security.selinux", label)
	if err != nil {
		return false
	}
	fields := strings.Split(strings.TrimRight(string(label[:n]), "\x00"), ":") // user, role, type and level
	return len(fields) > 2 && fields[2] == "unlabeled_t"
}
