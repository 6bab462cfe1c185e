package nim

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The error messages in this file use the emulator's own wording.

const masterFileset = "bos.sysmgt.nim.master"

// Fresh returns a machine with AIX but without NIM. Its /etc is next to the commands.
func Fresh() *State {
	s := Example()
	s.Client, s.Objects, s.Subsystems, s.Subservers = true, nil, []string{"inetd", "portmap"}, nil
	s.Interfaces = map[string]string{"en0": s.Hosts["aixnim"]}
	return s
}

// apply installs filesets of the package bos.sysmgt. Its status is 0 if the media do not have them (IBM: error messages
// and output from the installp command).
func (c *call) apply() int {
	if _, err := os.Stat(filepath.Join(c.flag('d'), "bos.sysmgt")); err != nil {
		return c.fail(0, "installp: not found on the installation media: %s", strings.Join(c.rest, " "))
	}
	c.Filesets = append(c.Filesets, c.rest...)
	if !slices.Contains(c.rest, masterFileset) {
		return 0
	}
	c.Client = false
	program, err := os.Readlink(filepath.Join(c.dir, "installp"))
	if err == nil {
		err = c.link(program)
	}
	if err != nil {
		return c.fail(1, "installp: %v", err)
	}
	return 0
}

func lslpp(c *call) (status int) {
	for _, name := range c.rest {
		if slices.Contains(c.Filesets, name) {
			c.say("bos.sysmgt:%s:7.3.2.0: : :C: :Network Install Manager: : : : : : :0:0:/:", name)
		} else {
			status = c.fail(1, "lslpp: Fileset %s not installed.", name)
		}
	}
	return status
}

func ifconfig(c *call) int {
	address := c.Interfaces[c.target()]
	if address == "" {
		return c.fail(1, "ifconfig: there is no interface %s", c.target())
	}
	c.say("%s: flags=1e084863,480<UP,BROADCAST,RUNNING>\n\tinet %s netmask 0xffffff00", c.target(), address)
	return 0
}

func nimconfig(c *call) int {
	a := map[string]string{}
	for _, pair := range c.f['a'] {
		name, value, _ := strings.Cut(pair, "=")
		if !slices.Contains(strings.Fields("netname pif_name netboot_kernel cable_type client_reg"), name) {
			return c.no(20, `nimconfig: the "%s" attribute is not valid`, name)
		}
		a[name] = value
	}
	host := ""
	for name, address := range c.Hosts {
		if address == c.Interfaces[a["pif_name"]] {
			host = name
		}
	}
	if host == "" || a["netname"] == "" || a["cable_type"] == "" {
		return c.lacks("netname, cable_type or a pif_name with a host name")
	}
	info := filepath.Join(c.dir, "etc", "niminfo")
	if _, err := os.Stat(info); err == nil {
		return c.fail(1, "nimconfig: this machine is configured already")
	}
	const text = "export NIM_NAME=master\nexport NIM_CONFIGURATION=master\n"
	if err := os.WriteFile(info, []byte(text), 0o600); err != nil {
		return c.fail(1, "nimconfig: %v", err)
	}
	c.Add("master", "class", "machines", "type", "master", "if1", a["netname"]+" "+host+" 0",
		"Cstate", "ready for a NIM operation")
	c.Add(a["netname"], "class", "networks", "type", "ent", "Nstate", "ready for use")
	c.Subsystems = append(c.Subsystems, "nimesis")
	return 0
}

func startsrc(c *call) int {
	list, name := &c.Subsystems, c.flag('s')
	if name == "" {
		list, name = &c.Subservers, c.flag('t')
		if !slices.Contains(c.Subsystems, "inetd") {
			return c.fail(1, "startsrc: inetd does not run")
		}
	}
	if slices.Contains(*list, name) {
		return c.fail(1, "startsrc: %s is already active", name)
	}
	*list = append(*list, name)
	return 0
}
