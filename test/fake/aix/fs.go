package aix

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// volume finds the logical volume of a device, if its volume group is varied on here.
func (c *call) volume(device string) (*Volume, string, bool) {
	lv := strings.TrimPrefix(device, "/dev/")
	for _, n := range keys(c.ODM.Groups) {
		k, g := c.known(n)
		if g == nil || !slices.Contains(k.Volumes, lv) {
			continue
		}
		if v := g.Volumes[lv]; v != nil {
			return v, lv, c.Run.On[n] == "active" || c.Run.On[n] == "concurrent"
		}
	}
	return nil, lv, false
}

// groupOf finds the volume group of a logical volume.
func (c *call) groupOf(lv string) *Group {
	for _, n := range keys(c.ODM.Groups) {
		if k, g := c.known(n); g != nil && slices.Contains(k.Volumes, lv) {
			return g
		}
	}
	return nil
}

// logs lists where a file system may have its log: inline, or on the log volumes of its volume group.
func (c *call) logs(lv string, v *Volume) []string {
	if v.Inline {
		return []string{"INLINE"}
	}
	var out []string
	if g := c.groupOf(lv); g != nil {
		for _, n := range keys(g.Volumes) {
			if g.Volumes[n].Type == "jfs2log" {
				out = append(out, "/dev/"+n)
			}
		}
	}
	return out
}

// cannot prints mount's error, in the wording for a language locale or for the C locale.
func (c *call) cannot(device, point, catalogue, builtin string) int {
	return c.complain(1, fmt.Sprintf("0506-324 Cannot mount %s on %s: %s", device, point, catalogue), fmt.Sprintf("%s on %s: %s", device, point, builtin))
}

