package verify

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

var storageChecks = []Check{
	{ID: "V0401", Severity: api.SeverityError, Title: "every node of the group has the device", run: checkDevice, Needs: []string{"devices"},
		Why: "the group cannot start on this node", Fix: "map the volume to the node and scan for new disks, or remove the node from the group's list"},
	{ID: "V0402", Severity: api.SeverityError, Title: "the device holds the same file system on all nodes", run: checkSameDevice, Needs: []string{"devices"},
		Why: "after a failover the application would see other data", Fix: "name the device by UUID=, or correct the mapping of the disks"},
	{ID: "V0403", Severity: api.SeverityWarning, Title: "the mount point exists", run: checkMountPoint, Needs: []string{"files"},
		Why: "the first takeover must create the directory, and fails where it cannot", Fix: "create the same directory on all nodes (FIX=yes does it)"},
	{ID: "V0404", Severity: api.SeverityError, Title: "the mount point is a directory", run: checkMountPointKind, Needs: []string{"files"},
		Why: "the file system cannot be mounted there", Fix: "move the file that is in its place"},
	{ID: "V0405", Severity: api.SeverityWarning, Title: "the mount point is empty while nothing is mounted", run: checkMountPointEmpty, Needs: []string{"files"},
		Why: "the mount hides these files, and an application that starts without the mount uses them instead. They may be a package's empty database, or real data that was never copied to the shared disk",
		Fix: "compare them with the shared file system, and delete nothing until you know which is the real data. While nothing is mounted there, move them to another local directory. Never copy them over files on the shared disk"},
	{ID: "V0406", Severity: api.SeverityError, Title: "the system's own table does not mount it at boot", run: checkBootTable, Needs: []string{"boot table"},
		Why: "at its next boot the node would mount a file system that another node may be using", Fix: "add the option noauto to the entry (FIX=yes does it), or remove the entry"},
	{ID: "V0407", Severity: api.SeverityError, Title: "the programs for the file system are installed", run: checkHelpers, Needs: []string{"programs"},
		Why: "the check or the mount would fail at a takeover", Fix: "install the package of the file system's programs"},
	{ID: "V0408", Severity: api.SeverityWarning, Title: "the device's name cannot change", run: checkDeviceName,
		Why: "a name such as /dev/sdb can belong to another disk after the next boot", Fix: "use UUID=, LABEL=, a path below /dev/disk/by-id, or a logical volume"},
	{ID: "V0409", Severity: api.SeverityWarning, Title: "the file system has the configured type", run: checkType, Needs: []string{"devices"},
		Why: "the mount with another type fails", Fix: "correct TYPE= of the file system"},
	{ID: "V0410", Severity: api.SeverityWarning, Title: "no other entry of the system's table uses the mount point", run: checkBootPoint, Needs: []string{"boot table"},
		Why: "after a boot another file system would be mounted there", Fix: "remove the entry"},
	{ID: "V0411", Severity: api.SeverityError, Title: "every node of the group can use its volume groups and exports", run: withLayouts(checkResources), Needs: []string{"resources"},
		Why: "the group cannot start on this node", Fix: "repair the cause that the finding names"},
	{ID: "V0412", Severity: api.SeverityError, Title: "the nodes know the same file systems of a volume group", run: withLayouts(checkAllFileSystems), Needs: []string{"boot table"},
		Why: "with FILESYSTEM=ALL a takeover mounts only the file systems that are in the new node's own table", Fix: "add the same lines, with noauto, on all nodes of the group"},
	{ID: "V0413", Severity: api.SeverityError, Title: "no device belongs to two groups under different names", run: checkOneDevice, Needs: []string{"devices"},
		Why: "two nodes could write to the device at the same time and destroy the data", Fix: "correct DEVICE= of one of them, or put both into one group"},
	{ID: "V0414", Severity: api.SeverityError, Title: "no file system hides directories that the node or Holdfast needs", run: checkHides, Needs: []string{"files"},
		Why: "as soon as it is mounted, the daemon would lose its own files and the node would fail", Fix: "mount it on a directory of its own, for example /data"},
	{ID: "V0415", Severity: api.SeverityWarning, Title: "the group can leave a node that has lost all paths to its disks", run: checkEndlessQueues,
		Why: "its release would wait for the paths, and no other node may start the group meanwhile",
		Fix: "run clmgr modify resource_group GROUP ON_RELEASE_FAILURE=auto, or give no_path_retry a number in /etc/multipath.conf"},
	{ID: "V0416", Severity: api.SeverityWarning, Title: "shared file systems on AIX have a mount guard", run: checkMountGuards, Needs: []string{"mount guards"},
		Why: "nothing stops an administrator from mounting it on a second node, which destroys it",
		Fix: "run this on the node that has it mounted: chfs -a mountguard=yes MOUNTPOINT"},
	{ID: problem.CheckAllMounted, Severity: api.SeverityWarning, Title: "the file systems of a group's volume groups are mounted", run: checkUnmounted,
		Why: "an application would not find its data, and could write to the system's own disk instead",
		Fix: "run clmgr modify resource_group GROUP FILESYSTEM=ALL, or name the file system in FILESYSTEM"},
	{ID: "V0418", Severity: api.SeverityWarning, Title: "mirrors on AIX are consistent after a crash", run: checkWriteConsistency,
		Why: "after a takeover the two copies may differ, until somebody runs syncvg -f",
		Fix: "run this while the logical volume is closed: chlv -w y VOLUME"},
	{ID: "V0419", Severity: api.SeverityInfo, Title: "every node can unlock the encrypted volumes of AIX", run: checkEncrypted,
		Why: "a node without a key cannot start the group, and Holdfast cannot see the keys",
		Fix: "give each node a key with hdcryptmgr, and move the group to each node once"},
	{ID: "V0430", Severity: api.SeverityWarning, Title: "mounted file systems have an SELinux label", run: checkSELinuxLabels, Needs: []string{"files"},
		Why: "SELinux denies confined services their files there",
		Fix: "run this on the node that has it mounted: restorecon -R MOUNTPOINT. If the policy has no label for that path, first add one with semanage fcontext"},
}

