package lvm

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Called reports whether the program was invoked as one of the commands.
func Called(argv0 string) bool {
	if n := filepath.Base(argv0); n != "lvm" && n != "dmsetup" {
		return false
	}
	_, err := os.Stat(filepath.Join(filepath.Dir(argv0), ConfigName))
	return err == nil
}

// Install creates a directory of commands: symbolic links to the program, and the configuration.
func Install(dir, program string, cfg Config) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, n := range []string{"lvm", "dmsetup"} {
		if err := os.Symlink(program, filepath.Join(dir, n)); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	return errors.Join(save(filepath.Join(dir, ConfigName), cfg), Change(cfg, func(*World) {}))
}

// A call is one invocation of a command.
type call struct {
	*World
	args     []string
	as       []string // system ids that count as this node's own
	out, err bytes.Buffer
}

func (c *call) fail(format string, args ...any) int {
	fmt.Fprintf(&c.err, "  "+format+"\n", args...)
	return 5
}

// Main runs the command under whose name the program was invoked, and returns its exit status.
func Main(argv []string) int {
	var cfg Config
	if err := load(filepath.Join(filepath.Dir(argv[0]), ConfigName), &cfg); err != nil {
		fmt.Fprintln(os.Stderr, "lvmemu:", err)
		return 126
	}
	line := strings.Join(append([]string{filepath.Base(argv[0])}, argv[1:]...), " ")
	var hit *Fault
	status := 0
	var out, errs []byte
	err := Change(cfg, func(w *World) {
		for _, f := range w.Run.Faults {
			if strings.Contains(line, f.Arg) {
				hit = f
				break
			}
		}
		if !strings.Contains(line, "fullreport") && !strings.Contains(line, "systemid") || strings.Contains(line, "--systemid") {
			w.Run.Calls = append(w.Run.Calls, line)
		}
		if hit != nil && hit.Mode != "noise" {
			return
		}
		c := &call{World: w, args: argv[1:]}
		status = c.play(filepath.Base(argv[0]))
		out, errs = c.out.Bytes(), c.err.Bytes()
	})
	if err != nil {
		fmt.Fprintln(os.Stderr, "lvmemu:", err)
		return 126
	}
	if hit != nil {
		return suffer(hit, out, errs, status)
	}
	_, _ = os.Stderr.Write(errs)
	_, _ = os.Stdout.Write(out)
	return status
}

func suffer(f *Fault, out, errs []byte, status int) int {
	switch f.Mode {
	case "hang": // with a helper that shares its output
		_ = (&exec.Cmd{Path: "/bin/sleep", Args: []string{"sleep", "60"}, Stdout: os.Stdout, Stderr: os.Stderr}).Run()
		return 0
	case "lie":
		fmt.Println(f.Text)
		return 0
	case "garbage":
		fmt.Print(strings.Repeat("\x00?\"{", 1<<20))
		return 0
	case "noise": // warnings between the lines of the output
		for i, l := range bytes.Split(out, []byte("\n")) {
			if i%3 == 1 {
				fmt.Fprintln(os.Stderr, "  WARNING: "+f.Text)
			}
			fmt.Println(string(l))
		}
		_, _ = os.Stderr.Write(errs)
		return status
	}
	fmt.Fprintln(os.Stderr, "  "+f.Text)
	return 5
}

