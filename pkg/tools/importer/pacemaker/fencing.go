package pacemaker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// fencing translates fence devices and their topology.
type fencing struct{ *translation }

// A fence is a stonith resource that becomes one device, or one for each node.
type fence struct {
	*cib.Resource
	agent  string
	nodes  nodeSet
	guess  bool // the CIB does not say which node it switches
	plugs  map[int]string
	levels map[int][]int // by node
	steps  []*cib.Element
}

var (
	watchdogAgents = strings.Fields("fence_sbd external/sbd fence_watchdog suicide")
	storageAgents  = strings.Fields("fence_scsi fence_mpath")
	// boardAgents begin the names of agents that talk to the management board of one machine.
	boardAgents = strings.Fields("fence_ipmi fence_ilo fence_idrac fence_drac fence_imm fence_redfish fence_rsa fence_rsb fence_amt fence_alom")
	// ipmiNames maps the parameters of cluster-glue's external/ipmi to those of fence_ipmilan.
	ipmiNames = map[string]string{"ipaddr": "ip", "userid": "username", "passwd": "password", "priv": "privlvl", "ipmitool": "ipmitool_path"}
)

func (t fencing) write() {
	var fences []*fence
	byID := map[string]*fence{}
	for _, b := range t.blocks {
		for _, r := range b.others {
			if r.Class != "stonith" || b.unit.refusal != "" {
				continue
			}
			if f := t.read(r, b); f != nil {
				fences, byID[r.ID] = append(fences, f), f
			}
		}
	}
	targets, ruled := t.topology(byID)
	for _, f := range fences {
		if f.guess && targets[f] != 0 {
			f.nodes, f.guess = targets[f], false
		}
		if t.keepToLevels(f, ruled&^targets[f]) {
			t.devices(f)
		}
	}
	for _, b := range t.blocks {
		if b.idle() && b.unit.refusal == "" {
			t.log.leftOut(b.Element, "left out, because a fence device is not started: any node uses it when it has to")
		}
	}
}

// keepToLevels takes from a device the nodes whose levels do not name it. Pacemaker never uses it for them, but Holdfast
// would try it last, and believe it. It reports whether a node is left.
func (t fencing) keepToLevels(f *fence, others nodeSet) bool {
	unused := f.nodes & others
	switch {
	case unused == 0 || slices.Contains(storageAgents, f.agent) || f.guess && others != t.nodes.all():
	case unused == f.nodes:
		t.log.leftOut(f.Element, "left out, because its nodes have fencing levels, and it is in none that is imported")
		return false
	default:
		f.nodes &^= unused
		t.log.changed(f.Element, nothing, "it does not fence %s, because it is in no imported level for them",
			strings.Join(t.nodes.namesOf(unused.list()), ", "))
	}
	return true
}

// read returns the device of a stonith resource, or nil if it becomes none.
func (t fencing) read(r *cib.Resource, b *block) *fence {
	f := &fence{Resource: r, agent: r.Type, plugs: map[int]string{}, levels: map[int][]int{}}
	switch {
	case slices.Contains(watchdogAgents, r.Type):
		t.log.leftOut(r.Element, "Holdfast's deadman takes its place, and needs the nodes' watchdog")
		if r.Params.Text("sbd_device", "devices") != "" {
			t.b.Note("Once SBD is switched off, its disk can be the third vote if it has 64 MiB: clmgr add repository DISK")
		}
		return nil
	case r.Type == "fence_compute" || r.Type == "fence_evacuate":
		t.log.refused(r.Element, noRemoteNodes)
		return nil
	case cib.ParseRole(r.Meta.Text("target-role")) == cib.Stopped:
		t.log.leftOut(r.Element, "left out, because it is disabled (target-role), and Holdfast would use it. To keep it, enable it and import again")
		return nil
	case r.Type == "external/ipmi":
		f.agent = "fence_ipmilan"
	case !strings.HasPrefix(r.Type, "fence_") || r.Type == "fence_legacy" || strings.ContainsAny(r.Type, "/ "):
		t.log.leftOut(r.Element, "left out, because it is not an agent of fence-agents. The nodes' watchdogs prove a death instead; "+
			"without them, add a fence device (docs/tasks/fencing.md)")
		return nil
	}
	named := t.readTargets(f)
	switch {
	case named && f.nodes == 0:
		t.log.leftOut(r.Element, "left out, because it names no node of the cluster")
		return nil
	case named:
	case f.oneMachine():
		// A device is usually banned from the node that it switches.
		f.guess, f.nodes = true, only(0)
		if b.banned.count() == 1 {
			f.nodes = b.banned
		}
	default:
		f.nodes = t.nodes.all()
	}
	return f
}

func (f *fence) oneMachine() bool {
	return f.Params.Text("port", "plug") != "" || slices.ContainsFunc(boardAgents, func(prefix string) bool { return strings.HasPrefix(f.agent, prefix) })
}

