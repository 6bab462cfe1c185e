package aix

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"time"
)

// This file emulates LVM's mirrors, and arrays that fail and return. Each disk has its own copy of the status area, and
// only active disks are written to. So a half that was away does not know that it is stale. The files themselves exist
// only once; Shared.OldData records when a real machine would have served old ones.

func init() {
	commands["syncvg"] = command{play: syncvg, flags: "fiHP:lpv", usage: "syncvg [-f] [-i] [-H] [-P NumParallelLps] {-l|-p|-v} Name...", from: []Belief{
		{"it brings stale partitions up to date, and needs a good copy on an active disk", ibmPage, Proven},
		{"it fails for partitions on a missing disk, and varyoffvg fails while it runs", fromMemory, Guessed}}}
	commands["chpv"] = command{play: chpv, flags: "v:p:P", usage: "chpv {-v {a|r} | -p MirrorPool | -P} PVname...", from: []Belief{
		{"-p puts disks into a mirror pool, and -P takes them out", fromMemory, Likely},
		{"-v r removes a disk; after -v a the next varyonvg makes it active", fromMemory, Likely}}}
	commands["mirrorvg"] = command{play: mirrorvg, flags: "sS", usage: "mirrorvg [-S | -s] VGname PVname...", from: []Belief{
		{"it adds a copy of each logical volume and switches quorum off; with -s the copy stays stale", fromMemory, Likely}}}
	for _, name := range []string{"rmdev", "mkdev"} {
		commands[name] = command{play: configureDisk, flags: "l:", usage: name + " -l Name", from: []Belief{
			{"rmdev -l makes a disk Defined, so that it cannot be opened, and mkdev -l undoes that", fromMemory, Likely}}}
	}
	believe("lsvg",
		Belief{"-M prints DISK:PP VOLUME:LP[:COPY] [stale], and free partitions as ranges", "a sample in a Puppet module for AIX", Likely},
		Belief{"a disk is active, missing or removed", "IBM's page on lspv", Proven},
		Belief{"a lost disk is missing at once, and all its partitions of open volumes are stale", "assumed: the application writes everywhere", Guessed},
		Belief{"with quorum the volume group closes when its majority goes, otherwise with its last disk", "PowerHA's page on quorum", Likely})
	believe("varyonvg",
		Belief{"without -f it needs a majority of the disks, and all of them if quorum is off", ibmPage, Proven},
		Belief{"it makes missing disks active that are back, and synchronises unless -n is given", ibmPage, Proven},
		Belief{"it does so for a volume group that is in use, too", fromMemory, Likely},
		Belief{"it believes the newest status area that it can read; the first of two disks has two votes", fromMemory, Likely})
}

func believe(name string, more ...Belief) {
	c := commands[name]
	c.from = append(c.from, more...)
	commands[name] = c
}

// A StatusArea is LVM's record of the disks and partitions that it cannot use.
type StatusArea struct {
	Written int64             `json:"written,omitempty"` // in microseconds, which survive an edit with jq
	Away    map[string]string `json:"away,omitempty"`    // PVID -> missing, removed
	Stale   map[string]bool   `json:"stale,omitempty"`   // by staleKey
}

func staleKey(pvid, volume string) string { return pvid + " " + volume }

func (s StatusArea) clone() StatusArea {
	s.Away, s.Stale = maps.Clone(s.Away), maps.Clone(s.Stale)
	mk(&s.Away)
	mk(&s.Stale)
	return s
}

// FailArray takes an array's disks away from the nodes, or from all nodes if none is named.
func (s *Shared) FailArray(array string, nodes ...string) {
	if len(nodes) == 0 {
		nodes = []string{"*"}
	}
	for _, d := range s.Disks {
		if d.Array == array {
			d.Missing = append(d.Missing, nodes...)
		}
	}
}

// ReturnArray gives an array's disks back to all nodes. LVM does not use them again by itself.
func (s *Shared) ReturnArray(array string) {
	for _, d := range s.Disks {
		if d.Array == array {
			d.Missing = nil
		}
	}
}

// reaches reports whether this node has a path to the disk.
func (c *call) reaches(d *Disk) bool {
	return d != nil && !slices.Contains(d.Missing, c.Config.Node) && !slices.Contains(d.Missing, "*")
}

