package linux

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
)

// withMountOperands calls mount with the last arguments for mount(8). The paths were resolved before the fsck, and the
// owner of a directory above them may have put a link there since. So mount(8) gets such a path as an open descriptor.
func withMountOperands(f *cluster.FileSystem, d device, mount func(operands []string) error) error {
	var flags, paths []string
	helper := hasMountHelper(f.Type)
	for _, operand := range []struct {
		path          string
		local, byName bool
	}{
		{d.Path, d.Bind || d.Loop && !d.Block, helper},
		{f.MountPoint, true, helper || takesSecondStep(f, d)},
	} {
		path := operand.path
		if operand.local && !safepath.IsFixed(path) {
			pinned, release, err := safepath.Pin(path)
			if err != nil {
				return err
			}
			defer release()
			if !operand.byName {
				path, flags = pinned, []string{"--no-canonicalize"}
			}
		}
		paths = append(paths, path)
	}
	return mount(slices.Concat(flags, []string{"--"}, paths))
}

// hasMountHelper reports whether mount(8) passes the work to another program, which needs real names.
func hasMountHelper(fsType string) bool {
	family, _, _ := strings.Cut(fsType, ".")
	_, err := findTool("mount." + family)
	return err == nil
}

// takesSecondStep reports whether mount(8) applies an option to the new mount afterwards. A descriptor of the mount
// point would lead it to the directory beneath.
func takesSecondStep(f *cluster.FileSystem, d device) bool {
	return slices.ContainsFunc(strings.Split(strings.ToLower(f.Options), ","), func(option string) bool {
		switch strings.TrimPrefix(option, "r") {
		case "shared", "slave", "private", "unbindable":
			return true
		}
		return option == "rbind" || strings.HasPrefix(option, "x-mount.") || d.Bind && !slices.Contains([]string{"", "bind", "defaults", "rw"}, option)
	})
}
