package aix

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// known finds a volume group in this node's ODM, and its description on its disks.
func (c *call) known(name string) (*Known, *Group) {
	k := c.ODM.Groups[name]
	if k == nil {
		return nil, nil
	}
	return k, c.Shared.Groups[k.ID]
}

// locked reports whether another command holds the volume group's lock. If so, this command waits for it, and says so
// once.
func (c *call) locked(name string) bool {
	l := c.ODM.Locks[name]
	if l == nil {
		return false
	}
	if l.Owner != 0 && !alive(l.Owner) && l.Owner > 0 {
		l.Owner = 0 // its owner died, but the lock stays
	}
	if !c.warned {
		c.fail(0, "0516-1201 %s: Warning: Volume group %s is locked. This command\n\twill continue retries until lock is free.  If lock is inadvertent\n"+
			"\tand needs to be removed, execute 'chvg -u %s'.", c.name, name, name)
	}
	c.again = true
	return true
}

// disks lists the PVIDs of a volume group, and those that this node does not see.
func (c *call) disks(g *Group) (all, missing []string) {
	for _, id := range keys(c.Shared.Disks) {
		d := c.Shared.Disks[id]
		if d.Group != g.ID {
			continue
		}
		all = append(all, id)
		if !c.reaches(d) || c.hdisk(id) == "" {
			missing = append(missing, id)
		}
	}
	return all, missing
}

func (c *call) hdisk(pvid string) string {
	for _, h := range keys(c.ODM.Disks) {
		if c.ODM.Disks[h] == pvid {
			return h
		}
	}
	return ""
}

func (c *call) groupOfDisk(pvid string) (string, *Known) {
	d := c.Shared.Disks[pvid]
	if d == nil {
		return "", nil
	}
	for _, n := range keys(c.ODM.Groups) {
		if c.ODM.Groups[n].ID == d.Group {
			return n, c.ODM.Groups[n]
		}
	}
	return "", nil
}

func lspv(c *call) int {
	if len(c.rest) == 1 {
		return c.onePV(c.rest[0])
	}
	for _, h := range keys(c.ODM.Disks) {
		pvid := c.ODM.Disks[h]
		d := c.Shared.Disks[pvid]
		if d == nil || !c.reaches(d) && c.Config.answer("lost-disk-listed") == "no" {
			// A disk that is only Defined is not listed.
			continue
		}
		group, state := "None", ""
		if n, _ := c.groupOfDisk(pvid); n != "" {
			group = n
			switch {
			case c.ODM.Locks[n] != nil:
				state = "locked"
			case c.Run.On[n] == "concurrent" || c.Run.On[n] == "passive":
				state = "concurrent"
			case c.Run.On[n] != "":
				state = "active"
			}
		}
		if c.f['u'] != "" { // like the real ids, these are the same on all nodes
			state = fmt.Sprintf("%-11s 332136005076801908100%s04214503IBMfcp %s", state, strings.ToUpper(pvid), diskUUID(pvid))
		}
		c.say("%-15s %-35s %-15s %s", h, pvid, group, state)
	}
	return 0
}

func diskUUID(pvid string) string {
	sum := sha256.Sum256([]byte(pvid))
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
}

func (c *call) onePV(h string) int {
	pvid, ok := c.ODM.Disks[h]
	if !ok {
		return c.fail(1, "0516-320 lspv: Physical volume %s is not assigned to\n\ta volume group.", h)
	}
	n, k := c.groupOfDisk(pvid)
	if n == "" {
		return c.fail(1, "0516-320 lspv: Physical volume %s is not assigned to\n\ta volume group.", h)
	}
	c.say("PHYSICAL VOLUME:    %-24s VOLUME GROUP:     %s", h, n)
	c.say("PV IDENTIFIER:      %-24s VG IDENTIFIER     %s", pvid, k.ID)
	if c.Run.On[n] == "" {
		c.say("PV STATE:           ???????                                    ")
		c.say("STALE PARTITIONS:   ???????                  ALLOCATABLE:      ???????")
		return 0
	}
	g := c.Shared.Groups[k.ID]
	_, stale, _ := c.countStale(g)
	c.say("PV STATE:           %-43s", cmp.Or(c.status(g).Away[pvid], "active"))
	c.say("STALE PARTITIONS:   %-24d ALLOCATABLE:      yes", stale[pvid])
	return 0
}