// A claim is one device of one group.
type claim struct{ object, device, group string }

// checkOneDevice compares devices by their identity on each node, whereas the definition compares only their names.
// Directories may be mounted several times.
func checkOneDevice(in *Input, h *hits) {
	var claims []claim
	in.eachGroup(func(g *cluster.ResourceGroup) {
		for _, name := range g.FileSystems {
			if f := in.Definition.FileSystem(name); f != nil {
				claims = append(claims, claim{"file_system " + name, f.Device, g.Name})
			}
		}
		for _, name := range g.RawDisks {
			if d := in.Definition.RawDisk(name); d != nil {
				claims = append(claims, claim{"raw_disk " + name, d.Device, g.Name})
			}
		}
	})
	in.each([]string{"devices"}, func(n *cluster.Node, f *Facts) {
		first := map[string]claim{}
		for _, c := range claims {
			d := f.Devices[c.device]
			if d.Number == "" || d.Kind == "directory" {
				continue
			}
			o, seen := first[d.Number]
			if !seen {
				first[d.Number] = c
			} else if o.group != c.group && o.device != c.device {
				h.add(n.Name, c.object, "%s is the same device as %s of %s, which belongs to group %s", c.device, o.device, o.object, o.group)
			}
		}
	})
}

// checkHides checks where a mount point really is on each node: a link may lead into a system directory, and each node
// file sets that node's state directory.
func checkHides(in *Input, h *hits) {
	in.eachFileSystem([]string{"files"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		at := fs.MountPoint
		if p := f.Files[fs.MountPoint]; p.Real != "" {
			if at = p.Real; cluster.NeededBySystem(at) {
				h.add(n.Name, "file_system "+fs.Name, "%s is %s there", fs.MountPoint, at)
				return
			}
		}
		for _, dir := range slices.Sorted(maps.Keys(f.Space)) {
			if dir == at || strings.HasPrefix(dir, at+"/") || strings.HasPrefix(at, dir+"/") {
				h.add(n.Name, "file_system "+fs.Name, "%s would hide %s (%s)", fs.MountPoint, dir, f.Space[dir].Purpose)
				return
			}
		}
	})
}

