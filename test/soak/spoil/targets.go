//go:build linux

package main

import (
	"bytes"
	"io/fs"
	"maps"
	"path"
	"slices"
)

// A target is a local file, link or directory that a start has used.
type target struct {
	path      string
	mode      fs.FileMode
	services  []*service // those that use it, or something below it
	text      bool
	comments  bool   // it has lines that begin with #
	removable bool   // it is neither a mount point nor a huge directory
	unit      bool   // systemd reads it
	suffix    string // of a file that was used in this directory
}

func (t target) String() string { return t.path }

// A usage lists what one service was seen to use.
type usage struct {
	service      *service
	paths, units []string
	users        []string
}

// findTargets returns what the services use, and the directories that hold it, sorted by path.
//
// It leaves out the paths in vital, which the machine and the harness need, and the directories and links that lead
// to them or to a mount point. It also leaves out all that is not local.
func findTargets(t tree, usages []usage, vital []string) []target {
	spared := map[string]bool{"/": true}
	for point := range t.mounts {
		vital = append(vital, path.Dir(point))
	}
	for _, name := range vital {
		resolved, links := t.resolve(name)
		for _, p := range append(links, resolved) {
			for ; !spared[p]; p = path.Dir(p) {
				spared[p] = true
			}
		}
	}
	users, units, suffixes := map[string][]*service{}, map[string]bool{}, map[string]string{}
	for _, u := range usages {
		for _, name := range t.reached(u.paths) {
			if !isBelow(name, u.service.mountPoint) {
				dir := path.Dir(name)
				users[name], users[dir] = append(users[name], u.service), append(users[dir], u.service)
				suffixes[dir] = max(suffixes[dir], path.Ext(name))
			}
		}
		for _, name := range u.units {
			name, _ = t.resolve(name)
			users[name], units[name] = append(users[name], u.service), true
		}
	}
	var all []target
	for _, name := range slices.Sorted(maps.Keys(users)) {
		found, ok := target{}, !spared[name] && t.isLocal(name)
		if ok {
			found, ok = t.describe(name)
		}
		if !ok {
			continue
		}
		found.unit, found.suffix = units[name], suffixes[name]
		for _, u := range usages {
			for other, services := range users {
				if isBelow(other, name) && slices.Contains(services, u.service) {
					found.services = append(found.services, u.service)
					break
				}
			}
		}
		all = append(all, found)
	}
	return all
}

// reached returns the real paths behind these names, the links on the way, and the interpreters of scripts.
func (t tree) reached(paths []string) []string {
	var all []string
	for _, name := range slices.Compact(slices.Sorted(slices.Values(paths))) {
		resolved, links := t.resolve(name)
		all = append(append(all, links...), resolved)
		if interpreter := t.interpreter(resolved); interpreter != "" {
			resolved, links = t.resolve(interpreter)
			all = append(append(all, links...), resolved)
		}
	}
	return all
}

// describe returns false for a device, a socket, a mounted file, and one that existed only while the service ran.
func (t tree) describe(name string) (target, bool) {
	info, err := fs.Lstat(t.files, relative(name))
	if err != nil || info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 || !info.IsDir() && t.mounts[name] != "" {
		return target{}, false
	}
	head := t.head(name)
	found := target{path: name, mode: info.Mode(), text: !bytes.Contains(head, []byte{0})}
	found.comments = found.text && (bytes.HasPrefix(head, []byte("#")) || bytes.Contains(head, []byte("\n#")))
	found.removable = t.mounts[name] == "" && (!info.IsDir() || t.isSmall(name))
	return found, true
}