func lsvg(c *call) int {
	f, args := c.f, c.rest
	if f['n'] != "" && f['M'] != "" {
		return c.listPartitionsFromDisk(f['n'])
	}
	if len(args) == 0 {
		for _, n := range keys(c.ODM.Groups) {
			if state := c.Run.On[n]; f['o'] == "" || state == "active" || state == "concurrent" {
				c.say("%s", n)
			}
		}
		return 0
	}
	name := args[0]
	k, g := c.known(name)
	if k == nil || g == nil {
		return c.fail(1, "0516-306 lsvg: Unable to find volume group %s in the Device\n\tConfiguration Database.", name)
	}
	if f['L'] == "" && c.locked(name) {
		return 1
	}
	state := c.Run.On[name]
	if state == "" {
		if f['l'] != "" {
			return c.fail(1, "0516-010 : Volume group must be varied on; use varyonvg command.")
		}
		return c.fail(1, "0516-010 lsvg: Volume group must be varied on; use varyonvg command.")
	}
	switch {
	case f['l'] != "":
		return c.listVolumes(name, g)
	case f['M'] != "":
		return c.listPartitions(name, g, c.status(g))
	case f['p'] != "":
		return c.listDisks(name, g)
	case f['P'] != "":
		return c.listPools(g)
	}
	c.describe(name, k, g, state)
	return 0
}

func (c *call) describe(name string, k *Known, g *Group, state string) {
	all, _ := c.disks(g)
	staleParts, staleDisks, _ := c.countStale(g)
	open, quorum, permission := 0, "1 (Disabled)", "read/write"
	for _, lv := range g.Volumes {
		if c.open(lv) {
			open++
		}
	}
	if g.Quorum {
		quorum = fmt.Sprintf("%d (Enabled)", len(all)/2+1)
	}
	if state == "passive" {
		permission = "passive-only"
	}
	auto := map[bool]string{true: "yes", false: "no"}[k.AutoOn]
	row := func(a, av, b, bv string) { c.say("%-19s %-24s %-15s %s", a, av, b, bv) }
	row("VOLUME GROUP:", name, "VG IDENTIFIER:", g.ID)
	row("VG STATE:", "active", "PP SIZE:", "64 megabyte(s)")
	row("VG PERMISSION:", permission, "TOTAL PPs:", fmt.Sprintf("%d (%d megabytes)", partsOfDisk*len(all), 64*partsOfDisk*len(all)))
	row("MAX LVs:", "256", "FREE PPs:", fmt.Sprintf("%d (%d megabytes)", partsOfDisk*len(all), 64*partsOfDisk*len(all)))
	row("LVs:", fmt.Sprint(len(g.Volumes)), "USED PPs:", "0 (0 megabytes)")
	row("OPEN LVs:", fmt.Sprint(open), "QUORUM:", quorum)
	row("TOTAL PVs:", fmt.Sprint(len(all)), "VG DESCRIPTORS:", "3")
	row("STALE PVs:", fmt.Sprint(len(staleDisks)), "STALE PPs:", fmt.Sprint(staleParts))
	row("ACTIVE PVs:", fmt.Sprint(len(all)-len(c.status(g).Away)), "AUTO ON:", auto)
	if g.Concurrent {
		row("Concurrent:", "Enhanced-Capable", "Auto-Concurrent:", "Disabled")
		if state != "active" {
			c.say("VG Mode:            Concurrent")
			row("Node ID:", "2", "Active Nodes:", "")
		}
	}
	row("MAX PPs per VG:", "32768", "MAX PVs:", "1024")
	row("LTG size (Dynamic):", "256 kilobyte(s)", "AUTO SYNC:", "no")
	row("HOT SPARE:", "no", "BB POLICY:", "relocatable")
	if c.Config.before("7.2") {
		return
	}
	if g.Format == "" {
		c.say("MIRROR POOL STRICT: %s", cmp.Or(g.Strict, "off"))
	}
	row("PV RESTRICTION:", "none", "INFINITE RETRY:", "no")
	row("DISK BLOCK SIZE:", "512", "CRITICAL VG:", "no")
	row("FS SYNC OPTION:", "no", "CRITICAL PVs:", "no")
	if !c.Config.before("7.3") {
		c.say("ENCRYPTION:         %s", map[bool]string{true: "yes", false: "no"}[g.Encrypted])
	}
}

