package nim

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func lsnim(c *call) int {
	if op := c.flag('q'); op != "" { // IBM's page on nim: the valid attributes of an operation. The form is the emulator's own
		for attr := range strings.FieldsSeq(attributes[op]) {
			c.say("	-a %s=<value>", attr)
		}
		return 0
	}
	if len(c.f['c']) > 0 && c.target() != "" { // the objects that belong to another object
		for _, r := range c.Allocated[c.target()] {
			c.say("%-15s %s", r, c.Object(r).Get("type"))
		}
		return 0
	}
	found := false
	for _, o := range c.Objects {
		if class, kind := c.flag('c'), c.flag('t'); class != "" && o.Get("class") != class || kind != "" && o.Get("type") != kind ||
			len(c.rest) > 0 && !slices.Contains(c.rest, o.Name) {
			continue
		}
		found = true
		c.progress(o)
		if c.flag('l') == "" {
			c.say("%-15s %-15s %s", o.Name, o.Get("class"), o.Get("type"))
			continue
		}
		wide := 0
		for _, a := range o.Attrs {
			wide = max(wide, len(a[0]))
		}
		c.say("%s:", o.Name)
		for _, a := range o.Attrs {
			c.say("   %-*s = %s", wide, a[0], a[1])
		}
	}
	if !found && len(c.rest) > 0 {
		return c.fail(53, `0042-053 lsnim: there is no NIM object named "%s"`, c.rest[0])
	}
	return 0
}

// progress finishes an operation on a client after a few polls.
func (c *call) progress(o *Object) {
	switch left := c.Busy[o.Name]; {
	case left > 1:
		c.Busy[o.Name]--
	case left == 1:
		delete(c.Busy, o.Name)
		delete(c.Allocated, o.Name)
		c.count()
		o.Set("prev_state", o.Get("Cstate"))
		o.Set("Cstate", "ready for a NIM operation")
		if o.Get("Cstate_result") != "failure" {
			o.Set("Cstate_result", "success")
		}
	}
}

// nimclient -l passes its arguments to lsnim on the master.
func nimclient(c *call) int {
	if c.flag('o') != "" {
		return c.pull()
	}
	if len(c.f['l']) == 0 {
		return c.fail(1, "usage: nimclient -l lsnim_parameters")
	}
	words := append(strings.Fields(c.flag('l')), c.rest...)
	if !c.options(commands["lsnim"].flags, words) {
		return 1
	}
	return lsnim(c)
}

func lssrc(c *call) int {
	if name := c.flag('t'); name != "" {
		c.say("Service       Command                  Description              Status")
		state := "inoperative"
		if slices.Contains(c.Subservers, name) {
			state = "active"
		}
		c.say(" %-12s %-24s %-24s %s", name, "/usr/sbin/"+strings.TrimSuffix(name, "s")+"d", name, state)
		return 0
	}
	name := c.flag('s')
	if name == "" {
		return c.fail(1, "0513-009 Unable to process command line syntax correctly.")
	}
	c.say("Subsystem         Group            PID          Status ")
	if slices.Contains(c.Subsystems, name) {
		c.say(" %-16s %-16s %-12d %s", name, "tcpip", 4718592, "active")
	} else {
		c.say(" %-16s %-16s %-12s %s", name, "tcpip", "", "inoperative")
	}
	return 0
}

func oslevel(c *call) int {
	if c.flag('s') == "" {
		c.say("%s.%s.0.0", c.Level[:1], c.Level[1:2])
		return 0
	}
	c.say("%s", c.Level)
	return 0
}

func host(c *call) int {
	asked := c.target()
	if address := c.Hosts[asked]; address != "" {
		c.say("%s is %s", asked, address)
		return 0
	}
	if name, set := c.Back[asked]; set {
		if name == "" {
			return c.fail(1, "host: 0827-803 Cannot find address %s.", asked) // the emulator's own wording
		}
		c.say("%s is %s", name, asked)
		return 0
	}
	for _, name := range slices.Sorted(maps.Keys(c.Hosts)) {
		if c.Hosts[name] == asked {
			c.say("%s is %s,  Aliases:   %s.example.com", name, asked, name)
			return 0
		}
	}
	return c.fail(1, "host: 0827-801 Host name %s does not exist.", asked) // the emulator's own wording
}

func showmount(c *call) int {
	if c.flag('e') == "" {
		return c.fail(1, "usage: showmount [-a | -d | -e] [host]")
	}
	if len(c.Exports) == 0 {
		c.say("no exported file systems for %s", c.target())
		return 0
	}
	c.say("export list for %s:", c.target())
	for _, dir := range slices.Sorted(maps.Keys(c.Exports)) {
		who := c.Exports[dir]
		if who == "" {
			who = "(everyone)"
		}
		c.say("%s %s", dir, who)
	}
	return 0
}

func df(c *call) int {
	c.say("Filesystem    1024-blocks      Used Available Capacity Mounted on")
	for _, dir := range c.rest {
		free, set := c.FreeMiB[dir]
		if !set {
			free = 100000
		}
		c.say("/dev/nimlv      204800000 %9d %9d       50%% %s", 204800000-free*1024, free*1024, dir)
	}
	return 0
}

func mount(c *call) int {
	if len(c.rest) != 2 {
		return c.fail(1, "Usage: mount [-o options] [[device] directory]")
	}
	_, dir, remote := strings.Cut(c.rest[0], ":")
	if who, exported := c.Exports[dir]; (!remote || !exported || who != "") && !c.allocatedAt(c.rest[0]) {
		return c.fail(1, "mount: 1831-011 access denied for %s\nmount: 1831-008 giving up on:\n%s\nThe file access permissions do not allow the specified action.", c.rest[0], c.rest[0])
	}
	return c.mounted(c.rest[1], c.rest[0])
}

func umount(c *call) int {
	point := c.flag('m')
	if point == "" {
		point = c.target()
	}
	if c.Mounts[point] == "" {
		return c.fail(1, "umount: 0506-347 Cannot find anything to unmount.")
	}
	delete(c.Mounts, point)
	files, _ := os.ReadDir(point)
	for _, f := range files {
		_ = os.RemoveAll(filepath.Join(point, f.Name()))
	}
	return 0
}

func installp(c *call) int {
	if c.flag('a') != "" {
		c.Calls = append(c.Calls, "installp -a "+strings.Join(c.rest, " "))
		return c.apply()
	}
	if c.flag('L') == "" || c.flag('d') == "" {
		return c.fail(1, "installp: usage: installp -L -d directory")
	}
	return c.listImages(c.flag('d'))
}

// listImages prints the contents of the images in a directory, separated by colons.
func (c *call) listImages(dir string) int {
	if _, err := os.Stat(filepath.Join(dir, images)); err == nil {
		dir = filepath.Join(dir, images)
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return c.fail(1, "installp: 0503-105 Cannot open %s", dir) // the emulator's own wording
	}
	for _, f := range files {
		text, _ := os.ReadFile(filepath.Join(dir, f.Name()))
		if f.Name() == "bos" {
			c.say("bos:bos.rte:%s::I:C:::::N:Base Operating System Runtime::::0::", strings.TrimSpace(string(text)))
			continue
		}
		c.say("%s:%s:1.0.0.0::I:C:::::N:%s::::0::", f.Name(), f.Name(), f.Name())
	}
	return 0
}
