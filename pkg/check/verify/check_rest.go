package verify

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

var securityChecks = []Check{
	{ID: "V2101", Severity: api.SeverityError, Title: "users that monitors look for exist", run: checkUsers, Needs: []string{"users"},
		Why: "the process monitor finds no process of a user that does not exist", Fix: "create the user on the node. If it is in a directory such as LDAP, connect the node to that, and test with id NAME"},
	{ID: "V2102", Severity: api.SeverityWarning, Title: "users have the same number on all nodes", run: checkUserNumbers, Needs: []string{"users"},
		Why: "files on shared file systems belong to another user after a failover", Fix: "give the user the same number on all nodes"},
	{ID: "V2601", Severity: api.SeverityWarning, Title: "clocks agree", run: checkSkew, witnesses: true,
		Why: "logs cannot be read together, certificates may be refused, and applications see time jump at a failover. No safety decision of the cluster uses wall clocks", Fix: "synchronise the clocks (chrony, ntpd)"},
	{ID: "V2602", Severity: api.SeverityWarning, Title: "clocks are synchronised", run: checkSynchronised, witnesses: true,
		Why: "clocks that nobody sets drift apart", Fix: "start chrony or ntpd"},
	{ID: "V2603", Severity: api.SeverityError, Title: "certificates are valid", run: checkCertificates, Needs: []string{"certificates"}, witnesses: true,
		Why: "the other nodes refuse a node whose certificate has expired", Fix: "run clmgr add token NODE on another node, then let this node join again"},
	{ID: "V2604", Severity: api.SeverityError, Title: "keys are private", run: checkKeyFiles, witnesses: true,
		Why: "anyone who can read the key can pretend to be this node", Fix: "chmod 0600 for files, 0700 for directories (FIX=yes does it); if other users could read it, let the node join again"},
	{ID: "V2605", Severity: api.SeverityInfo, Title: "one time zone", run: checkTimeZone,
		Why: "logs of the nodes are hard to read together; timers of the definition are in UTC, unless they have a TIME_ZONE", Fix: "set the same time zone"},
	{ID: "V2606", Severity: api.SeverityError, Title: "all nodes have the cluster's CA", run: checkCA, Needs: []string{"certificates"}, witnesses: true,
		Why: "the other nodes refuse a node with another CA at the next connection", Fix: "let the node join again"},
	{ID: "V2607", Severity: api.SeverityWarning, Title: "the time service on AIX does not set the clock back in one step", run: checkClockSteps, witnesses: true,
		Why: "on AIX the daemon's timers follow the clock. If the clock is set back by a minute, the node sends no heartbeat for a minute and the others take it for dead",
		Fix: "run the time service with -x, which slows the clock instead: chssys -s xntpd -a -x; stopsrc -s xntpd; startsrc -s xntpd"},
	{ID: "V2608", Severity: api.SeverityWarning, Title: "the cluster knows the key of every member", run: checkMemberKeys,
		Why: "until the node has reported its key, a certificate that somebody makes with a copied CA key is accepted under the node's name",
		Fix: "start the node's daemon, which then reports the key. If the node will not come back, run clmgr delete node NAME"},
	{ID: "V2701", Severity: api.SeverityError, Title: "your own verification methods succeed", run: checkMethods, Needs: []string{"methods"},
		Why: "a program that you have added to the verification has found a problem", Fix: "read the program's output in the finding, and repair what it names"},
	{ID: "V2702", Severity: api.SeverityError, Title: "secrets of notifications can be used", run: checkSecrets,
		Why: "while this node leads the cluster, it cannot send this notification", Fix: "copy the file to the node; it must belong to root and have mode 0600"},
	{ID: "V2703", Severity: api.SeverityWarning, Title: "clworker is installed", run: checkWorker,
		Why: "backups, rebuilds, mail, webhooks and updates from an lpp_source fail on this node", Fix: "install the package again; no restart is needed"},
}

