package aix

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

func init() {
	commands["lslv"] = command{play: lslv, flags: "Lm", usage: "lslv [-L] [-m] LVname", from: []Belief{
		{"it has a line MIRROR WRITE CONSISTENCY", fromMemory, Likely},
		{"-m has a line for each logical partition, with the physical partition and the disk of each copy", fromMemory, Likely}}}
	believe("lsvg", Belief{"-P lists each disk with its mirror pool, or None", fromMemory, Likely})
	believe("mklv", Belief{"-p copyN=POOL keeps a copy in that pool; strict pools demand one for each copy, and super strict ones a copy in each", ibmPage, Proven})
}

// allocate chooses the disks of each copy of a new logical volume, or says why it cannot. The words are the emulator's.
func (c *call) allocate(g *Group, disks []string) (copies [][]string, refusal string) {
	count, _ := strconv.Atoi(cmp.Or(c.f['c'], "1"))
	if count < 1 || count > 3 {
		return nil, "mklv: The number of copies must be 1, 2 or 3."
	}
	pools := make([]string, count)
	for _, p := range c.every['p'] {
		which, pool, _ := strings.Cut(strings.TrimPrefix(p, "copy"), "=")
		n, _ := strconv.Atoi(which)
		if n < 1 || n > count {
			return nil, "mklv: There is no such copy: " + p
		}
		pools[n-1] = pool
	}
	all, _ := c.disks(g)
	switch {
	case g.Strict != "" && slices.Contains(pools, ""):
		return nil, "mklv: Each copy needs a mirror pool, because the pools are strict."
	case g.Strict == "super" && slices.ContainsFunc(all, func(id string) bool { return !slices.Contains(pools, c.Shared.Disks[id].Pool) }):
		return nil, "mklv: Each mirror pool needs a copy, because the pools are super strict."
	case count == 1 && pools[0] == "":
		return nil, ""
	}
	for _, pool := range pools {
		at := slices.IndexFunc(disks, func(id string) bool { return pool == "" || c.Shared.Disks[id].Pool == pool })
		if at < 0 {
			return nil, "0516-404 allocp: This system cannot fulfill the allocation request." //nolint:misspell // AIX's spelling
		}
		copies, disks = append(copies, []string{disks[at]}), slices.Delete(slices.Clone(disks), at, at+1)
	}
	return copies, ""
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
	for p := range v.parts() {
		line := fmt.Sprintf("%04d ", p+1)
		for _, disks := range c.copies(c.groupOf(name), v) {
			line += fmt.Sprintf(" %04d %-17s", p+1, c.hdisk(disks[p%len(disks)]))
		}
		c.say("%s", line)
	}
	return 0
}
