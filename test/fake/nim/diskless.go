package nim

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Diskless clients follow IBM's pages on dkls_init, check, reset and deallocate, and on defining and using each type of
// resource. No real output is known, so the numbers and words of refusals, the state after dkls_init, and the files
// in a client's directories are the emulator's own.

var (
	// parents have a subdirectory for each client, which allocation makes and deallocation deletes.
	parents = []string{"root", "paging", "dump", "home", "tmp"}
	// directories are all resources for diskless clients.
	directories = slices.Concat(parents, []string{"shared_root", "shared_home"})
)

// ISCSITarget is the fileset that the server of a dump resource needs (IBM names the package, xCAT the fileset).
const ISCSITarget = "devices.tmiscsw.rte"

func (c *call) makeDirectory(o *Object, a map[string]string) int {
	if o.Get("type") == "dump" && !slices.Contains(c.Filesets, ISCSITarget) {
		return c.no(251, "nim: a dump resource needs the fileset %s", ISCSITarget)
	}
	if err := os.MkdirAll(a["location"], 0o755); err != nil {
		return c.no(175, `nim: An unexpected result was returned by the "/usr/bin/mkdir" command: %v`, err)
	}
	if o.Get("type") != "shared_root" {
		return 0
	}
	if spot := c.Object(a["spot"]); spot == nil || spot.Get("type") != "spot" {
		return c.lacks("spot")
	}
	o.Set("spot", a["spot"])
	return c.fill(a["location"], "etc/swapspaces", "")
}

func (c *call) fill(dir, name, text string) int {
	path := filepath.Join(dir, name)
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err == nil {
		err = os.WriteFile(path, []byte(text), 0o600)
	}
	if err != nil {
		return c.no(175, "nim: An unexpected result was returned: %v", err)
	}
	return 0
}

// initialise emulates dkls_init.
func (c *call) initialise(o *Object, a map[string]string) int {
	for kind, name := range a {
		if r := c.Object(name); kind != "size" && (r == nil || r.Get("type") != kind) {
			return c.no(53, `nim: there is no NIM object named "%s"`, name)
		}
	}
	size := 32
	if a["size"] != "" {
		size, _ = strconv.Atoi(a["size"])
	}
	switch {
	case a["spot"] == "":
		return c.lacks("spot")
	case a["paging"] == "":
		return c.lacks("paging")
	case (a["root"] == "") == (a["shared_root"] == ""), a["home"] != "" && a["shared_home"] != "":
		return c.no(251, "nim: give one root or shared_root, and at most one home or shared_home")
	case size <= 0:
		return c.no(251, `nim: "%s" is not a size`, a["size"])
	case a["root"] != "" && c.Object(a["root"]).Get("server") != c.Object(a["spot"]).Get("server"):
		return c.no(251, "nim: the root and the SPOT must have the same server")
	case a["shared_root"] != "" && c.Object(a["shared_root"]).Get("spot") != a["spot"]:
		return c.no(251, `nim: the shared_root was not made from the SPOT "%s"`, a["spot"])
	}
	if c.Object("boot") == nil {
		c.Add("boot", "class", "resources", "type", "boot", "Rstate", "ready for use", "location", "/tftpboot", "server", "master")
	}
	if c.Allocated == nil {
		c.Allocated = map[string][]string{}
	}
	c.Allocated[o.Name] = append(c.Allocated[o.Name], "boot")
	for _, kind := range slices.Concat([]string{"spot", "resolv_conf"}, directories) {
		if a[kind] == "" {
			continue
		}
		c.Allocated[o.Name] = append(c.Allocated[o.Name], a[kind])
		dir, status := filepath.Join(c.Object(a[kind]).Get("location"), o.Name), 0
		switch {
		case kind == "root":
			status = c.fill(dir, "etc/swapspaces", "")
		case kind == "paging":
			status = c.fill(dir, "swapnfs0", strconv.Itoa(size))
		case slices.Contains(parents, kind) && os.Mkdir(dir, 0o755) != nil:
			status = c.no(175, "nim: An unexpected result was returned: cannot make %s", dir)
		}
		if c.count(); status != 0 {
			return status
		}
	}
	o.Set("Cstate", "a diskless boot has been prepared")
	return c.bootEntry(o, true)
}

// uninitialise deletes a client's own directories, without a question, as deallocate does.
func (c *call) uninitialise(o *Object) int {
	for _, name := range c.Allocated[o.Name] {
		if r := c.Object(name); slices.Contains(parents, r.Get("type")) {
			_ = os.RemoveAll(filepath.Join(r.Get("location"), o.Name))
		}
	}
	return c.bootEntry(o, false)
}

// bootEntry adds a client to /etc/bootptab, or removes it.
func (c *call) bootEntry(o *Object, add bool) int {
	host := strings.Fields(o.Get("if1"))[1]
	text, _ := os.ReadFile(filepath.Join(c.dir, "etc/bootptab"))
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(string(text))), func(l string) bool { return strings.HasPrefix(l, host+":") })
	if add {
		lines = append(lines, host+":bf=/tftpboot/"+host+":ip="+c.Hosts[host]+":\n")
	}
	return c.fill(c.dir, "etc/bootptab", strings.Join(lines, ""))
}