var capacityChecks = []Check{
	{ID: "V2801", Severity: api.SeverityError, Title: "the daemon's directories have enough free space", run: checkSpace, Needs: []string{"space"}, witnesses: true,
		Why: "the daemon stops when it cannot write its log", Fix: "free space, or give the directory a file system of its own"},
	{ID: "V2802", Severity: api.SeverityWarning, Title: "there are free inodes", run: checkInodes, Needs: []string{"space"}, witnesses: true,
		Why: "no new file can be created although there is free space", Fix: "delete directories with many small files"},
	{ID: "V2803", Severity: api.SeverityError, Title: "the daemon's directories can be written", run: checkReadOnly, Needs: []string{"space"}, witnesses: true,
		Why: "the daemon cannot take part in the cluster when it cannot write its state", Fix: "look for disk errors in the kernel's log and repair the disk"},
	{ID: "V2804", Severity: api.SeverityError, Title: "the daemon's state survives a boot", run: checkStateDir, Needs: []string{"space"}, witnesses: true,
		Why: "a node that forgets its votes at a boot is refused by the others, or can damage the cluster", Fix: "set state_dir in node.yaml to a directory on a local disk"},
	{ID: "V2805", Severity: api.SeverityWarning, Title: "the other nodes can take the groups of any node that fails", run: checkCapacity,
		Why: "groups for which no node has enough capacity stay offline (LACK OF NODE)", Fix: "raise CAPACITY, add a node, or lower WEIGHT"},
	{ID: problem.CheckFileSystemRoom, Severity: api.SeverityWarning, Title: "the groups' file systems have room", run: checkGroupRoom,
		Why: "the application fails when it cannot write, and then cannot start on any node",
		Fix: "delete files, or run clmgr extend file_system NAME SIZE=+10G; waive this if the file system is full by design"},
	{ID: "V2901", Severity: api.SeverityInfo, Title: "applications stop within the lease", run: checkStopTime,
		Why: "a node that is cut off from the cluster has the time between L_SOFT and L_HARD to stop its groups, and is then reset; a longer stop is cut short", Fix: "use PROFILE=careful, or change L_SOFT and L_HARD. You can also leave it, because the reset is safe"},
	{ID: "V2902", Severity: api.SeverityWarning, Title: "starts and stops end before config_too_long is raised", run: checkTooLong,
		Why: "config_too_long would be raised for a start that is still within its timeout", Fix: "raise MAX_RG_PROCESSING_TIME, or lower the timeout"},
	{ID: "V2903", Severity: api.SeverityInfo, Title: "monitors notice a failure in time", run: checkMonitorInterval,
		Why: "a failed application can go unnoticed for this long", Fix: "set a shorter MONITORINTERVAL, or use a process monitor, which notices the end of a process at once"},
	{ID: "V2904", Severity: api.SeverityWarning, Title: "the fast profile is used on real hardware only", run: checkFastVirtual,
		Why: "the node is reset when the hypervisor takes its processor away for two seconds", Fix: "clmgr modify cluster PROFILE=default"},
	{ID: "V2905", Severity: api.SeverityInfo, Title: "the tolerance suits virtual machines", run: checkToleranceVirtual,
		Why: "migrations, snapshots and maintenance of the host pause a machine or its network for many seconds", Fix: "clmgr modify cluster TOLERANCE=20s"},
	{ID: "V2906", Severity: api.SeverityInfo, Title: "no node was silent for nearly as long as the tolerance", run: checkSilences,
		Why: "a slightly longer silence causes a failover that nobody needs", Fix: "find the cause, or set a longer TOLERANCE"},
}

var stateChecks = []Check{
	{ID: "V3001", Severity: api.SeverityError, Title: "no group is in ERROR", run: checkGroupErrors,
		Why: "the group does not run, and needs your help", Fix: "find the cause with clmgr explain GROUP, repair it, then run clmgr clear resource_group GROUP"},
	{ID: "V3002", Severity: api.SeverityWarning, Title: "no node is quarantined", run: checkQuarantine,
		Why: "the node was reset several times, so it takes no groups", Fix: "find the cause of the resets, then run clmgr clear node NODE"},
	{ID: "V3003", Severity: api.SeverityWarning, Title: "the cluster survives one more failure", run: checkQuorum,
		Why: "if one more node fails, the cluster has no majority and moves no group any more", Fix: "start the missing nodes"},
	{ID: "V3004", Severity: api.SeverityWarning, Title: "no group is suspended or unmanaged", run: checkSuspended,
		Why: "no other node takes the group over when its node fails", Fix: "when the maintenance is over, run clmgr resume resource_group GROUP or clmgr manage resource_group GROUP"},
	{ID: "V3005", Severity: api.SeverityWarning, Title: "no staged changes are left", run: checkUnsynced,
		Why: "staged changes have no effect yet", Fix: "look at them with clmgr diff, then run clmgr sync cluster or clmgr undo"},
	{ID: "V3007", Severity: api.SeverityWarning, Title: "cluster services run on all nodes", run: checkServices,
		Why: "the node takes no groups over", Fix: "clmgr online node NODE"},
	{ID: "V3008", Severity: api.SeverityWarning, Title: "groups are online", run: checkOffline,
		Why: "users cannot use the service", Fix: "clmgr explain GROUP shows the reason"},
	{ID: "V3009", Severity: api.SeverityWarning, Title: "all votes are available", run: checkVotes,
		Why: "at present the cluster would not survive a failure that it is made to survive", Fix: "clmgr query cluster shows which votes are missing"},
	{ID: "V3010", Severity: api.SeverityError, Title: "a cluster of two nodes has a formatted repository volume", run: checkVolumeFormatted,
		Why: "if the node that has the vote fails, the cluster stops, and nothing moves to the other node", Fix: "clmgr format repository NAME"},
	{ID: "V3011", Severity: api.SeverityError, Title: "applications run", run: checkApplicationsRun,
		Why: "the group is ONLINE, but its application does not run", Fix: "repair the application, then run clmgr clear resource_group GROUP"},
}