// status returns the status area in this node's memory.
func (c *call) status(g *Group) StatusArea { return c.Run.Status[g.ID].clone() }

// writeStatus keeps the status area in memory, and writes it to the active disks.
func (c *call) writeStatus(g *Group, s StatusArea) {
	s.Written = time.Now().UnixMicro()
	mk(&c.Run.Status)
	c.Run.Status[g.ID] = s
	all, _ := c.disks(g)
	for _, id := range all {
		if s.Away[id] == "" {
			c.Shared.Disks[id].Status = s.clone()
		}
	}
}

// newestStatus returns the status area that varyonvg would go by.
func (c *call) newestStatus(all, unreadable []string) StatusArea {
	var s StatusArea
	for _, id := range all {
		if d := c.Shared.Disks[id]; !slices.Contains(unreadable, id) && d.Status.Written > s.Written {
			s = d.Status
		}
	}
	return s.clone()
}

// parts returns the number of its logical partitions. A volume that a test gave no size has few, to keep listings short.
func (v *Volume) parts() int {
	if v.Blocks == 0 {
		return 10
	}
	return int((v.Blocks + partition - 1) / partition)
}

// copies returns the disks of each copy of a logical volume.
func (c *call) copies(g *Group, v *Volume) [][]string {
	if len(v.Copies) > 0 {
		return v.Copies
	}
	all, _ := c.disks(g)
	return [][]string{all}
}

// pinVolumes keeps the logical volumes on their disks when the volume group gets more.
func (c *call) pinVolumes(g *Group) {
	for _, v := range g.Volumes {
		v.Copies = c.copies(g, v)
	}
}

// hasOtherCopy reports whether each partition that a logical volume has on a disk is current on another active disk.
func (s StatusArea) hasOtherCopy(name string, v *Volume, pvid string) bool {
	for p := range v.parts() {
		here, other := false, false
		for _, disks := range v.Copies {
			id := disks[p%len(disks)]
			here = here || id == pvid
			other = other || id != pvid && s.Away[id] == "" && !s.Stale[staleKey(id, name)]
		}
		if here && !other {
			return false
		}
	}
	return true
}

// hasMajority reports whether most descriptor areas can be read. Removed disks have none.
func (s StatusArea) hasMajority(all, unreadable []string) bool {
	all = slices.DeleteFunc(slices.Clone(all), func(id string) bool { return s.Away[id] == "removed" })
	if len(all) == 2 {
		all = append(all, all[0])
	}
	total := len(all)
	return 2*len(slices.DeleteFunc(all, func(id string) bool { return slices.Contains(unreadable, id) })) > total
}

// noticeLostDisks does what LVM does when writes fail. It runs before each command.
func (c *call) noticeLostDisks() {
	for name, how := range c.Run.On {
		_, g := c.known(name)
		if g == nil || how == "passive" {
			continue
		}
		all, lost := c.disks(g)
		for _, id := range all {
			if c.refusesWrites(c.Shared.Disks[id]) {
				lost = append(lost, id)
			}
		}
		was, s := c.status(g), c.status(g)
		for _, id := range lost {
			if s.Away[id] == "" {
				s.Away[id] = "missing"
			}
		}
		fresh := len(s.Away) > len(was.Away)
		if fresh && (len(s.Away) == len(all) || g.Quorum && !s.hasMajority(all, keys(s.Away))) {
			delete(c.Run.On, name)
			delete(g.On, c.Config.Node)
			continue
		}
		for lv, v := range g.Volumes {
			for _, id := range slices.Concat(v.Copies...) {
				if s.Away[id] != "" && c.open(v) && s.hasOtherCopy(lv, v, id) { // the last copy is never marked
					s.Stale[staleKey(id, lv)] = true
				}
			}
		}
		if fresh || len(s.Stale) > len(was.Stale) {
			c.writeStatus(g, s)
		}
	}
}

