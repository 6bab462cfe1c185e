package define

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// add defines the group and its resources. set holds the group's own attributes.
func (v *service) add(d *cluster.Definition, set []attribute.Assignment) error {
	v.replaced = nil
	class := grammar.ClassNamed("resource_group")
	nodes := d.ServingNodes()
	if g := d.Group(v.words["STANDBY_OF"]); g != nil {
		nodes = g.Nodes
	}
	if err := class.Add(d, v.group, withDefaults(nodes, class, set)); err != nil {
		return err
	}
	for _, step := range []func(*cluster.Definition) error{v.addAddresses, v.addStorage, v.addExports,
		v.addApplication, v.addCheck, v.addStandbyOf, v.setEndpoints, v.refuseLeftovers} {
		if err := step(d); err != nil {
			return err
		}
	}
	return nil
}

// withDefaults adds what people expect of a service: it starts on any node that is up, and never falls back.
func withDefaults(nodes []string, class *attribute.Class, set []attribute.Assignment) []attribute.Assignment {
	out := slices.Clone(set)
	for _, a := range assignments("NODES", strings.Join(nodes, ","), "STARTUP", string(cluster.OnlineOnFirstAvailable), "FALLBACK", string(cluster.NeverFallback)) {
		if !isSet(class, set, a.Attribute) {
			out = append(out, a)
		}
	}
	return out
}

func isSet(class *attribute.Class, set []attribute.Assignment, name string) bool {
	return slices.ContainsFunc(set, func(a attribute.Assignment) bool { return class.Attribute(a.Attribute) == class.Attribute(name) })
}

// assignments pairs up names and values, and leaves out the empty ones.
func assignments(pairs ...string) []attribute.Assignment {
	var out []attribute.Assignment
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] != "" {
			out = append(out, attribute.Assignment{Attribute: pair[0], Value: pair[1]})
		}
	}
	return out
}

// name returns the name of the group's i-th resource of a kind: db_ip, db_ip2, ...
func (v *service) name(kind string, i int) string {
	if i == 0 {
		return v.base + "_" + kind
	}
	return v.base + "_" + kind + strconv.Itoa(i+1)
}

func (v *service) addAddresses(d *cluster.Definition) error {
	for i, a := range v.addresses {
		network := v.words["NETWORK"]
		if network == "" {
			var err error
			network, err = attribute.NetworkFor(d, a.addr, d.Group(v.group).Nodes)
			if err != nil && (v.words["ROUTED"]+v.words["ROUTED_BY"] == "" && d.Group(v.group).ProbePort == 0 || len(d.Networks) != 1) {
				return attribute.At("ADDRESS", fmt.Errorf("ADDRESS=%s: %w", a.addr, err))
			}
		}
		name := v.name("ip", i)
		if err := v.create(d, "service_ip", name, "ADDRESS", a.addr.String(), "NETWORK", network, "PREFIX", a.prefix,
			"ROUTED_BY", v.words["ROUTED_BY"], "PARAMS", v.words["ROUTED_PARAMS"], "ROUTED", v.words["ROUTED"]); err != nil {
			return err
		}
		g := d.Group(v.group)
		g.ServiceIPs = append(g.ServiceIPs, name)
	}
	return nil
}

// addStorage defines the file system, and the volume groups of the group that are not defined yet.
func (v *service) addStorage(d *cluster.Definition) error {
	w := v.words
	if w["DEVICE"] == "" {
		return nil
	}
	for _, vg := range d.Group(v.group).VolumeGroups {
		if d.VolumeGroup(vg) != nil {
			continue
		}
		if err := v.create(d, "volume_group", vg); err != nil {
			return err
		}
	}
	devices, points := v.storage()
	types := cluster.SplitList(w["TYPE"])
	for i, device := range devices {
		name, kind := v.name("fs", i), w["TYPE"]
		if len(types) > 1 {
			kind = types[i]
		}
		if err := v.create(d, "file_system", name, "DEVICE", device, "MOUNT_POINT", cleanPath(points[i]), "TYPE", kind, "OPTIONS", w["OPTIONS"]); err != nil {
			return err
		}
		g := d.Group(v.group)
		g.FileSystems = append(g.FileSystems, name)
		for _, m := range d.MirroredDisks {
			if m.Device() == device && len(g.MirroredDisks) == 0 {
				g.MirroredDisks = []string{m.Name}
			}
		}
	}
	return nil
}

// cleanPath drops the slash that a shell's completion leaves at the end of a directory.
func cleanPath(p string) string {
	return cmp.Or(strings.TrimRight(p, "/"), p)
}

func (v *service) addExports(d *cluster.Definition) error {
	for i, dir := range cluster.SplitList(v.words["EXPORT"]) {
		name := v.name("nfs", i)
		err := v.create(d, "nfs_export", name, "DIRECTORY", cleanPath(dir), "CLIENTS", v.words["CLIENTS"], "OPTIONS", cmp.Or(v.words["EXPORT_OPTIONS"], "rw"))
		if err != nil {
			return err
		}
		g := d.Group(v.group)
		g.NFSExports = append(g.NFSExports, name)
	}
	return nil
}