func mount(c *call) int {
	args := c.rest
	switch {
	case len(args) > 2 || c.f['a'] != "" || c.f['n'] != "" || c.f['t'] != "":
		return c.misused()
	case len(args) == 0:
		c.table()
		return 0
	}
	options := strings.Split(c.f['o'], ",")
	if c.f['o'] == "" {
		options = nil
	}
	device, point, log := "", args[len(args)-1], ""
	if len(args) == 2 {
		device = args[0]
		if s := c.ODM.FileSystems[point]; s != nil && s.Dev == device && c.Config.answer("mount-log") == "yes" {
			log = s.Log
		}
	} else if s := c.ODM.FileSystems[point]; s != nil {
		device, log = s.Dev, s.Log
		if len(options) == 0 && s.Options != "" {
			options = strings.Split(s.Options, ",")
		}
	} else {
		return c.complain(1, "0506-334 "+point+" is not a known file system.", point+" is not a known file system")
	}
	if server, dir, remote := strings.Cut(device, ":/"); remote { // only an entry in the table: no server is asked, and no file is served
		if _, err := os.Stat(point); c.Config.Real && err != nil {
			return c.cannot(device, point, "A file or directory in the path name does not exist.", "No such file or directory")
		}
		c.Run.Mounts = append(c.Run.Mounts, Mount{Node: server, Device: "/" + dir, Point: point, Vfs: "nfs3", Options: c.f['o'], At: time.Now()})
		return 0
	}
	v, lv, on := c.volume(device)
	if slices.Contains(options, "--") { // the tables show this for no options
		return c.misused()
	}
	if v == nil || !on {
		return c.cannot(device, point, "A file or directory in the path name does not exist.", "No such file or directory")
	}
	for _, o := range options {
		if l, ok := strings.CutPrefix(o, "log="); ok {
			log = l
		}
	}
	for _, m := range c.Run.Mounts {
		if m.Device == device || m.Point == point {
			return c.cannot(device, point, "The requested resource is busy.", "Device busy")
		}
	}
	logs := c.logs(lv, v)
	if log == "" && (len(args) == 1 || len(logs) == 0) && len(logs) < 2 { // an entry without a log was created by a test
		log = strings.Join(logs, "")
	}
	if len(logs) > 0 && !slices.Contains(logs, log) {
		return c.complain(1, "0506-322 Cannot determine the log of "+device+".", "Cannot determine the log of "+device) // the wording is the emulator's own
	}
	if v.Guard && v.Held != "" {
		if !slices.Contains(options, "noguard") {
			return c.fail(1, "mount: %s on %s:\nCannot mount guarded filesystem.\nThe filesystem is potentially mounted on another node", device, point)
		}
		c.fail(0, "mount: %s on %s:\nMount guard override for filesystem.\nThe filesystem is potentially mounted on another node.", device, point)
	}
	if v.Dirty {
		c.say("Replaying log for %s.", device)
		v.Dirty = false
	}
	if v.Broken || v.Unclean {
		status := c.cannot(device, point, "The media is not formatted or the format is not correct.", "Unformatted or incompatible media")
		if translated() {
			return c.fail(status, "0506-342 The superblock on %s is dirty.  Run a full fsck to fix.", device)
		}
		return c.fail(status, "The superblock on %s is dirty.  Run a full fsck to fix.", device)
	}
	if _, err := os.Stat(point); c.Config.Real && err != nil {
		return c.cannot(device, point, "A file or directory in the path name does not exist.", "No such file or directory")
	}
	if c.Config.Real {
		data := filepath.Join(c.Config.Shared, "lv", lv)
		if err := os.MkdirAll(data, 0o755); err != nil {
			return c.cannot(device, point, err.Error(), err.Error())
		}
		if err := realMount(data, point, slices.Contains(options, "ro")); err != nil {
			return c.cannot(device, point, err.Error(), err.Error())
		}
	}
	if v.MountedBy != "" && (v.MountedBy != c.Config.Node || v.MountBoot != c.Run.Boot) {
		c.overlap("file system %s is mounted by", device, v.MountedBy, v.MountBoot)
	}
	if v.Guard {
		v.Held = c.Config.Node
	}
	v.MountedBy, v.MountBoot, v.Dirty = c.Config.Node, c.Run.Boot, true
	shown := slices.DeleteFunc(options, func(o string) bool { return strings.HasPrefix(o, "log=") || o == "noguard" })
	if len(shown) == 0 {
		shown = []string{"rw"}
	}
	if log != "" {
		shown = append(shown, "log="+log)
	}
	c.Run.Mounts = append(c.Run.Mounts, Mount{Device: device, Point: point, Vfs: "jfs2", Options: strings.Join(shown, ","), At: time.Now()})
	return 0
}

// overlap records that this node is using something that another node holds, or held when it went down.
func (c *call) overlap(what, name, node, boot string) {
	c.Shared.Overlaps = append(c.Shared.Overlaps, fmt.Sprintf("%s "+what+" %s (boot %s) while %s (boot %s) has it",
		time.Now().UTC().Format(time.RFC3339Nano), name, c.Config.Node, c.Run.Boot, node, boot))
}

func (c *call) table() {
	c.say("  node       mounted        mounted over    vfs       date        options      ")
	c.say("-------- ---------------  ---------------  ------ ------------ --------------- ")
	base := []Mount{{Device: "/dev/hd4", Point: "/", Vfs: "jfs2", Options: "rw,log=/dev/hd8"}, {Device: "/proc", Point: "/proc", Vfs: "procfs", Options: "rw"},
		{Node: "nim1", Device: "/export/fixes", Point: "/fixes", Vfs: "nfs3"}}
	for _, m := range append(base, c.Run.Mounts...) {
		c.say("%-8s %-16s %-16s %-6s %s %s", m.Node, m.Device, m.Point, m.Vfs, m.At.Format("Jan 02 15:04"), m.Options)
	}
}