// readTargets finds the nodes that a device names, and their plugs. It reports whether it names any.
func (t fencing) readTargets(f *fence) bool {
	split := func(text, separators string) []string {
		return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(separators, r) })
	}
	entries := split(strings.ReplaceAll(f.Params.Text("pcmk_host_map"), `\ `, "\x00"), "; \t")
	for _, entry := range entries {
		if at := strings.IndexAny(entry, ":="); at > 0 {
			if node := t.nodes.index(entry[:at]); node >= 0 {
				f.nodes, f.plugs[node] = f.nodes|only(node), strings.ReplaceAll(entry[at+1:], "\x00", " ")
			}
		}
	}
	names := split(f.Params.Text("pcmk_host_list"), ",; \t")
	if f.Type == "external/ipmi" {
		names = append(names, split(f.Params.Text("hostname"), " ")...)
	}
	if port := f.Params.Text("port", "plug"); len(entries)+len(names) == 0 && t.nodes.index(port) >= 0 {
		names = []string{port}
	}
	for _, name := range names {
		if node := t.nodes.index(name); node >= 0 {
			f.nodes |= only(node)
		}
	}
	return len(entries)+len(names) > 0
}

// topology gives the devices their levels, and returns the nodes for which each is named, and all nodes with levels.
func (t fencing) topology(byID map[string]*fence) (targets map[*fence]nodeSet, ruled nodeSet) {
	targets = map[*fence]nodeSet{}
	deadman := map[string]bool{}
	for _, b := range t.blocks {
		for _, r := range b.others {
			deadman[r.ID] = slices.Contains(watchdogAgents, r.Type)
		}
	}
	for _, l := range t.cib.Levels {
		nodes := t.targetsOf(l)
		if nodes == 0 || l.Index < 1 || l.Index > cluster.MaxFenceLevel {
			t.log.changed(l.Element, nothing, "left out, because it applies to no node of the cluster")
			continue
		}
		ruled |= nodes
		if nodes = t.wholeFor(l, nodes, byID, deadman); nodes == 0 {
			continue
		}
		for _, id := range l.Devices {
			f := byID[strings.TrimSpace(id)]
			switch {
			case f == nil:
				t.log.changed(l.Element, nothing, "%s is not a fence device of the cluster file, so the level does without it", id)
				continue
			case slices.Contains(storageAgents, f.agent):
				t.log.changed(l.Element, nothing, "%s takes disks away, which Holdfast does beside the levels", id)
				continue
			}
			targets[f], f.steps = targets[f]|nodes, append(f.steps, l.Element)
			for _, node := range nodes.list() {
				if !slices.Contains(f.levels[node], l.Index) {
					f.levels[node] = append(f.levels[node], l.Index)
					slices.Sort(f.levels[node])
				}
			}
		}
	}
	return targets, ruled
}

// wholeFor returns the nodes for which a level has all its switches. A part of a level proves nothing, because it may cut
// only one of two power supplies.
func (t fencing) wholeFor(l cib.Level, nodes nodeSet, byID map[string]*fence, deadman map[string]bool) nodeSet {
	for _, id := range l.Devices {
		id = strings.TrimSpace(id)
		switch f := byID[id]; {
		case f == nil && !deadman[id]:
			t.log.changed(l.Element, nothing, "left out whole, because %s is not in the cluster file, and a part of a level proves nothing", id)
			return 0
		case f != nil && !f.guess && nodes&^f.nodes != 0:
			t.log.changed(l.Element, nothing, "left out for %s, which %s does not fence",
				strings.Join(t.nodes.namesOf((nodes&^f.nodes).list()), ", "), id)
			nodes &= f.nodes
		}
	}
	return nodes
}

func (t fencing) targetsOf(l cib.Level) nodeSet {
	selects := func(n *cib.Node) bool { return strings.EqualFold(n.Name, l.Target) }
	if l.Attribute != "" {
		selects = func(n *cib.Node) bool { return n.Attributes.Text(l.Attribute) == l.Value }
	} else if l.Pattern != "" {
		pattern := t.cib.Pattern(l.Pattern)
		selects = func(n *cib.Node) bool { return pattern != nil && pattern.MatchString(n.Name) }
	}
	var nodes nodeSet
	for i, n := range t.nodes.source {
		if selects(n) {
			nodes |= only(i)
		}
	}
	return nodes
}

// devices writes a fence as one device, or as one for each node if the nodes need different keys or levels.
func (t fencing) devices(f *fence) {
	nodes := f.nodes.list()
	lists := [][]int{nodes}
	if slices.Contains(storageAgents, f.agent) || slices.ContainsFunc(nodes, func(n int) bool { return !slices.Equal(f.levels[n], f.levels[nodes[0]]) }) {
		lists = slices.Collect(slices.Chunk(nodes, 1))
	}
	if len(t.def.FenceDevices)+len(lists) > cluster.MaxObjects {
		t.log.refused(f.Element, "a cluster has at most %d fence devices", cluster.MaxObjects)
		for _, step := range f.steps {
			t.log.refused(step, "its device %s is left out", f.ID)
		}
		return
	}
	for _, list := range lists {
		into := importer.Object{Class: "fence_device"}
		if len(lists) == 1 {
			into.Name = t.b.Name(into.Class, f.ID)
		} else {
			into.Name = t.b.NewName(into.Class, f.ID+"_"+t.nodes.source[list[0]].Name)
			t.log.changed(f.Element, into, "each node gets a device of its own, because their keys or levels differ")
		}
		t.def.FenceDevices = append(t.def.FenceDevices, t.device(f, list, into))
		for _, step := range f.steps {
			t.log.translated(step, into)
		}
	}
	t.log.leftOut(f.Element, "left out, because a fence device is not started: any node uses it when it has to")
}