// partsOfDisk is how many partitions each disk has.
const partsOfDisk = 1275

// open reports whether a logical volume is open on this node.
func (c *call) open(v *Volume) bool {
	return v.OpenRaw || v.MountedBy == c.Config.Node && v.MountBoot == c.Run.Boot
}

func (c *call) listVolumes(name string, g *Group) int {
	c.say("%s:", name)
	width := 19
	if c.Config.before("7.2") {
		width = 15
	}
	c.say("%-*s %-10s %-7s %-7s %-4s %-13s %s", width, "LV NAME", "TYPE", "LPs", "PPs", "PVs", "LV STATE", "MOUNT POINT")
	_, _, stale := c.countStale(g)
	for _, n := range keys(g.Volumes) {
		v := g.Volumes[n]
		state, sync, point, copies := "closed", "syncd", v.Point, c.copies(g, v)
		if c.open(v) {
			state = "open"
		}
		if stale[n] > 0 {
			sync = "stale"
		}
		if point == "" || c.ODM.FileSystems[point] == nil && c.Config.answer("mount-column") == "stanza" {
			point = "N/A"
		}
		c.say("%-*s %-10s %-7d %-7d %-4d %-13s %s", width, n, v.Type, v.parts(), v.parts()*len(copies),
			len(slices.Concat(copies...)), state+"/"+sync, point)
	}
	return 0
}

func (c *call) listDisks(name string, g *Group) int {
	c.say("%s:", name)
	c.say("%-17s %-17s %-11s %-11s %s", "PV_NAME", "PV STATE", "TOTAL PPs", "FREE PPs", "FREE DISTRIBUTION")
	all, _ := c.disks(g)
	for _, id := range all {
		h, state := c.hdisk(id), cmp.Or(c.status(g).Away[id], "active")
		if h == "" {
			h = id
		}
		c.say("%-17s %-17s %-11d %-11d %s", h, state, partsOfDisk, partsOfDisk, "255..255..255..255..255")
	}
	return 0
}

func varyonvg(c *call) int {
	f, args := c.f, c.rest
	if len(args) != 1 {
		return c.misused()
	}
	name := args[0]
	k, g := c.known(name)
	if k == nil || g == nil {
		return c.fail(1, "0516-306 varyonvg: Unable to find volume group %s in the Device\n\tConfiguration Database.", name)
	}
	if c.locked(name) {
		return 1
	}
	if f['c'] != "" && !g.Concurrent {
		return c.fail(1, "0516-949 varyonvg: This volume group not created concurrent capable.")
	}
	if f['c'] != "" && c.Run.Running["cthags"].Status != "active" {
		return c.fail(1, "0516-1335 varyonvg: This system does not support enhanced concurrent\n\tcapable volume groups.")
	}
	all, missing := c.disks(g)
	reserved := 0
	for _, id := range all {
		if d := c.Shared.Disks[id]; c.refusesOpen(d) && !slices.Contains(missing, id) {
			missing = append(missing, id)
			reserved++
		}
	}
	if what := c.Config.answer("reserved-disks"); reserved == len(all) && what != "0516-052" {
		return c.fail(1, "%s", map[string]string{
			"0516-013": "0516-013 varyonvg: The volume group cannot be varied on because\n\tthere are no good copies of the descriptor area.",
			"0516-024": "0516-024 lqueryvg: Unable to open physical volume.\n\tEither PV was not configured or could not be opened. Run\n\tdiagnostics."}[what])
	}
	if c.refusesMissing(name, g, all, missing) {
		return 1
	}
	if f['P'] == "" && c.heldElsewhere(g) {
		return 1
	}
	how := "active"
	switch {
	case f['P'] != "":
		how = "passive"
	case f['c'] != "":
		how = "concurrent"
	}
	c.switchOn(name, g, how)
	if how != "passive" {
		c.activateDisks(g, all, missing)
	}
	if how == "active" {
		c.reserve(all, missing)
	}
	k.Timestamp = g.Timestamp
	return 0
}