// eachFileSystem calls f for every file system on every node of its group.
func (in *Input) eachFileSystem(needs []string, f func(n *cluster.Node, facts *Facts, fs *cluster.FileSystem)) {
	in.each(needs, func(n *cluster.Node, facts *Facts) {
		for i := range in.Definition.FileSystems {
			fs := &in.Definition.FileSystems[i]
			g := in.groupWith(fs.Name, func(g *cluster.ResourceGroup) []string { return g.FileSystems })
			if g != nil && g.Has(n.Name) {
				f(n, facts, fs)
			}
		}
	})
}

func checkDevice(in *Input, h *hits) {
	in.eachFileSystem([]string{"devices"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		d, ok := f.Devices[fs.Device]
		switch {
		case ok && d.Error != "":
			h.add(n.Name, "file_system "+fs.Name, "the device %s cannot be checked: %s", fs.Device, d.Error)
		case ok && !d.Exists && !in.comesWithGroup(fs):
			h.add(n.Name, "file_system "+fs.Name, "the device %s does not exist", fs.Device)
		}
	})
}

// comesWithGroup reports whether the file system's device may exist only where its group runs, as a logical volume and a
// mirrored disk do.
func (in *Input) comesWithGroup(fs *cluster.FileSystem) bool {
	g := in.groupWith(fs.Name, func(g *cluster.ResourceGroup) []string { return g.FileSystems })
	onMirror := func(m cluster.MirroredDisk) bool { return m.Device() == fs.Device }
	return g != nil && (len(g.VolumeGroups) > 0 || slices.ContainsFunc(in.Definition.MirroredDisks, onMirror))
}

func checkSameDevice(in *Input, h *hits) {
	uuids := alike[string]{}
	in.eachFileSystem([]string{"devices"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		d := f.Devices[fs.Device]
		if d.UUID == "" {
			return
		}
		if first, differs := uuids.differs(fs.Name, n.Name, d.UUID); differs {
			h.add(n.Name, "file_system "+fs.Name, "%s has the file system %s here, but on node %s it has %s", fs.Device, d.UUID, first.node, first.value)
		}
	})
}

func checkResources(in *Input, h *hits) {
	in.each([]string{"resources"}, func(n *cluster.Node, f *Facts) {
		for _, name := range slices.Sorted(maps.Keys(f.Resources)) {
			if why := f.Resources[name]; why != "" {
				h.add(n.Name, name, "%s", why)
			}
		}
	})
}

func checkMountPoint(in *Input, h *hits) {
	in.eachFileSystem([]string{"files"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		if p, ok := f.Files[fs.MountPoint]; ok && !p.Exists && p.Error == "" {
			h.add(n.Name, "file_system "+fs.Name, "the directory %s does not exist", fs.MountPoint).
				fixBy(Action{Kind: ActionMkdir, Path: fs.MountPoint, Mode: 0o755})
		}
	})
}

func checkMountPointKind(in *Input, h *hits) {
	in.eachFileSystem([]string{"files"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		if p := f.Files[fs.MountPoint]; p.Exists && p.Kind != "directory" {
			h.add(n.Name, "file_system "+fs.Name, "%s is a %s", fs.MountPoint, p.Kind)
		}
	})
}

func checkSELinuxLabels(in *Input, h *hits) {
	in.eachFileSystem([]string{"files"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		if f.Files[fs.MountPoint].Unlabelled {
			h.add(n.Name, "file_system "+fs.Name, "%s has no SELinux label", fs.MountPoint)
		}
	})
}

func checkMountPointEmpty(in *Input, h *hits) {
	in.eachFileSystem([]string{"files"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		if p := f.Files[fs.MountPoint]; p.Exists && p.Kind == "directory" && !p.Mounted && !p.Empty {
			h.add(n.Name, "file_system "+fs.Name, "%s contains files although nothing is mounted there", fs.MountPoint)
		}
	})
}

// sameDevice compares two ways to write a device.
func sameDevice(a, b string) bool {
	unquote := func(s string) string { return strings.ReplaceAll(s, `"`, "") }
	return unquote(a) == unquote(b)
}

func checkBootTable(in *Input, h *hits) {
	in.eachFileSystem([]string{"boot table"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		uuid := f.Devices[fs.Device].UUID
		for _, m := range f.Boot {
			same := sameDevice(m.Source, fs.Device) || uuid != "" && sameDevice(m.Source, "UUID="+uuid)
			if m.Auto && (same || m.Point == fs.MountPoint) {
				h.add(n.Name, "file_system "+fs.Name, "line %d of the system's table mounts %s on %s at boot", m.Line, m.Source, m.Point).
					fixBy(Action{Kind: ActionNoAuto, Path: m.Source, Line: m.Point})
			}
		}
	})
}

