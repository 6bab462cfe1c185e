package nim

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// attributes lists the attributes that each operation accepts (lsnim -q, and IBM's pages on the operations).
var attributes = map[string]string{
	"define lpp_source":  "server location source packages comments use_source_simages force verbose group arch show_progress multi_volume nfs_vers nfs_sec",
	"define spot":        "server location source installp_flags auto_expand comments force verbose debug show_progress nfs_vers nfs_sec",
	"define mksysb":      "server location source mk_image mksysb_flags exclude_files comments force verbose size_preview nfs_vers nfs_sec",
	"define standalone":  "platform if1 cable_type1 netboot_kernel connect comments",
	"define diskless":    "platform if1 cable_type1 netboot_kernel comments",
	"define directory":   "server location comments",
	"define shared_root": "server location spot comments",
	"dkls_init":          "spot root shared_root paging size dump home shared_home tmp resolv_conf",
	"define":             "server location source comments nfs_vers nfs_sec",
	"remove":             "rm_image",
	"check":              "force",
	"reset":              "force",
	"change":             "comments if1 connect platform",
	"update":             "packages source rm_images show_progress gencopy_flags",
	"cust":               "lpp_source fixes filesets installp_flags installp_bundle script accept_licenses async",
	"bos_inst": "source spot lpp_source mksysb bosinst_data image_data resolv_conf script fb_script installp_bundle accept_licenses boot_client " +
		"no_client_boot set_bootlist force_push filesets installp_flags async",
	"alt_disk_install": "source disk mksysb lpp_source fixes filesets installp_flags set_bootlist boot_client image_data",
	"deallocate":       "subclass spot lpp_source mksysb",
	"allocate":         "spot lpp_source mksysb",
	"showres":          "installp_flags lslpp_flags",
}

// types lists the supported resource types.
var types = append([]string{"lpp_source", "spot", "mksysb", "bosinst_data", "image_data", "script", "fb_script", "resolv_conf", "installp_bundle", "exclude_files", "standalone", "diskless"},
	directories...)

// no prints a refusal, with the wrapper message that all refusals have.
func (c *call) no(id int, format string, args ...any) int {
	c.fail(0, `0042-001 nim: processing error encountered on "master":`)
	return c.fail(id, "   0042-%03d "+format, append([]any{id}, args...)...)
}

// lacks refuses an operation that is missing a required attribute. The number and wording are the emulator's own.
func (c *call) lacks(attr string) int { return c.no(250, `nim: %s is missing`, attr) }

func nim(c *call) int {
	op, kind, name, a := c.flag('o'), c.flag('t'), c.target(), map[string]string{}
	if op == "" || name == "" {
		return c.fail(1, "usage: nim -o operation [-F] [-t type] [-a attr=value ...] {object name | object group}")
	}
	key := op
	if op == "define" {
		if !slices.Contains(types, kind) {
			return c.no(19, `nim: there is no type "%s"`, kind) // the number and wording are the emulator's own
		}
		if key = op + " " + kind; attributes[key] == "" {
			key = op
			if slices.Contains(directories, kind) {
				key = "define directory"
			}
		}
	}
	known, ok := attributes[key]
	if !ok {
		return c.no(19, `nim: there is no operation "%s"`, op) // likewise
	}
	for _, pair := range c.f['a'] {
		attr, value, _ := strings.Cut(pair, "=")
		if !slices.Contains(strings.Fields(known), attr) {
			return c.no(20, `m_%s: the "%s" attribute is not valid for this operation`, op, attr) // likewise
		}
		a[attr] = value
	}
	if op == "define" {
		if c.Object(name) != nil {
			return c.no(32, `nim: the object name "%s" must be unique`, name)
		}
		return c.define(kind, name, a)
	}
	o := c.Object(name)
	if o == nil {
		return c.no(53, `nim: there is no NIM object named "%s"`, name)
	}
	if o.Get("locked") != "" && c.flag('F') == "" { // lsnim is known to show the lock; the number and wording are the emulator's own
		return c.no(207, `m_%s: the "%s" object is locked by process %s`, op, name, o.Get("locked"))
	}
	if o.Get("class") == "resources" {
		return c.resource(op, o, a)
	}
	return c.machine(op, o, a)
}