func checkUsers(in *Input, h *hits) {
	in.each([]string{"users"}, func(n *cluster.Node, f *Facts) {
		in.eachOwner(n.Name, func(object, owner string) {
			if id, asked := f.Users[owner]; asked && id == "" {
				h.add(n.Name, object, "the user %s does not exist", owner)
			}
		})
	})
}

func (in *Input) eachOwner(node string, f func(object, owner string)) {
	eachCondition(in.Definition, func(g *cluster.ResourceGroup, c *cluster.Condition) {
		if g.Has(node) && c.Owner != "" {
			f("condition "+c.Name, c.Owner)
		}
	})
	in.eachGroup(func(g *cluster.ResourceGroup) {
		if !g.Has(node) {
			return
		}
		for _, name := range g.Applications {
			if a := in.Definition.ApplicationController(name); a != nil {
				for _, mn := range a.Monitors {
					if m := in.Definition.ApplicationMonitor(mn); m != nil && m.Owner != "" {
						f("application_monitor "+m.Name, m.Owner)
					}
				}
			}
		}
	})
}

// Owners lists the users that a node must know.
func Owners(d *cluster.Definition) []string {
	var out []string
	for i := range d.ApplicationMonitors {
		if o := d.ApplicationMonitors[i].Owner; o != "" && !slices.Contains(out, o) {
			out = append(out, o)
		}
	}
	for i := range d.Conditions {
		if o := d.Conditions[i].Owner; o != "" && !slices.Contains(out, o) {
			out = append(out, o)
		}
	}
	return out
}

func checkUserNumbers(in *Input, h *hits) {
	numbers := alike[string]{}
	in.each([]string{"users"}, func(n *cluster.Node, f *Facts) {
		for _, user := range slices.Sorted(maps.Keys(f.Users)) {
			id := f.Users[user]
			if id == "" {
				continue
			}
			if first, differs := numbers.differs(user, n.Name, id); differs {
				h.add(n.Name, "user "+user, "its number is %s here, but on node %s it is %s", id, first.node, first.value)
			}
		}
	})
}

func checkSkew(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		off := f.Skew.Abs() - f.Uncertain
		if off <= time.Second {
			return
		}
		hit := h.add(n.Name, "node "+n.Name, "its clock is off by %v (known within %v)", f.Skew.Round(time.Millisecond), f.Uncertain.Round(time.Millisecond))
		if off > time.Minute {
			hit.as(api.SeverityError)
		}
	})
}

func checkSynchronised(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if s := f.System.ClockSynchronised; s != nil && !*s && !f.System.Contained {
			h.add(n.Name, "node "+n.Name, "the kernel reports that no time service sets its clock")
		}
	})
}

func checkClockSteps(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if s := f.System.ClockSteps; s != nil && *s {
			h.add(n.Name, "node "+n.Name, "its time service does not run, or runs without -x")
		}
	})
}

