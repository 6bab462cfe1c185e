package shipped

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// An assistant reads the machine's files. A server with mounts of its own may find others under the same names, and then
// the assistant's answer is not about that server.

// hardened are the places that a service manager empties or narrows for many services, which seldom keep settings there.
var hardened = []string{"/boot", "/dev", "/efi", "/home", "/lib/modules", "/proc", "/root", "/run/credentials", "/run/host", "/run/systemd",
	"/run/user", "/sys", "/tmp", "/usr/lib/modules", "/var/tmp"}

var (
	pathInAnswer = regexp.MustCompile(`(?:^|[^\w/.])(/[^\s"':;,()\[\]]+)`)
	// includedPath finds what a tool may pass over in silence, if it is missing.
	includedPath = regexp.MustCompile(`(?mi)^[^#\n]*\binclude\w*[ \t=]+["']?(/[^\s"';]+)`)
)

// mountTables are those of the machine and of the server.
type mountTables struct{ machine, server []mtab.Mount }

// A source is where a path leads: to a name in a file system.
type source struct {
	major, minor uint32
	name         string
}

// sourceOf also returns the mount point. It touches no file system, because one may hang.
func sourceOf(path string, mounts []mtab.Mount) (s source, point string) {
	for _, m := range mounts {
		if len(m.Point) > len(point) && mtab.Below(path, m.Point) && mtab.Hider(m, mounts) == nil &&
			!slices.ContainsFunc(mounts, func(over mtab.Mount) bool { return over.Parent == m.ID && over.ID != m.ID && over.Point == m.Point }) {
			s, point = source{m.Major, m.Minor, filepath.Join(m.Root, strings.TrimPrefix(path, m.Point))}, m.Point
		}
	}
	return s, point
}

// differ returns the mount point from which on the server finds another file at one of the paths, or "".
func (t mountTables) differ(paths ...string) string {
	for _, path := range paths {
		ours, here := sourceOf(path, t.machine)
		if theirs, there := sourceOf(path, t.server); ours != theirs {
			return max(here, there) // one lies in the other
		}
	}
	return ""
}

// rearranged returns a place where the server has other files, and not just for hardening. Any setting may depend on them.
func (t mountTables) rearranged() string {
	for _, m := range t.server {
		usual := slices.ContainsFunc(hardened, func(dir string) bool { return mtab.Below(m.Point, dir) }) ||
			strings.HasSuffix(m.Point, "/dev/log") || // for a server that changes its root
			mtab.Below(m.Root, "/systemd/inaccessible")
		// Hardening mounts whole file systems or systemd's own directories there. All else has been bound for its content.
		if bound := m.Root != "/" && !strings.Contains(m.Root, "/systemd") && isForData(m.Point); !usual || bound {
			if place := t.differ(m.Point); place != "" {
				return place
			}
		}
	}
	return ""
}

func isForData(path string) bool {
	return slices.ContainsFunc([]string{"/home", "/root", "/tmp", "/var/tmp"}, func(dir string) bool { return mtab.Below(path, dir) })
}

// reliedOn lists the paths on which an answer rests: those that it names, and those that the configuration includes.
func (r *run) reliedOn(answer string) (paths []string) {
	found := pathInAnswer.FindAllStringSubmatch(answer, -1)
	for _, file := range r.Files {
		found = append(found, includedPath.FindAllStringSubmatch(string(read(file, maxFile)), -1)...)
	}
	for _, m := range found {
		paths = append(paths, resolved(filepath.Clean(m[1])))
	}
	return paths
}