func (c *call) play(name string) int {
	if name == "dmsetup" {
		return c.remove()
	}
	c.config()
	if len(c.args) == 0 {
		return c.fail("No command. Try 'help'.")
	}
	sub, group := c.args[0], c.args[len(c.args)-1]
	group, volume, _ := strings.Cut(group, "/")
	switch sub {
	case "systemid":
		fmt.Fprintf(&c.out, "  system ID: %s\n", c.Config.Node)
		return 0
	case "fullreport":
		if c.Run.Old && strings.Contains(strings.Join(c.args, " "), "vg_autoactivation") { // the message of 2.03.16 for an unknown field
			fmt.Fprint(&c.out, "  {\n      \"report\": [\n          {\n          }\n      ]\n  }\n")
			return c.fail("Unrecognised field: vg_autoactivation")
		}
		return c.report(group)
	case "vgimportdevices":
		if c.Run.Old {
			c.fail("No such command.  Try 'help'.")
			return 2
		}
		c.all = true
		g := c.Shared.Groups[group]
		if g == nil || c.lost(g) == len(g.Disks) {
			return c.fail("Volume group %q not found", group)
		}
		here := func(n string) bool { return n == c.Config.Node }
		g.Unknown = slices.DeleteFunc(g.Unknown, here)
		for _, d := range g.Disks {
			d.Unlisted = slices.DeleteFunc(d.Unlisted, here)
		}
		return 0
	case "vgcreate":
		if c.Shared.Groups[c.args[1]] != nil {
			return c.fail("A volume group called %s already exists.", c.args[1])
		}
		g := &Group{UUID: "new-" + c.args[1], SystemID: c.Config.Node, AutoOn: true, Volumes: map[string]*Volume{}}
		if status := c.take(g, c.args[2:]); status != 0 {
			return status
		}
		c.Shared.Groups[c.args[1]] = g
		return 0
	case "pvremove":
		for _, d := range c.args[2:] {
			c.Shared.Spare[d] = ""
		}
		return 0
	case "vgextend":
		group = c.args[1]
	}
	g := c.find(group)
	if g == nil {
		fmt.Fprintf(&c.err, "  Volume group %q not found\n", group)
		return c.fail("Cannot process volume group %s", group)
	}
	if g.SystemID != "" && !slices.Contains(c.as, g.SystemID) {
		return c.fail("Cannot access VG %s with system ID %s with local system ID %s.", group, g.SystemID, c.Config.Node)
	}
	switch sub {
	case "vgimport":
		g.Exported = false
		fmt.Fprintf(&c.out, "  Volume group %q successfully imported\n", group)
		return 0
	case "vgchange":
		return c.vgchange(group, g)
	case "lvs":
		return c.lvs(g, group)
	case "lvcreate":
		if slices.Contains(c.args, "--snapshot") {
			return c.snapshot(group, volume, g)
		}
		return c.lvcreate(group, g)
	case "vgextend":
		return c.take(g, c.args[2:])
	case "vgremove":
		if len(g.Volumes) > 0 {
			return c.fail("Volume group %q contains logical volumes", group)
		}
		for _, d := range g.Disks {
			c.Shared.Spare[d.Path] = "LVM2_member"
		}
		delete(c.Shared.Groups, group)
		return 0
	case "lvchange", "lvremove":
		v := g.Volumes[volume]
		if v == nil {
			return c.fail("Failed to find logical volume %q", group+"/"+volume)
		}
		if sub == "lvremove" && !c.off(group+"/"+volume) {
			return c.fail("Logical volume %s/%s in use.", group, volume)
		}
		if sub == "lvremove" {
			for n, s := range g.Volumes {
				if s.Origin == volume && !c.off(group+"/"+n) { // its snapshots are deactivated with it
					return c.fail("Logical volume %s/%s in use.", group, n)
				} else if s.Origin == volume {
					delete(g.Volumes, n)
				}
			}
			g.Free += v.Bytes
			delete(g.Volumes, volume)
			return 0
		}
		v.Tags = slices.DeleteFunc(v.Tags, func(t string) bool { return t == c.value("--deltag") })
		return 0
	}
	return c.fail("Unknown command")
}

// config extracts --config from the arguments. It holds space-separated settings, of which local/extra_system_ids=["x"]
// and devices/use_devicesfile=0 are supported.
func (c *call) config() {
	c.as = []string{c.Config.Node}
	if i := slices.Index(c.args, "--config"); i >= 0 && i+1 < len(c.args) {
		if _, rest, ok := strings.Cut(c.args[i+1], `local/extra_system_ids=["`); ok {
			id, _, _ := strings.Cut(rest, `"]`)
			c.as = append(c.as, id)
		}
		c.all = strings.Contains(c.args[i+1], "devices/use_devicesfile=0")
		c.args = slices.Delete(slices.Clone(c.args), i, i+2)
	}
}

// value returns the value of an option.
func (c *call) value(option string) string {
	if i := slices.Index(c.args, option); i >= 0 && i+1 < len(c.args) {
		return c.args[i+1]
	}
	return ""
}

