package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
)

// systemDirectories must not be mounted over, because that would hide files that the machine or Holdfast needs. Their
// subdirectories may be: /usr/sap, /var/lib/pgsql.
var systemDirectories = []string{"/", "/bin", "/boot", "/dev", "/etc", "/lib", "/lib64", "/proc", "/root", "/run", "/sbin", "/sys", "/tmp", "/usr", "/usr/bin", "/usr/lib",
	"/usr/lib64", "/usr/sbin", "/usr/share", "/var", "/var/lib", "/var/log", "/var/run"}

// closedDirectories are the kernel's directories and Holdfast's default ones, which a node's file can override. Nothing
// may be mounted below them either.
var closedDirectories = []string{"/dev", "/proc", "/sys", "/etc/holdfast", "/run/holdfast", "/var/hacmp", "/var/lib/holdfast", "/var/log/holdfast", "/var/run/holdfast"}

// NeededBySystem reports whether a file system that is mounted on the directory would hide what the machine or Holdfast needs.
func NeededBySystem(dir string) bool {
	return slices.Contains(systemDirectories, dir) || slices.ContainsFunc(closedDirectories, func(c string) bool { return dir == c || strings.HasPrefix(dir, c+"/") })
}

// sharedTypes are the file systems that may be mounted on several nodes at once.
var sharedTypes = []string{"nfs", "nfs3", "nfs4", "gpfs", "mmfs", "gfs2", "ocfs2", "glusterfs", "ceph", "cifs", "lustre"}

func (v resourceRules) fileSystems() {
	for i, f := range v.d.FileSystems {
		p := fmt.Sprintf("file_systems[%d]", i)
		v.device(p+".device", f)
		if v.absolute(p+".mount_point", f.MountPoint) && NeededBySystem(f.MountPoint) {
			v.add(p+".mount_point", "another directory, for example /data", "%s is needed by the system or by Holdfast", f.MountPoint)
		}
		if strings.ContainsAny(f.Type, "/ \t,") {
			v.add(p+".type", "a type that mount -t accepts", "the type %q is not valid", f.Type)
		}
		if strings.ContainsAny(f.Options, " \t") {
			v.add(p+".options", "options separated by commas, without blanks", "the options %q are not valid", f.Options)
		}
		v.oneOf(p+".check", f.Check, "fsck", "none")
		v.within(p+".stop_timeout", f.StopTimeout, 24*time.Hour)
	}
}

func (v resourceRules) volumeGroups() {
	owner := map[string]int{} // disk -> volume group
	for i, g := range v.d.VolumeGroups {
		p := fmt.Sprintf("volume_groups[%d]", i)
		v.oneOf(p+".mode", g.Mode, VolumeGroupExclusive, VolumeGroupEnhanced)
		v.distinct(p+".physical_volumes", g.PhysicalVolumes)
		for j, disk := range g.PhysicalVolumes {
			at := fmt.Sprintf("%s.physical_volumes[%d]", p, j)
			if disk == "" || strings.ContainsAny(disk, "/ \t,") {
				v.add(at, "the disk's PVID, as lspv shows it (00f6f42a8bd9ee03)", "%q is not the identifier of a disk", disk)
			}
			if o, taken := owner[disk]; taken && o != i {
				v.add(at, "another disk", "%s already belongs to volume group %s", disk, v.d.VolumeGroups[o].Name)
			}
			owner[disk] = i
		}
		if g.FailureAction != "" && !g.Critical {
			v.add(p+".failure_action", "critical: true, or leave it out", "failure_action has no effect on a volume group that is not critical, because its group moves when it is lost")
		}
		if g.FailureAction != "" {
			v.oneOf(p+".failure_action", g.FailureAction, VolumeGroupHalt, VolumeGroupNotify)
		}
		v.inRange(p+".major_number", g.MajorNumber, 0, 1<<20)
	}
}

