package define

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
)

// Deleting a group leaves its resources defined, as in PowerHA.

// resourceClasses are the classes of a group's resources, in an order in which they can be deleted.
var resourceClasses = []string{"application_controller", "application_monitor", "nfs_export", "file_system", "volume_group", "raw_disk", "mirrored_disk", "service_ip", "condition"}

// leftovers returns the commands that delete the resources that were in use before a change, and no longer are.
func leftovers(before, after *cluster.Definition) []string {
	var commands []string
	rest := after.Clone()
	for _, className := range resourceClasses {
		class := grammar.ClassNamed(className)
		var names []string
		used, still := before.UsersByName(className), rest.UsersByName(className)
		for _, name := range class.Names(rest) {
			if len(used[name]) > 0 && len(still[name]) == 0 && class.Delete(rest, name, false) == nil {
				names = append(names, name)
			}
		}
		if len(names) > 0 {
			commands = append(commands, "clmgr delete "+className+" "+strings.Join(names, ","))
		}
	}
	return commands
}

// create defines one resource, in place of an unused one of that name. It replaces the contents of d, so pointers into
// d do not survive it.
func (v *service) create(d *cluster.Definition, className, name string, pairs ...string) error {
	class := grammar.ClassNamed(className)
	if class.Has(d, name) {
		if users := d.Users(className, name); len(users) > 0 {
			return exit.Fail(exit.Failed, "the group needs the name %s, but %s uses the %s of that name. Choose another name for the group",
				name, strings.Join(users, ", "), className)
		}
		if err := class.Delete(d, name, false); err != nil {
			return err
		}
		v.replaced = append(v.replaced, name)
	}
	return class.Add(d, name, assignments(pairs...))
}

// refuseLeftovers names the unused resources that have the group's address, mount point or export under another name.
func (v *service) refuseLeftovers(d *cluster.Definition) error {
	g := d.Group(v.group)
	var commands []string
	unused := func(class, name string, clashes bool) {
		if clashes && len(d.Users(class, name)) == 0 {
			commands = append(commands, "clmgr delete "+class+" "+name)
		}
	}
	for _, x := range d.NFSExports {
		unused("nfs_export", x.Name, slices.ContainsFunc(d.NFSExports, func(own cluster.NFSExport) bool {
			return own.Directory == x.Directory && slices.Contains(g.NFSExports, own.Name)
		}))
	}
	for _, x := range d.FileSystems {
		unused("file_system", x.Name, x.MountPoint == cleanPath(v.words["MOUNT_POINT"]))
	}
	for _, x := range d.ServiceIPs {
		unused("service_ip", x.Name, slices.ContainsFunc(v.addresses, func(a serviceAddress) bool { return a.addr.String() == x.Address }))
	}
	if len(commands) == 0 {
		return nil
	}
	return exit.Fail(exit.NotFound, "nothing was changed, because resources that no group uses have the same address or directory. "+
		"Delete them, then repeat the command:\n%s", strings.Join(commands, "; "))
}