func (c *call) define(kind, name string, a map[string]string) int {
	if kind == "standalone" || kind == "diskless" {
		if a["platform"] == "" || len(strings.Fields(a["if1"])) != 3 {
			return c.lacks("if1")
		}
		if c.Hosts[strings.Fields(a["if1"])[1]] == "" {
			return c.no(62, `nim: unable to resolve the hostname "%s"`, strings.Fields(a["if1"])[1]) // the emulator's own wording
		}
		o := c.Add(name, "class", "machines", "type", kind)
		for k := range strings.FieldsSeq("connect platform netboot_kernel if1 cable_type1 comments") {
			if a[k] != "" {
				o.Set(k, a[k])
			}
		}
		o.Set("Cstate", "ready for a NIM operation")
		o.Set("prev_state", "ready for a NIM operation")
		o.Set("Mstate", "not running")
		return 0
	}
	for _, need := range []string{"server", "location"} {
		if a[need] == "" {
			return c.lacks(need)
		}
	}
	o := &Object{Name: name}
	o.Set("class", "resources")
	o.Set("type", kind)
	o.Set("Rstate", "ready for use")
	o.Set("prev_state", "unavailable for use")
	o.Set("location", a["location"])
	status := 0
	switch {
	case slices.Contains(directories, kind):
		status = c.makeDirectory(o, a)
	case kind == "lpp_source":
		status = c.makeSource(o, a)
	case kind == "spot":
		status = c.makeSpot(o, a)
	default:
		text, err := os.ReadFile(a["location"])
		if err != nil {
			return c.no(154, `nim: the file or directory "%s" does not exist`, a["location"])
		}
		if level, ok := strings.CutPrefix(strings.TrimSpace(string(text)), "mksysb "); ok && kind == "mksysb" {
			setLevel(o, level)
		}
	}
	if status != 0 {
		return status
	}
	if a["comments"] != "" {
		o.Set("comments", a["comments"])
	}
	o.Set("alloc_count", "0")
	o.Set("server", a["server"])
	c.Objects = append(c.Objects, o)
	return 0
}

func setLevel(o *Object, level string) {
	parts := strings.Split(level, "-")
	o.Set("version", level[:1])
	o.Set("release", level[1:2])
	o.Set("mod", strings.TrimLeft(parts[1], "0"))
	o.Set("oslevel_r", strings.Join(parts[:2], "-"))
	o.Set("oslevel_s", level)
}

// images is the directory in which an lpp_source keeps its images. The emulator's image of the base system contains its
// level.
const images = "installp/ppc"

// makeSource copies the images of a source into the location. NIM sets simages when everything that a machine needs is
// there.
func (c *call) makeSource(o *Object, a map[string]string) int {
	to := filepath.Join(a["location"], images)
	if a["source"] != "" {
		if status := c.copyImages(a["source"], to, a["packages"]); status != 0 {
			return status
		}
	}
	if _, err := os.Stat(a["location"]); err != nil {
		return c.no(154, `nim: the file or directory "%s" does not exist`, a["location"])
	}
	if _, err := os.Stat(filepath.Join(to, "bos")); err == nil {
		o.Set("simages", "yes")
	}
	return 0
}

// copyImages copies all images only with packages=all. NIM's default list covers an installation, but lacks most
// updates. The emulator's default is the base system.
func (c *call) copyImages(from, to, packages string) int {
	if s := c.Object(from); s != nil {
		from = s.Get("location")
	}
	if _, err := os.Stat(filepath.Join(from, images)); err == nil {
		from = filepath.Join(from, images)
	}
	files, err := os.ReadDir(from)
	if err != nil || len(files) == 0 {
		return c.no(154, `nim: the file or directory "%s" does not exist`, from)
	}
	for _, f := range files {
		if packages != "all" && f.Name() != "bos" && f.Name() != "bos.64bit" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(from, f.Name()))
		if err == nil {
			if err = os.MkdirAll(to, 0o755); err == nil {
				err = os.WriteFile(filepath.Join(to, f.Name()), text, 0o600)
			}
		}
		if err != nil {
			return c.no(175, `nim: An unexpected result was returned by the "/usr/sbin/gencopy" command: %v`, err)
		}
	}
	return 0
}

