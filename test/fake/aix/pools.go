package aix

import (
	"cmp"
	"fmt"
)

func init() {
	commands["lslv"] = command{play: lslv, flags: "Lm", usage: "lslv [-L] [-m] LVname", from: []Belief{
		{"it has a line MIRROR WRITE CONSISTENCY", fromMemory, Likely},
		{"-m has a line for each logical partition, with the physical partition and the disk of each copy", fromMemory, Likely}}}
	believe("lsvg", Belief{"-P lists each disk with its mirror pool, or None", fromMemory, Likely})
}

func (c *call) listPools(g *Group) int {
	c.say("Physical Volume   Mirror Pool")
	all, _ := c.disks(g)
	for _, id := range all {
		c.say("%-17s %s", c.hdisk(id), cmp.Or(c.Shared.Disks[id].Pool, "None"))
	}
	return 0
}

func (c *call) setPool(pool string) int {
	for _, id := range c.pvids(c.rest) {
		if name, _ := c.groupOfDisk(id); c.inUse(name) == nil {
			return 1
		}
		c.Shared.Disks[id].Pool = pool
	}
	return 0
}

func lslv(c *call) int {
	if len(c.rest) != 1 {
		return c.misused()
	}
	v, name, on := c.volume(c.rest[0])
	if v == nil || !on {
		return c.fail(1, "0516-306 lslv: Unable to find %s in the Device\n\tConfiguration Database.", name)
	}
	if c.f['m'] != "" {
		return c.listMap(name, v)
	}
	c.say("LOGICAL VOLUME:     %s", name)
	c.say("MIRROR WRITE CONSISTENCY: %s", map[bool]string{true: "off", false: "on/ACTIVE"}[v.NoConsistency])
	return 0
}

// listMap prints lslv -m.
func (c *call) listMap(name string, v *Volume) int {
	c.say("%s:N/A", name)
	c.say("LP    PP1  PV1               PP2  PV2               PP3  PV3")
	for p := range partsOfVolume {
		line := fmt.Sprintf("%04d ", p+1)
		for _, disks := range c.copies(c.groupOf(name), v) {
			line += fmt.Sprintf(" %04d %-17s", p+1, c.hdisk(disks[p%len(disks)]))
		}
		c.say("%s", line)
	}
	return 0
}