func (t fencing) device(f *fence, nodes []int, into importer.Object) cluster.FenceDevice {
	d := cluster.FenceDevice{Name: into.Name, Agent: "/usr/sbin/" + f.agent, Nodes: t.nodes.namesOf(nodes), Params: t.parameters(f, into),
		Plugs: map[string]string{}, Levels: f.levels[nodes[0]], Storage: slices.Contains(storageAgents, f.agent)}
	t.log.translated(f.Element, into)
	if f.agent != f.Type {
		t.log.changed(f.Element, into, "%s takes the place of %s", f.agent, f.Type)
	}
	timeout := cmp.Or(f.Params.Text("pcmk_off_timeout", "pcmk_reboot_timeout", "stonith-timeout"), t.cib.Properties.Text("stonith-timeout"))
	d.Timeout = min(cmp.Or(cib.ParseDuration(timeout), time.Minute), time.Hour)
	if wait := cib.ParseDuration(f.Params.Text("power_wait")); wait >= d.Timeout {
		d.Timeout = min(wait+time.Minute, time.Hour)
		t.log.changed(f.Element, into, "its timeout is raised to %s, because power_wait would use it up", cluster.FormatDuration(d.Timeout))
	}
	if !t.cib.Properties.Bool("stonith-enabled", true) {
		t.log.changed(f.Element, into, "fencing is disabled in Pacemaker, but Holdfast uses this device; test it, or take it out of the file")
	}
	action := cmp.Or(f.Params.Text("pcmk_reboot_action"), t.cib.Properties.Text("stonith-action"), "reboot")
	d.PowerOn = action == "reboot" && !d.Storage && d.Switches()
	if ops := monitorOps(&member{Resource: f.Resource}); len(ops) > 0 {
		d.CheckInterval = new(min(max(ops[0].Interval, time.Second), 24*time.Hour))
		t.log.translated(ops[0].Element, into)
	}
	for _, node := range nodes {
		plug := cmp.Or(f.Params.Text("port", "plug"), f.plugs[node], t.nodes.source[node].Name)
		switch {
		case d.Storage:
			if d.Params["key"] = f.plugs[node]; f.agent != "fence_mpath" || d.Params["key"] == "" {
				d.Params["key"] = t.b.FillIn(into, fmt.Sprintf("a%x", node+1), "the reservation key of %s; sg_persist --read-keys shows those in use", t.nodes.names[node])
			}
		case f.guess:
			if _, marked := config.Marked(d.Nodes[0]); !marked {
				d.Nodes[0] = t.b.FillIn(into, d.Nodes[0], "the node that it switches, which the CIB does not name")
			}
			if f.Params.Text("port", "plug") != "" {
				t.log.changed(f.Params.Find("port", "plug").From, into, "left out, because its node is not known; enter it in plugs")
			}
		case plug != t.nodes.names[node] && t.nodes.source[node].Element != nil || f.plugs[node] != "":
			d.Plugs[t.nodes.names[node]] = plug
		}
	}
	return d
}

func (t fencing) parameters(f *fence, into importer.Object) map[string]string {
	params := map[string]string{}
	for _, name := range f.Params.Names() {
		v, change := f.Params[name], ""
		switch {
		case slices.Contains(strings.Fields("pcmk_host_list pcmk_host_map pcmk_host_check pcmk_off_timeout pcmk_reboot_timeout "+
			"pcmk_reboot_action stonith-timeout port plug"), name):
		case name == "delay" || strings.HasPrefix(name, "pcmk_delay"):
			change = "left out, because nodes never race to fence each other: only the majority fences"
		case strings.HasPrefix(name, "pcmk_") || slices.Contains([]string{"action", "option", "nodename", "priority", "provides"}, name) || cib.IsOption(name):
			change = "left out, because Holdfast decides how and when it calls the agent"
		case name == "method" && strings.EqualFold(v.Text, "cycle"):
			change = "left out, because Holdfast must see the node switched off"
		case f.agent == f.Type:
			params[name] = v.Text
		case name == "interface" && v.Text == "lanplus":
			params["lanplus"] = "1"
		case name == "passwd" && f.Params.Text("passwd_method") == "file":
			params["password"] = t.b.FillIn(into, "secret", "the parameter password, which is in the file that passwd names")
		case ipmiNames[name] != "":
			params[ipmiNames[name]] = v.Text
		case name != "hostname" && name != "interface":
			change = "left out, because " + f.agent + " has no such parameter"
		}
		if params[name] == secretInFile {
			params[name] = t.b.FillIn(into, "secret", "the parameter %s, which cibsecret keeps", name)
		}
		t.log.kept(v.From, into, change)
	}
	return params
}
