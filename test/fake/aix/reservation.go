package aix

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// This file emulates reservations. The rules for keys and preempts are SCSI's (SPC-4).
// Only LVM and dd meet a reservation: the bind mounts that stand for file systems do not.

// bySpare settles the questions that need two hosts and a disk to write on.
const bySpare = "clmgr qualify cluster SPARE_DISK"

func init() {
	commands["chdev"] = command{play: chdev, flags: "*", from: []Belief{
		{"reserve_policy and PR_key_value are attributes of a disk, and cannot be changed while it is open", "IBM's page on MPIO device attributes", Likely},
		{"all nodes have the same policy", "assumed, to keep the state small", Guessed}}}
	commands["dd"] = command{play: dd, flags: "*", from: []Belief{
		{"a raw logical volume has no cache, and a write fails if no copy takes it", fromMemory, Likely}}}
	believe("devrsrv",
		Belief{"prout takes -s, -r, -k and -t; 5 is PREEMPT AND ABORT; the types are numbered 1 to 6", "the usage text on ahix.fr", Proven},
		Belief{"the lines ODM PR Key Value, PR Type, PR Holder Key Value and Registered PR Keys", fromMemory, Guessed})
	believe("lqueryvg", Belief{"-P lists the PVIDs of the volume group, one in each line", fromMemory, Likely})
	Questions = append(Questions,
		Question{"pr-register", "how does a host register before a preempt?", []string{"action-6", "by-itself", "not-at-all"},
			"IBM's page lists REGISTER AND IGNORE KEY, and the usage text on ahix.fr does not", bySpare},
		Question{"pr-type", "which reservation does PR_exclusive take? Under the second, two paths register, and whoever has registered may write",
			[]string{"exclusive-access", "registrants-only"}, "HP's 3PAR guide for AIX describes the second", bySpare},
		Question{"pr-keys", "how does devrsrv write keys?", []string{"decimal", "hexadecimal"}, fromMemory, bySpare},
		Question{"pr-reopen", "what does the driver do when it opens a disk that was taken from its host?", []string{"fails", "takes-it-back"},
			"no source was found", bySpare},
		Question{"pr-close", "does a command that opens and closes a disk end its host's reservation?", []string{"no", "yes"}, "no source was found", bySpare},
		Question{"pr-varyon", "does varyonvg work on a disk that devrsrv has preempted?", []string{"yes", "no"}, "no source was found", bySpare},
		Question{"pr-enforced", "do array and virtual adapters refuse a preempted host's writes?", []string{"yes", "no"},
			"NPIV carries reservations; from memory, virtual SCSI does not", bySpare})
}

// reservedByOther reports whether the disk refuses to be opened by this node.
func (c *call) reservedByOther(d *Disk) bool {
	_, registered := d.Keys[c.Config.Node]
	return d.Reserve != "" && d.Reserve != c.Config.Node && !(registered && c.admitsRegistrants())
}

func (c *call) admitsRegistrants() bool { return c.Config.answer("pr-type") == "registrants-only" }

// PathReturns lets the node's driver register again with the disks that it has open, as after the repair of a path.
func (w *World) PathReturns() {
	for id, d := range w.Shared.Disks {
		if d.WasTakenFrom == w.Config.Node {
			d.Keys[w.Config.Node] = (&call{World: w}).key(id)
		}
	}
}

// refusesWrites reports whether the disk refuses this node's writes, although the node has it open.
func (c *call) refusesWrites(d *Disk) bool {
	return c.reservedByOther(d) && c.Config.answer("pr-enforced") == "yes"
}

// refusesOpen is the driver's attempt to open a disk for LVM.
func (c *call) refusesOpen(d *Disk) bool {
	if d.WasTakenFrom == c.Config.Node && c.Config.answer("pr-reopen") == "takes-it-back" {
		return false
	}
	return c.reservedByOther(d) || d.WasTakenFrom != "" && c.Config.answer("pr-varyon") == "no"
}