// heldElsewhere refuses a volume group whose disks name another node, unless -O is given.
func (c *call) heldElsewhere(g *Group) bool {
	which := c.Config.answer("holder-noted")
	if g.Holder == "" || g.Holder == c.Config.Node || c.f['O'] != "" || which == "none" || which == "concurrent-capable" && !g.Concurrent {
		return false
	}
	c.fail(1, "0516-1972 varyonvg: The volume group is varied on in other node in\n\tnon-concurrent mode. Use -O flag to force varyon the volume group if needed.")
	return true
}

// switchOn varies a volume group on, and records an overlap if another node has it on. -O does not check whether that
// node is alive.
func (c *call) switchOn(name string, g *Group, how string) {
	mk(&g.On)
	was := c.Run.On[name]
	c.Run.On[name] = how
	if how == "passive" {
		c.letGo(g)
		return
	}
	for _, n := range keys(g.On) {
		if n != c.Config.Node {
			c.overlap("volume group %s is varied on by", g.Name, n, g.On[n])
		}
	}
	g.On[c.Config.Node], g.Holder = c.Run.Boot, c.Config.Node
	if was == "" {
		c.journal("varyon", g.Name)
	}
}

func (c *call) letGo(g *Group) {
	delete(g.On, c.Config.Node)
	if g.Holder == c.Config.Node {
		g.Holder = ""
	}
}

func varyoffvg(c *call) int {
	args := c.rest
	if len(args) != 1 {
		return c.misused()
	}
	name := args[0]
	k, g := c.known(name)
	if k == nil || g == nil {
		return c.fail(1, "0516-306 varyoffvg: Unable to find volume group %s in the Device\n\tConfiguration Database.", name)
	}
	if c.locked(name) {
		return 1
	}
	if c.Run.On[name] == "" {
		return c.fail(1, "0516-010 lvaryoffvg: Volume group must be varied on; use varyonvg command.\n0516-942 varyoffvg: Unable to vary off volume group %s.", name)
	}
	for _, n := range keys(g.Volumes) {
		if pid := c.Run.Syncing[name]; c.open(g.Volumes[n]) || pid != 0 && alive(pid) {
			return c.fail(1, "0516-012 lvaryoffvg: Logical volume must be closed.  If the logical\n\tvolume contains a filesystem, the umount command will close\n"+
				"\tthe LV device.\n0516-942 varyoffvg: Unable to vary off volume group %s.", name)
		}
	}
	delete(c.Run.On, name)
	c.letGo(g)
	all, _ := c.disks(g)
	for _, id := range all {
		c.release(c.Shared.Disks[id])
	}
	c.journal("varyoff", g.Name)
	return 0
}

