//go:build linux

package main

import (
	"bytes"
	"io"
	"io/fs"
	"path"
	"strings"
)

// A tree is a machine's file system, for reading. Its paths are absolute, as the machine sees them.
type tree struct {
	files  fs.FS
	mounts map[string]string // the type of file system at each mount point
}

func parseMounts(table string) map[string]string {
	mounts := map[string]string{}
	for row := range strings.Lines(table) {
		if fields := strings.Fields(row); len(fields) > 2 {
			mounts[fields[1]] = fields[2]
		}
	}
	return mounts
}

func relative(name string) string { return path.Join(".", name) }

func isBelow(name, dir string) bool {
	return dir == "/" || name == dir || strings.HasPrefix(name, dir+"/")
}

// resolve returns the path without symbolic links, and the links on the way. The host must not follow them itself,
// because an absolute one would lead to its own files.
func (t tree) resolve(name string) (resolved string, links []string) {
	const maxLinks = 40
	resolved = "/"
	for rest := strings.Split(name, "/"); len(rest) > 0 && len(links) < maxLinks; {
		next := path.Join(resolved, rest[0])
		rest = rest[1:]
		target, err := fs.ReadLink(t.files, relative(next))
		if err != nil {
			resolved = next
			continue
		}
		links = append(links, next)
		rest = append(strings.Split(target, "/"), rest...)
		if path.IsAbs(target) {
			resolved = "/"
		}
	}
	return resolved, links
}

// isLocal reports whether a path belongs to the machine alone, and not to the kernel or to a shared disk.
func (t tree) isLocal(name string) bool {
	for t.mounts[name] == "" && name != "/" {
		name = path.Dir(name)
	}
	return t.mounts[name] == "overlay" || t.mounts[name] == "tmpfs"
}

// head returns the first bytes of a regular file, or nothing.
func (t tree) head(name string) []byte {
	if info, err := fs.Lstat(t.files, relative(name)); err != nil || !info.Mode().IsRegular() || !t.isLocal(name) {
		return nil
	}
	f, err := t.files.Open(relative(name))
	if err != nil {
		return nil
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, 4096)) // a part is enough
	return head
}

// interpreter returns the program that the kernel runs for a script, which no trace shows, or "".
func (t tree) interpreter(name string) string {
	first, _, _ := bytes.Cut(t.head(name), []byte("\n"))
	rest, isScript := bytes.CutPrefix(first, []byte("#!"))
	if words := bytes.Fields(rest); isScript && len(words) > 0 {
		return string(words[0])
	}
	return ""
}

// isSmall reports whether a directory can be saved and restored in a moment.
func (t tree) isSmall(dir string) bool {
	const limit = 2000
	count := 0
	err := fs.WalkDir(t.files, relative(dir), func(_ string, _ fs.DirEntry, err error) error {
		if count++; count > limit {
			return fs.SkipAll
		}
		return err
	})
	return err == nil && count <= limit
}