// reserve does what the driver does when LVM opens the disks.
func (c *call) reserve(all, missing []string) {
	for _, id := range all {
		if d := c.Shared.Disks[id]; (d.Policy == "single_path" || d.Policy == "PR_exclusive") && !slices.Contains(missing, id) {
			d.Reserve, d.Keys = c.Config.Node, nil
			if d.Policy == "PR_exclusive" {
				d.Keys = map[string]uint64{c.Config.Node: c.key(id)}
			}
		}
	}
}

func (d *Disk) clear() { d.Reserve, d.Keys, d.WasTakenFrom = "", nil, "" }

// release does what the driver does at the last close.
func (c *call) release(d *Disk) {
	if d.Reserve == c.Config.Node {
		d.clear()
	}
}

// glanceAt is for a command that opens a disk and closes it again.
func (c *call) glanceAt(d *Disk) {
	if g := c.Shared.Groups[d.Group]; g != nil && g.On[c.Config.Node] != c.Run.Boot && c.Config.answer("pr-close") == "yes" {
		c.release(d)
	}
}

// key returns this node's PR_key_value for a disk.
func (c *call) key(pvid string) uint64 {
	if key, set := c.ODM.DiskKeys[pvid]; set {
		return key
	}
	return c.ODM.Key
}

func (c *call) formatKey(key uint64) string {
	if c.Config.answer("pr-keys") == "hexadecimal" {
		return fmt.Sprintf("0x%016x", key)
	}
	return strconv.FormatUint(key, 10)
}

func parseKey(text string) (uint64, bool) {
	key, err := strconv.ParseUint(text, 0, 64)
	return key, err == nil
}

func devrsrv(c *call) int {
	h := c.f['l']
	d := c.Shared.Disks[c.ODM.Disks[h]]
	switch {
	case d == nil:
		return c.fail(1, "Device %s is not found", h)
	case !c.reaches(d):
		return c.fail(1, "Cannot open the device %s", h)
	case c.f['f'] != "":
		d.clear()
	case c.f['c'] == "release" && d.Reserve != c.Config.Node:
		return c.fail(1, "Device %s: Reservation conflict", h)
	case c.f['c'] == "release":
		d.clear()
	case c.f['c'] == "prout":
		return c.reserveOut(h, d)
	default:
		c.showReservation(h, d)
	}
	return 0
}

func (c *call) showReservation(h string, d *Disk) {
	words := map[string]string{"no_reserve": "NO RESERVE", "single_path": "SINGLE PATH RESERVE", "PR_exclusive": "PR EXCLUSIVE", "PR_shared": "PR SHARED"}
	persistent := strings.HasPrefix(d.Policy, "PR_")
	open, state := "NO", "NO RESERVE"
	if n, _ := c.groupOfDisk(c.ODM.Disks[h]); c.Run.On[n] != "" {
		open = "YES"
	}
	if d.Reserve != "" {
		if state = "SINGLE PATH RESERVE"; persistent {
			state = words[d.Policy]
		}
	}
	line := func(name, value string) { c.say("%-32s:  %s", name, value) }
	c.say("Device Reservation State Information")
	c.say("==================================================")
	line("Device Name", h)
	line("Device Open On Current Host?", open)
	line("ODM Reservation Policy", words[d.Policy])
	if persistent {
		line("ODM PR Key Value", c.formatKey(c.key(c.ODM.Disks[h])))
	}
	line("Device Reservation State", state)
	switch {
	case d.Reserve != "" && persistent:
		kind, paths := "PR_EA (EXCLUSIVE ACCESS)", 1
		if c.admitsRegistrants() {
			kind, paths = "PR_EA_RO (EXCLUSIVE ACCESS, REGISTRANTS ONLY)", 2
		}
		line("PR Type", kind)
		line("PR Holder Key Value", c.formatKey(d.Keys[d.Reserve]))
		var registered []string
		for _, node := range keys(d.Keys) {
			registered = append(registered, slices.Repeat([]string{c.formatKey(d.Keys[node])}, paths)...)
		}
		line("Registered PR Keys", strings.Join(registered, "\n"+strings.Repeat(" ", 35)))
	case d.Reserve == c.Config.Node:
		line("Path Id of Reserved Path", "0")
	}
}

