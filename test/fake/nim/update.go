package nim

import (
	"slices"
	"strings"
)

// ExampleClient returns a client of the Example, with a system disk and a blank one. Its lpp_source has a newer level.
func ExampleClient(name string) *State {
	s := Example()
	s.Client, s.Name, s.BootDisk = true, name, "hdisk0"
	s.Updates = map[string]string{s.Object("aix730202lpp").Get("location"): s.Level}
	s.Level = "7300-02-01-2346"
	s.Disks = []*Disk{
		{Name: "hdisk0", PVID: pvidOf(name), Group: "rootvg", ID: "2A11" + name + "00IBMsas", MiB: 40960,
			Data: "rootvg"},
		{Name: "hdisk1", ID: "2A11" + name + "01IBMsas", MiB: 40960}}
	return s
}

// pull emulates the operations that a client requests from its master. The error messages use the emulator's own
// wording.
func (c *call) pull() int {
	kind, name, _ := strings.Cut(c.flag('a'), "=")
	if r := c.Object(name); r == nil || r.Get("type") != kind {
		return c.no(53, `nim: there is no NIM object named "%s"`, name)
	}
	if c.Allocated == nil {
		c.Allocated = map[string][]string{}
	}
	switch op, at := c.flag('o'), slices.Index(c.Allocated[c.Name], name); {
	case op == "allocate" && at < 0:
		c.Allocated[c.Name] = append(c.Allocated[c.Name], name)
	case op == "deallocate" && at >= 0:
		c.Allocated[c.Name] = slices.Delete(c.Allocated[c.Name], at, at+1)
	default:
		return c.no(19, `nim: cannot %s "%s"`, op, name)
	}
	c.count()
	return 0
}

// allocatedAt reports whether the master has allocated HOST:DIRECTORY to this client, and therefore exports it.
func (c *call) allocatedAt(source string) bool {
	return slices.ContainsFunc(c.Allocated[c.Name], func(name string) bool {
		r := c.Object(name)
		return source == strings.Fields(c.Object(r.Get("server")).Get("if1"))[1]+":"+r.Get("location")
	})
}

// LockedByFix is installp's message about a fileset that an interim fix has changed (powercampus).
const LockedByFix = "The following selected filesets are locked by EFIX manager:\n\n\tbos.rte.libc\n"

func installAllUpdates(c *call) int {
	dir := c.flag('d')
	if _, remote, ok := strings.Cut(c.Mounts[dir], ":"); ok {
		dir = remote
	} else if c.Client && strings.HasPrefix(dir, "/export/") { // that directory is on the master
		dir = ""
	}
	const end = "install_all_updates: Log file is /var/adm/ras/install_all_updates.log\ninstall_all_updates: Result = "
	switch {
	case c.Updates[dir] == "" || c.flag('Y') == "":
		return c.fail(1, end+"FAILURE")
	case len(c.Fixes) > 0:
		return c.fail(1, LockedByFix+"\n"+end+"FAILURE")
	case c.flag('p') == "":
		c.Level = c.Updates[dir]
	}
	c.say(end + "SUCCESS")
	return 0
}

func emgr(c *call) int {
	if len(c.Fixes) == 0 {
		return c.fail(0, "There is no efix data on this system.")
	}
	c.say("\nID  STATE LABEL      INSTALL TIME      UPDATED BY ABSTRACT")
	c.say("=== ===== ========== ================= ========== ======================================")
	for i, label := range c.Fixes {
		c.say("%-4d S    %-10s 06/20/24 10:12:01            a fix", i+1, label)
	}
	c.say("\nSTATE codes:\n S = STABLE")
	return 0
}

// lppchk prints nothing if all filesets are consistent. A Fault makes it report a problem.
func lppchk(*call) int { return 0 }