func (v *service) addApplication(d *cluster.Definition) error {
	w, name := v.words, v.name("app", 0)
	if w["AGENT"]+w["START"] == "" {
		return nil
	}
	agents := v.agents()
	if len(agents) == 0 {
		agents = []string{""} // scripts
	}
	for i, agent := range agents {
		if err := v.create(d, "application_controller", v.name("app", i), "AGENT", agent, "PARAMS", w["PARAMS"], "PROMOTABLE", w["PROMOTABLE"],
			"STARTSCRIPT", w["START"], "STOPSCRIPT", w["STOP"], "CONFIG", w["CONFIG"]); err != nil {
			return err
		}
		g := d.Group(v.group)
		g.Applications = append(g.Applications, v.name("app", i))
	}
	if w["AGENT"] != "" && w["MONITOR"] == "" {
		return nil
	}
	monitor := []string{"TYPE", "Process", "PROCESSES", w["MONITOR"]}
	if strings.HasPrefix(w["MONITOR"], "/") {
		monitor = []string{"TYPE", "Custom", "MONITORMETHOD", w["MONITOR"]}
	}
	err := v.create(d, "application_monitor", v.name("mon", 0), append(monitor, "APPLICATIONS", name, "FAILUREACTION", "fallover")...)
	if err != nil || !d.ApplicationController(name).OwnTimes() {
		return err
	}
	// An application with monitors is watched only by those, and MONITOR is meant in addition to the agent.
	return v.create(d, "application_monitor", v.name("mon", 1), "TYPE", "Agent", "APPLICATIONS", name, "FAILUREACTION", "fallover",
		"MONITORINTERVAL", cluster.FormatSeconds(cluster.DefaultAgentMonitorInterval))
}

// summary lists what was created, with the names that later commands need.
func (v *service) summary(d *cluster.Definition) string {
	g := d.Group(v.group)
	out := "resource_group " + v.group + " is defined and active on all nodes"
	line := func(class, format string, args ...any) {
		out += fmt.Sprintf("\n  %-24s", class) + fmt.Sprintf(format, args...)
	}
	line("nodes", "%s (%s, %s)", strings.Join(g.Nodes, ", "),
		strings.ToLower(attribute.PolicyWords(string(g.Startup))), strings.ToLower(attribute.PolicyWords(string(g.Fallback))))
	for _, name := range g.ServiceIPs {
		if ip := d.ServiceIP(name); ip != nil {
			line("service_ip", "%s: %s on network %s%s", name, ip.Address, ip.Network, phrase.If(ip.RoutedBy != "", ", routed by "+ip.RoutedBy))
		}
	}
	if g.ProbePort != 0 {
		line("probe port", "%d answers where the group is online", g.ProbePort)
	}
	if of := v.words["STANDBY_OF"]; of != "" {
		line("condition", "%s: a standby of %s, or else its primary", v.name("standby", 0), of)
	}
	for _, name := range g.VolumeGroups {
		line("volume_group", "%s", name)
	}
	for _, name := range g.FileSystems {
		if f := d.FileSystem(name); f != nil {
			line("file_system", "%s: %s on %s", name, f.Device, f.MountPoint)
		}
	}
	for _, name := range g.NFSExports {
		if e := d.NFSExport(name); e != nil {
			line("nfs_export", "%s: %s (%s) for %s", name, e.Directory, e.Options, strings.Join(e.Clients, ", "))
		}
	}
	w := v.words
	if a := d.NFSStateOf(g); a != nil {
		line("application_controller", "%s: keeps NFSv4 locks, in %s", a.Name, a.Params["directory"])
	}
	for i, agent := range v.agents() {
		line("application_controller", "%s: %s", v.name("app", i), agent)
	}
	if w["START"] != "" {
		line("application_controller", "%s: %s, %s", v.name("app", 0), w["START"], w["STOP"])
	}
	if w["MONITOR"]+w["START"] != "" {
		line("application_monitor", "%s: watches %s", v.name("mon", 0), cmp.Or(w["MONITOR"], "the processes that "+w["START"]+" leaves running"))
	}
	if w["MONITOR"] != "" && d.ApplicationController(v.name("app", 0)).OwnTimes() {
		line("application_monitor", "%s: asks the agent", v.name("mon", 1))
	}
	if c := d.Condition(v.name("check", 0)); w["CHECK"] != "" {
		line("condition", "%s: %s", c.Name, describeCheck(c))
	}
	v.describeEndpoints(d, func(class, text string) { line(class, "%s", text) })
	if len(v.replaced) > 0 {
		line("replaced", "%s, which no group used", strings.Join(v.replaced, ", "))
	}
	return out
}