func checkCertificates(in *Input, h *hits) {
	in.each([]string{"certificates"}, func(n *cluster.Node, f *Facts) {
		for _, c := range f.Certs {
			left := c.NotAfter.Sub(in.Now)
			switch {
			case left <= 0:
				h.add(n.Name, c.What, "it expired on %s", c.NotAfter.UTC().Format(time.DateOnly))
			case in.Now.Before(c.NotBefore):
				h.add(n.Name, c.What, "it is valid only from %s, so a clock is wrong", c.NotBefore.UTC().Format(time.DateTime))
			case left < 7*24*time.Hour:
				h.add(n.Name, c.What, "it expires on %s, in %d days", c.NotAfter.UTC().Format(time.DateOnly), int(left.Hours()/24))
			case left < 60*24*time.Hour:
				h.add(n.Name, c.What, "it expires on %s, in %d days", c.NotAfter.UTC().Format(time.DateOnly), int(left.Hours()/24)).as(api.SeverityWarning)
			}
		}
	})
}

func checkKeyFiles(in *Input, h *hits) {
	in.each(nil, func(n *cluster.Node, f *Facts) {
		for _, name := range slices.Sorted(maps.Keys(f.Daemon.Files)) {
			file := f.Daemon.Files[name]
			if !file.Exists {
				continue
			}
			want := uint32(0o600)
			if file.Kind == "directory" {
				want = 0o700
			}
			if file.Mode&^want != 0 {
				h.add(n.Name, name, "its mode is %04o", file.Mode).fixBy(Action{Kind: ActionChmod, Path: name, Mode: want})
			}
		}
	})
}

func checkTimeZone(in *Input, h *hits) {
	differ(in, h, "node %s is in the time zone %s, most nodes in %s", func(f *Facts) string { return f.System.TimeZone })
}

func checkCA(in *Input, h *hits) {
	differ(in, h, "node %s has the CA %s, most nodes have %s", func(f *Facts) string {
		if len(f.CA) > 16 {
			return f.CA[:16]
		}
		return f.CA
	})
}

func checkMethods(in *Input, h *hits) {
	for _, n := range in.nodeNames() {
		for _, name := range slices.Sorted(maps.Keys(in.Nodes[n].Methods)) {
			m := in.Nodes[n].Methods[name]
			switch {
			case m.Error != "":
				h.add(n, "method "+name, "it could not be run: %s", m.Error)
			case m.Exit != 0:
				h.add(n, "method "+name, "it failed with exit status %d: %q", m.Exit, oneLine(m.Output, 300))
			}
		}
	}
}

func checkSecrets(in *Input, h *hits) {
	for _, n := range in.nodeNames() {
		for _, path := range slices.Sorted(maps.Keys(in.Nodes[n].Secrets)) {
			if why := in.Nodes[n].Secrets[path]; why != "" {
				h.add(n, path, "%s", why)
			}
		}
	}
}

func checkWorker(in *Input, h *hits) {
	for _, n := range in.nodeNames() {
		if why := in.Nodes[n].Worker; why != "" {
			h.add(n, "clworker", "%s", why)
		}
	}
}

func oneLine(s string, n int) string {
	s = strings.Join(strings.Fields(s), " ")
	if s == "" {
		return "there was no output"
	}
	return phrase.ShortenMiddle(s, n)
}

func (in *Input) eachSpace(f func(n *cluster.Node, path string, s Space)) {
	in.each([]string{"space"}, func(n *cluster.Node, facts *Facts) {
		for _, p := range slices.Sorted(maps.Keys(facts.Space)) {
			if s := facts.Space[p]; s.Error == "" {
				f(n, p, s)
			}
		}
	})
}

func checkSpace(in *Input, h *hits) {
	in.eachSpace(func(n *cluster.Node, p string, s Space) {
		switch {
		case s.NeedMiB > 0 && s.FreeMiB < s.NeedMiB:
			h.add(n.Name, "directory "+p, "%s: %d MiB are free, but %d MiB are needed", s.Purpose, s.FreeMiB, s.NeedMiB)
		case s.TotalMiB > 0 && s.FreeMiB*20 < s.TotalMiB && s.FreeMiB < 10*max(s.NeedMiB, 100):
			h.add(n.Name, "directory "+p, "%s: %d of %d MiB are free", s.Purpose, s.FreeMiB, s.TotalMiB).as(api.SeverityWarning)
		}
	})
}

func checkInodes(in *Input, h *hits) {
	in.eachSpace(func(n *cluster.Node, p string, s Space) {
		if s.Inodes > 0 && s.FreeInodes*50 < s.Inodes {
			h.add(n.Name, "directory "+p, "%s: %d of %d inodes are free", s.Purpose, s.FreeInodes, s.Inodes)
		}
	})
}