// refusesMissing makes varyonvg list the disks if some cannot be read, and reports whether it gives up.
func (c *call) refusesMissing(name string, g *Group, all, unreadable []string) bool {
	s := c.newestStatus(all, unreadable)
	if !slices.ContainsFunc(unreadable, func(id string) bool { return s.Away[id] != "removed" }) {
		return false
	}
	heading := "PV Status:"
	for _, id := range all {
		state := "PVACTIVE"
		if slices.Contains(unreadable, id) {
			state = "PVMISSING"
		}
		c.say("%s\t%s\t%s\t%s", heading, c.hdisk(id), id, state)
		heading = "\t"
	}
	majority, inUse := s.hasMajority(all, unreadable), c.Run.On[name] != "" && c.Run.On[name] != "passive"
	switch {
	case len(unreadable) < len(all) && (c.f['f'] != "" || inUse), majority && g.Quorum:
		return false
	case majority && c.Config.answer("minority-missing") == "0516-056":
		c.fail(1, "0516-056 varyonvg: The volume group is not varied on because a\n\tphysical volume is marked missing. Run diagnostics.")
	default:
		c.fail(1, "0516-052 varyonvg: Volume group cannot be varied on without a\n\tquorum. More physical volumes in the group must be active.\n"+
			"\tRun diagnostics on inactive PVs.")
	}
	return true
}

// activateDisks sets the disks' states at a varyon.
func (c *call) activateDisks(g *Group, all, unreadable []string) {
	s, newest := c.newestStatus(all, unreadable), c.newestStatus(all, nil)
	old := false
	for _, id := range all {
		switch {
		case s.Away[id] == "removed":
		case !slices.Contains(unreadable, id):
			delete(s.Away, id)
			for lv := range g.Volumes {
				old = old || newest.Stale[staleKey(id, lv)] && !s.Stale[staleKey(id, lv)]
			}
		case c.f['f'] != "":
			s.Away[id] = c.Config.answer("forced-state")
		default:
			s.Away[id] = "missing"
		}
	}
	if old {
		c.Shared.OldData = append(c.Shared.OldData, fmt.Sprintf("%s has varied on %s from a stale half", c.Config.Node, g.Name))
	}
	if c.f['n'] == "" {
		s.synchronise(g, all)
	}
	c.writeStatus(g, s)
}

// synchronise brings the disks up to date, and reports whether that was possible for all partitions.
func (s StatusArea) synchronise(g *Group, disks []string) bool {
	complete := true
	for lv, v := range g.Volumes {
		for _, id := range disks {
			if s.Away[id] == "" && s.hasOtherCopy(lv, v, id) {
				delete(s.Stale, staleKey(id, lv))
			}
			complete = complete && !s.Stale[staleKey(id, lv)]
		}
	}
	return complete
}

// A physicalPartition is one copy of a logical partition.
type physicalPartition struct {
	pvid, volume string
	label        string // as lsvg -M shows it
	stale        bool
}

func (c *call) partitions(g *Group, s StatusArea) (out []physicalPartition) {
	for _, lv := range keys(g.Volumes) {
		copies := c.copies(g, g.Volumes[lv])
		for n, disks := range copies {
			for p := 0; p < g.Volumes[lv].parts() && len(disks) > 0; p++ {
				id, label := disks[p%len(disks)], fmt.Sprintf("%s:%d", lv, p+1)
				if len(copies) > 1 {
					label += fmt.Sprintf(":%d", n+1)
				}
				out = append(out, physicalPartition{id, lv, label, s.Stale[staleKey(id, lv)]})
			}
		}
	}
	return out
}

// countStale counts the stale partitions in all, by disk and by logical volume.
func (c *call) countStale(g *Group) (total int, disks, volumes map[string]int) {
	disks, volumes = map[string]int{}, map[string]int{}
	for _, p := range c.partitions(g, c.status(g)) {
		if p.stale {
			total++
			disks[p.pvid]++
			volumes[p.volume]++
		}
	}
	return total, disks, volumes
}

// listPartitions is lsvg -M.
func (c *call) listPartitions(name string, g *Group, s StatusArea) int {
	c.say("%s", name)
	all, _ := c.disks(g)
	parts := c.partitions(g, s)
	for _, id := range all {
		h, n := c.hdisk(id), 1
		if h == "" {
			h = id
		}
		for _, p := range parts {
			if p.pvid == id {
				c.say("%s:%d\t%s%s", h, n, p.label, map[bool]string{true: "\tstale"}[p.stale])
				n++
			}
		}
		c.say("%s:%d-%d", h, n, partsOfDisk)
	}
	return 0
}

