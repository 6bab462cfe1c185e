package pacemaker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// This file reads corosync.conf into a list of settings, each with its sections and its line.

const (
	maxDepth    = 8
	maxSettings = 10_000
)

// A corosyncSetting is one line "key: value".
type corosyncSetting struct {
	// Path has the sections and the key, as in nodelist.node.name.
	Path, Value string
	Line        int
	// Section is the line in which the innermost section begins. It tells one node from another.
	Section int
}

// parseCorosync returns the settings of a file in their order. Its errors never quote the text, which may hold secrets.
func parseCorosync(text []byte) ([]corosyncSetting, error) {
	var settings []corosyncSetting
	var names []string
	starts, number := []int{0}, 0
	for line := range strings.Lines(string(text)) {
		number++
		line = strings.TrimSpace(line)
		key, value, isSetting := strings.Cut(line, ":")
		switch {
		case line == "" || line[0] == '#':
		case len(names) == maxDepth || len(settings) == maxSettings || len(key) > 200:
			return nil, fmt.Errorf("line %d: the file is far larger or deeper than a corosync.conf", number)
		case strings.HasSuffix(line, "{"):
			names, starts = append(names, strings.TrimRight(key, "{ \t")), append(starts, number)
		case line == "}" && len(names) > 0:
			names, starts = names[:len(names)-1], starts[:len(starts)-1]
		case isSetting:
			path := strings.Join(append(slices.Clip(names), strings.TrimSpace(key)), ".")
			settings = append(settings, corosyncSetting{path, strings.TrimSpace(value), number, starts[len(starts)-1]})
		default:
			return nil, fmt.Errorf("line %d is neither a section nor \"key: value\"; name /etc/corosync/corosync.conf of a node", number)
		}
	}
	if len(names) > 0 {
		return nil, fmt.Errorf("the section that begins in line %d is not closed", starts[len(starts)-1])
	}
	if !slices.ContainsFunc(settings, func(s corosyncSetting) bool {
		return strings.HasPrefix(s.Path, "totem.") || strings.HasPrefix(s.Path, "nodelist.")
	}) {
		return nil, errors.New("it has neither a totem section nor a nodelist; name /etc/corosync/corosync.conf of a node")
	}
	return settings, nil
}