// makeSpot builds a SPOT in a directory with its name. A master cannot build one that is newer than itself.
func (c *call) makeSpot(o *Object, a map[string]string) int {
	source := c.Object(a["source"])
	if source == nil {
		return c.lacks("source")
	}
	level := source.Get("oslevel_s")
	if source.Get("type") == "lpp_source" {
		if source.Get("simages") != "yes" {
			return c.no(79, `nim: the lpp_source "%s" has no simages attribute`, source.Name) // the emulator's own wording
		}
		text, err := os.ReadFile(filepath.Join(source.Get("location"), images, "bos"))
		if err != nil {
			return c.no(154, `nim: the file or directory "%s" does not exist`, source.Get("location"))
		}
		v := strings.Split(strings.TrimSpace(string(text)), ".")
		level = v[0] + v[1] + "00-0" + v[2] + "-00-0000"
	}
	if level[:7] > c.Level[:7] {
		return c.no(175, `nim: An unexpected result was returned by the "/usr/sbin/installp" command: the level %s is higher than that of the master`, level)
	}
	root := filepath.Join(a["location"], o.Name)
	if err := os.MkdirAll(filepath.Join(root, "usr"), 0o755); err != nil {
		return c.no(175, `nim: An unexpected result was returned by the "/usr/bin/mkdir" command: %v`, err)
	}
	c.say("Creating SPOT in \"%s\" on machine \"master\" from \"%s\" ...", a["location"], source.Name)
	o.Set("location", filepath.Join(root, "usr"))
	setLevel(o, level)
	o.Set("if_supported", "chrp.64 ent")
	o.Set("Rstate_result", "success")
	return 0
}

// resource emulates the operations on resources.
func (c *call) resource(op string, o *Object, a map[string]string) int {
	users := c.users(o.Name)
	if len(users) > 0 && slices.Contains([]string{"remove", "update", "cust", "check"}, op) && (op == "remove" || c.flag('F') == "") {
		return c.no(61, "m_rmpdir: the \"%s\" resource is currently\n        allocated for client use", o.Name)
	}
	switch op {
	case "remove":
		if a["rm_image"] == "yes" {
			_ = os.Remove(o.Get("location"))
		}
		if o.Get("type") == "spot" { // a SPOT's directory is removed with it
			_ = os.RemoveAll(filepath.Dir(o.Get("location")))
		}
		c.Objects = slices.DeleteFunc(c.Objects, func(x *Object) bool { return x == o })
	case "change":
		for k, v := range a {
			o.Set(k, v)
		}
	case "check", "reset":
		o.Set("Rstate", "ready for use")
	case "update":
		if a["source"] == "" || a["packages"] == "" {
			return c.lacks("source")
		}
		return c.copyImages(a["source"], filepath.Join(o.Get("location"), images), a["packages"])
	case "cust":
		from := c.Object(a["lpp_source"])
		if o.Get("type") != "spot" || from == nil {
			return c.lacks("lpp_source")
		}
		if text, err := os.ReadFile(filepath.Join(from.Get("location"), images, "update")); err == nil {
			setLevel(o, strings.TrimSpace(string(text)))
		}
	case "showres":
		return c.listImages(o.Get("location"))
	default:
		return c.no(19, `nim: the operation "%s" is not valid for "%s"`, op, o.Name)
	}
	return 0
}