func (c *call) vgchange(name string, g *Group) int {
	switch c.value("--activate") {
	case "y":
		return c.activate(name, g)
	case "n":
		return c.deactivate(name, g)
	}
	if c.Run.Old && c.value("--setautoactivation") != "" {
		c.fail("vgchange: unrecognized option '--setautoactivation'")
		return 3
	}
	if c.lost(g) > 0 {
		fmt.Fprintf(&c.err, "  Cannot change VG %s while PVs are missing.\n  See vgreduce --removemissing and vgextend --restoremissing.\n", name)
		return c.fail("Cannot process volume group %s", name)
	}
	if id := c.value("--systemid"); id != "" {
		g.SystemID = id
	}
	if c.value("--setautoactivation") == "n" {
		g.AutoOn = false
	}
	fmt.Fprintf(&c.out, "  Volume group %q successfully changed\n", name)
	return 0
}

// take adds spare disks to a volume group, either all of them or none.
func (c *call) take(g *Group, paths []string) int {
	for _, p := range paths {
		found, spare := c.Shared.Spare[p]
		switch {
		case !spare:
			return c.fail("Cannot use %s: device not found", p)
		case found != "":
			fmt.Fprintf(&c.err, "WARNING: %s signature detected on %s at offset 1080. Wipe it? [y/n]: [n]\n", found, p)
			return c.fail("Aborted wiping of %s.\n  1 existing signature left on the device.", found)
		}
	}
	for _, p := range paths {
		delete(c.Shared.Spare, p)
		g.Disks = append(g.Disks, &Disk{UUID: "of-" + p, Path: p})
		g.Free += 1 << 30
	}
	return 0
}

func (c *call) lvcreate(name string, g *Group) int {
	volume := c.value("--name")
	size, err := strconv.ParseInt(strings.TrimSuffix(c.value("--size"), "b"), 10, 64)
	size = (size + extent - 1) / extent * extent
	switch {
	case err != nil || volume == "" || !slices.Contains(c.args, "--yes"):
		return c.fail("Please specify either size or extents.")
	case g.Volumes[volume] != nil:
		return c.fail("Logical Volume %q already exists in volume group %q", volume, name)
	case c.lost(g) > 0:
		return c.fail("Cannot change VG %s while PVs are missing.", name)
	case size > g.Free:
		return c.fail("Volume group %q has insufficient free space (%d extents): %d required.", name, g.Free/extent, size/extent)
	}
	g.Free -= size
	g.Volumes[volume] = &Volume{Disks: []int{0}, Tags: []string{c.value("--addtag")}, Bytes: size}
	c.Run.Next++
	c.Run.Active[name+"/"+volume] = c.Run.Next
	fmt.Fprintf(&c.out, "  Logical volume %q created.\n", volume)
	return 0
}

func (c *call) activate(name string, g *Group) int {
	if g.Exported {
		return c.fail("Volume group %q is exported", name)
	}
	status := 0
	if n := slices.IndexFunc(g.On, func(n string) bool { return n != c.Config.Node }); n >= 0 {
		c.Shared.Overlaps = append(c.Shared.Overlaps, fmt.Sprintf("%s is activated by %s while %s has it", name, c.Config.Node, g.On[n]))
	}
	for _, v := range keys(g.Volumes) {
		id := name + "/" + v
		switch {
		case g.Volumes[v].Skip || c.Run.Active[id] != 0:
			continue
		case c.partial(g, g.Volumes[v]) && c.value("--activationmode") != "partial":
			status = c.fail("Refusing activation of partial LV %s.  Use '--activationmode partial' to override.", id)
			continue
		}
		if err := c.on(id, g.Volumes[v]); err != nil {
			status = c.fail("%s: %v", id, err)
		}
	}
	c.note(name, g)
	fmt.Fprintf(&c.out, "  %d logical volume(s) in volume group %q now active\n", c.active(name), name)
	return status
}

func (c *call) active(name string) int {
	n := 0
	for id := range c.Run.Active {
		if strings.HasPrefix(id, name+"/") {
			n++
		}
	}
	return n
}