func umount(c *call) int {
	if len(c.rest) != 1 || c.f['n'] != "" || c.f['t'] != "" {
		return c.misused()
	}
	name := c.rest[0]
	at := slices.IndexFunc(c.Run.Mounts, func(m Mount) bool { return m.Point == name || m.Device == name })
	if name == "/" || name == "/proc" {
		return c.busy("/dev/hd4")
	}
	if at < 0 {
		return c.complain(1, "0506-347 Cannot find anything to unmount.", "Cannot find anything to unmount.")
	}
	m := c.Run.Mounts[at]
	if m.Node != "" && c.f['f'] != "" {
		c.Run.Mounts = slices.Delete(c.Run.Mounts, at, at+1)
		return 0
	}
	busy := false
	for _, o := range c.Run.Mounts[at+1:] { // assumed: a later mount is in the way if it lies inside this one, or hides it
		busy = busy || strings.HasPrefix(o.Point, m.Point+"/") || strings.HasPrefix(m.Point, o.Point+"/")
	}
	for dir := range c.Run.Exports {
		busy = busy || dir == m.Point || strings.HasPrefix(dir, m.Point+"/")
	}
	if len(c.users(m.Point)) > 0 {
		busy = true
	}
	if !busy && c.Config.Real && m.Node == "" {
		var err error
		if busy, err = realUnmount(m.Point); err != nil && !busy {
			return c.complain(1, fmt.Sprintf("0506-346 Cannot unmount %s: %v", m.Device, err), fmt.Sprintf("error unmounting %s: %v", m.Device, err))
		}
	}
	if busy {
		return c.busy(m.Device)
	}
	if v, _, _ := c.volume(m.Device); v != nil {
		v.MountedBy, v.MountBoot, v.Held, v.Dirty = "", "", "", false
	}
	c.Run.Mounts = append(c.Run.Mounts[:at:at], c.Run.Mounts[at+1:]...)
	return 0
}

func (c *call) busy(device string) int {
	return c.complain(1, fmt.Sprintf("0506-349 Cannot unmount %s: The requested resource is busy.", device),
		fmt.Sprintf("error unmounting %s: %s", device, c.Config.answer("umount-busy")))
}

// users lists the processes that hold a mount.
func (c *call) users(point string) []int {
	var out []int
	for _, pid := range c.Run.Busy[point] {
		if pid <= 0 || alive(pid) {
			out = append(out, pid)
		}
	}
	if c.Config.Real {
		out = append(out, realUsers(point, true)...)
	}
	return out
}

// fileUsers plays fuser -f, which reports on the named files alone, and not on what is below a directory.
func fileUsers(c *call) int {
	for _, file := range c.rest {
		fmt.Fprintf(c.err, "%s: ", file)
		if c.Config.Real {
			for _, pid := range realUsers(file, false) {
				fmt.Fprintf(c.out, " %8d", pid)
			}
		}
		fmt.Fprintln(c.err)
	}
	return 0
}

func fuser(c *call) int {
	if c.f['f'] != "" && c.f['k'] == "" && len(c.rest) > 0 {
		return fileUsers(c)
	}
	if len(c.rest) != 1 {
		return c.misused()
	}
	point := c.rest[0]
	mounted := false
	for _, m := range c.Run.Mounts {
		if m.Device == c.rest[0] || m.Point == c.rest[0] {
			point, mounted = m.Point, true
		}
	}
	if !mounted && c.f['c'] != "" && c.f['k'] != "" { // the users of / are killed
		c.overlap("the processes of / (asked for: %s) are ended by", point, c.Config.Node, c.Run.Boot)
	}
	fmt.Fprintf(c.err, "%s: ", point)
	var keep []int
	for _, pid := range c.users(point) {
		fmt.Fprintf(c.out, " %8d", max(pid, -pid))
		fmt.Fprintf(c.err, "c")
		if c.f['u'] != "" {
			fmt.Fprintf(c.err, "(root)")
		}
		if c.f['k'] != "" && pid > 0 {
			terminate(pid, true)
		}
		if pid < 0 { // a user that cannot be signalled
			keep = append(keep, pid)
		}
	}
	if c.f['k'] != "" {
		c.Run.Busy[point] = keep
	}
	fmt.Fprintln(c.err)
	return 0
}

