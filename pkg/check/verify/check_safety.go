package verify

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

var serviceChecks = []Check{
	{ID: "V1601", Severity: api.SeverityWarning, Title: "Holdfast's services start at boot", run: checkUnits, Needs: []string{"units"}, witnesses: true,
		Why: "the node does not join the cluster again after a boot", Fix: "systemctl enable holdfast-deadman holdfast"},
	{ID: "V1602", Severity: api.SeverityWarning, Title: "metrics cannot be read from other machines", run: checkMetrics, witnesses: true,
		Why: "the listener has no access control, so anyone who can reach it can read the names and states of the groups", Fix: "set metrics: 127.0.0.1:6193 in node.yaml, or protect the port with a firewall"},
	{ID: "V1603", Severity: api.SeverityError, Title: "all nodes use the same ports", run: checkPorts, witnesses: true,
		Why: "each node expects the others at the port that it uses itself", Fix: "set the same port and gossip_port in node.yaml of all nodes"},
	{ID: "V1604", Severity: api.SeverityInfo, Title: "the cluster's port is open only in the cluster's networks", run: checkListen, Needs: []string{"interfaces"},
		Why: "the port refuses connections without a certificate or a token, but other networks need not reach it at all", Fix: "set listen: in node.yaml to the node's own addresses in the cluster's networks, or protect the port with a firewall"},
	{ID: "V1605", Severity: api.SeverityWarning, Title: "node.yaml is usable", run: checkNodeFile, witnesses: true,
		Why: "the daemon would not start after the next boot", Fix: "correct the file, and test it on that node with clstrmgrd --check"},
	{ID: "V1701", Severity: api.SeverityWarning, Title: "the reverse path filter does not drop answers", run: checkReversePath, Needs: []string{"settings", "interfaces"},
		Why: "with strict filtering, answers on the second interface of a subnet are dropped", Fix: "set net.ipv4.conf.all.rp_filter=2 (sysctl)"},
	{ID: "V1702", Severity: api.SeverityWarning, Title: "addresses answer on their own interface only", run: checkARP, Needs: []string{"settings", "interfaces"},
		Why: "with several interfaces in one subnet, each of them answers for every address, so the failure of one looks like the failure of another", Fix: "set net.ipv4.conf.all.arp_ignore=1 and net.ipv4.conf.all.arp_announce=2 (sysctl)"},
	{ID: "V1801", Severity: api.SeverityWarning, Title: "there are two networks for heartbeats", run: checkOneNetwork,
		Why: "if the only network fails, no node hears the others. Until it is back, commands reach only part of the cluster, and nodes without a majority may have to stop their groups", Fix: "add a second network that uses other switches (clmgr add network NAME, then ADDRESSES= of each node). Two nodes also need a probe target, or a dead switch port on the clients' network goes unnoticed then (V0207)"},
	{ID: "V1802", Severity: api.SeverityWarning, Title: "every node is on two networks", run: checkNodeOnOneNetwork,
		Why: "if its only interface fails, the whole node is lost for the cluster", Fix: "give the node an address on a second network"},
	{ID: "V1803", Severity: api.SeverityInfo, Title: "an odd number of nodes votes", run: checkVoters,
		Why: "an even number of votes survives no more failures than one vote less", Fix: "you need not do anything; the cluster uses three or five votes by itself, and a fourth node adds capacity only"},
}

// WithoutWatchdog names the ways to get an automatic takeover from a node that has no watchdog.
const WithoutWatchdog = "give the machine a watchdog (the hypervisor's device; on a physical Linux machine also softdog with nowayout=1), " +
	"or add a fence device, or run clmgr modify cluster LOST_SERVER=assume_dead. With that setting two nodes can run one group; " +
	"clmgr verify cluster -v then shows what each group risks"

