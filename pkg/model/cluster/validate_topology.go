package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/timezone"
)

func (v topologyRules) nodes() {
	if len(v.d.Nodes) == 0 {
		v.add("nodes", "", "a cluster needs at least one node")
	}
	for i, n := range v.d.Nodes {
		if n.Capacity < 0 {
			v.add(fmt.Sprintf("nodes[%d].capacity", i), "0 (no limit) or more", "the capacity %d is not allowed", n.Capacity)
		}
	}
}

func (v topologyRules) networks() {
	for i, n := range v.d.Networks {
		p := fmt.Sprintf("networks[%d]", i)
		if n.Prefix < 0 || n.Prefix > 128 {
			v.add(p+".prefix", "1 to 32 for IPv4, 1 to 128 for IPv6", "the prefix length %d is not allowed", n.Prefix)
		}
		if v.oneOf(p+".distribution", n.Distribution, Distributions...) {
			v.source(p+".source_ip", &n)
		}
		v.probeTargets(p+".probe_targets", &n)
	}
}

// source checks the service IP chosen as the source address. Its existence is checked with the other references.
func (v topologyRules) source(path string, n *Network) {
	if n.SourceIP == "" {
		return
	}
	if SourceRuleOf(n.Distribution) != SourceService {
		v.add(path, "leave it out, or use the distribution ACS, CS or ACPLS", "source_ip needs the distribution ACS, CS or ACPLS, but that of "+
			"network %s is %s", n.Name, cmp.Or(n.Distribution, DefaultDistribution))
	}
	if s := v.d.ServiceIP(n.SourceIP); s != nil && s.Network != n.Name {
		v.add(path, "a service IP of the network", "service IP %s is on network %s, not on network %s", s.Name, s.Network, n.Name)
	}
}

// maxProbeTargets limits the number of addresses that a suspect interface probes.
const maxProbeTargets = 32

func (v topologyRules) probeTargets(path string, n *Network) {
	if len(n.ProbeTargets) > maxProbeTargets {
		v.add(path, fmt.Sprintf("at most %d", maxProbeTargets), "there are %d probe targets", len(n.ProbeTargets))
		return
	}
	v.distinct(path, n.ProbeTargets)
	for k, s := range n.ProbeTargets {
		at := fmt.Sprintf("%s[%d]", path, k)
		a, err := netip.ParseAddr(s)
		if err != nil || a.Zone() != "" {
			v.add(at, "an address without a prefix length, for example 10.1.1.254", "the probe target %q is not an IP address", s)
			continue
		}
		if a.IsLoopback() || a.IsLinkLocalUnicast() {
			v.add(at, "the address of a router or another machine on the network", "the probe target %s is not on a network of the cluster", a)
		} else if v.unicast(at, a) {
			v.inSubnet(at, a.Unmap(), 0, n.Name, v.d.ServingNodes())
		}
	}
}

// interfaces checks the interfaces that nodes name: each is on one network, and the node has an address there.
func (v topologyRules) interfaces() {
	for i := range v.d.Nodes {
		n, on := &v.d.Nodes[i], map[string]string{}
		for _, w := range slices.Sorted(maps.Keys(n.Interfaces)) {
			path := fmt.Sprintf("nodes[%d].interfaces.%s", i, w)
			if len(n.Interfaces[w]) == 0 {
				v.add(path, "the names of interfaces, or remove the entry", "node %s has an empty list of interfaces on network %s", n.Name, w)
			}
			if v.addressesKnown() && n.Addresses[w] == "" && v.has("network", w) {
				v.add(path, "a network on which the node has an address", "node %s has no address on network %s", n.Name, w)
			}
			for k, name := range n.Interfaces[w] {
				at := fmt.Sprintf("%s[%d]", path, k)
				if !IsInterface(name) {
					v.add(at, "a name such as eth0 or en1", "%q is not the name of an interface", name)
				} else if first, twice := on[name]; twice {
					v.add(at, "name each interface once", "node %s already has interface %s, on network %s", n.Name, name, first)
				}
				on[name] = w
			}
		}
	}
}