func fsck(c *call) int {
	if len(c.rest) != 1 {
		return c.misused()
	}
	device := c.rest[0]
	v, _, on := c.volume(device)
	if v == nil || !on {
		return c.fail(8, "fsck: 0506-023 Cannot determine the vfs value for file system %s.", device)
	}
	for _, m := range c.Run.Mounts {
		if m.Device == device {
			return c.fail(4, "The current volume is: %s\nFile system is currently mounted.\nFSCK STOPPED.", device)
		}
	}
	if v.MountedBy != "" {
		c.overlap("file system %s is checked by", device, v.MountedBy, v.MountBoot)
	}
	if c.f['f'] != "" && !v.Dirty && !v.Broken { // it looks as if it had been unmounted cleanly
		return 0
	}
	c.say("The current volume is: %s\nPrimary superblock is valid.\nJ2_LOGREDO:log redo processing for %s", device, device)
	v.Dirty = false
	if c.f['p'] == "" && c.f['y'] == "" && (v.Unclean || v.Broken) {
		c.say("File system is dirty.\nSuperblock is not marked dirty; FIX? ") // nobody answers the prompt
		return 4
	}
	if v.Broken && c.f['y'] == "" {
		c.say("Errors detected in the file system inode allocation map.\nfsck: 0507-278 Cannot continue.\nFile system is dirty.")
		return 4
	}
	v.Unclean, v.Broken = false, false
	c.say("File system is clean.")
	return 0
}

func logredo(c *call) int {
	if len(c.rest) != 1 {
		return c.misused()
	}
	v, _, on := c.volume(c.rest[0])
	if v == nil || !on {
		return c.fail(1, "logredo: cannot open %s", c.rest[0])
	}
	c.say("J2_LOGREDO:log redo processing for %s", c.rest[0])
	v.Dirty = false
	return 0
}

func lsfs(c *call) int {
	if c.f['c'] == "" && len(c.args) > len(c.rest) {
		return c.misused() // the other forms are not emulated
	}
	heading := "#MountPoint:Device:Vfs:Nodename:Type:Size:Options:AutoMount:Acct"
	row := func(point, device, vfs, kind, size, options, auto string) {
		if c.f['c'] != "" {
			c.say("%s:%s:%s::%s:%s:%s:%s:no", point, device, vfs, kind, size, options, auto)
		} else {
			c.say("%-15s %-10s %-22s %-5s %-7s %-10s %-4s no", device, "--", point, vfs, cmp.Or(size, "--"), cmp.Or(options, "--"), auto)
		}
	}
	if c.f['c'] == "" {
		heading = "Name            Nodename   Mount Pt               VFS   Size    Options    Auto Accounting"
	}
	status, headed := 0, false
	for _, name := range c.rest {
		if !slices.ContainsFunc(keys(c.ODM.FileSystems), func(p string) bool { return p == name || c.ODM.FileSystems[p].Dev == name }) {
			status = c.fail(1, "lsfs: 0506-915 No record matching %s was found in /etc/filesystems.", name)
		}
	}
	if len(c.rest) == 0 { // the system's own file systems
		c.say("%s", heading)
		row("/", "/dev/hd4", "jfs2", "bootfs", "4194304", c.Config.answer("no-options"), "yes")
		headed = true
	}
	for _, p := range keys(c.ODM.FileSystems) {
		s := c.ODM.FileSystems[p]
		if len(c.rest) > 0 && !slices.Contains(c.rest, p) && !slices.Contains(c.rest, s.Dev) {
			continue
		}
		if !headed {
			c.say("%s", heading)
			headed = true
		}
		v, _, _ := c.volume(s.Dev)
		size, guard, inline := "", "no", "no"
		if v == nil {
			status = 1 // the device is gone, or its volume group is not varied on
		} else {
			size = strconv.FormatInt(v.blocks(), 10)
			if v.Guard {
				guard = "yes"
			}
			if v.Inline {
				inline = "yes"
			}
		}
		options := s.Options
		if options == "" {
			options = c.Config.answer("no-options")
		}
		row(p, s.Dev, s.Vfs, "", size, options, map[string]string{"true": "yes", "false": "no"}[s.Mount])
		if c.f['q'] != "" && v != nil {
			c.say("  (lv size %s:fs size %s:block size 4096:sparse files yes:inline log %s:inline log size 0:EAformat v1:Quota no:DMAPI no:VIX yes:EFS no:ISNAPSHOT no:MAXEXT 0:MountGuard %s:LFF no)",
				size, size, inline, guard)
		}
	}
	return status
}