func importvg(c *call) int {
	f, args := c.f, c.rest
	if len(args) != 1 {
		return c.misused()
	}
	pvid := c.ODM.Disks[args[0]]
	d := c.Shared.Disks[pvid]
	if d == nil {
		return c.fail(1, "0516-306 importvg: Unable to find physical volume %s in the Device\n\tConfiguration Database.", args[0])
	}
	g := c.Shared.Groups[d.Group]
	if g == nil || !c.reaches(d) || c.reservedByOther(d) {
		return c.fail(1, "0516-024 lqueryvg: Unable to open physical volume.\n\tEither PV was not configured or could not be opened. Run\n\tdiagnostics.")
	}
	if learn := f['L']; learn != "" {
		c.glanceAt(d)
		own := c.ODM.Groups[learn]
		isNew := func(lv string) bool { return own != nil && g.Volumes[lv] != nil && !slices.Contains(own.Volumes, lv) }
		for _, k := range c.ODM.Groups { // that -L fails instead of renaming is from memory, and the words are made up
			if at := slices.IndexFunc(k.Volumes, isNew); at >= 0 {
				return c.fail(1, "importvg: The logical volume name %s is already used.", k.Volumes[at])
			}
		}
		return c.learn(learn, g)
	}
	name := f['y']
	if name == "" {
		name = "vg00"
	}
	if c.ODM.Groups[name] != nil {
		return c.fail(1, "0516-360 importvg: The device name %s is already used; choose a\n\tdifferent name.", name)
	}
	all, missing := c.disks(g)
	if !g.Concurrent && (c.heldElsewhere(g) || c.refusesMissing(name, g, all, missing)) {
		return c.fail(1, "0516-780 importvg: Unable to import volume group from %s.", args[0])
	}
	major := 0
	_, _ = fmt.Sscan(f['V'], &major)
	if major == 0 {
		major = 34 + len(c.ODM.Groups)
	}
	c.ODM.Groups[name] = &Known{ID: g.ID, Major: major, AutoOn: true}
	c.learn(name, g)
	g.Quorum = true
	c.say("%s", name)
	if !g.Concurrent {
		c.switchOn(name, g, "active")
		c.activateDisks(g, all, missing)
		c.reserve(all, missing)
	}
	return 0
}

// learn copies the description on the disks into the node's ODM.
func (c *call) learn(name string, g *Group) int {
	k := c.ODM.Groups[name]
	if k == nil || k.ID != g.ID {
		return c.fail(1, "0516-306 importvg: Unable to find volume group %s in the Device\n\tConfiguration Database.", name)
	}
	if c.Run.On[name] == "active" && c.name == "importvg" && c.f['L'] != "" {
		return c.fail(1, "0516-1281 synclvodm: Warning, the volume group %s is varied on.", name)
	}
	k.Timestamp, k.Volumes = g.Timestamp, keys(g.Volumes)
	for _, n := range k.Volumes {
		if v := g.Volumes[n]; v.Point != "" && c.ODM.FileSystems[v.Point] == nil {
			s := &Stanza{Dev: "/dev/" + n, Mount: "false", Vfs: "jfs2"}
			if logs := c.logs(n, v); len(logs) > 0 { // as in the logical volume's control block
				s.Log = logs[0]
			}
			c.ODM.FileSystems[v.Point] = s
		}
	}
	return 0
}

func exportvg(c *call) int {
	if len(c.rest) != 1 {
		return c.misused()
	}
	name := c.rest[0]
	if c.ODM.Groups[name] == nil {
		return c.fail(1, "0516-306 exportvg: Unable to find volume group %s in the Device\n\tConfiguration Database.", name)
	}
	if c.Run.On[name] != "" {
		return c.fail(1, "0516-764 exportvg: The volume group must be varied off\n\tbefore exporting.")
	}
	for _, lv := range c.ODM.Groups[name].Volumes {
		for point, s := range c.ODM.FileSystems {
			if s.Dev == "/dev/"+lv {
				delete(c.ODM.FileSystems, point)
			}
		}
	}
	delete(c.ODM.Groups, name)
	return 0
}

func chvg(c *call) int {
	f, args := c.f, c.rest
	if len(args) != 1 {
		return c.misused()
	}
	name := args[0]
	k, g := c.known(name)
	if k == nil {
		return c.fail(1, "0516-306 chvg: Unable to find volume group %s in the Device\n\tConfiguration Database.", name)
	}
	if f['u'] != "" {
		delete(c.ODM.Locks, name)
		return 0
	}
	if c.locked(name) {
		return 1
	}
	if c.Run.On[name] == "" {
		return c.fail(1, "0516-010 lchangevg: Volume group must be varied on; use varyonvg command.\n0516-732 chvg: Unable to change volume group %s.", name)
	}
	if f['a'] != "" {
		k.AutoOn = f['a'] == "y"
	}
	if f['Q'] != "" {
		g.Quorum = f['Q'] == "y"
	}
	return 0
}

