package mtab

import (
	"fmt"
	"os"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// longLine is well below the 64 KiB at which the library gives up on the whole table.
const longLine = 16 << 10

// Read lists the mounts that a process sees, in the order in which they were made; a later one on the same point covers
// the earlier.
func Read(pid string) ([]Mount, error) {
	data, err := os.ReadFile("/proc/" + pid + "/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("read the mount table: %w", err)
	}
	return Parse(string(data))
}

// Parse reads the text of a mountinfo file. A mount and its hidden copies count as one: the one that its path leads to.
func Parse(text string) ([]Mount, error) {
	text, longOptions := withoutLongOptions(text)
	list, err := mountinfo.GetMountsFromReader(strings.NewReader(text), nil)
	if err != nil {
		return nil, fmt.Errorf("the mount table has a line that Holdfast cannot read: %w", err)
	}
	out := make([]Mount, len(list))
	for i, m := range list {
		out[i] = Mount{ID: m.ID, Parent: m.Parent, Major: uint32(m.Major), Minor: uint32(m.Minor), Root: m.Root,
			Point: m.Mountpoint, Options: m.Options, Type: m.FSType, Source: m.Source, SuperOptions: m.VFSOptions + longOptions[i],
			sharing: sharingOf(m.Optional)}
	}
	return withoutHiddenCopies(out), nil
}

// withoutLongOptions strips the last field from very long lines, and returns those fields by line number. An overlay
// with hundreds of layers has such a line, and it must not prevent the release of a group's file systems.
func withoutLongOptions(text string) (string, map[int]string) {
	if len(text) < longLine {
		return text, nil
	}
	lines, options := strings.Split(text, "\n"), map[int]string{}
	for i, line := range lines {
		if len(line) > longLine {
			last := strings.LastIndexByte(line, ' ') + 1
			lines[i], options[i] = line[:last], line[last:]
		}
	}
	return strings.Join(lines, "\n"), options
}
