// Package mtab reads the Linux mount table and works out how mounts nest in and cover each other.
package mtab

import (
	"strconv"
	"strings"
)

// A Mount is one line of /proc/PID/mountinfo.
type Mount struct {
	ID, Parent   int
	Major, Minor uint32
	Root         string // the directory of the file system that is mounted
	Point        string
	Options      string // of this mount
	Type         string
	Source       string
	SuperOptions string // of the file system
	sharing      sharing
}

// Unescape reads the octal escapes of blanks, tabs, newlines and backslashes.
func Unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] == '\\' && i+3 < len(s) {
			if v, err := strconv.ParseUint(s[i+1:i+4], 8, 8); err == nil {
				b.WriteByte(byte(v))
				i += 3
				continue
			}
		}
		b.WriteByte(s[i])
	}
	return b.String()
}

// HasOption finds an option in a comma-separated list.
func HasOption(list, name string) bool {
	for o := range strings.SplitSeq(list, ",") {
		if strings.TrimSpace(o) == name {
			return true
		}
	}
	return false
}

// Below reports whether path is dir or lies in it.
func Below(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// LeafOf returns the mount that must be removed before the given one: a mount inside or over it that has none of its
// own. If there is none, it returns the given mount. Covering mounts come first, because the others cannot be reached
// by path until those are gone.
func LeafOf(m Mount, mounts []Mount) Mount {
	for range mounts { // each round goes one level down
		var over, in *Mount
		for i := range mounts {
			if c := &mounts[i]; c.Parent == m.ID && c.ID != m.ID {
				if in = c; c.Point == m.Point {
					over = c
				}
			}
		}
		switch {
		case over != nil:
			m = *over
		case in != nil:
			m = *in
		default:
			return m
		}
	}
	return m
}

// On returns the lowest mount on a mount point, or nil.
func On(point string, mounts []Mount) *Mount {
	var out *Mount
	for i := range mounts {
		if m := &mounts[i]; m.Point == point && (out == nil || out.Parent == m.ID) {
			out = m
		}
	}
	return out
}

// Hider returns the mount on a parent directory that makes the given mount unreachable by its path, or nil.
func Hider(m Mount, mounts []Mount) *Mount {
	for range mounts { // each round goes one level up
		var parent *Mount
		for i := range mounts {
			c := &mounts[i]
			if c.ID == m.Parent && c.ID != m.ID {
				parent = c
			} else if c.Parent == m.Parent && c.Point != m.Point && c.Point != "/" && Below(m.Point, c.Point) {
				return c
			}
		}
		if parent == nil {
			break
		}
		m = *parent
	}
	return nil
}

// HasLayerIn reports whether the mount is an overlay with a layer in the directory.
func (m Mount) HasLayerIn(dir string) bool {
	if m.Type != "overlay" {
		return false
	}
	for option := range strings.SplitSeq(m.SuperOptions, ",") {
		_, layers, _ := strings.Cut(option, "=")
		for layer := range strings.SplitSeq(layers, ":") {
			if Below(Unescape(layer), dir) {
				return true
			}
		}
	}
	return false
}