const (
	octalDigits = "01234567"
	digits      = octalDigits + "89"
	hexDigits   = digits + "abcdefABCDEF"
	letters     = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

// madeOf reports whether the text is not empty and has only these characters.
func madeOf(s, characters string) bool { return s != "" && strings.Trim(s, characters) == "" }

// isPVID reports whether the text has the form of AIX's identifier of a disk.
func isPVID(s string) bool { return madeOf(s, hexDigits) && (len(s) == 16 || len(s) == 32) }

// isAccount reports whether the text can be a user's or a group's name, or its number.
func isAccount(s string) bool {
	return madeOf(s, digits) && len(s) < 10 || madeOf(s, letters+digits+"_.-$") && strings.IndexAny(s, letters+"_") == 0
}

func (v resourceRules) rawDisks() {
	const want = "a path that is the same on all nodes, for example /dev/disk/by-id/wwn-0x6005076801810523, or on AIX a PVID (00f6f42a8bd9ee03)"
	owner, volumes := map[string]int{}, map[string]string{}
	for _, g := range v.d.VolumeGroups {
		for _, disk := range g.PhysicalVolumes {
			volumes[disk] = g.Name
		}
	}
	for i, r := range v.d.RawDisks {
		p := fmt.Sprintf("raw_disks[%d]", i)
		name, ours := strings.CutPrefix(r.Device, RawDiskDir+"/")
		if !isPVID(r.Device) && (!strings.HasPrefix(r.Device, "/dev/") || ours && !v.has("mirrored_disk", name)) {
			v.add(p+".device", want, "the device %q is not valid", r.Device)
		} else if strings.HasPrefix(r.Device, "/") {
			v.absolute(p+".device", r.Device)
		}
		if other, taken := owner[r.Device]; taken {
			v.add(p+".device", "another disk", "%s already belongs to raw_disk %s", r.Device, v.d.RawDisks[other].Name)
		}
		owner[r.Device] = i
		if g := volumes[r.Device]; g != "" {
			v.add(p+".device", "another disk", "%s belongs to volume group %s", r.Device, g)
		}
		if mode := strings.TrimPrefix(r.Permissions, "0"); len(mode) != 3 || !madeOf(mode, octalDigits) {
			v.add(p+".permissions", "octal digits, for example 0660", "the permissions %q are not valid", r.Permissions)
		}
		for _, w := range [][2]string{{"owner", r.Owner}, {"group", r.Group}} {
			if w[1] != "" && !isAccount(w[1]) {
				v.add(p+"."+w[0], "the name or number of a user or group of the system", "the %s %q is not valid", w[0], w[1])
			}
		}
	}
}

// allFileSystems checks a group that has all file systems of its volume groups.
func (v groupRules) allFileSystems(p string, g *ResourceGroup) {
	switch {
	case !g.AllFileSystems:
	case len(g.FileSystems) > 0:
		v.add(p+"all_file_systems", "either all file systems or a list", "the group has both a list of file systems and all file systems of its volume groups")
	case len(g.VolumeGroups) == 0:
		v.add(p+"all_file_systems", "volume groups, or a list of file systems", "the group has no volume groups, so it has no file systems of theirs")
	}
}

func (v resourceRules) nfsExports() {
	for i, e := range v.d.NFSExports {
		p := fmt.Sprintf("nfs_exports[%d]", i)
		v.absolute(p+".directory", e.Directory)
		v.distinct(p+".clients", e.Clients)
		for j, c := range e.Clients {
			if c == "" || strings.ContainsAny(c, " \t,:()") && !strings.Contains(c, "::") {
				v.add(fmt.Sprintf("%s.clients[%d]", p, j), "a host name, an address or a network", "the client %q is not valid", c)
			}
		}
		if strings.ContainsAny(e.Options, " \t()") || strings.HasPrefix(e.Options, "-") {
			v.add(p+".options", "options separated by commas, without blanks", "the options %q are not valid", e.Options)
		}
	}
	v.nfsStates()
}

func (v resourceRules) device(path string, f FileSystem) {
	const want = "a path (/dev/datavg/lv1), UUID=..., LABEL=..., or host:/path for a network file system"
	switch {
	case f.Device == "":
		v.add(path, want, "the device is missing")
	case strings.HasPrefix(f.Device, "/"):
		v.absolute(path, f.Device)
	case tagged(f.Device), slices.Contains(sharedTypes, f.Type), f.Type == "tmpfs":
	default:
		v.add(path, want, "the device %q is not valid", f.Device)
	}
}

func tagged(device string) bool {
	for _, t := range []string{"UUID=", "LABEL=", "PARTUUID=", "PARTLABEL="} {
		if strings.HasPrefix(device, t) && len(device) > len(t) {
			return true
		}
	}
	return false
}

func (v resourceRules) controllers() {
	for i, a := range v.d.ApplicationControllers {
		p := fmt.Sprintf("application_controllers[%d]", i)
		v.oneOf(p+".startup_mode", a.StartupMode, "foreground", "background")
		if a.Agent != "" {
			v.agent(p, &a)
		} else {
			v.script(p+".start_script", a.StartScript, true)
			v.script(p+".stop_script", a.StopScript, true)
			if len(a.Params) > 0 {
				v.add(p+".params", "an agent, or start_args", "parameters are for agents, not for scripts")
			}
		}
		v.agentMonitors(p, &a)
		v.promotable(p, &a)
		v.detached(p, &a)
		if !a.OwnTimes() || a.StartTimeout != 0 {
			v.within(p+".start_timeout", a.StartTimeout, 7*24*time.Hour)
		}
		if !a.OwnTimes() || a.StopTimeout != 0 {
			v.within(p+".stop_timeout", a.StopTimeout, 7*24*time.Hour)
		}
		if a.MonitorTimeout != 0 {
			v.within(p+".monitor_timeout", a.MonitorTimeout, 24*time.Hour)
			if !a.OwnTimes() {
				v.add(p+".monitor_timeout", "leave it out, and set monitor_interval of its monitor",
					"it is only for applications that an agent or systemd runs")
			}
		}
		v.distinct(p+".monitors", a.Monitors)
		v.configPaths(p+".config", a.Config)
		v.script(p+".reload_script", a.ReloadScript, len(a.ReloadArgs) > 0)
		v.script(p+".assistant", a.Assistant, len(a.AssistantArgs) > 0)
		v.script(p+".standby_assistant", a.StandbyAssistant, len(a.StandbyAssistantArgs) > 0)
	}
}

// maxConfigPaths bounds what the nodes read and compare for one application.
const maxConfigPaths = 64

func (v resourceRules) configPaths(p string, paths []string) {
	const want = "the absolute path of a file or directory, for example /etc/app"
	if len(paths) > maxConfigPaths {
		v.add(p, fmt.Sprintf("at most %d; name their directories", maxConfigPaths), "the list has %d paths", len(paths))
		return
	}
	v.distinct(p, paths)
	for i, path := range paths {
		switch at := fmt.Sprintf("%s[%d]", p, i); {
		case path == "": // distinct has reported it
		case !strings.HasPrefix(path, "/"):
			v.add(at, want, "the path %q is not absolute", path)
		case path == "/":
			v.add(at, want, "the root directory is not the configuration of one application")
		case strings.ContainsFunc(path, unicode.IsControl):
			v.add(at, want, "the path %q has control characters", path)
		default:
			v.absolute(at, path)
		}
	}
}

// script checks the path of a program. Each node checks whether it exists and is safe to run.
func (v *validator) script(path, value string, needed bool) {
	switch {
	case value == "" && needed:
		v.add(path, "an absolute path", "the script is missing")
	case value == "":
	case strings.ContainsAny(value, " \t") && strings.HasPrefix(value, "/"):
		v.add(path, "only the path; use a wrapper script, or where there is one the list of arguments, such as start_args",
			"the path %q has blanks", value)
	default:
		v.absolute(path, value)
	}
}

func (v resourceRules) monitors() {
	for i := range v.d.ApplicationMonitors {
		v.monitor(fmt.Sprintf("application_monitors[%d].", i), &v.d.ApplicationMonitors[i])
	}
}

func (v resourceRules) monitor(p string, m *ApplicationMonitor) {
	if v.oneOf(p+"type", m.Type, "process", "custom", "agent", MonitorPort, MonitorURL) {
		v.monitorType(p, m)
		v.monitorEndpoint(p, m)
	}
	v.oneOf(p+"mode", m.Mode, "longrunning", "startup", "both")
	v.oneOf(p+"failure_action", m.FailureAction, FailureNotify, FailureFallover)
	v.within(p+"monitor_interval", m.MonitorInterval, 1024*time.Second)
	v.within(p+"stabilization", m.Stabilization, time.Hour)
	v.inRange(p+"instance_count", m.InstanceCount, 1, 1024)
	v.inRange(p+"hung_signal", m.HungSignal, 1, 63)
	v.inRange(p+"restart_count", *m.RestartCount, 0, 100)
	if least := m.leastRestartInterval(); m.RestartInterval < least {
		v.add(p+"restart_interval", "at least "+FormatDuration(least)+", or nothing",
			"%v is shorter than restart_count restarts may take, so they would never be used up", m.RestartInterval)
	}
	v.script(p+"notify_method", m.NotifyMethod, false)
	v.script(p+"cleanup_method", m.CleanupMethod, false)
	v.script(p+"restart_method", m.RestartMethod, false)
}

// monitorType checks the fields that are specific to one type of monitor.
func (v resourceRules) monitorType(p string, m *ApplicationMonitor) {
	if len(m.MonitorArgs) > 0 && m.MonitorMethod == "" {
		v.add(p+"monitor_args", "leave them out, or give monitor_method", "there is no monitor_method that could get them")
	}
	if m.Type == "agent" {
		v.inRange(p+"depth", m.Depth, 0, 100)
		if m.MonitorMethod != "" {
			v.add(p+"monitor_method", "leave it out, or use type custom", "a monitor of type agent has no monitor_method")
		}
	} else if m.Depth != 0 {
		v.add(p+"depth", "leave it out, or use type agent", "only a monitor of type agent has a depth")
	}
	if m.Type != "process" {
		v.script(p+"monitor_method", m.MonitorMethod, m.Type == "custom")
		for _, f := range []struct {
			key   string
			given bool
		}{{"processes", len(m.Processes) > 0}, {"pid_file", m.PIDFile != ""}, {"owner", m.Owner != ""}, {"instance_count", m.InstanceCount != 1}} {
			if f.given {
				v.add(p+f.key, "leave it out, or use type process", "a monitor of type %s has no %s", m.Type, f.key)
			}
		}
		return
	}
	if m.MonitorMethod != "" {
		v.add(p+"monitor_method", "leave it out, or use type custom", "a monitor of type process has no monitor_method")
	}
	if m.WatchesStart() {
		if m.Mode != "longrunning" {
			v.add(p+"processes", "names of processes, or a pid_file", "a process monitor that checks the start needs to know which processes to look for")
		}
		if m.Owner != "" || m.InstanceCount != 1 {
			v.add(p+"processes", "names of processes, or a pid_file", "owner and instance_count need the processes to which they apply")
		}
	}
	v.distinct(p+"processes", m.Processes)
	if m.PIDFile != "" {
		v.absolute(p+"pid_file", m.PIDFile)
	}
}

func (v *validator) inRange(path string, n, least, most int) {
	if n < least || n > most {
		v.add(path, fmt.Sprintf("%d to %d", least, most), "the value %d is not allowed", n)
	}
}

func (v groupRules) groups() {
	for i := range v.d.ResourceGroups {
		g, p := &v.d.ResourceGroups[i], fmt.Sprintf("resource_groups[%d].", i)
		if len(g.Nodes) == 0 {
			v.add(p+"nodes", "the nodes in order of priority", "the group has no nodes")
		}
		v.distinct(p+"nodes", g.Nodes)
		v.distinct(p+"service_ips", g.ServiceIPs)
		v.distinct(p+"volume_groups", g.VolumeGroups)
		v.distinct(p+"file_systems", g.FileSystems)
		v.distinct(p+"raw_disks", g.RawDisks)
		v.distinct(p+"nfs_exports", g.NFSExports)
		v.allFileSystems(p, g)
		v.distinct(p+"applications", g.Applications)
		v.policies(p, g)
		v.priorityPolicy(p, g)
		v.concurrent(p, g)
		v.reachable(p, g)
		v.conditions(p, g)
		v.detached(p, g)
		v.probePort(p, g)
		if g.RecoveryMethod != "" {
			v.oneOf(p+"recovery_method", g.RecoveryMethod, RecoverInParallel, RecoverSequentially)
		}
		v.oneOf(p+"on_release_failure", g.OnReleaseFailure, OnReleaseFailureAuto, OnReleaseFailureError, OnReleaseFailureReset)
		if g.Weight < 0 {
			v.add(p+"weight", "0 (not counted) or more", "the weight %d is not allowed", g.Weight)
		}
	}
}

// policies allows the same combinations as PowerHA's verification. A timer on a group that never falls back is
// harmless.
func (v groupRules) policies(p string, g *ResourceGroup) {
	good := v.oneOf(p+"startup", string(g.Startup), "OHN", "OFAN", "OAAN", "OUDP")
	good = v.oneOf(p+"fallover", string(g.Fallover), "FNPN", "FUDNP", "BO") && good
	good = v.oneOf(p+"fallback", string(g.Fallback), "NFB", "FBHPN") && good
	if !good {
		return
	}
	switch g.Startup {
	case OnlineOnAllAvailable:
		if g.Fallover != FalloverBringOffline {
			v.add(p+"fallover", "BO", "a group that runs on all nodes (OAAN) cannot have the failover policy %s", g.Fallover)
		}
		if g.Fallback != NeverFallback {
			v.add(p+"fallback", "NFB", "a group that runs on all nodes (OAAN) cannot fall back")
		}
	case OnlineUsingDistribution:
		if g.Fallover == FalloverBringOffline {
			v.add(p+"fallover", "FNPN or FUDNP", "a group that is distributed at start (OUDP) cannot have BO")
		}
		if g.Fallback != NeverFallback {
			v.add(p+"fallback", "NFB", "a group that is distributed at start (OUDP) cannot fall back")
		}
	}
}

// priorityPolicy checks the dynamic node priority policy. Whether the script for least and most exists is left to
// verification, because a simulation is given the answers directly.
func (v groupRules) priorityPolicy(p string, g *ResourceGroup) {
	legal := []string{PriorityMemory, PriorityCPU, PriorityDisk, PriorityLeast, PriorityMost}
	switch {
	case g.Fallover == FalloverUsingDNP && g.NodePriorityPolicy == "":
		v.add(p+"node_priority_policy", "one of "+strings.Join(legal, ", "), "FUDNP needs a node_priority_policy to choose a node")
	case g.NodePriorityPolicy == "":
	case !v.oneOf(p+"node_priority_policy", g.NodePriorityPolicy, legal...):
	case g.Fallover != FalloverUsingDNP:
		v.add(p+"node_priority_policy", "leave it out, or use fallover FUDNP", "node_priority_policy needs fallover FUDNP, but fallover is %s", g.Fallover)
	}
	asks := g.NodePriorityPolicy == PriorityLeast || g.NodePriorityPolicy == PriorityMost
	if !asks && g.NodePriorityScript != "" {
		v.add(p+"node_priority_script", "leave it out, or use node_priority_policy least or most", "only the policies least and most use a script")
	}
	if !asks && g.NodePriorityTimeout != 0 {
		v.add(p+"node_priority_timeout", "leave it out, or use node_priority_policy least or most", "only the policies least and most use a script")
	}
	v.script(p+"node_priority_script", g.NodePriorityScript, false)
	if asks {
		v.within(p+"node_priority_timeout", g.NodePriorityTimeout, time.Hour)
	}
}

// concurrent checks that a group that runs everywhere has no exclusive resource.
func (v groupRules) concurrent(p string, g *ResourceGroup) {
	if !g.Concurrent() {
		return
	}
	if len(g.ServiceIPs) > 0 {
		v.add(p+"service_ips", "leave them out, or use another startup policy", "a group that runs on all nodes (OAAN) cannot hold an address")
	}
	if len(g.VolumeGroups) > 0 {
		v.add(p+"volume_groups", "leave them out, or use another startup policy", "a group that runs on all nodes (OAAN) cannot hold a volume group")
	}
	if len(g.RawDisks) > 0 {
		v.add(p+"raw_disks", "leave them out, or use another startup policy", "a group that runs on all nodes (OAAN) cannot hold a raw disk")
	}
	for i, name := range g.FileSystems {
		at, ok := v.known["file_system"][name]
		if ok && !slices.Contains(sharedTypes, v.d.FileSystems[at].Type) {
			v.add(fmt.Sprintf("%sfile_systems[%d]", p, i), "a shared type ("+strings.Join(sharedTypes, ", ")+"), or another startup policy",
				"file system %s of type %q must not be mounted on several nodes at once, but OAAN would do that", name, v.d.FileSystems[at].Type)
		}
	}
}

// reachable checks that at least one node of the group has each network that the group needs.
func (v groupRules) reachable(p string, g *ResourceGroup) {
	if !v.addressesKnown() || len(g.Nodes) == 0 {
		return
	}
	for _, w := range v.d.NetworksOf(g) {
		if !v.has("network", w) {
			continue
		}
		here := slices.ContainsFunc(g.Nodes, func(n string) bool { x := v.node(n); return x != nil && x.Addresses[w] != "" })
		if !here {
			v.add(p+"nodes", "a node with an address on it", "no node of the group is on network %s, which the group's addresses need", w)
		}
	}
}

// sharedResources checks that each exclusive resource is listed once: by one group, under one mount point.
func (v groupRules) sharedResources() {
	for i := range v.d.ResourceGroups {
		g, p := &v.d.ResourceGroups[i], fmt.Sprintf("resource_groups[%d].", i)
		v.listedOnce(p+"service_ips", "service_ip", g.ServiceIPs, i)
		v.listedOnce(p+"volume_groups", "volume_group", g.VolumeGroups, i)
		v.listedOnce(p+"file_systems", "file_system", g.FileSystems, i)
		v.listedOnce(p+"raw_disks", "raw_disk", g.RawDisks, i)
		v.listedOnce(p+"mirrored_disks", "mirrored_disk", g.MirroredDisks, i)
		v.listedOnce(p+"nfs_exports", "nfs_export", g.NFSExports, i)
		v.listedOnce(p+"applications", "application_controller", g.Applications, i)
	}
	v.mountPoints()
	v.devices()
}

func (v groupRules) listedOnce(path, class string, list []string, group int) {
	if v.usedBy[class] == nil {
		v.usedBy[class] = map[string]int{}
	}
	for i, name := range list {
		first, used := v.usedBy[class][name]
		if !used {
			v.usedBy[class][name] = group
		} else if first != group {
			v.add(fmt.Sprintf("%s[%d]", path, i), "name it in one group only", "%s %s belongs to group %s and to group %s", class, name,
				v.d.ResourceGroups[first].Name, v.d.ResourceGroups[group].Name)
		}
	}
}

// groupOf returns the index of the group that holds a file system, or -1 if there is none.
func (v groupRules) groupOf(fileSystem string) int {
	if i, ok := v.usedBy["file_system"][fileSystem]; ok {
		return i
	}
	return -1
}

// mountPoints reports two file systems with the same mount point, and nested file systems in different groups, which
// could run on different nodes. Within one group the outer is mounted first.
func (v groupRules) mountPoints() {
	at := map[string]int{}
	for i, f := range v.d.FileSystems {
		if first, twice := at[f.MountPoint]; twice && f.MountPoint != "" {
			v.add(fmt.Sprintf("file_systems[%d].mount_point", i), "another directory", "%s is also the mount point of file_systems[%d] (%s)",
				f.MountPoint, first, v.d.FileSystems[first].Name)
			continue
		}
		at[f.MountPoint] = i
	}
	for i, f := range v.d.FileSystems {
		inner := v.groupOf(f.Name)
		for dir := parentDir(f.MountPoint); dir != ""; dir = parentDir(dir) {
			o, ok := at[dir]
			if ok && inner >= 0 {
				if outer := v.groupOf(v.d.FileSystems[o].Name); outer >= 0 && outer != inner {
					v.add(fmt.Sprintf("file_systems[%d].mount_point", i), "one group for both, or another directory",
						"%s lies inside %s, which is in another group (%s)", f.MountPoint, dir, v.d.ResourceGroups[outer].Name)
				}
			}
		}
	}
}

// parentDir returns the parent directory, or "" for the root.
func parentDir(p string) string {
	i := strings.LastIndexByte(p, '/')
	if i <= 0 {
		return ""
	}
	return p[:i]
}

// ofOtherGroup reports a file system that another group already has because it takes all file systems of its volume
// groups.
func (v groupRules) ofOtherGroup(i int, f *FileSystem) {
	at := v.groupOf(f.Name)
	for k := range v.d.ResourceGroups {
		g := &v.d.ResourceGroups[k]
		if at < 0 || k == at || !g.AllFileSystems {
			continue
		}
		for _, name := range g.VolumeGroups {
			if OnVolumeGroup(f.Device, name) {
				v.add(fmt.Sprintf("file_systems[%d].device", i), "another device", "%s belongs to volume group %s, and group %s has all file systems of that volume group",
					f.Device, name, g.Name)
			}
		}
	}
}

// OnVolumeGroup reports whether the device is a logical volume of the volume group, by the names that LVM on Linux gives it.
func OnVolumeGroup(device, group string) bool {
	rest, mapped := strings.CutPrefix(device, "/dev/mapper/"+strings.ReplaceAll(group, "-", "--")+"-")
	return strings.HasPrefix(device, "/dev/"+group+"/") || mapped && rest != "" && rest[0] != '-'
}

// oneName returns a canonical name for a device with predictable aliases: a Linux logical volume, or a udev link by
// tag. Other links are known only on the nodes, where verification finds them.
func oneName(device string) string {
	if tag, value, ok := strings.Cut(device, "="); ok && tagged(device) {
		return "/dev/disk/by-" + strings.ToLower(tag) + "/" + strings.Trim(value, `"`)
	}
	rest, ok := strings.CutPrefix(device, "/dev/")
	group, volume, two := strings.Cut(rest, "/")
	if !ok || !two || group == "mapper" || group == "disk" || strings.Contains(volume, "/") {
		return device
	}
	double := func(s string) string { return strings.ReplaceAll(s, "-", "--") }
	return "/dev/mapper/" + double(group) + "-" + double(volume)
}

// devices reports a device that two groups would mount.
func (v groupRules) devices() {
	first, raw := map[string]int{}, map[string]string{}
	for _, r := range v.d.RawDisks {
		raw[oneName(r.Device)] = r.Name
	}
	for i, f := range v.d.FileSystems {
		if !f.exclusive() {
			continue
		}
		device := oneName(f.Device)
		if name := raw[device]; name != "" {
			v.add(fmt.Sprintf("file_systems[%d].device", i), "another device", "%s belongs to raw_disk %s", f.Device, name)
		}
		v.ofOtherGroup(i, &f)
		o, twice := first[device]
		if !twice {
			first[device] = i
			continue
		}
		a, b := v.groupOf(v.d.FileSystems[o].Name), v.groupOf(f.Name)
		if a >= 0 && b >= 0 && a != b {
			v.add(fmt.Sprintf("file_systems[%d].device", i), "another device", "%s is also the device of file system %s, which belongs to group %s",
				f.Device, v.d.FileSystems[o].Name, v.d.ResourceGroups[a].Name)
		}
	}
}