var safetyChecks = []Check{
	{ID: "V2001", Severity: api.SeverityError, Title: "the cluster can tell that a node has failed", run: checkProvable,
		Why: "this node's deadman is software that can fail together with the node. When the node does not answer, its groups start on another node only after you have confirmed that it is down", Fix: WithoutWatchdog},
	{ID: "V2002", Severity: api.SeverityError, Title: "every node has a deadman", run: checkNoDeadman,
		Why: "nothing resets the node when it is cut off, so no other node may take its groups over", Fix: "set deadman: {backend: watchdog} in node.yaml, and start holdfast-deadman"},
	{ID: "V2003", Severity: api.SeverityError, Title: "the deadman is connected", run: checkDeadmanConnected,
		Why: "the node cannot run any group", Fix: "run systemctl start holdfast-deadman (on AIX startsrc -s hfdeadman), and look at its log"},
	{ID: "V2004", Severity: api.SeverityWarning, Title: "the watchdog has the configured timeout", run: checkWatchdogTimeout,
		Why: "a longer timeout delays a takeover, and with a shorter one the node tolerates less", Fix: "use another watchdog, or a TOLERANCE or WATCHDOG_TIMEOUT that the device supports"},
	{ID: "V2005", Severity: api.SeverityWarning, Title: "a second process holds the watchdog open", run: checkHeldTwice,
		Why: "when the deadman ends, the device is triggered once more, so each takeover waits for twice the timeout", Fix: "start the deadman with its systemd unit, which sets FileDescriptorStoreMax=2"},
	{ID: "V2006", Severity: api.SeverityWarning, Title: "the deadman has what it needs", run: checkDeadmanWarnings,
		Why: "it may be late under load, and then resets a healthy node", Fix: "start the deadman with its systemd unit, which gives it these rights: systemctl enable --now holdfast-deadman"},
	{ID: "V2007", Severity: api.SeverityWarning, Title: "a node that is cut off is reset", run: checkModeE,
		Why: "with DEADMAN_MODE=event the deadman only raises an event. Without a fence device, nothing moves away from a node that does not answer until you confirm that it is down", Fix: "clmgr modify cluster DEADMAN_MODE=assert"},
	{ID: "V2008", Severity: api.SeverityWarning, Title: "every node has a fence device", run: checkFenceDevice,
		Why: "without a fence device, a takeover after a crash waits until the node's lease has run out, and a paused virtual machine can still write to its disks when it wakes up", Fix: "clmgr add fence_device NAME AGENT=... NODES=..."},
	{ID: "V2009", Severity: api.SeverityError, Title: "fence devices answer", run: checkFenceAnswers, Needs: []string{"fence devices"},
		Why: "the device could not switch the node off when it fails", Fix: "check the device's address and credentials, and run the agent by hand with action=status"},
	{ID: "V2015", Severity: api.SeverityError, Title: "fence devices answered the cluster's last check", run: checkFenceState,
		Why: "the device did not answer when the cluster last checked it, so it could not switch the node off when it fails", Fix: "clmgr query fence_device shows its answer; check its address and credentials"},
	{ID: "V2016", Severity: api.SeverityError, Title: "every node can register with its disks", run: checkStorageFences,
		Why: "when one node is registered with the disks, a node that is not registered cannot write to them and cannot take them from another node", Fix: "define a fence device with STORAGE=yes for every node, or for none"},
	{ID: "V2017", Severity: api.SeverityError, Title: "fence devices fit their agents", run: checkFenceFaults("agent", "definition"), Needs: []string{"fence devices"},
		Why: "the agent could fail, or do something else than you meant, when a node must be switched off", Fix: "correct the device with clmgr modify fence_device; AGENT -o metadata lists the agent's parameters"},
	{ID: "V2018", Severity: api.SeverityError, Title: "every node has its own port on a fence device", run: checkFenceFaults("shared"), Needs: []string{"fence devices"},
		Why: "the cluster does not use the device for these nodes, because it could switch off the wrong one", Fix: "correct NODES=, PLUGS= or the address in PARAMS= with clmgr modify fence_device"},
	{ID: "V2019", Severity: api.SeverityWarning, Title: "every heuristic guards a fence device", run: checkFenceFaults("idle"), Needs: []string{"fence devices"},
		Why: "a heuristic only decides whether the other devices of its level are used; alone it has no effect", Fix: "set the same LEVELS= for the heuristic and for the device that it guards"},
	{ID: "V2023", Severity: api.SeverityWarning, Title: "fence agents get the time that they need", run: checkFenceFaults("impatient"), Needs: []string{"fence devices"},
		Why: "if the device is slow, the attempt fails although the node goes off, and the takeover waits for another attempt", Fix: "raise TIMEOUT with clmgr modify fence_device, or timeout in the cluster file"},
	{ID: "V2010", Severity: api.SeverityError, Title: "fence devices control the right node", run: checkFencePlug, Needs: []string{"fence devices"},
		Why: "the device reports a running node as switched off, so it controls another machine", Fix: "correct PLUGS= of the fence device"},
	{ID: "V2011", Severity: api.SeverityWarning, Title: "virtual nodes with disks can be fenced", run: checkVirtual,
		Why: "a hypervisor can pause a virtual machine together with its watchdog. When the machine continues, it may write to its disks before it is reset", Fix: "add a fence device that switches the machine off through the hypervisor"},
	{ID: "V2012", Severity: api.SeverityWarning, Title: "no safety rule is switched off", run: checkWaivedAssumptions,
		Why: "with this setting two nodes can run one group", Fix: "clmgr modify cluster LAST_STANDING=false WAIVE_TIME_PROOF=false"},
	{ID: "V2020", Severity: api.SeverityWarning, Title: "no other cluster manager has the same resources", run: checkRivals,
		Why: "two managers undo each other's work, and can start a service twice", Fix: "switch the other one off in a way that leaves the service running: see docs/guides/move-from-pacemaker.md"},
	{ID: "V2021", Severity: api.SeverityWarning, Title: "groups move when a server is lost", run: checkServerLoss,
		Why: "an HMC cannot tell a server without power from one that it cannot reach, so it does not confirm that the node is off", Fix: "be ready to confirm, or run clmgr modify cluster LOST_SERVER=take_disks, which needs a trial on a spare disk. LOST_SERVER=assume_dead needs none, but a node that hangs and is cut off can then wake up and damage the data"},
	{ID: "V2022", Severity: api.SeverityWarning, Title: "LOST_SERVER suits the operating system", run: checkTakesDisks,
		Why: "only AIX nodes take disks away under this setting",
		Fix: "clmgr modify cluster LOST_SERVER=wait. To take disks away on Linux, add a fence device with STORAGE=yes"},
	{ID: "V2013", Severity: api.SeverityWarning, Title: "the deadman has not been restarted", run: checkTakenOver,
		Why: "the deadman before it was killed or has crashed. The node counts as armed until all groups here have been seen stopped",
		Fix: "nothing, if you have killed it to finish an upgrade; otherwise look for the reason in the system's log"},
	{ID: "V2014", Severity: api.SeverityWarning, Title: "the watchdog is triggered in time", run: checkMargin,
		Why: "the deadman triggered the watchdog almost too late; if it is later the next time, the node is reset", Fix: "find out what keeps the processors busy (real-time processes, the hypervisor), or use PROFILE=careful"},
}