// addresses checks that each address is used only once and lies within its network.
func (v topologyRules) addresses() {
	used := map[netip.Addr]string{}
	take := func(path string, a netip.Addr) {
		a = a.WithZone("").Unmap()
		if first, twice := used[a]; twice {
			v.add(path, "another address", "the address %s already belongs to %s", a, first)
			return
		}
		used[a] = path
	}
	for i := range v.d.Nodes {
		n := &v.d.Nodes[i]
		for _, w := range slices.Sorted(maps.Keys(n.Addresses)) {
			path := fmt.Sprintf("nodes[%d].addresses.%s", i, w)
			if a, ok := v.nodeAddress(path, n.Addresses[w]); ok {
				take(path, a)
			}
		}
	}
	placed := map[[2]string]string{}
	for i, p := range v.d.PersistentIPs {
		path := fmt.Sprintf("persistent_ips[%d]", i)
		if first, twice := placed[[2]string{p.Node, p.Network}]; twice {
			v.add(path, "one persistent IP for each node and network", "node %s already has the persistent IP %s on network %s", p.Node, first, p.Network)
		}
		placed[[2]string{p.Node, p.Network}] = p.Name
		v.needed(path+".node", p.Node, "node")
		v.needed(path+".network", p.Network, "network")
		if a, ok := v.movableAddress(path, p.Address, p.Prefix); ok {
			take(path+".address", a)
			if n := v.node(p.Node); n != nil && p.Network != "" {
				v.inSubnet(path+".address", a, p.Prefix, p.Network, []string{n.Name})
				if v.addressesKnown() && n.Addresses[p.Network] == "" && v.has("network", p.Network) {
					v.add(path+".network", "a network on which the node has an address", "node %s has no address on network %s", p.Node, p.Network)
				}
			}
		}
	}
	for i, s := range v.d.ServiceIPs {
		path := fmt.Sprintf("service_ips[%d]", i)
		v.needed(path+".network", s.Network, "network")
		if s.Interface != "" && !IsInterface(s.Interface) {
			v.add(path+".interface", "a name such as eth0 or en1", "%q is not the name of an interface", s.Interface)
		}
		if w := v.network(s.Network); w != nil && w.Private {
			v.add(path+".network", "a network that is not private", "network %s is private, so it carries heartbeats only", s.Network)
		}
		if a, ok := v.movableAddress(path, s.Address, s.Prefix); ok {
			take(path+".address", a)
			hosts := slices.DeleteFunc(slices.Clone(v.hostsOf(s.Name)), func(node string) bool { return !v.d.MayHave(node, &s) })
			if v.d.IsRouted(&s) { // it may lie in no subnet
				hosts = slices.DeleteFunc(hosts, func(node string) bool {
					if v.node(node) == nil {
						return true
					}
					own, _ := netip.ParsePrefix(v.node(node).Addresses[s.Network])
					return !own.Contains(a)
				})
			}
			v.inSubnet(path+".address", a, s.Prefix, s.Network, hosts)
		}
	}
}

// needed checks a reference that must not be left out.
func (v *validator) needed(path, name, class string) {
	if name == "" {
		v.add(path, v.choice(class, ""), "the %s is missing", class)
	}
}

func (v *validator) has(class, name string) bool {
	_, ok := v.known[class][name]
	return ok
}

func (v *validator) node(name string) *Node {
	if i, ok := v.known["node"][name]; ok {
		return &v.d.Nodes[i]
	}
	return nil
}

func (v *validator) network(name string) *Network {
	if i, ok := v.known["network"][name]; ok {
		return &v.d.Networks[i]
	}
	return nil
}

// addressesKnown reports whether the definition assigns nodes to networks at all. A definition for a simulation need
// not.
func (v *validator) addressesKnown() bool {
	for i := range v.d.Nodes {
		if len(v.d.Nodes[i].Addresses) > 0 {
			return true
		}
	}
	return false
}

// hostsOf lists the nodes on which a service IP may be: those of its group, or all while it is in none.
func (v *validator) hostsOf(service string) []string {
	for i := range v.d.ResourceGroups {
		if slices.Contains(v.d.ResourceGroups[i].ServiceIPs, service) {
			return v.d.ResourceGroups[i].Nodes
		}
	}
	return v.d.ServingNodes()
}