// reserveOut is devrsrv -c prout.
func (c *call) reserveOut(h string, d *Disk) int {
	own, ok1 := parseKey(c.f['r'])
	other, ok2 := parseKey(c.f['k'])
	how, node := c.Config.answer("pr-register"), c.Config.Node
	if !ok1 || !ok2 || c.f['t'] != map[bool]string{false: "2", true: "4"}[c.admitsRegistrants()] || c.f['s'] != "5" && (c.f['s'] != "6" || how != "action-6") {
		return c.misused()
	}
	mk(&d.Keys)
	if c.f['s'] == "6" {
		d.Keys[node] = other
		return 0
	}
	if how == "by-itself" {
		d.Keys[node] = own
	}
	var losers []string
	for n, key := range d.Keys {
		if key == other {
			losers = append(losers, n)
		}
	}
	if key, registered := d.Keys[node]; !registered || key != own || len(losers) == 0 {
		return c.fail(1, "Device %s: Reservation conflict", h)
	}
	for _, n := range losers {
		if n == node {
			continue
		}
		delete(d.Keys, n)
		if d.Reserve == n {
			d.Reserve, d.WasTakenFrom = node, n
			c.forgetPowerless(c.Shared.Groups[d.Group], n)
		}
	}
	return 0
}

// forgetPowerless stops counting a node as a user of a volume group once none of its disks takes that node's writes.
func (c *call) forgetPowerless(g *Group, node string) {
	if g == nil || c.Config.answer("pr-enforced") != "yes" {
		return
	}
	all, _ := c.disks(g)
	if slices.ContainsFunc(all, func(id string) bool { r := c.Shared.Disks[id].Reserve; return r == "" || r == node }) {
		return
	}
	delete(g.On, node)
	for _, v := range g.Volumes {
		if v.MountedBy == node {
			v.MountedBy, v.MountBoot = "", ""
		}
	}
}

// chdev changes a disk's attributes.
func chdev(c *call) int {
	if len(c.args) < 4 || c.args[0] != "-l" {
		return c.misused()
	}
	pvid := c.ODM.Disks[c.args[1]]
	d := c.Shared.Disks[pvid]
	if name, _ := c.groupOfDisk(pvid); d == nil || c.Run.On[name] != "" {
		return c.fail(1, "Method error (/usr/lib/methods/chgdisk):\n\t0514-062 Cannot perform the requested function because the\n\t\t specified device is busy.")
	}
	for _, a := range c.args[2:] {
		name, value, _ := strings.Cut(a, "=")
		switch key, isKey := parseKey(value); {
		case a == "-a":
		case name == "reserve_policy":
			d.Policy = value
		case name == "PR_key_value" && isKey:
			mk(&c.ODM.DiskKeys)
			c.ODM.DiskKeys[pvid] = key
		default:
			return c.fail(1, "0514-017 The following attributes are not valid for the specified device:\n\t%s", name)
		}
	}
	c.say("%s changed", c.args[1])
	return 0
}

// dd copies one block between a file and a raw logical volume, which stores only that block.
func dd(c *call) int {
	operands := map[string]string{}
	for _, a := range c.args {
		name, value, _ := strings.Cut(a, "=")
		operands[name] = value
	}
	device, file := operands["of"], operands["if"]
	writes := strings.HasPrefix(device, "/dev/r")
	if !writes {
		device, file = file, device
	}
	var v *Volume
	var g *Group
	for name := range c.Run.On {
		if _, known := c.known(name); known != nil && known.Volumes[strings.TrimPrefix(device, "/dev/r")] != nil {
			g, v = known, known.Volumes[strings.TrimPrefix(device, "/dev/r")]
		}
	}
	if v == nil || !slices.ContainsFunc(slices.Concat(c.copies(g, v)...), func(id string) bool { return c.status(g).Away[id] == "" }) {
		return c.fail(2, "dd: %s: I/O error", device)
	}
	var err error
	if writes {
		var block []byte
		if block, err = os.ReadFile(file); err == nil {
			v.Block = strings.TrimSpace(string(block))
		}
	} else {
		err = os.WriteFile(file, []byte(v.Block), 0o600)
	}
	if err != nil {
		return c.fail(2, "dd: %v", err)
	}
	return 0
}