// listPartitionsFromDisk is lsvg -M -n DISK.
func (c *call) listPartitionsFromDisk(disk string) int {
	d := c.Shared.Disks[c.ODM.Disks[disk]]
	if !c.reaches(d) || c.Shared.Groups[d.Group] == nil {
		return c.fail(1, "0516-024 lsvg: Unable to open physical volume.")
	}
	g := c.Shared.Groups[d.Group]
	switch c.Config.answer("map-from-disk") {
	case "no":
		return c.fail(1, "0516-010 lsvg: Volume group must be varied on; use varyonvg command.")
	case "without-stale":
		return c.listPartitions(g.Name, g, StatusArea{})
	}
	return c.listPartitions(g.Name, g, d.Status)
}

// inUse returns a volume group that this command may change now. Otherwise it says why not, and returns nil.
func (c *call) inUse(name string) *Group {
	_, g := c.known(name)
	if g == nil || c.Run.On[name] == "" || c.Run.On[name] == "passive" {
		c.fail(1, "0516-010 %s: Volume group must be varied on; use varyonvg command.", c.name)
		return nil
	}
	if l := c.ODM.Locks[name]; l != nil && l.Owner != os.Getpid() && c.locked(name) {
		return nil
	}
	return g
}

func (c *call) pvids(disks []string) (out []string) {
	for _, h := range disks {
		out = append(out, c.ODM.Disks[h])
	}
	return out
}

func syncvg(c *call) int {
	if len(c.rest) == 0 || c.f['v'] == c.f['p'] {
		return c.misused()
	}
	c.Run.SyncWidth = c.f['P']
	name, disks := c.rest[0], c.pvids(c.rest)
	if c.f['p'] != "" {
		name, _ = c.groupOfDisk(disks[0])
	}
	g := c.inUse(name)
	if g == nil {
		return 1
	}
	if c.Shared.SlowSync {
		mk(&c.Run.Syncing)
		c.Run.Syncing[name], c.again = os.Getpid(), true
		if c.Config.answer("sync-lock") == "yes" {
			c.ODM.Locks[name] = &Lock{Owner: os.Getpid(), Command: "syncvg"}
		}
		return 1
	}
	delete(c.Run.Syncing, name)
	delete(c.ODM.Locks, name)
	if c.f['v'] != "" {
		disks, _ = c.disks(g)
	}
	s := c.status(g)
	complete := s.synchronise(g, disks)
	c.writeStatus(g, s)
	if !complete {
		return c.fail(1, "0516-932 syncvg: Unable to synchronize volume group %s.", name) //nolint:misspell // AIX's spelling
	}
	return 0
}

func chpv(c *call) int {
	if c.f['p']+c.f['P'] != "" {
		return c.setPool(c.f['p'])
	}
	if len(c.rest) == 0 || c.f['v'] != "a" && c.f['v'] != "r" {
		return c.misused()
	}
	for _, id := range c.pvids(c.rest) {
		name, _ := c.groupOfDisk(id)
		g := c.inUse(name)
		if g == nil {
			return 1
		}
		s := c.status(g)
		if c.f['v'] == "r" {
			s.Away[id] = "removed"
		} else if s.Away[id] != "" {
			s.Away[id] = "missing"
		}
		c.writeStatus(g, s)
	}
	return 0
}

func mirrorvg(c *call) int {
	if len(c.rest) < 2 {
		return c.misused()
	}
	g := c.inUse(c.rest[0])
	if g == nil {
		return 1
	}
	c.pinVolumes(g)
	s, disks := c.status(g), c.pvids(c.rest[1:])
	for lv, v := range g.Volumes {
		v.Copies = append(v.Copies, disks)
		for _, id := range disks {
			s.Stale[staleKey(id, lv)] = true
		}
	}
	if c.f['s'] == "" {
		s.synchronise(g, disks)
	}
	g.Quorum = false
	c.writeStatus(g, s)
	return 0
}

// configureDisk is rmdev and mkdev.
func configureDisk(c *call) int {
	d := c.Shared.Disks[c.ODM.Disks[c.f['l']]]
	if d == nil {
		return c.misused()
	}
	d.Missing = slices.DeleteFunc(d.Missing, func(n string) bool { return n == c.Config.Node })
	if c.name == "rmdev" {
		d.Missing = append(d.Missing, c.Config.Node)
	}
	return 0
}
