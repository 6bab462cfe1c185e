package executor

import "github.com/holdfast-ha/holdfast/pkg/platform/safepath"

// RealPath resolves all symbolic links in a path, as a system's mount table shows it. Components that do not exist yet
// keep their names. A path that mounted reports as a mount point is not a link and is not queried, because the root of
// a dead server's file system does not answer. The result is for comparing: it follows every user's links.
func RealPath(path string, mounted func(string) bool) string {
	end, _ := safepath.Follow(path, mounted)
	return end
}