// note records which nodes have the volume group active.
func (c *call) note(name string, g *Group) {
	g.On = slices.DeleteFunc(g.On, func(n string) bool { return n == c.Config.Node })
	if c.active(name) > 0 {
		g.On = append(g.On, c.Config.Node)
	}
}

func (c *call) deactivate(name string, g *Group) int {
	status := 0
	for _, v := range keys(g.Volumes) {
		id := name + "/" + v
		if !c.off(id) {
			status = c.fail("Logical volume %s in use.", id)
		}
	}
	if status != 0 {
		status = c.fail("Can't deactivate volume group %q with %d open logical volume(s)", name, c.active(name))
	}
	c.note(name, g)
	fmt.Fprintf(&c.out, "  %d logical volume(s) in volume group %q now active\n", c.active(name), name)
	return status
}

// remove emulates dmsetup remove NAME.
func (c *call) remove() int {
	if len(c.args) != 2 || c.args[0] != "remove" {
		return c.fail("Unknown command")
	}
	for id := range c.Run.Active {
		group, volume, _ := strings.Cut(id, "/")
		if mapper(group, volume) != c.args[1] {
			continue
		}
		if !c.off(id) {
			fmt.Fprintf(&c.err, "device-mapper: remove ioctl on %s  failed: Device or resource busy\nCommand failed.\n", c.args[1])
			return 1
		}
		if g := c.Shared.Groups[group]; g != nil {
			c.note(group, g)
		}
		return 0
	}
	fmt.Fprintln(&c.err, "Device does not exist.\nCommand failed.")
	return 1
}

func (c *call) report(name string) int {
	row := func(pairs ...string) string {
		var out []string
		for i := 0; i < len(pairs); i += 2 {
			out = append(out, fmt.Sprintf("%q:%q", pairs[i], pairs[i+1]))
		}
		return "                  {" + strings.Join(out, ", ") + "}"
	}
	word := func(b bool, s string) string {
		if b {
			return s
		}
		return ""
	}
	g := c.find(name)
	var vg, pv, lv []string
	if g != nil {
		vg = append(vg, row("vg_name", name, "vg_uuid", g.UUID, "vg_systemid", g.SystemID, "vg_exported", word(g.Exported, "exported"),
			"vg_lock_type", g.LockType, "vg_clustered", "", "vg_autoactivation", word(g.AutoOn, "enabled")))
		for i, d := range g.Disks {
			dev := fmt.Sprintf("/dev/sd%c", 'a'+i)
			if !c.sees(d) {
				fmt.Fprintf(&c.err, "  WARNING: Couldn't find device with uuid %s.\n  WARNING: VG %s is missing PV %s (last written to %s).\n", d.UUID, name, d.UUID, dev)
				dev = "[unknown]"
			}
			pv = append(pv, row("pv_name", dev, "pv_uuid", d.UUID, "pv_missing", word(!c.sees(d), "missing")))
		}
		for _, n := range keys(g.Volumes) {
			id := name + "/" + n
			lv = append(lv, row("lv_name", n, "lv_active", word(c.Run.Active[id] != 0, "active"),
				"lv_device_open", word(slices.Contains(c.Run.Open, id), "open"), "lv_health_status", word(c.partial(g, g.Volumes[n]), "partial"),
				"lv_skip_activation", word(g.Volumes[n].Skip, "skip activation"), "lv_tags", strings.Join(g.Volumes[n].Tags, ",")))
		}
	}
	list := func(what string, rows []string) string {
		return fmt.Sprintf("              %q: [\n%s\n              ]\n", what, strings.Join(rows, ",\n"))
	}
	if g == nil { // LVM's output in this case
		fmt.Fprintf(&c.err, "  Volume group %q not found\n", name)
		c.fail("Cannot process volume group %s", name)
		fmt.Fprint(&c.out, "  {\n      \"report\": [\n      ]\n  }\n")
		return 5
	}
	fmt.Fprintf(&c.out, "  {\n      \"report\": [\n          {\n%s              ,\n%s              ,\n%s          }\n      ]\n  }\n",
		list("vg", vg), list("pv", pv), list("lv", lv))
	return 0
}
