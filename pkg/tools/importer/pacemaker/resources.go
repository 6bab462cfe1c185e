package pacemaker

import (
	"cmp"
	"math/bits"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

func (w *writer) object(m *member) importer.Object {
	return importer.Object{Class: classes[m.kind], Name: w.b.Name(classes[m.kind], m.ID)}
}

// addressOf returns the address of a member, and the mask that may follow it.
func addressOf(m *member) (text, mask string) {
	if m.Type == awsMoveIP {
		return m.Params.Text(addressParamsOfRouters[awsMoveIP]...), ""
	}
	text, mask, _ = strings.Cut(m.Params.Text("ip", "ipv6addr"), "/")
	mask, _, _ = strings.Cut(mask, "/")
	return text, mask
}

func (w *writer) serviceIP(m *member) importer.Object {
	into, p := w.object(m), m.Params
	text, mask := addressOf(m)
	ip := cluster.ServiceIP{Name: into.Name, Address: text}
	addr, err := netip.ParseAddr(text)
	if err != nil {
		ip.Address = w.b.FillIn(into, w.exampleAddress(), "its address, because the CIB has %q", text)
	}
	if mask = cmp.Or(p.Text("cidr_netmask", "netmask"), mask); mask != "" {
		if ip.Prefix = prefixLength(mask); ip.Prefix == 0 || ip.Prefix > max(32, addr.BitLen()) {
			ip.Prefix = 0
			w.log.changed(p.Find("cidr_netmask", "netmask", "ip").From, into, "it is not a valid mask, so that of the node's own address is used")
		}
	}
	if nic, _, _ := strings.Cut(p.Text("nic"), ":"); cluster.IsInterface(nic) && !slices.Contains(m.Varying, "nic") {
		ip.Interface = nic
	} else {
		w.log.changed(p["nic"].From, into, "Holdfast uses the interface that each node has on the address's network")
	}
	if m.router != m {
		w.builtIn(m, into, "ip", "ipv6addr", "cidr_netmask", "netmask", "nic")
	}
	if m.router != nil {
		w.routedBy(m.router, &ip, into)
	}
	u := m.block.unit
	ip.Routed = u.probe != nil && m.part != u.members[len(u.members)-1].part // in the probed group it is implied
	bits := ip.Prefix
	if m.router != nil || u.probe != nil { // its subnet says nothing about the nodes' networks
		bits = addr.BitLen()
	}
	ip.Network = w.networks.of(addr, bits, ip.Interface)
	w.def.ServiceIPs = append(w.def.ServiceIPs, ip)
	return into
}

// prefixLength reads 24 or 255.255.255.0, and returns 0 for anything else.
func prefixLength(mask string) int {
	if a, err := netip.ParseAddr(mask); err == nil && a.Is4() {
		length := 0
		for _, b := range a.As4() {
			length += bits.OnesCount8(b)
		}
		return length
	}
	length, _ := strconv.Atoi(mask)
	return max(0, length)
}

// usualUnmount is the stop timeout that the Filesystem agent suggests. Only a longer one is somebody's choice.
const usualUnmount = time.Minute

func (w *writer) fileSystem(m *member) importer.Object {
	into, p := w.object(m), m.Params
	f := cluster.FileSystem{Name: into.Name, Device: strings.TrimSpace(p.Text("device")), MountPoint: mountPoint(m),
		Type: p.Text("fstype"), Options: strings.Join(strings.Fields(p.Text("options")), "")}
	options := strings.Split(f.Options, ",")
	if i := slices.Index(options, "bind"); i >= 0 {
		f.Type, f.Options = "bind", strings.Join(slices.Delete(options, i, i+1), ",")
	}
	for option, tag := range map[string]string{"-L": "LABEL=", "-U": "UUID=", "--label": "LABEL=", "--uuid": "UUID="} {
		if value, ok := strings.CutPrefix(f.Device, option); ok {
			f.Device = tag + strings.Trim(value, ` ="`)
		}
	}
	switch {
	case slices.Contains(networkFileSystems, f.Type) && f.Device != "" || f.Type == "tmpfs" || strings.Contains(f.Device, "="):
	case strings.HasPrefix(f.Device, "/"):
		f.Device = w.device(m, path.Clean(f.Device), into)
	default:
		f.Device = w.b.FillIn(into, "/dev/vg0/"+into.Name+"_data", "its device, because the CIB has %q", f.Device)
	}
	if p.Text("run_fsck") == "no" {
		f.Check = "none"
	}
	if !p.Bool("force_unmount", true) {
		w.log.changed(p["force_unmount"].From, into, "Holdfast always ends the processes that keep it from unmounting")
	}
	for _, op := range m.Ops {
		// Both give the users of the file system half of this time before they kill them.
		if op.Name == "stop" && op.Timeout() > usualUnmount {
			f.StopTimeout = min(op.Timeout(), maxTimeout)
			w.log.changed(op.Element, into, "its timeout becomes stop_timeout")
		}
	}
	w.def.FileSystems = append(w.def.FileSystems, f)
	w.builtIn(m, into, "device", "directory", "fstype", "options", "run_fsck")
	return into
}

func (w *writer) volumeGroup(m *member) importer.Object {
	into := importer.Object{Class: "volume_group", Name: m.Params.Text("volgrpname", "vgname")}
	w.def.VolumeGroups = append(w.def.VolumeGroups, cluster.VolumeGroup{Name: into.Name})
	if m.Params.Text("vg_access_mode") != "system_id" {
		w.log.changed(m.Element, into, "Holdfast marks the owner with LVM's system id, so set system_id_source in lvm.conf, "+
			"and take out volume_list; see docs/tasks/storage.md")
	}
	if m.Params.Bool("partial_activation", false) {
		w.log.changed(m.Params["partial_activation"].From, into, "left out, because it can lose data; forced_varyon of the group does the same")
	}
	w.builtIn(m, into, "volgrpname", "vgname", "exclusive", "vg_access_mode", "activation_mode", "partial_activation")
	return into
}

const noEffect = "left out, because it has no effect in Pacemaker either"

// builtIn accounts for the parameters and operations of a member that becomes one of Holdfast's own resources.
func (w *writer) builtIn(m *member, into importer.Object, used ...string) {
	for name, v := range m.Params {
		switch {
		case slices.Contains(used, name):
			w.log.translated(v.From, into)
		case cib.IsOption(name):
			w.log.changed(v.From, into, noEffect)
		default:
			w.log.changed(v.From, into, "left out, because Holdfast handles this kind of resource itself, and has no such setting")
		}
	}
	w.ownOperations(m, into)
}

// ownOperations accounts for the operations of a member whose timings are Holdfast's.
func (w *writer) ownOperations(m *member, into importer.Object) {
	const own = "Holdfast starts, stops and watches this kind of resource itself, with its own timings"
	for _, op := range m.Ops {
		w.log.changed(op.Element, into, own)
		for _, values := range []cib.Values{op.Meta, op.Params} {
			for _, v := range values {
				if !v.From.Spare {
					w.log.changed(v.From, into, own)
				}
			}
		}
		if action := op.Meta.Text("on-fail"); op.Name == "monitor" && action != "" && action != "restart" {
			w.log.changed(op.Element, into, "on-fail=%s is left out: a lost resource is restored, or else its group moves", action)
		}
	}
}

func (w *writer) application(m *member) importer.Object {
	into := w.object(m)
	a := cluster.ApplicationController{Name: into.Name, Promotable: m.kind == database}
	switch m.Class {
	case "ocf":
		a.Agent = m.Agent()
	case "lsb":
		script := m.Type
		if !path.IsAbs(script) {
			script = "/etc/init.d/" + script
		}
		a.StartScript, a.StartArgs, a.StopScript, a.StopArgs = script, []string{"start"}, script, []string{"stop"}
	case "heartbeat":
		script := "/etc/ha.d/resource.d/" + m.Type
		for i := 1; m.Params[strconv.Itoa(i)].From != nil; i++ {
			a.StartArgs = append(a.StartArgs, m.Params.Text(strconv.Itoa(i)))
		}
		a.StartScript, a.StartArgs, a.StopScript, a.StopArgs = script, append(a.StartArgs, "start"), script, append(slices.Clone(a.StartArgs), "stop")
	case "service":
		w.log.changed(m.Element, into, "it is taken to be a systemd unit")
		fallthrough
	default:
		a.Agent = "systemd:" + m.Type
	}
	w.parameters(m, &a, into)
	w.replication(&a, into)
	w.operations(m, &a, into)
	w.def.ApplicationControllers = append(w.def.ApplicationControllers, a)
	return into
}

// replication writes down the mode that the source had, because the default of a new application is another.
func (w *writer) replication(a *cluster.ApplicationController, into importer.Object) {
	if !a.Promotable {
		return
	}
	switch {
	case a.Agent == cluster.AgentPgsqlms:
		a.Params[cluster.ParamRepMode] = cluster.RepAsync
		w.b.Note("%s keeps rep_mode: async, because pgsqlms does not wait for a standby. Unless synchronous_standby_names does that, "+
			"a takeover can lose confirmed writes. To lose none, set rep_mode: sync", into)
	case a.RepMode() == cluster.RepAsync:
		w.b.Note("%s keeps rep_mode: async, so a takeover can lose confirmed writes. To lose none, set rep_mode: sync", into)
	}
}

// secretInFile is what cibsecret leaves in the CIB.
const secretInFile = "lrm://"

func (w *writer) parameters(m *member, a *cluster.ApplicationController, into importer.Object) {
	a.Params = map[string]string{}
	for _, name := range m.Params.Names() {
		v, change := m.Params[name], ""
		switch {
		case m.Class == "heartbeat" && isPositional(name):
		case m.Class != "ocf" || cib.IsOption(name) || isPositional(name):
			change = noEffect
		case strings.HasPrefix(name, "trace_"):
			change = "left out, because Holdfast does not trace agents"
		case a.Promotable && name == "restart_on_promote":
			change = "left out, because a restart instead of a promotion hides that two copies have diverged"
		case v.Text == secretInFile:
			a.Params[name] = w.b.FillIn(into, "secret", "the parameter %s, which cibsecret keeps", name)
		default:
			a.Params[name] = w.device(m, v.Text, into)
		}
		w.log.kept(v.From, into, change)
	}
}
