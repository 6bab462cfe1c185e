package footprint

import (
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/shellscript"
)

// A process outlives its file. So after an update that renames a directory on all nodes, only the command line still shows
// what the start needs.

// Missing returns those of the programs that this node lacks. A command line does not show where a name with a space ends.
func (l *Look) Missing(programs []string) []string {
	return slices.DeleteFunc(slices.Clone(programs), func(path string) bool {
		if !filepath.IsAbs(path) || l.at(path).exists || l.at(path).place != onSystem {
			return true
		}
		dir := l.at(filepath.Dir(path))
		return dir.is(unix.S_IFDIR) && slices.ContainsFunc(l.names(dir), func(name string) bool { return strings.HasPrefix(name, filepath.Base(path)+" ") })
	})
}

// Gone finds what a start script names, although this node does not have it: a program that the application runs, or a tool
// that was beside it in a directory that is gone too.
func (l *Look) Gone(start string, running []string) (found []drift.Difference) {
	if running = l.Missing(running); len(running) == 0 {
		return nil
	}
	var named, tested, made []string
	otherRoot := false
	l.walkScripts([]string{start}, func(script, _ string, s *shellscript.Script) {
		for _, path := range s.Runs {
			named = append(named, shellscript.At(script, path))
		}
		tested, made = append(tested, s.Optional...), append(made, s.Makes...)
		otherRoot = otherRoot || s.Uses("chroot", "unshare", "nsenter", "bwrap", "systemd-nspawn", "podman", "docker", "apptainer", "singularity", "clogin")
	})
	if otherRoot {
		return nil
	}
	for _, path := range slices.Compact(slices.Sorted(slices.Values(named))) {
		dir := filepath.Dir(path)
		ran := slices.Contains(running, path) ||
			!l.at(dir).exists && !ownOutput.MatchString(path) && slices.ContainsFunc(running, func(p string) bool { return filepath.Dir(p) == dir })
		// The script may unpack it, or choose between two versions.
		if !ran || slices.ContainsFunc(slices.Concat(tested, made), func(p string) bool { return p != "" && below(path, p) }) ||
			slices.ContainsFunc(slices.Concat(named, tested), func(p string) bool { return filepath.Base(p) == filepath.Base(path) && l.at(p).exists }) {
			continue
		}
		found = append(found, drift.Difference{Subject: path, Fault: "is missing, but " + start + " still leads to it", Weight: drift.Likely})
	}
	return found
}