func checkUnits(in *Input, h *hits) {
	in.each([]string{"units"}, func(n *cluster.Node, f *Facts) {
		if n.StartOnBoot != nil && !*n.StartOnBoot {
			return
		}
		for _, name := range slices.Sorted(maps.Keys(f.Units)) {
			if u := f.Units[name]; u.Exists && !u.Enabled {
				hit := h.add(n.Name, "node "+n.Name, "the systemd unit %s is not enabled", name)
				if n.Witness {
					hit.fixed("systemctl enable " + name)
				}
			}
		}
	})
}

func checkMetrics(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		host, _, err := net.SplitHostPort(f.Daemon.Metrics)
		if err != nil || f.Daemon.Metrics == "" || host == "localhost" {
			return
		}
		if a, err := netip.ParseAddr(host); err == nil && a.IsLoopback() {
			return
		}
		h.add(n.Name, "node "+n.Name, "it offers metrics at %s", f.Daemon.Metrics)
	})
}

func checkPorts(in *Input, h *hits) {
	differ(in, h, "node %s uses the ports %s, most nodes %s", func(f *Facts) string { return fmt.Sprintf("%d and %d", f.Daemon.Port, f.Daemon.GossipPort) })
}

// sharedSubnet finds two interfaces of the node in one subnet.
func (f *Facts) sharedSubnet() (a, b, subnet string) {
	seen := map[netip.Prefix]string{}
	for i := range f.Interfaces {
		for _, text := range f.Interfaces[i].Addresses {
			p, err := netip.ParsePrefix(text)
			if err != nil || !p.Addr().Is4() || p.Addr().IsLoopback() || p.Bits() == 32 {
				continue
			}
			m := p.Masked()
			if other, ok := seen[m]; ok && other != f.Interfaces[i].Name {
				return other, f.Interfaces[i].Name, m.String()
			}
			seen[m] = f.Interfaces[i].Name
		}
	}
	return "", "", ""
}

func checkReversePath(in *Input, h *hits) {
	in.each([]string{"settings", "interfaces"}, func(n *cluster.Node, f *Facts) {
		if a, b, s := f.sharedSubnet(); a != "" && f.Settings["net.ipv4.conf.all.rp_filter"] == "1" {
			h.add(n.Name, "node "+n.Name, "%s and %s are both in %s, but rp_filter is 1", a, b, s)
		}
	})
}

func checkARP(in *Input, h *hits) {
	in.each([]string{"settings", "interfaces"}, func(n *cluster.Node, f *Facts) {
		if a, b, s := f.sharedSubnet(); a != "" && f.Settings["net.ipv4.conf.all.arp_ignore"] == "0" {
			h.add(n.Name, "node "+n.Name, "%s and %s are both in %s, but arp_ignore is 0", a, b, s)
		}
	})
}

