package fenceagent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Two nodes must not map to the same port of a switch. Fencing one would switch the other off, and the status "off"
// would then pass as proof that the first is dead.

// A port is the thing that a device switches for a node: one BMC, one outlet, one virtual machine.
type port struct {
	device *cluster.FenceDevice
	node   string
	agent  *Metadata         // nil if unknown on this node
	values map[string]string // the device's parameters, as the agent reads them
	host   string            // as written; empty if the agent takes none
	hosts  []string          // host and the addresses that it resolves to
	plug   string
}

// A resolver returns the addresses of a host name, or none if it cannot resolve it.
type resolver func(ctx context.Context, name string) []string

// portsOf lists the ports of all devices.
func portsOf(ctx context.Context, devices []cluster.FenceDevice, agentOf func(*cluster.FenceDevice) *Metadata, resolve resolver) []port {
	var out []port
	for i := range devices {
		d := &devices[i]
		m := agentOf(d)
		for _, node := range d.Nodes {
			out = append(out, portsFor(ctx, d, m, node, resolve)...)
		}
	}
	return out
}

// portsFor lists the node's ports on one device. It follows how the fence-agents library reads its input.
func portsFor(ctx context.Context, d *cluster.FenceDevice, agent *Metadata, node string, resolve resolver) []port {
	m := cmp.Or(agent, &Metadata{})
	if m.Role() == Heuristic {
		return nil
	}
	values := m.values(d)
	host, plug := cmp.Or(values["ipaddr"], values["ip"]), unquoted(plugOf(d, node))
	if _, given := values["port_as_ip"]; given { // the library ignores its value
		host, plug = plug, ""
	}
	for _, name := range []string{"uuid", "key"} { // fence_openstack, fence_scsi and fence_mpath prefer these to the plug
		if values[name] != "" && slices.Contains([]string{"fence_openstack", "fence_scsi", "fence_mpath"}, m.Name) {
			plug = values[name]
		}
	}
	var out []port
	for one := range strings.SplitSeq(plug, cmp.Or(values["plug_separator"], ",")) {
		p := port{device: d, node: node, agent: agent, values: values, host: host, plug: one}
		if m.Role() == Listener {
			p.host, p.plug = one, ""
		}
		if unit, outlet, both := strings.Cut(one, ":"); both && m.parameter("switch") != nil {
			p.values, p.plug = maps.Clone(values), outlet
			p.values["switch"] = unit
		}
		name := strings.ToLower(strings.Trim(p.host, "[]. "))
		if address, err := netip.ParseAddr(name); err == nil {
			p.hosts = []string{address.Unmap().String()}
		} else if name != "" {
			p.hosts = append([]string{name}, resolve(ctx, name)...)
		}
		out = append(out, p)
	}
	return out
}

// TakesPlug reports whether the agent distinguishes machines by plug. A BMC agent accepts a plug and ignores it. If an
// agent lists no parameters at all, the definition is trusted.
func (m *Metadata) TakesPlug() bool {
	switch {
	case len(m.Parameters) == 0, m.Name == "fence_powerman", m.Name == "fence_vmware": // these two use a plug that they do not declare
		return true
	case m.parameter("port_as_ip") != nil:
		return false
	}
	return m.parameter("plug") != nil || m.parameter("port") != nil
}