func (v topologyRules) nodeAddress(path, s string) (netip.Addr, bool) {
	a, _, err := ParseNodeAddress(s)
	if err != nil {
		v.add(path, "an address with or without a prefix length, for example 10.1.1.1/24", "%q is not an IP address", s)
		return a, false
	}
	return a, v.unicast(path, a)
}

// movableAddress checks an address that Holdfast puts on an interface itself.
func (v topologyRules) movableAddress(path, s string, bits int) (netip.Addr, bool) {
	a, err := netip.ParseAddr(s)
	if err != nil {
		want := "an address without a prefix length, for example 10.1.1.10"
		if _, prefixErr := netip.ParsePrefix(s); prefixErr == nil {
			want += ", and write the length into prefix"
		}
		v.add(path+".address", want, "%q is not an IP address", s)
		return a, false
	}
	if a.Zone() != "" {
		v.add(path+".address", a.WithZone("").String(), "the address %s contains the name of an interface", s)
		return a, false
	}
	if bits < 0 || bits > a.BitLen() {
		v.add(path+".prefix", fmt.Sprintf("1 to %d", a.BitLen()), "the prefix length %d does not fit the address %s", bits, a)
	}
	return a, v.unicast(path+".address", a)
}

func (v topologyRules) unicast(path string, a netip.Addr) bool {
	if a.IsUnspecified() || a.IsMulticast() || a == netip.AddrFrom4([4]byte{255, 255, 255, 255}) {
		v.add(path, "the address of one interface", "a machine cannot have the address %s", a)
		return false
	}
	return true
}

// inSubnet checks an address without a prefix length of its own against the subnets that the nodes have on the network. An
// address with its own length may lie in a subnet of its own.
func (v topologyRules) inSubnet(path string, a netip.Addr, own int, network string, nodes []string) {
	if own != 0 {
		return
	}
	var subnets []string
	for _, name := range nodes {
		n := v.node(name)
		if n == nil {
			continue
		}
		p, err := netip.ParsePrefix(n.Addresses[network])
		if err != nil || p.Addr().Is4() != a.Is4() {
			continue // Unknown, or of the network's other address family.
		}
		p = p.Masked()
		if p.Contains(a) {
			if isEdge(a, p) {
				v.add(path, "an address between them", "%s is the first or last address of %s, so a machine cannot have it", a, p)
			}
			return
		}
		if s := p.String(); !slices.Contains(subnets, s) {
			subnets = append(subnets, s)
		}
	}
	if len(subnets) > 0 {
		v.add(path, "an address in the subnet, or set a prefix", "%s is not in the subnet of network %s (%s)", a, network, strings.Join(subnets, ", "))
	}
}

func (v topologyRules) fenceDevices() {
	for i, f := range v.d.FenceDevices {
		p := fmt.Sprintf("fence_devices[%d]", i)
		v.absolute(p+".agent", f.Agent)
		if len(f.Nodes) == 0 {
			v.add(p+".nodes", "the nodes that it can switch off", "the fence device has no nodes")
		}
		v.distinct(p+".nodes", f.Nodes)
		for _, k := range slices.Sorted(maps.Keys(f.Plugs)) {
			if v.has("node", k) && !slices.Contains(f.Nodes, k) {
				v.add(p+".plugs."+k, "a node of the device's list", "node %s has a plug but is not in the device's list", k)
			}
		}
		for _, k := range slices.Sorted(maps.Keys(f.Params)) {
			switch {
			case k == "" || strings.ContainsAny(k, "= \t"):
				v.add(p+".params", "a name without blanks and =", "the parameter name %q is not valid", k)
			case k == "action" || k == "option" || k == "plug" || k == "port" || k == "nodename":
				v.add(p+".params."+k, "leave it out, and set the nodes' plugs in plugs", "Holdfast sets the parameter %s itself", k)
			}
		}
		v.within(p+".timeout", f.Timeout, MaxFenceTimeout)
		if t := f.CheckEvery(); t != 0 && (t < minFenceCheck || t > 24*time.Hour) {
			v.add(p+".check_interval", "1s to 1d, or 0 for never", "the check interval %s is not allowed", FormatDuration(t))
		}
		if f.Storage {
			v.storageFence(p, &f)
		}
		for k, level := range f.Levels {
			v.inRange(fmt.Sprintf("%s.levels[%d]", p, k), level, 1, MaxFenceLevel)
			if slices.Contains(f.Levels[:k], level) {
				v.add(fmt.Sprintf("%s.levels[%d]", p, k), "name each level once", "level %d is named twice", level)
			}
		}
	}
}