func checkOneNetwork(in *Input, h *hits) {
	if in.Definition != nil && len(in.Definition.Networks) == 1 && len(in.Definition.Nodes) > 1 {
		h.add("", "network "+in.Definition.Networks[0].Name, "it is the only network")
	}
}

func checkNodeOnOneNetwork(in *Input, h *hits) {
	if in.Definition == nil || len(in.Definition.Networks) < 2 {
		return
	}
	for i := range in.Definition.Nodes {
		if n := &in.Definition.Nodes[i]; len(n.Addresses) == 1 && !n.Witness {
			h.add(n.Name, "node "+n.Name, "it has an address on %s only", strings.Join(slices.Sorted(maps.Keys(n.Addresses)), ""))
		}
	}
}

func checkVoters(in *Input, h *hits) {
	if in.Definition != nil && len(in.Definition.Nodes) == 4 && len(in.Definition.ServingNodes()) == 4 {
		h.add("", "cluster "+in.Definition.Name, "it has four nodes, of which three vote")
	}
}

func (in *Input) alone() bool { return in.Definition == nil || len(in.Definition.ServingNodes()) < 2 }

func checkProvable(in *Input, h *hits) {
	if in.alone() {
		return
	}
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if f.Deadman.Connected && f.Deadman.Class == "process" && len(in.Definition.FenceDevicesOf(n.Name)) == 0 && !in.Definition.Settings.WaiveTimeProof {
			h.add(n.Name, "node "+n.Name, "there is no automatic takeover after a crash of this node, because its deadman is of class process (%s) and no fence device can switch the node off", f.Deadman.Backend)
		}
	})
}

func checkNoDeadman(in *Input, h *hits) {
	if in.alone() {
		return
	}
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if f.Deadman.Backend == "none" {
			h.add(n.Name, "node "+n.Name, "its node.yaml has backend: none")
		}
	})
}

func checkDeadmanConnected(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if !f.Deadman.Connected {
			h.add(n.Name, "node "+n.Name, "the daemon has no connection to its deadman")
		}
	})
}

func checkWatchdogTimeout(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if !in.Active || in.Migrating[n.Name] { // the device is not meant to have this timeout now
			return
		}
		if want := in.Params.Watchdog; f.Deadman.Connected && f.Deadman.Watchdog > 0 && want > 0 && f.Deadman.Watchdog != want.Round(time.Second) {
			h.add(n.Name, "node "+n.Name, "the device has a timeout of %v, but %v is configured", f.Deadman.Watchdog, want)
		}
	})
}

func checkHeldTwice(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if d := f.Deadman; d.Connected && d.Class == "independent" && !d.Held && d.Counted > d.Watchdog {
			h.add(n.Name, "node "+n.Name, "no second process holds the device, so its timeout of %v counts as %v", d.Watchdog, d.Counted)
		}
	})
}

func checkDeadmanWarnings(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		for _, w := range f.Deadman.Warnings {
			found := h.add(n.Name, "node "+n.Name, "%s", w)
			for _, k := range []*problem.Kind{problem.WatchdogStoppable, problem.WatchdogUntested, problem.WatchdogInSoftware} {
				if f.Deadman.Causes[w] == k.Code {
					found.fixed(k.New().On(n.Name).Advice())
				}
			}
		}
	})
}

func checkModeE(in *Input, h *hits) {
	if in.Definition != nil && in.Definition.Settings.DeadmanMode == "e" {
		h.add("", "cluster "+in.Definition.Name, "DEADMAN_MODE=event")
	}
}

func checkFenceDevice(in *Input, h *hits) {
	if in.alone() {
		return
	}
	for _, n := range in.Definition.ServingNodes() {
		if len(in.Definition.FenceDevicesOf(n)) == 0 {
			h.add(n, "node "+n, "no fence device can switch it off")
		}
	}
}

func (in *Input) eachPower(f func(node, device, of string, p Power)) {
	for _, n := range in.nodeNames() {
		for _, key := range slices.Sorted(maps.Keys(in.Nodes[n].Power)) {
			device, of, _ := strings.Cut(key, "/")
			f(n, device, of, in.Nodes[n].Power[key])
		}
	}
}

func checkFenceAnswers(in *Input, h *hits) {
	in.eachPower(func(node, device, of string, p Power) {
		if p.Error != "" {
			h.add(node, "fence_device "+device, "it could not report whether node %s is switched on: %s", of, p.Error)
		}
	})
}