func (v *Volume) blocks() int64 {
	if v.Blocks > 0 {
		return v.Blocks
	}
	return defaultBlocks
}

// defaultBlocks is the default size of a file system, and partition is a volume group's unit of allocation.
const (
	defaultBlocks = 10485760
	partition     = 131072
)

// chfs emulates changes of the size, the mount guard, the mount point and the mount at boot.
func chfs(c *call) int {
	if len(c.rest) != 1 || c.f['a']+c.f['m']+c.f['A'] == "" {
		return c.misused()
	}
	s := c.ODM.FileSystems[c.rest[0]]
	if s == nil {
		return c.fail(1, "chfs: 0506-915 No record matching %s was found in /etc/filesystems.", c.rest[0])
	}
	v, lv, on := c.volume(s.Dev)
	if v == nil || !on {
		return c.fail(1, "chfs: 0506-932 The volume group is not varied on.")
	}
	if auto := c.f['A']; auto != "" {
		s.Mount = strconv.FormatBool(auto == "yes")
	}
	if point := c.f['m']; point != "" {
		delete(c.ODM.FileSystems, c.rest[0])
		c.ODM.FileSystems[point], v.Point = s, point
		c.groupOf(lv).Timestamp = c.stamp()
	}
	if c.f['a'] == "" {
		return 0
	}
	key, value, _ := strings.Cut(c.f['a'], "=")
	want, err := strconv.ParseInt(value, 10, 64)
	switch {
	case key == "mountguard" && (value == "yes" || value == "no"):
		v.Guard = value == "yes"
		return 0
	case key != "size" || err != nil:
		return c.misused()
	}
	v.Blocks = (want + partition - 1) / partition * partition
	c.say("Filesystem size changed to %d", v.Blocks)
	return 0
}

// getlvcb prints part of a logical volume's control block.
func getlvcb(c *call) int {
	if len(c.rest) != 1 || c.f['A'] == "" || c.f['T'] == "" || strings.Contains(c.rest[0], "/") {
		return c.misused()
	}
	v, lv, on := c.volume(c.rest[0])
	if v == nil || !on {
		return c.fail(1, "getlvcb: cannot read the control block of %s", lv) // the wording is the emulator's own
	}
	c.say("\t AIX LVCB\n\t lvname = %s \n\t label = %s \n\t type = %s ", lv, cmp.Or(v.Point, "None"), v.Type)
	return 0
}

func df(c *call) int {
	if c.f['P'] != "" { // POSIX columns
		size, per := 512, 1
		if c.f['k'] != "" {
			size, per = 1024, 2
		}
		c.say("Filesystem    %d-blocks      Used Available Capacity Mounted on", size)
		c.say("/dev/hd4         %d    %d   %d      21%% /", 4194304/per, 850120/per, 3344184/per)
		for _, m := range c.Run.Mounts {
			c.say("%-16s %d    %d  %d       5%% %s", m.Device, 20971520/per, 971520/per, 20000000/per, m.Point)
		}
		return 0
	}
	c.say("Filesystem    512-blocks      Free %%Used    Iused %%Iused Mounted on")
	c.say("/dev/hd4         4194304   3344184   21%%    12042     3%% /")
	for _, m := range c.Run.Mounts {
		c.say("%-16s 20971520  20000000    5%%       10     1%% %s", m.Device, m.Point)
	}
	return 0
}