// machine emulates the operations on clients.
func (c *call) machine(op string, o *Object, a map[string]string) int {
	ready := "ready for a NIM operation"
	diskless := o.Get("type") == "diskless"
	if diskless && slices.Contains([]string{"bos_inst", "cust", "alt_disk_install"}, op) || !diskless && op == "dkls_init" {
		return c.no(19, `nim: the operation "%s" is not valid for "%s"`, op, o.Name)
	}
	if !slices.Contains([]string{"reset", "deallocate", "change", "check"}, op) && o.Get("Cstate") != ready {
		return c.no(83, `m_%s: the control state of "%s" does not allow this operation: %s`, op, o.Name, o.Get("Cstate")) // the emulator's own wording
	}
	allocate := func() int {
		for _, kind := range []string{"spot", "lpp_source", "mksysb", "bosinst_data", "script", "fb_script", "resolv_conf", "image_data", "installp_bundle"} {
			r := c.Object(a[kind])
			if a[kind] == "" {
				continue
			}
			if r == nil || r.Get("type") != kind {
				return c.no(53, `nim: there is no NIM object named "%s"`, a[kind])
			}
			if c.Allocated == nil {
				c.Allocated = map[string][]string{}
			}
			c.Allocated[o.Name] = append(c.Allocated[o.Name], r.Name)
		}
		c.count()
		return 0
	}
	working := func(state string) int {
		o.Set("prev_state", o.Get("Cstate"))
		o.Set("Cstate", state)
		if c.Busy == nil {
			c.Busy = map[string]int{}
		}
		if c.Busy[o.Name] == 0 {
			c.Busy[o.Name] = 2
		}
		return 0
	}
	switch op {
	case "remove":
		if len(c.Allocated[o.Name]) > 0 {
			return c.no(52, "m_rmmac: unable to remove \"%s\" because resources\n        have been allocated to it", o.Name)
		}
		c.Objects = slices.DeleteFunc(c.Objects, func(x *Object) bool { return x == o })
	case "reset":
		if o.Get("Cstate") != ready && c.flag('F') == "" && a["force"] != "yes" {
			return c.no(83, `m_reset: the control state of "%s" does not allow this operation: %s`, o.Name, o.Get("Cstate"))
		}
		o.Set("Cstate", ready)
		o.Set("Cstate_result", "reset")
		delete(c.Busy, o.Name)
	case "dkls_init":
		return c.initialise(o, a)
	case "check": // a ping
		o.Set("Mstate", "not running")
		if slices.Contains(c.Running, o.Name) {
			o.Set("Mstate", "currently running")
		}
	case "deallocate":
		if diskless && o.Get("Cstate") != ready { // IBM's procedures reset first
			return c.no(83, `m_deallocate: the control state of "%s" does not allow this operation: %s`, o.Name, o.Get("Cstate"))
		}
		if diskless {
			if status := c.uninitialise(o); status != 0 {
				return status
			}
		}
		delete(c.Allocated, o.Name)
		c.count()
	case "change":
		for k, v := range a {
			o.Set(k, v)
		}
	case "allocate":
		return allocate()
	case "bos_inst":
		if a["spot"] == "" || a["source"] == "rte" && a["lpp_source"] == "" || a["source"] == "mksysb" && a["mksysb"] == "" {
			return c.lacks("spot")
		}
		if a["accept_licenses"] != "yes" {
			return c.lacks("accept_licenses")
		}
		if status := allocate(); status != 0 {
			return status
		}
		o.Set("Cstate", "BOS installation has been enabled")
	case "cust":
		if status := allocate(); status != 0 {
			return status
		}
		return working("customization is being performed")
	case "alt_disk_install":
		if a["disk"] == "" || a["source"] != "rootvg" && a["source"] != "mksysb" {
			return c.lacks("disk")
		}
		if a["lpp_source"] != "" && !strings.Contains(a["installp_flags"], "Y") { // as if each update had a licence
			return c.no(175, `c_alt_disk_install: An unexpected result was returned by the "/usr/sbin/installp" command: a license was not accepted`)
		}
		if status := allocate(); status != 0 {
			return status
		}
		return working("alt_disk_install operation is being performed")
	default:
		return c.no(19, `nim: the operation "%s" is not valid for "%s"`, op, o.Name)
	}
	return 0
}

// count updates the number of clients that have each resource.
func (c *call) count() {
	for _, r := range c.Objects {
		if r.Get("class") == "resources" {
			r.Set("alloc_count", string(rune('0'+len(c.users(r.Name)))))
		}
	}
}

// loopmount shows the content of an image in a directory. The emulator's images are JSON maps from file names to
// contents.
func loopmount(c *call) int {
	image, point := c.flag('i'), c.flag('m')
	text, err := os.ReadFile(image)
	files := map[string]string{}
	if err != nil || json.Unmarshal(text, &files) != nil {
		return c.fail(1, "loopmount: 0506-324 Cannot mount %s on %s", image, point) // the number and wording are the emulator's own
	}
	for name, content := range files {
		path := filepath.Join(point, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return c.fail(1, "loopmount: %v", err)
		}
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			return c.fail(1, "loopmount: %v", err)
		}
	}
	return c.mounted(point, image)
}

func (c *call) mounted(point, what string) int {
	if c.Mounts == nil {
		c.Mounts = map[string]string{}
	}
	c.Mounts[point] = what
	return 0
}