// checkFenceFaults reports the faults of some kinds, each once however many nodes have found it.
func checkFenceFaults(kinds ...string) func(*Input, *hits) {
	return func(in *Input, h *hits) {
		var faults []FenceFault
		by := map[FenceFault][]string{}
		for _, node := range in.nodeNames() {
			for _, f := range in.Nodes[node].FenceFaults {
				if !slices.Contains(kinds, f.Kind) {
					continue
				}
				if by[f] == nil {
					faults = append(faults, f)
				}
				by[f] = append(by[f], node)
			}
		}
		for _, f := range faults {
			if nodes := by[f]; len(nodes) == 1 {
				h.add(nodes[0], "fence_device "+f.Device, "%s", f.Text)
			} else {
				h.add("", "fence_device "+f.Device, "%s (reported by %s)", f.Text, strings.Join(nodes, ", "))
			}
		}
	}
}

// checkFenceState evaluates the cluster's own earlier findings; V2009 covers a check that queries the devices again.
func checkFenceState(in *Input, h *hits) {
	if in.Status == nil {
		return
	}
	for _, f := range in.Status.Fences {
		if f.State == api.FenceDown && in.Definition != nil && in.Definition.FenceDevice(f.Name) != nil {
			h.add("", "fence_device "+f.Name, "since %s: %s", f.Since.UTC().Format("2006-01-02 15:04"), f.Sentence)
		}
	}
}

func checkStorageFences(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	var without []string
	for _, n := range in.Definition.ServingNodes() {
		if len(in.Definition.StorageFencesOf(n)) == 0 {
			without = append(without, n)
		}
	}
	if len(without) == len(in.Definition.ServingNodes()) {
		return
	}
	for _, n := range without {
		h.add(n, "node "+n, "other nodes have a fence device with STORAGE=yes, but this one has none")
	}
}

func checkFencePlug(in *Input, h *hits) {
	in.eachPower(func(node, device, of string, p Power) {
		if f := in.Definition.FenceDevice(device); p.State == "off" && in.Nodes[of] != nil && (f == nil || !f.Storage) {
			h.add(node, "fence_device "+device, "it reports node %s as switched off, but that node answers", of)
		}
	})
}

func checkVirtual(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if f.System.Virtual == "" || f.System.Contained || len(in.Definition.FenceDevicesOf(n.Name))+len(in.Definition.StorageFencesOf(n.Name)) > 0 {
			return
		}
		in.eachGroup(func(g *cluster.ResourceGroup) {
			if (len(g.FileSystems)+len(g.RawDisks) > 0 || g.AllFileSystems) && g.Has(n.Name) {
				h.add(n.Name, "resource_group "+g.Name, "the node is a virtual machine (%s) and the group has file systems, but no fence device can switch the machine off", f.System.Virtual)
			}
		})
	})
}

func checkWaivedAssumptions(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	if in.Definition.Settings.LastStanding {
		h.add("", "cluster "+in.Definition.Name, "LAST_STANDING=true has no effect; the last of three nodes stops all the same, because it has no majority")
	}
	if !in.Definition.Settings.WaiveTimeProof {
		return
	}
	// The object is the cluster, because existing waivers name that.
	add := func(text string) *hit {
		return h.add("", "cluster "+in.Definition.Name, "with LOST_SERVER=assume_dead (WAIVE_TIME_PROOF=true), %s", text).
			fixed("give the nodes a watchdog or a fence device, and run: clmgr modify cluster LOST_SERVER=wait")
	}
	before := len(h.list)
	in.eachGroup(func(g *cluster.ResourceGroup) {
		if overlap, text := in.Definition.OverlapOf(g); overlap == cluster.SecondInstance {
			add(text).as(api.SeverityInfo)
		} else if overlap != cluster.NoOverlap {
			add(text)
		}
	})
	if len(h.list) == before {
		add("a node that does not answer counts as down even if it has no independent watchdog").as(api.SeverityInfo)
	}
}

func checkTakenOver(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if f.Deadman.TakenOver {
			h.add(n.Name, "node "+n.Name, "the deadman took the device over from one that died")
		}
	})
}

func checkMargin(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if m := f.Deadman.WorstMargin; m > 0 && in.Params.Margin > 0 && m < in.Params.Margin {
			h.add(n.Name, "node "+n.Name, "the watchdog was triggered only %v before the node would have been reset", m.Round(time.Microsecond))
		}
	})
}

func checkNodeFile(in *Input, h *hits) {
	for _, n := range in.nodeNames() {
		if why := in.Nodes[n].NodeFile; why != "" {
			h.add(n, "node "+n, "%s", oneLine(why, 400))
		}
	}
}