func checkReadOnly(in *Input, h *hits) {
	in.eachSpace(func(n *cluster.Node, p string, s Space) {
		if s.ReadOnly {
			h.add(n.Name, "directory "+p, "%s: the file system is read-only", s.Purpose)
		}
	})
}

func checkStateDir(in *Input, h *hits) {
	in.eachSpace(func(n *cluster.Node, p string, s Space) {
		switch {
		case s.Purpose != "the daemon's state":
		case s.TemporaryFileSystem:
			h.add(n.Name, "directory "+p, "it is on a file system in memory")
		case s.NetworkFileSystem != "":
			h.add(n.Name, "directory "+p, "it is on a network file system (%s), so the daemon hangs when the file server does", s.NetworkFileSystem)
		}
	})
}

// checkCapacity removes each node in turn and adds up the capacity of the others.
func checkCapacity(in *Input, h *hits) {
	if in.alone() {
		return
	}
	d := in.Definition
	total := 0
	for _, name := range d.ServingNodes() {
		if d.Node(name).Capacity == 0 {
			return // a node without a limit takes everything
		}
		total += d.Node(name).Capacity
	}
	need := 0
	in.eachGroup(func(g *cluster.ResourceGroup) { need += g.Weight })
	for _, lost := range d.ServingNodes() {
		if room := total - d.Node(lost).Capacity; room < need {
			h.add(lost, "node "+lost, "without it the other nodes have a capacity of %d, but all groups together weigh %d", room, need)
		}
	}
}

func checkStopTime(in *Input, h *hits) {
	has := in.Params.Hard - in.Params.Soft
	in.eachApplication(func(a *cluster.ApplicationController) {
		if has > 0 && a.StopTimeout > has {
			h.add("", "application_controller "+a.Name, "its stop may take %v, but a node that is cut off has only %v", a.StopTimeout, has)
		}
	})
}

func checkTooLong(in *Input, h *hits) {
	if in.Definition == nil {
		return
	}
	limit := in.Definition.Settings.MaxEventTime + in.Definition.Settings.MaxGroupTime
	in.eachApplication(func(a *cluster.ApplicationController) {
		for _, t := range []struct {
			what string
			d    time.Duration
		}{{"start", a.StartTimeout}, {"stop", a.StopTimeout}} {
			if limit > 0 && t.d > limit {
				h.add("", "application_controller "+a.Name, "its %s may take %v, but config_too_long is raised after %v", t.what, t.d, limit)
			}
		}
	})
}

func checkMonitorInterval(in *Input, h *hits) {
	in.eachApplication(func(a *cluster.ApplicationController) {
		for _, m := range in.monitorsOf(a, "longrunning") {
			if m.Type == "custom" && m.MonitorInterval > 2*time.Minute {
				h.add("", "application_monitor "+m.Name, "MONITORINTERVAL is %v", m.MonitorInterval)
			}
		}
	})
}

func checkFastVirtual(in *Input, h *hits) {
	if in.Definition == nil || in.Definition.Settings.Profile != "fast" {
		return
	}
	in.each(nil, func(n *cluster.Node, f *Facts) {
		if f.System.Virtual != "" && !f.System.Contained {
			h.add(n.Name, "node "+n.Name, "it is a virtual machine (%s), but PROFILE is fast", f.System.Virtual)
		}
	})
}

func checkGroupErrors(in *Input, h *hits) {
	in.eachInstance(func(g *api.Group, i *api.Instance) {
		if i.State == api.GroupError {
			h.add(i.Node, "resource_group "+g.Name, "it is in ERROR: %s", cmp.Or(i.Reason, "no reason is known")).fixed("repair the cause, then run clmgr clear resource_group " + g.Name)
		}
	})
}

func (in *Input) eachInstance(f func(g *api.Group, i *api.Instance)) {
	if in.Status == nil {
		return
	}
	for k := range in.Status.Groups {
		for i := range in.Status.Groups[k].Instances {
			f(&in.Status.Groups[k], &in.Status.Groups[k].Instances[i])
		}
	}
}

func checkQuarantine(in *Input, h *hits) {
	if in.Status == nil {
		return
	}
	for i := range in.Status.Nodes {
		if n := &in.Status.Nodes[i]; n.State == api.NodeQuarantined {
			h.add(n.Name, "node "+n.Name, "%s", cmp.Or(n.Reason, "no reason is known")).fixed("find the cause of the resets, then run clmgr clear node " + n.Name)
		}
	}
}

