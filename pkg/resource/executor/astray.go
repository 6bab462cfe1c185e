package executor

import (
	"context"
	"path/filepath"
	"slices"
)

// Some servers, such as Redis, keep their data in their working directory, and show the same command line wherever that
// is. One that was started by hand in the wrong place would pass for the application, and what it confirms would never
// reach the group's disks. So it is never adopted.

// astray reports whether a process runs a program that works on the group's disks when the cluster starts it, while
// neither its arguments name those, nor it or a descendant uses them.
func astray(p listed, table []listed, known []Likeness) bool {
	in, lost := on().surroundings(p.pid), false
	for _, l := range known {
		if !in.known || l.byCommand(p, in) == Unrelated {
			continue
		}
		names := func(word string) bool { return liesOn(in.resolve(word), l.Disks) }
		uses := func(disk string) bool {
			users, err := on().usersOf(context.Background(), filepath.Clean(disk), pidsOf(withDescendants([]listed{p}, table)))
			return err != nil || len(users) > 0
		}
		if len(l.Disks) == 0 || slices.ContainsFunc(p.args()[1:], names) || slices.ContainsFunc(l.Disks, uses) {
			return false
		}
		lost = true
	}
	return lost
}

// covered reports whether a disk was mounted over the files of a process or its descendants. They go on with those.
func covered(p listed, table []listed, mounts func() []string) bool {
	return mounts != nil && slices.ContainsFunc(withDescendants([]listed{p}, table), func(p listed) bool {
		return slices.ContainsFunc(mounts(), func(point string) bool { return on().usesBeneath(p.pid, point) })
	})
}
