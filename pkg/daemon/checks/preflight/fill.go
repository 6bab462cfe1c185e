package preflight

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// fill adds the steps that make a file system on an empty disk, and copy to it what the mount would hide. Packages
// create an empty database on every node, so it prints a copy only where there is evidence of the real data.
func (c *comparison) fill(device string) {
	holders := c.all(func(r report) bool { return r.Disks[device].Local.Files > 0 })
	node := c.dataNode(device, holders)
	if node == "" {
		c.askForDataNode(device, holders)
		return
	}
	c.origin = node
	d, word := c.reports[node].Disks[device], executor.ShellWord(device)
	unmount := c.takeUnmount(node, d.Point) // a local file system must stay mounted until it is copied
	if user := c.unstoppedUser(node, d); user != "" {
		c.block(node, "", "the shared disk has no data yet, and %s uses %s here. Stop it, then repeat the command: it will print the copy", user, d.Point)
		return
	}
	if d.Blank {
		fsType := "ext4"
		if d.Type != "" && d.Type != "auto" {
			fsType = d.Type
		}
		c.block(node, executor.ShellWord("mkfs."+fsType)+" "+word, "%s is blank. Make a file system, on this node only", device)
	}
	command := copyCommand(device, d.Point, "")
	if len(holders) > 0 && len(unmount) == 0 { // a mount point cannot be renamed, and its files leave with the unmount
		command = moveCommand(device, d.Point)
	}
	switch {
	case len(holders) > 1:
		c.block(node, command, "the shared disk has no data yet. Copy %s from this node, because the application runs here (%s)", d.Point, c.holdings(device, holders))
	case len(holders) == 1:
		c.block(node, command, "the shared disk has no data yet. Copy %s from this node, because only it has files there (%s)", d.Point, d.Local)
	case d.Owner != "" && (d.Blank || d.Root != nil && d.Root.UID == "0" && d.OwnedByApplication):
		c.block(node, command, "give the empty shared disk the owner and the mode of %s", d.Point)
	}
	c.add(unmount...)
	for _, other := range holders {
		if other != node && !slices.ContainsFunc(c.out, unmounts(other, d.Point)) {
			c.block(other, setAside(d.Point), "the data comes from %s. Set this node's own files aside, so that nothing ever starts on them", node)
		}
	}
}

// copyCommand returns a shell command that copies a directory to a disk. It never overwrites data, except its own
// unfinished copy. That has a top directory without permissions, because cp sets the mode last. The commands in
// then run only after a complete copy.
func copyCommand(device, dir, then string) string {
	return fmt.Sprintf(`d=$(mktemp -d) && mount %[1]s $d && { test -n "$(ls -AI lost+found $d)" -a $(stat -c %%a $d) != 0 || `+
		`{ chmod 00000 $d && cp -a %[2]s/. $d || ! chmod 00000 $d; }; } && `+
		`diff -rq --no-dereference -x lost+found %[2]s $d && { echo "The copy is complete."; %[3]s} || `+
		`echo "STOP: the disk has no complete copy. Empty it, and copy again."; umount $d`, executor.ShellWord(device), executor.ShellWord(dir), then)
}

// moveCommand is like copyCommand, but then sets the original aside, so that the service cannot go on with it and
// outdate the copy. A second run does nothing, because it would compare the disk with an empty directory.
func moveCommand(device, dir string) string {
	old := executor.ShellWord(dir + ".old")
	then := fmt.Sprintf(`%s && echo The original is now in %s. || echo "Set the original aside yourself."; `, setAside(dir), old)
	return fmt.Sprintf(`if test -e %[1]s; then echo STOP: %[1]s exists. Unless this copy has already been made, rename it and copy again.; else %[2]s; fi`,
		old, copyCommand(device, dir, then))
}

// setAside returns a shell command that replaces a directory with an empty one, and deletes nothing.
func setAside(dir string) string {
	return fmt.Sprintf("mv %[1]s %[1]s.old && mkdir %[1]s", executor.ShellWord(dir))
}

