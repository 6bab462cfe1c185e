package executor

import (
	"os"
	"path/filepath"
	"strings"
)

// RealPath resolves all symbolic links in a path, as a system's mount table shows it. Components that do not exist yet
// keep their names. A path that mounted reports as a mount point is not a link and is not queried, because the root of
// a dead server's file system does not answer.
func RealPath(path string, mounted func(string) bool) string {
	at, rest := "/", strings.Split(filepath.Clean(path), "/")
	for links := 0; len(rest) > 0; {
		name := rest[0]
		rest = rest[1:]
		switch name {
		case "", ".":
			continue
		case "..":
			at = filepath.Dir(at)
			continue
		}
		next := filepath.Join(at, name)
		if mounted(next) {
			at = next
			continue
		}
		target, err := os.Readlink(next)
		if err != nil || links >= maxLinks { // not a link, or missing
			at = next
			continue
		}
		links++
		if filepath.IsAbs(target) {
			at = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return at
}
