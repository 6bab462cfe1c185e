package backupjob

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
)

// volumes returns the origin for a volume group.
func (o *task) volumes() (origin, error) {
	v := o.Volumes
	if v.Save {
		return o.aixImage(v.Group)
	}
	files := archive.Files{Root: "/", Exclude: o.Exclude, OneFS: true, Skipped: o.found.skipped.add}
	for _, f := range v.FileSystems {
		same, err := false, error(nil)
		if o.mounted() || slices.Contains(o.Kept, o.Store) { // otherwise it is on a server
			same, err = archive.SameFileSystem(f.MountPoint, o.Store)
		}
		if err != nil {
			return origin{}, err
		}
		if same {
			return origin{}, finalError{fmt.Errorf("the store %s is in volume group %s itself (%s): use a store outside of it", o.Store, v.Group, f.MountPoint)}
		}
		files.Names = append(files.Names, f.MountPoint)
	}
	o.explainExcludes(listLocal)
	if v.Live != "" {
		files.Names = withSubvolumes(files.Names, files)
		return origin{stream: files, root: "/"}, nil
	}
	return origin{stream: frozen{files, o.Report + ".volumes", v.FileSystems}, root: "/"}, nil
}
