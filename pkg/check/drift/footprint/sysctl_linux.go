package footprint

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// setAtBoot lists where a parameter of the kernel is set at a boot. systemd reads /etc/sysctl.conf only through a link.
var setAtBoot = []string{"/etc/sysctl.d/*.conf", "/usr/lib/sysctl.d/*.conf", "/usr/local/lib/sysctl.d/*.conf", "/lib/sysctl.d/*.conf",
	"/etc/rc.local", "/etc/rc.d/rc.local", "/etc/ufw/sysctl.conf", "/etc/tuned/*/tuned.conf", "/etc/tuned/profiles/*/tuned.conf",
	"/etc/systemd/system/*.service", "/etc/systemd/system/*.service.d/*.conf"}

// Unsaved reports whether a parameter of Linux is switched on now, but named by no file that a boot reads.
func (l *Look) Unsaved(parameter string) bool {
	path := strings.ReplaceAll(parameter, ".", "/")
	if value, _ := os.ReadFile(l.m.Root + "/proc/sys/" + path); strings.TrimSpace(string(value)) != "1" { // one that cannot be read is not known to be on
		return false
	}
	patterns := setAtBoot
	if !l.at("/run/systemd/system").exists {
		patterns = append([]string{"/etc/sysctl.conf"}, patterns...)
	}
	return !slices.ContainsFunc(patterns, func(pattern string) bool {
		files, _ := filepath.Glob(l.m.Root + pattern) // fails only for a bad pattern
		return slices.ContainsFunc(files, func(file string) bool {
			e := l.at(strings.TrimPrefix(file, l.m.Root))
			if !e.is(unix.S_IFREG) {
				return false
			}
			w := l.content(e).words
			return w.has(parameter) || w.has("/"+filepath.Base(path))
		})
	})
}