// clashes reports whether p and q are the same port but belong to different nodes.
func (p port) clashes(q port) bool {
	if p.node == q.node || p.device.Storage != q.device.Storage {
		return false
	}
	// An agent that is unknown here is assumed to behave like the other one.
	a, b := cmp.Or(p.agent, q.agent, &Metadata{}), cmp.Or(q.agent, p.agent, &Metadata{})
	if a.Role() != b.Role() {
		return false
	}
	if len(p.hosts)+len(q.hosts) == 0 {
		if filepath.Base(p.device.Agent) != filepath.Base(q.device.Agent) {
			return false
		}
	} else if !slices.ContainsFunc(p.hosts, func(h string) bool { return slices.Contains(q.hosts, h) }) {
		return false
	}
	if a.Role() == Listener {
		return true
	}
	if a.TakesPlug() != b.TakesPlug() || a.TakesPlug() && !sameValue(p.plug, q.plug) {
		return false
	}
	// Any other parameter may select a machine behind the host: managed, target, ipport, region, or one of an agent that
	// we do not know. It is compared only if it means the same to both agents: one BMC has IPMI and Redfish on two ports.
	for _, name := range slices.Concat(slices.Collect(maps.Keys(p.values)), slices.Collect(maps.Keys(q.values))) {
		x, y := a.parameter(name), b.parameter(name)
		shared := x != nil && y != nil && x.Default == y.Default || len(a.Parameters)+len(b.Parameters) == 0
		if shared && selects(name) && !sameValue(a.effective(p.values, name), b.effective(q.values, name)) {
			return false
		}
	}
	return true
}

// sameValue ignores differences that a device ignores: case, leading zeros, a final slash.
func sameValue(a, b string) bool {
	plain := func(s string) string {
		s = strings.TrimSuffix(strings.ToLower(strings.TrimSpace(s)), "/")
		if n, err := strconv.ParseUint(s, 10, 64); err == nil {
			return strconv.FormatUint(n, 10)
		}
		return s
	}
	return plain(a) == plain(b)
}

// manners are parameters that control how to talk to a device, not which machine is meant. The host is compared
// separately.
var manners = strings.Fields(`ip ipaddr port_as_ip username login identity_file auth cipher lanplus privlvl hexadecimal_kg
	method delay power_wait retry_on stonith_status_sleep quiet verbose verbose_level debug debug_file separator
	plug_separator command_prompt cmd_prompt secure sudo use_sudo inet4_only inet6_only notls tls1.0 insecure
	missing_as_off boot_option force graceful access_key api_version ribcl_version drac_version hmc_version use_cookies
	cookie_file redfish_uri random_sleep_range type uuid key aptpl logfile proxy api_type ca_file cache_dir`)

// selects reports whether the parameter may decide which machine is switched.
func selects(name string) bool {
	if cluster.Secret(strings.TrimSuffix(strings.TrimSuffix(name, "_script"), "_file")) ||
		slices.Contains(manners, name) || strings.HasSuffix(name, "_path") {
		return false
	}
	return !slices.ContainsFunc([]string{"timeout", "retries", "snmp_", "ssl", "ssh"}, func(part string) bool {
		return strings.Contains(name, part)
	})
}

// sharing describes a clash.
func sharing(p, q port) string {
	what := "the same switch"
	if p.plug != "" && cmp.Or(p.agent, q.agent, &Metadata{}).TakesPlug() {
		what = "the same plug " + p.plug
	}
	if p.host != "" {
		what += " at " + p.host
	}
	if q.device.Name != p.device.Name {
		return fmt.Sprintf("node %s and node %s (in fence device %s) lead to %s, so fencing one would switch the other off", p.node, q.node, q.device.Name, what)
	}
	return fmt.Sprintf("node %s and node %s lead to %s, so fencing one would switch the other off", p.node, q.node, what)
}

// lookupLimit is the timeout for resolving one name.
const lookupLimit = 2 * time.Second

// lookUp resolves a name again. On failure it keeps the last known addresses, because a name server outage must not
// hide a clash.
func (f *Fencer) lookUp(ctx context.Context, name string) []string {
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	var addresses []string
	if err != nil {
		last, _ := f.resolved.LoadOrStore(name, addresses)
		return last.([]string)
	}
	for _, a := range found {
		addresses = append(addresses, a.Unmap().String())
	}
	f.resolved.Store(name, addresses)
	return addresses
}

// remembered resolves a name only if that was never tried.
func (f *Fencer) remembered(ctx context.Context, name string) []string {
	if last, ok := f.resolved.Load(name); ok {
		return last.([]string)
	}
	return f.lookUp(ctx, name)
}
