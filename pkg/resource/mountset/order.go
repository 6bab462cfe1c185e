// Package mountset has the rules of FILESYSTEM=ALL that AIX and Linux share: one order for the file systems of all
// volume groups of a resource group, and what follows when one of them is unmounted.
package mountset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Member is a file system of a volume group that the node's own table lists.
type Member struct {
	executor.Resource
	Mounted bool
	Lingers bool // it was unmounted lazily, and processes still use it
}

func (m Member) key() string { return m.FileSystem.Device + " on " + m.FileSystem.MountPoint }

// Inside reports whether the path lies below the directory. Nothing counts as lying inside the root.
func Inside(path, dir string) bool { return strings.HasPrefix(path, dir+"/") }

// Siblings returns the same resource for each other volume group of the resource group.
func Siblings(r executor.Resource) (out []executor.Resource) {
	if r.Definition == nil || r.Definition.Group(r.Group) == nil {
		return nil
	}
	for _, name := range r.Definition.Group(r.Group).VolumeGroups {
		if name != r.Name {
			sibling := r
			sibling.Name, sibling.All = name, &executor.AllFileSystems{VolumeGroup: name}
			out = append(out, sibling)
		}
	}
	return out
}

// WouldHide returns the error for a file system that must not be mounted above another mount.
func WouldHide(r executor.Resource, point string) error {
	return fmt.Errorf("file system %s would hide what is mounted on %s; unmount that, or if it belongs to the group, "+
		"stop the group first: clmgr offline resource_group %s", r.FileSystem.MountPoint, point, r.Group)
}

// Mount mounts a volume group's own file systems, and watches them from now on. Before each it mounts those that it
// lies in, which may be others of the resource group. place resolves the links in a mount point.
func (k *Keeper) Mount(ctx context.Context, r executor.Resource, own, others []Member,
	place func(*cluster.FileSystem) string, mount func(executor.Resource) error) error {
	if executor.PutsBack(ctx) {
		own = k.beginPutBack(r, own)
		others = slices.DeleteFunc(others, func(m Member) bool { return !k.watches(m) })
	} else {
		k.expect(r, own)
	}
	all := slices.Concat(own, others)
	places := make([]string, len(all))
	for i, m := range all {
		places[i] = place(m.FileSystem)
	}
	failed := make([]error, len(all))
	var visit func(at int) error
	visit = func(at int) error {
		m := &all[at]
		if m.Mounted || failed[at] != nil {
			return failed[at]
		}
		m.Mounted = true // from here on, so that a circle of links ends
		for range all {
			point, outer := place(m.FileSystem), -1 // each mount may bring a link that leads elsewhere
			for i, o := range all {
				if !o.Mounted && (Inside(point, places[i]) || m.FileSystem.Needs(o.FileSystem)) {
					outer = i
				}
			}
			if outer < 0 {
				break
			}
			if failed[at] = visit(outer); failed[at] != nil {
				break
			}
		}
		if failed[at] == nil {
			failed[at] = mount(m.Resource)
		}
		m.Mounted = failed[at] == nil
		return failed[at]
	}
	var errs []error
	for at := range own {
		switch err := visit(at); {
		case err == nil, slices.ContainsFunc(errs, func(e error) bool { return errors.Is(e, err) }):
		case !executor.PutsBack(ctx) || ctx.Err() != nil:
			return err
		default: // the group runs on, so one damaged file system must not keep the others away
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
