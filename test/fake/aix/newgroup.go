package aix

import (
	"fmt"
	"strings"
)

// taken finds the named disks, and reports why any of them cannot be used.
func (c *call) taken(names []string) ([]*Disk, int) {
	var out []*Disk
	for _, h := range names {
		d := c.Shared.Disks[c.ODM.Disks[h]]
		switch {
		case d == nil:
			return nil, c.fail(1, "0516-306 %s: Unable to find physical volume %s in the Device\n\tConfiguration Database.", c.name, h)
		case d.Group != "" && (c.f['f'] == "" || len(c.Shared.Groups[d.Group].On) > 0):
			return nil, c.fail(1, "0516-1398 %s: The physical volume %s, appears to belong to\n\tanother volume group. Use the force option to add this physical volume\n"+
				"\tto a volume group.\n0516-862 %s: Unable to create volume group.", c.name, h, c.name)
		}
		out = append(out, d)
	}
	return out, 0
}

func mkvg(c *call) int {
	name := c.f['y']
	old := c.Config.before("7.3")
	if len(c.rest) == 0 || old && c.f['a'] != "" || c.Config.before("7.2") && c.f['k'] != "" {
		return c.misused()
	}
	if name == "" {
		name = fmt.Sprintf("vg%02d", len(c.ODM.Groups))
	}
	if c.ODM.Groups[name] != nil {
		return c.fail(1, "0516-360 mkvg: The device name %s is already used; choose a\n\tdifferent name.\n0516-862 mkvg: Unable to create volume group.", name)
	}
	disks, status := c.taken(c.rest)
	if status != 0 {
		return status
	}
	id := "00c0ffee00004c00" + c.stamp()[:16]
	g := &Group{Name: name, ID: id, Timestamp: c.stamp(), Quorum: true, Concurrent: c.f['C'] != "", Volumes: map[string]*Volume{}}
	g.Strict, g.Encrypted = map[string]string{"y": "on", "s": "super"}[c.f['M']], c.f['k'] == "y" || !old && c.f['k'] == ""
	if c.f['B'] != "" {
		g.Format = "big"
	} else if c.f['a'] != "" || old && c.f['S'] == "" {
		g.Format = "original"
	}
	c.Shared.Groups[id] = g
	for _, d := range disks {
		d.Group, d.Pool = id, c.f['p']
	}
	major := 0
	_, _ = fmt.Sscan(c.f['V'], &major)
	c.ODM.Groups[name] = &Known{ID: id, Timestamp: g.Timestamp, AutoOn: c.f['n'] == "", Major: major}
	if !g.Concurrent {
		c.switchOn(name, g, "active")
		c.reserve(c.disks(g))
	}
	c.say("%s", name)
	return 0
}

func extendvg(c *call) int {
	if len(c.rest) < 2 {
		return c.misused()
	}
	name := c.rest[0]
	k, g := c.known(name)
	switch {
	case g == nil:
		return c.fail(1, "0516-306 extendvg: Unable to find volume group %s in the Device\n\tConfiguration Database.", name)
	case c.locked(name):
		return 1
	case c.Run.On[name] == "":
		return c.fail(1, "0516-010 lqueryvg: Volume group must be varied on; use varyonvg command.\n0516-792 extendvg: Unable to extend volume group.")
	}
	disks, status := c.taken(c.rest[1:])
	if status != 0 {
		return status
	}
	c.pinVolumes(g)
	for _, d := range disks {
		d.Group = g.ID
	}
	for _, h := range c.rest[1:] {
		c.reserve([]string{c.ODM.Disks[h]}, nil)
	}
	g.Timestamp = c.stamp()
	k.Timestamp = g.Timestamp
	return 0
}

func reducevg(c *call) int {
	if len(c.rest) < 2 {
		return c.misused()
	}
	name := c.rest[0]
	k, g := c.known(name)
	switch {
	case g == nil:
		return c.fail(1, "0516-306 reducevg: Unable to find volume group %s in the Device\n\tConfiguration Database.", name)
	case c.Run.On[name] == "":
		return c.fail(1, "0516-010 reducevg: Volume group must be varied on; use varyonvg command.")
	case len(g.Volumes) > 0 && c.f['d'] == "":
		return c.fail(1, "0516-016 ldeletepv: Cannot delete physical volume with allocated\n\tpartitions. Use either migratepv to move the partitions or\n"+
			"\treducevg with the -d option to delete the partitions.\n0516-884 reducevg: Unable to remove physical volume %s.", strings.Join(c.rest[1:], " "))
	}
	for _, h := range c.rest[1:] {
		if d := c.Shared.Disks[c.ODM.Disks[h]]; d != nil && d.Group == g.ID {
			d.Group, d.Status = "", StatusArea{}
			c.release(d)
		}
	}
	g.Timestamp = c.stamp()
	k.Timestamp = g.Timestamp
	if all, _ := c.disks(g); len(all) == 0 {
		delete(c.Shared.Groups, g.ID)
		delete(c.ODM.Groups, name)
		delete(c.Run.On, name)
		c.say("ldeletepv: Volume Group deleted since it contains no physical volumes.")
	}
	return 0
}