func exportfs(c *call) int {
	f, args := c.f, c.rest
	switch {
	case f['u'] != "" && len(args) == 1:
		if _, ok := c.Run.Exports[args[0]]; !ok {
			return c.fail(1, "exportfs: 1831-187 %s: not found in sharetab", args[0])
		}
		delete(c.Run.Exports, args[0])
	case f['i'] != "" && len(args) == 1:
		if _, err := os.Stat(args[0]); err != nil && c.Config.Real {
			return c.fail(1, "exportfs: 1831-187 %s: No such file or directory", args[0])
		}
		c.Run.Exports[args[0]] = f['o']
	case len(args) == 0:
		for _, d := range keys(c.Run.Exports) {
			c.say("%s -%s", d, c.Run.Exports[d])
		}
	default:
		return c.misused()
	}
	return 0
}

// mklv creates a logical volume with a size in partitions or megabytes.
func mklv(c *call) int {
	f, args := c.f, c.rest
	var size int64
	if len(args) >= 2 {
		count, megabytes := strings.CutSuffix(args[1], "M")
		if size, _ = strconv.ParseInt(count, 10, 64); !megabytes {
			size *= partition / 2048
		}
	}
	if size <= 0 || f['y'] == "" {
		return c.misused()
	}
	k, g := c.known(args[0])
	switch {
	case g == nil:
		return c.fail(1, "0516-306 mklv: Unable to find volume group %s in the Device Configuration Database.", args[0])
	case c.Run.On[args[0]] != "active" && c.Run.On[args[0]] != "concurrent":
		return c.fail(1, "0516-010 lqueryvg: Volume group must be varied on; use varyonvg command.")
	case c.groupOf(f['y']) != nil:
		return c.fail(1, "0516-360 getname: The device name is already used; choose a different name.\n0516-822 mklv: Unable to create logical volume.")
	}
	v := &Volume{Type: cmp.Or(f['t'], "jfs"), Blocks: (size*2048 + partition - 1) / partition * partition, NoConsistency: f['w'] == "n"}
	disks, _ := c.disks(g)
	if len(args) > 2 {
		disks = c.pvids(args[2:])
	}
	var refusal string
	if v.Copies, refusal = c.allocate(g, disks); refusal != "" {
		return c.fail(1, "%s\n0516-822 mklv: Unable to create logical volume.", refusal)
	}
	mk(&g.Volumes)
	g.Volumes[f['y']] = v
	g.Timestamp = c.stamp()
	k.Timestamp, k.Volumes = g.Timestamp, keys(g.Volumes)
	c.say("%s", f['y'])
	return 0
}

func rmlv(c *call) int {
	args := c.rest
	if c.f['f'] == "" {
		return c.fail(1, "Warning, all data contained on logical volume %s will be destroyed.\nrmlv: Do you wish to continue? y(es) n(o)? ", strings.Join(args, " "))
	}
	for _, n := range keys(c.ODM.Groups) {
		if k, g := c.known(n); g != nil && len(args) == 1 && slices.Contains(k.Volumes, args[0]) {
			if v, _, on := c.volume(args[0]); !on || c.open(v) {
				return c.fail(1, "0516-1008 rmlv: Logical volume %s must be closed, and its volume group varied on.", args[0])
			}
			delete(g.Volumes, args[0])
			g.Timestamp = c.stamp()
			k.Timestamp, k.Volumes = g.Timestamp, keys(g.Volumes)
			c.say("rmlv: Logical volume %s is removed.", args[0])
			return 0
		}
	}
	return c.fail(1, "0516-306 rmlv: Unable to find the logical volume in the Device Configuration Database.")
}