func checkVotes(in *Input, h *hits) {
	if in.Status == nil || in.unformatted() != "" {
		return
	}
	if q := in.Status.Cluster.Quorum; q.Risk != "" {
		h.add("", "cluster "+in.Status.Cluster.Name, "%s", q.Risk).fixed(q.Command)
	}
}

// unformatted returns the repository volume that two nodes still have to format. It returns "" if there is none, or the
// definition is not in force.
func (in *Input) unformatted() string {
	d := in.Definition
	if !in.Active || d == nil || len(d.Nodes) != 2 || d.Repository() != nil || len(d.Repositories) == 0 {
		return ""
	}
	return d.Repositories[0].Name
}

func checkVolumeFormatted(in *Input, h *hits) {
	if name := in.unformatted(); name != "" {
		h.add("", "repository "+name, "it is not formatted, so it has no vote").fixed("clmgr format repository " + name)
	}
}

func checkApplicationsRun(in *Input, h *hits) {
	if in.Status == nil {
		return
	}
	for k := range in.Status.Groups {
		g := &in.Status.Groups[k]
		for i := range g.Applications {
			if a := &g.Applications[i]; a.State == api.AppFailed && !a.Restarting {
				h.add(a.Node, "application_controller "+a.Name, "it has failed: %s", cmp.Or(a.Reason, "no reason is known")).fixed("repair it, then run clmgr clear resource_group " + g.Name)
			}
		}
	}
}

func checkQuorum(in *Input, h *hits) {
	if in.Status == nil || in.alone() {
		return
	}
	if q := in.Status.Cluster.Quorum; q.Needed > 0 && q.Alive <= q.Needed && q.Risk == "" {
		h.add("", "cluster "+in.Status.Cluster.Name, "only %d of %d votes are available, and %d are needed", q.Alive, q.Voters, q.Needed)
	}
}

func checkSuspended(in *Input, h *hits) {
	if in.Status == nil {
		return
	}
	for i := range in.Status.Groups {
		if g := &in.Status.Groups[i]; g.Suspended {
			h.add("", "resource_group "+g.Name, "it is suspended").fixed("when the maintenance is over, run clmgr resume resource_group " + g.Name)
		}
	}
	in.eachInstance(func(g *api.Group, i *api.Instance) {
		if i.State == api.GroupUnmanaged {
			h.add(i.Node, "resource_group "+g.Name, "it is UNMANAGED").fixed("when the maintenance is over, run clmgr manage resource_group " + g.Name)
		}
	})
}

func checkUnsynced(in *Input, h *hits) {
	if !in.Unsynced.IsZero() && in.Definition != nil && in.Now.Sub(in.Unsynced) > 24*time.Hour {
		h.add("", "cluster "+in.Definition.Name, "changes have been staged since %s", in.Unsynced.UTC().Format("2006-01-02 15:04"))
	}
}

func checkServices(in *Input, h *hits) {
	if in.Status == nil || in.Status.Cluster.State == api.ClusterOffline {
		return // all are stopped: the cluster is still being set up
	}
	for i := range in.Status.Nodes {
		if n := &in.Status.Nodes[i]; !n.Witness && (n.State == api.NodeOffline || n.State == api.NodeUnmanaged) {
			h.add(n.Name, "node "+n.Name, "its cluster services are %s", n.State).fixed("clmgr online node " + n.Name)
		}
	}
}

func checkOffline(in *Input, h *hits) {
	if in.Status == nil || in.Status.Cluster.State != api.ClusterStable && in.Status.Cluster.State != api.ClusterError {
		return
	}
	for i := range in.Status.Groups {
		g := &in.Status.Groups[i]
		live := slices.ContainsFunc(g.Instances, func(x api.Instance) bool { return x.State != api.GroupOffline })
		if live || len(g.Instances) == 0 {
			continue
		}
		due := ""
		for _, x := range g.Instances {
			if x.Due != "" {
				due = fmt.Sprintf(" (due to %s)", strings.ToLower(x.Due))
			}
		}
		h.add("", "resource_group "+g.Name, "it is offline on all nodes%s", due).fixed("clmgr explain " + g.Name + " shows the reason")
	}
}