func checkBootPoint(in *Input, h *hits) {
	in.eachFileSystem([]string{"boot table"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		uuid := f.Devices[fs.Device].UUID
		for _, m := range f.Boot {
			same := sameDevice(m.Source, fs.Device) || uuid != "" && sameDevice(m.Source, "UUID="+uuid)
			if !m.Auto && !same && m.Point == fs.MountPoint {
				h.add(n.Name, "file_system "+fs.Name, "line %d of the system's table mounts %s on %s", m.Line, m.Source, m.Point)
			}
		}
	})
}

// checkAllFileSystems compares the table entries of a group's nodes for its volume groups, as far as they name the
// logical volumes.
func checkAllFileSystems(in *Input, h *hits) {
	type line struct{ source, point string }
	in.eachGroup(func(g *cluster.ResourceGroup) {
		if !g.AllFileSystems {
			return
		}
		first := map[line]string{} // the first node that has it
		var all []line
		has := map[string]map[line]bool{}
		in.each([]string{"boot table"}, func(n *cluster.Node, f *Facts) {
			if !g.Has(n.Name) {
				return
			}
			has[n.Name] = map[line]bool{}
			for _, m := range f.Boot {
				l := line{m.Source, m.Point}
				if !slices.ContainsFunc(g.VolumeGroups, func(vg string) bool { return cluster.OnVolumeGroup(m.Source, vg) }) {
					continue
				}
				if has[n.Name][l] = true; first[l] == "" {
					first[l], all = n.Name, append(all, l)
				}
			}
		})
		for _, node := range slices.Sorted(maps.Keys(has)) {
			for _, l := range all {
				if !has[node][l] {
					h.add(node, "resource_group "+g.Name, "the system's table has no line for %s on %s, but the table of node %s has one", l.source, l.point, first[l])
				}
			}
		}
	})
}

// HelpersOf lists the programs that a file system needs besides the kernel.
func HelpersOf(fs *cluster.FileSystem) []string {
	if fs.Type == "" || fs.Type == "bind" || fs.Type == "tmpfs" || fs.Check == "none" {
		return nil
	}
	return []string{"fsck." + fs.Type}
}

func checkHelpers(in *Input, h *hits) {
	in.eachFileSystem([]string{"programs"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		for _, p := range HelpersOf(fs) {
			if at, looked := f.Programs[p]; looked && at == "" {
				h.add(n.Name, "file_system "+fs.Name, "the program %s is not installed", p)
			}
		}
	})
}

var fleeting = regexp.MustCompile(`^/dev/(sd[a-z]+|vd[a-z]+|xvd[a-z]+|hd[a-z]+|nvme[0-9]+n[0-9]+|dm-[0-9]+|loop[0-9]+)p?[0-9]*$`)

func checkDeviceName(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	for i := range in.Definition.FileSystems {
		if fs := &in.Definition.FileSystems[i]; fleeting.MatchString(fs.Device) {
			h.add("", "file_system "+fs.Name, "the device is %s", fs.Device)
		}
	}
	for _, m := range in.Definition.MirroredDisks {
		if fleeting.MatchString(m.Disk) {
			h.add("", "mirrored_disk "+m.Name, "the disk is %s", m.Disk).fixed("use a path below /dev/disk/by-id, or a logical volume")
		}
	}
	for i := range in.Definition.RawDisks {
		if d := &in.Definition.RawDisks[i]; fleeting.MatchString(d.Device) {
			h.add("", "raw_disk "+d.Name, "the device is %s", d.Device)
		}
	}
}

func checkType(in *Input, h *hits) {
	in.eachFileSystem([]string{"devices"}, func(n *cluster.Node, f *Facts, fs *cluster.FileSystem) {
		d := f.Devices[fs.Device]
		family := fs.Type
		if slices.Contains([]string{"ext2", "ext3", "ext4"}, family) {
			family = "ext"
		}
		if d.Type != "" && family != "" && family != "bind" && d.Type != family {
			h.add(n.Name, "file_system "+fs.Name, "%s has a file system of type %s, but TYPE is %s", fs.Device, d.Type, fs.Type)
		}
	})
}