// rmfs removes a file system that is not mounted, with its logical volume.
func rmfs(c *call) int {
	args := c.rest
	if len(args) != 1 || c.ODM.FileSystems[args[0]] == nil {
		return c.fail(1, "rmfs: 0506-921 %v is not a known file system.", args)
	}
	device := c.ODM.FileSystems[args[0]].Dev
	if slices.ContainsFunc(c.Run.Mounts, func(m Mount) bool { return m.Device == device }) {
		return c.fail(1, "rmfs: 0506-917 %s is currently mounted.", args[0])
	}
	delete(c.ODM.FileSystems, args[0])
	for _, n := range keys(c.ODM.Groups) {
		k, g := c.known(n)
		if lv := strings.TrimPrefix(device, "/dev/"); g != nil && slices.Contains(k.Volumes, lv) {
			delete(g.Volumes, lv)
			_ = os.RemoveAll(filepath.Join(c.Config.Shared, "lv", lv))
			g.Timestamp = c.stamp()
			k.Timestamp, k.Volumes = g.Timestamp, keys(g.Volumes)
			c.say("rmlv: Logical volume %s is removed.", lv)
		}
	}
	return 0
}

// crfs creates a file system on an existing logical volume.
func crfs(c *call) int {
	f := c.f
	if len(c.rest) > 0 || f['v'] != "jfs2" || f['d'] == "" || f['m'] == "" {
		return c.misused()
	}
	v, lv, on := c.volume(f['d'])
	switch {
	case v == nil || !on:
		return c.fail(1, "crfs: 0506-972 Cannot create jfs2 file system.")
	case c.ODM.FileSystems[f['m']] != nil:
		return c.fail(1, "crfs: 0506-909 %s file system already exists.", f['m'])
	}
	for _, a := range c.every['a'] {
		if name, _, _ := strings.Cut(a, "="); !slices.Contains(strings.Fields("agblksize ea efs logname logsize mountguard options quota size"), name) {
			return c.misused()
		}
	}
	v.Point, v.Inline, v.Guard = f['m'], slices.Contains(c.every['a'], "logname=INLINE"), slices.Contains(c.every['a'], "mountguard=yes")
	c.groupOf(lv).Timestamp = c.stamp()
	if name, k := c.groupOfVolume(lv); name != "" {
		k.Timestamp = c.groupOf(lv).Timestamp
	}
	logs := c.logs(lv, v)
	if len(logs) == 0 {
		logs = []string{"/dev/" + c.makeLog(lv)}
	}
	c.ODM.FileSystems[f['m']] = &Stanza{Dev: "/dev/" + lv, Log: logs[0], Mount: map[bool]string{true: "true", false: "false"}[f['A'] == "yes"], Options: f['p'], Vfs: "jfs2"}
	c.say("File system created successfully.\n%d kilobytes total disk space.\nNew File System size is %d", v.Blocks/2, v.Blocks)
	return 0
}

func (c *call) groupOfVolume(lv string) (string, *Known) {
	for _, name := range keys(c.ODM.Groups) {
		if k := c.ODM.Groups[name]; slices.Contains(k.Volumes, lv) {
			return name, k
		}
	}
	return "", nil
}

// makeLog adds a log volume to the volume group of a logical volume.
func (c *call) makeLog(lv string) string {
	for _, n := range keys(c.ODM.Groups) {
		k, g := c.known(n)
		if g == nil || !slices.Contains(k.Volumes, lv) {
			continue
		}
		name := ""
		for i := 0; name == "" || g.Volumes[name] != nil; i++ {
			name = fmt.Sprintf("loglv%02d", i)
		}
		g.Volumes[name] = &Volume{Type: "jfs2log", Blocks: partition}
		g.Timestamp = c.stamp()
		k.Timestamp, k.Volumes = g.Timestamp, keys(g.Volumes)
		return name
	}
	return ""
}

// stamp returns a new timestamp for a volume group that has changed.
func (c *call) stamp() string {
	c.Run.Counter++
	return fmt.Sprintf("%016x%08x", time.Now().UnixNano(), c.Run.Counter)
}