func lqueryvg(c *call) int {
	f := c.f
	d := c.Shared.Disks[c.ODM.Disks[f['p']]]
	if !c.reaches(d) || c.reservedByOther(d) {
		return c.fail(1, "0516-024 lqueryvg: Unable to open physical volume.\n\tEither PV was not configured or could not be opened. Run\n\tdiagnostics.")
	}
	g := c.Shared.Groups[d.Group]
	if g == nil {
		return c.fail(1, "0516-066 lqueryvg: Physical volume is not a volume group member.\n\tCheck the physical volume name specified.")
	}
	c.glanceAt(d)
	switch {
	case f['P'] != "":
		all, _ := c.disks(g)
		for _, id := range all {
			c.say("%s                1   0", id)
		}
	case f['T'] != "":
		c.say("%s", g.Timestamp)
	case f['v'] != "":
		c.say("%s", g.ID)
	}
	return 0
}

func getlvodm(c *call) int {
	f := c.f
	switch {
	case f['v'] != "":
		if k := c.ODM.Groups[f['v']]; k != nil {
			c.say("%s", k.ID)
			return 0
		}
	case f['T'] != "":
		for n, k := range c.ODM.Groups {
			if k.ID == f['T'] || n == f['T'] {
				c.say("%s", k.Timestamp)
				return 0
			}
		}
	case f['j'] != "":
		if n, k := c.groupOfDisk(c.ODM.Disks[f['j']]); n != "" {
			c.say("%s", k.ID)
			return 0
		}
	}
	return c.fail(1, "0516-306 getlvodm: Unable to find volume group %s%s in the Device\n\tConfiguration Database.", f['v'], f['T'])
}

func lsattr(c *call) int {
	f := c.f
	if d := c.Shared.Disks[c.ODM.Disks[f['l']]]; d != nil {
		if asked := strings.Join(c.args, " "); f['a'] == "" || strings.Contains(asked, "PR_key_value") {
			key := "none"
			if n := c.key(c.ODM.Disks[f['l']]); n != 0 {
				key = fmt.Sprintf("%#x", n)
			}
			c.say("PR_key_value %s Persistant Reserve Key Value True", key) //nolint:misspell // as AIX writes it
		}
		c.say("reserve_policy %s Reserve Policy True", d.Policy)
		return 0
	}
	return c.fail(255, "lsattr: 0514-519 The following device was not found in the customized\n\tdevice configuration database:\n\t%s", f['l'])
}

func lsdev(c *call) int {
	f := c.f
	if k := c.ODM.Groups[f['p']]; k != nil { // lsdev -p VG -F name: the logical volumes
		for _, lv := range k.Volumes {
			c.say("%s", lv)
		}
	}
	if f['p'] != "" {
		return 0
	}
	for _, h := range keys(c.ODM.Disks) {
		state := "Available"
		if d := c.Shared.Disks[c.ODM.Disks[h]]; !c.reaches(d) {
			state = "Defined"
		}
		c.say("%s %s  C6-T1-01 Virtual SCSI Disk Drive", h, state)
	}
	return 0
}

func lspath(c *call) int {
	for _, h := range keys(c.ODM.Disks) {
		state := "Enabled"
		if d := c.Shared.Disks[c.ODM.Disks[h]]; !c.reaches(d) {
			state = "Failed"
		}
		c.say("%s:%s:vscsi0:810000000000", state, h)
	}
	return 0
}

// lvlstmajor lists the major numbers that are free for volume groups.
func lvlstmajor(c *call) int {
	first := 34
	for _, k := range c.ODM.Groups {
		first = max(first, k.Major+1)
	}
	c.say("%d...", first)
	return 0
}