// dataNode returns the node that has the real data, or "" if that is unknown. If there is no data, any node will do.
func (c *comparison) dataNode(device string, holders []string) string {
	switch {
	case len(holders) == 0:
		if owned := c.first(func(r report) bool { return r.Disks[device].Owner != "" }); owned != "" {
			return owned
		}
		return c.nodes[0]
	case len(c.nodes) < len(c.group.Nodes):
		return ""
	case len(holders) == 1:
		return holders[0]
	}
	running := c.all(func(r report) bool { return r.uses(device) })
	if len(running) != 1 {
		return ""
	}
	// A package starts its empty database when it is installed, perhaps while the real one is stopped.
	own := c.reports[running[0]].Disks[device].Local
	if c.first(func(r report) bool { l := r.Disks[device].Local; return l.Files > own.Files || l.Bytes > own.Bytes }) != "" {
		return ""
	}
	return running[0]
}

// uses reports whether the application runs on the node's own files below the device's mount point.
func (r report) uses(device string) bool {
	l := r.Disks[device].Local
	return l.Files > 0 && (r.Running || l.Process != "")
}

// askForDataNode shows what each node has, and leaves the choice to the administrator.
func (c *comparison) askForDataNode(device string, holders []string) {
	point := c.reports[holders[0]].Disks[device].Point
	choose := fmt.Sprintf("If this node does NOT have the real data, set its files aside (%s). "+
		"When only one node has files, the command prints the copy", setAside(point))
	if len(c.nodes) < len(c.group.Nodes) {
		choose = "A node was not checked. Start its daemon, or copy the real data to the disk yourself"
	}
	for _, node := range holders {
		c.takeUnmount(node, point) // it would hide the files
		c.block(node, "", "the shared disk has no data yet, and it is unknown which node has the real data in %s (%s). %s",
			point, c.holdings(device, holders), choose)
	}
}

func (c *comparison) holdings(device string, holders []string) string {
	var list []string
	for _, node := range holders {
		list = append(list, node+": "+c.reports[node].Disks[device].Local.String())
	}
	return strings.Join(list, "; ")
}

// unstoppedUser names what would still use a node's files after the commands printed so far.
func (c *comparison) unstoppedUser(node string, d disk) string {
	switch r := c.reports[node]; {
	case d.Local.Files == 0, r.Running && !r.Unstoppable:
		return ""
	case d.Local.Process != "":
		return d.Local.Process
	case r.Running:
		return "the application"
	}
	return ""
}

// unmounts returns a test for the step that unmounts a directory on a node.
func unmounts(node, point string) func(api.PreflightStep) bool {
	return func(s api.PreflightStep) bool {
		return s.Node == node && s.Command == "umount "+executor.ShellWord(point)
	}
}

// takeUnmount removes a node's step that unmounts a directory, and returns it.
func (c *comparison) takeUnmount(node, point string) (taken []api.PreflightStep) {
	c.out = slices.DeleteFunc(c.out, func(s api.PreflightStep) bool {
		found := unmounts(node, point)(s)
		if found {
			taken = append(taken, s)
		}
		return found
	})
	return taken
}

// hiddenData deals with the nodes' own files where the disk already has others. If they are newer than the disk's, the
// service may have run on them since the copy, and the group would start without that work.
func (c *comparison) hiddenData(device string) {
	for _, node := range c.nodes {
		switch d := c.reports[node].Disks[device]; {
		case d.Local.Files == 0, d.Local.OnlyDirectories:
		case d.Changed != 0 && d.Local.Newest.Unix() > d.Changed:
			c.block(node, "", "the files in %s here (%s) are newer than the top directory of %s (%s), so the disk may have an outdated copy. "+
				"If these are the real data, stop the application and copy them again. If the disk has the real data, set these aside (%s)",
				d.Point, d.Local, device, time.Unix(d.Changed, 0).UTC().Format(timeLayout), setAside(d.Point))
		case c.reports[node].uses(device):
			c.add(api.PreflightStep{Node: node, Problem: fmt.Sprintf("%s is in use here (%s), but the group will use the files that %s already has. "+
				"Check that those are the real data", d.Point, d.Local, device)})
		default:
			c.add(api.PreflightStep{Node: node, Problem: fmt.Sprintf("the group will use the files on %s, which hide those in %s here (%s). "+
				"While the group is not on this node, set them aside, so that nothing ever starts on them (%s)", device, d.Point, d.Local, setAside(d.Point))})
		}
	}
}
