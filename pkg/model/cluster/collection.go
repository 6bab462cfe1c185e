package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The limits of file collections. MaxCollectionFile is the size that one message between nodes can carry. Anything
// larger is data, which belongs on a shared file system.
const (
	MaxCollections     = 64
	MaxCollectionFiles = 256       // files per collection
	MaxCollectionFile  = 512 << 10 // bytes per file
)

// FileCollection returns the named collection, or nil if there is none.
func (d *Definition) FileCollection(name string) *FileCollection {
	return find(d.FileCollections, name, func(f *FileCollection) string { return f.Name })
}

// On lists the nodes on which the collection's files are kept identical.
func (f *FileCollection) On(d *Definition) []string {
	if len(f.Nodes) > 0 {
		return slices.Clone(f.Nodes)
	}
	return d.ServingNodes()
}

// ComparesEvery returns how often automatically synchronised collections are compared.
func (s *Settings) ComparesEvery() time.Duration {
	return cmp.Or(s.CollectionInterval, DefaultCollectionInterval)
}

// notFiles are the kernel's pseudo file systems, where no file can be replaced.
var notFiles = []string{"/proc", "/sys", "/dev"}

func (v methodRules) collections() {
	owner := map[string]string{}
	for i := range v.d.FileCollections {
		f, p := &v.d.FileCollections[i], fmt.Sprintf("file_collections[%d].", i)
		if len(f.Files) == 0 {
			v.add(p+"files", "absolute paths", "the file collection has no files")
		}
		if len(f.Files) > MaxCollectionFiles {
			v.add(p+"files", fmt.Sprintf("at most %d", MaxCollectionFiles), "the collection has %d files", len(f.Files))
			continue
		}
		v.distinct(p+"files", f.Files)
		v.distinct(p+"nodes", f.Nodes)
		for k, file := range f.Files {
			at := fmt.Sprintf("%sfiles[%d]", p, k)
			v.collected(at, file)
			if other, taken := owner[file]; taken && other != f.Name {
				v.add(at, "name it in one collection only", "the file %s already belongs to the collection %s", file, other)
			}
			owner[file] = f.Name
		}
		if (f.SyncWithCluster || f.SyncWhenChanged) && f.Source == "" {
			v.add(p+"source", "a node", "the collection is synchronised automatically, but it has no source whose copy wins")
		}
		if f.Source != "" && len(f.Nodes) > 0 && !slices.Contains(f.Nodes, f.Source) {
			v.add(p+"source", "one of "+strings.Join(f.Nodes, ", "), "the source %s is not among the collection's nodes", f.Source)
		}
	}
}

// collected checks the path of one file. Holdfast's own directories are not checked here, because each node knows its
// own.
func (v methodRules) collected(at, file string) {
	if !v.absolute(at, file) {
		return
	}
	if file == "/" {
		v.add(at, "a file", "/ is a directory")
	}
	for _, dir := range notFiles {
		if Below(file, dir) {
			v.add(at, "a file on a disk", "%s belongs to the kernel and cannot be replaced", file)
		}
	}
}

// Below reports whether the path is the directory or lies in it. Both are absolute and clean.
func Below(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// forgetCollections removes a node from the collections before references to it are cleared. A collection limited to
// this node is deleted, and one that used this node's copy as its source is no longer synchronised automatically.
func forgetCollections(d *Definition, node string) {
	d.FileCollections = slices.DeleteFunc(d.FileCollections, func(f FileCollection) bool { return len(f.Nodes) == 1 && f.Nodes[0] == node })
	for i := range d.FileCollections {
		if f := &d.FileCollections[i]; f.Source == node {
			f.SyncWithCluster, f.SyncWhenChanged = false, false
		}
	}
}