// minFenceCheck is the minimum time between two checks of a fence device.
const minFenceCheck = time.Second

// storageFence checks the settings of a device that revokes disk access.
func (v topologyRules) storageFence(p string, f *FenceDevice) {
	if len(f.Levels) > 0 {
		v.add(p+".levels", "leave it out", "%s only takes disks away and does not switch nodes off, so it cannot have levels", f.Name)
	}
	if f.PowerOn {
		v.add(p+".power_on", "leave it out", "%s only takes disks away and cannot switch a node on", f.Name)
	}
	for _, disk := range strings.FieldsFunc(f.Params["devices"], func(r rune) bool { return r == ',' || r == ' ' }) {
		for _, r := range v.d.Repositories {
			if r.Device == disk {
				v.add(p+".params.devices", "the disks of volume groups and file systems", "%s is the repository volume %s, to which every node must be able to write", disk, r.Name)
			}
		}
	}
}

// timers checks that each timer's time exists and that it sets no field that its repetition does not use.
func (v topologyRules) timers() {
	for i, t := range v.d.FallbackTimers {
		p := fmt.Sprintf("fallback_timers[%d].", i)
		if _, err := timezone.Load(t.TimeZone); err != nil {
			v.add(p+"time_zone", "", "%v", err)
		}
		if !v.oneOf(p+"repeats", t.Repeats, "never", "daily", "weekly", "monthly", "yearly") {
			continue
		}
		ranges := []struct {
			key         string
			value       int
			least, most int
			in          string // the repetitions that use it
		}{
			{"year", t.Year, 1970, 9999, "never"},
			{"month", t.Month, 1, 12, "never yearly"},
			{"day_of_month", t.DayOfMonth, 1, 31, "never monthly yearly"},
			{"day_of_week", t.DayOfWeek, 0, 6, "weekly"},
			{"hour", t.Hour, 0, 23, "never daily weekly monthly yearly"},
			{"minute", t.Minute, 0, 59, "never daily weekly monthly yearly"},
		}
		good := true
		for _, r := range ranges {
			uses := slices.Contains(strings.Fields(r.in), t.Repeats)
			switch {
			case !uses && r.value != 0:
				v.add(p+r.key, "leave it out", "a timer that repeats %s has no %s", t.Repeats, r.key)
				good = false
			case uses && (r.value < r.least || r.value > r.most):
				what := fmt.Sprintf("the value %d is not allowed", r.value)
				if r.value == 0 {
					what = fmt.Sprintf("a timer that repeats %s needs it", t.Repeats)
				}
				v.add(p+r.key, fmt.Sprintf("%d to %d", r.least, r.most), "%s", what)
				good = false
			}
		}
		if good {
			v.dateExists(p, t)
		}
	}
}

func (v topologyRules) dateExists(p string, t FallbackTimer) {
	year := t.Year
	switch t.Repeats {
	case "yearly":
		year = 2024 // Use a leap year, so that 29 February is valid.
	case "never":
	default:
		return
	}
	day := time.Date(year, time.Month(t.Month), t.DayOfMonth, 0, 0, 0, 0, time.UTC)
	if day.Day() != t.DayOfMonth {
		month := time.Month(t.Month)
		last := time.Date(year, month+1, 0, 0, 0, 0, 0, time.UTC).Day()
		in := month.String()
		if t.Repeats == "never" {
			in = fmt.Sprintf("%s %d", month, year)
		}
		v.add(p+"day_of_month", fmt.Sprintf("1 to %d", last), "%s has no day %d", in, t.DayOfMonth)
	}
}

// settings checks the timings through package lease, which defines their constraints.
func (v topologyRules) settings() {
	s := &v.d.Settings
	v.oneOf("settings.deadman_mode", s.DeadmanMode, "a", "e")
	if s.TakeDisks && s.WaiveTimeProof {
		v.add("settings.take_disks", "choose one: clmgr modify cluster LOST_SERVER=take_disks, or LOST_SERVER=assume_dead",
			"it cannot be combined with waive_time_proof, which moves the groups without taking the disks")
	}
	if s.SettlingTime < 0 || s.SettlingTime > 24*time.Hour {
		v.add("settings.settling_time", "0 to 1d", "the time %v is not allowed", s.SettlingTime)
	}
	if s.BadLink != "" {
		v.oneOf("settings.bad_link", s.BadLink, BadLinkMove, BadLinkAdvise)
	}
	if s.Changes != "" {
		v.oneOf("settings.changes", s.Changes, ChangesLive, ChangesStaged)
	}
	if t := s.VerificationInterval; t != 0 && (t < 10*time.Second || t > 7*24*time.Hour) {
		v.add("settings.verification_interval", "10s to 7d", "the time %v is not allowed", t)
	}
	if s.ActionPlan != "" {
		v.oneOf("settings.action_plan", s.ActionPlan, ActionPlanReboot, ActionPlanNoGroups, ActionPlanNoServices)
	}
	if t := s.RepositoryLossTime; t != 0 && (t < 5*time.Second || t > 24*time.Hour) {
		v.add("settings.repository_loss_time", "5s to 1d", "the time %v is not allowed", t)
	}
	if t := s.CollectionInterval; t != 0 && (t < 10*time.Second || t > 24*time.Hour) {
		v.add("settings.collection_interval", "10s to 1d", "the time %v is not allowed", t)
	}
	v.distinct("settings.acquisition_order", s.AcquisitionOrder)
	v.distinct("settings.release_order", s.ReleaseOrder)
	v.inRange("settings.verification_hour", s.VerificationHour, 0, 23)
	v.within("settings.failure_window", s.FailureWindow, 366*24*time.Hour)
	v.within("settings.max_event_time", s.MaxEventTime, 7*24*time.Hour)
	v.within("settings.max_group_time", s.MaxGroupTime, 7*24*time.Hour)

	good := v.oneOf("settings.profile", s.Profile, lease.Profiles()...)
	for _, k := range slices.Sorted(maps.Keys(s.Timings)) {
		good = v.oneOf("settings.timings."+k, k, lease.Keys()...) && good
	}
	if !good {
		return
	}
	v.timings()
}

func (v topologyRules) repositories() {
	devices, uuids := map[string]int{}, map[string]int{}
	for i, r := range v.d.Repositories {
		p := fmt.Sprintf("repositories[%d]", i)
		v.absolute(p+".device", r.Device)
		if first, twice := devices[r.Device]; twice {
			v.add(p+".device", "another device", "%s already belongs to repositories[%d]", r.Device, first)
		} else {
			devices[r.Device] = i
		}
		if r.UUID == "" {
			if r.Lost {
				v.add(p+".lost", "leave it out, because the cluster sets it", "a volume that is not formatted cannot be lost")
			}
			continue
		}
		if !isUUID(r.UUID) {
			v.add(p+".uuid", "leave it out, because clmgr format repository sets it", "%q is not the id of a volume", r.UUID)
		}
		if first, twice := uuids[r.UUID]; twice {
			v.add(p+".uuid", "another volume", "%s already belongs to repositories[%d]", r.UUID, first)
		} else {
			uuids[r.UUID] = i
		}
	}
	for i := range v.d.Nodes {
		name := v.d.Nodes[i].Name
		uuid, prefixed := strings.CutPrefix(name, "repository-")
		if name == RepositoryVoter || prefixed && isUUID(uuid) {
			v.add(fmt.Sprintf("nodes[%d].name", i), "another name", "the repository volume's vote has the name %s", name)
		}
	}
}

// isUUID reports whether s has the form 8-4-4-4-12, in lower-case hexadecimal digits.
func isUUID(s string) bool {
	if len(s) != 36 {
		return false
	}
	for i := range len(s) {
		dash := i == 8 || i == 13 || i == 18 || i == 23
		if dash != (s[i] == '-') || !dash && !strings.ContainsRune("0123456789abcdef", rune(s[i])) {
			return false
		}
	}
	return true
}
