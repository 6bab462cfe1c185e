package formats

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// OfDefinition returns the oldest format in which the definition can be written.
func OfDefinition(d *cluster.Definition) int {
	if d == nil {
		return 1
	}
	if slices.ContainsFunc(d.ApplicationControllers, func(a cluster.ApplicationController) bool { return a.NamesForeignRepMode() }) {
		return 14 // an older daemon would not wait for a standby
	}
	if slices.ContainsFunc(d.ResourceGroups, func(g cluster.ResourceGroup) bool { return g.NFSState != "" || g.WritesReach == cluster.WritesReachAny }) {
		return 14 // an older daemon would drop the choice, and the default would take its place
	}
	if slices.ContainsFunc(d.ServiceIPs, func(s cluster.ServiceIP) bool { return s.Routed || s.RoutedBy != "" }) ||
		slices.ContainsFunc(d.ResourceGroups, func(g cluster.ResourceGroup) bool { return g.ProbePort != 0 }) ||
		slices.ContainsFunc(d.Conditions, func(c cluster.Condition) bool { return c.StandbyOf != "" }) {
		return 13 // an older daemon would take a group over, and no client would find it
	}
	if slices.ContainsFunc(d.Events, func(e cluster.EventCommands) bool { return cluster.NeedsFormat13(e.Name) }) ||
		slices.ContainsFunc(d.Methods, func(m cluster.Method) bool { return slices.ContainsFunc(m.Events, cluster.NeedsFormat13) }) {
		return 13 // an older daemon would call the definition invalid, and refuse every change
	}
	if slices.ContainsFunc(d.Methods, func(m cluster.Method) bool { return slices.ContainsFunc(m.Events, cluster.NeedsFormat12) }) {
		return 12 // an older daemon would call the definition invalid, and refuse every change
	}
	if d.UsesSites() || d.Settings.Dialect+d.Settings.BadLink != "" || slices.ContainsFunc(d.ApplicationControllers, func(a cluster.ApplicationController) bool {
		return a.Assistant+a.StandbyAssistant != "" || a.MonitorsSuspended
	}) {
		return 12 // an older daemon does not know the keys
	}
	if d.Settings.TakeDisks {
		return 11 // an older daemon would clear the reservations that keep a lost node from the disks
	}
	if d.Settings.NoPortProbes || slices.ContainsFunc(d.ApplicationControllers, namesConfig) {
		return 11 // an older daemon does not know the keys
	}
	if slices.ContainsFunc(d.ApplicationMonitors, func(m cluster.ApplicationMonitor) bool { return m.Asks() }) ||
		slices.ContainsFunc(d.Conditions, func(c cluster.Condition) bool { return c.Endpoint().Given() }) {
		return 11 // an older daemon would restart the application, and let the condition pass
	}
	if slices.ContainsFunc(d.ApplicationControllers, func(a cluster.ApplicationController) bool { return a.Detached }) ||
		slices.ContainsFunc(d.Conditions, func(c cluster.Condition) bool { return c.Detached || c.Timeout != 0 }) {
		return 11 // an older daemon would kill the scripts early, or what they have started
	}
	if len(d.Conditions) > 0 || slices.ContainsFunc(d.Dependencies, func(x cluster.Dependency) bool { return len(x.Apart) > 0 }) {
		return 10 // an older leader would place groups without regard to them
	}
	if slices.ContainsFunc(d.Nodes, func(n cluster.Node) bool { return n.Witness }) {
		return 10 // an older leader would declare a witness dead, because it has no deadman
	}
	if len(d.MirroredDisks) > 0 || slices.ContainsFunc(d.ApplicationControllers, func(a cluster.ApplicationController) bool { return a.Promotable }) {
		return 10 // an older leader would start the group on a stale copy
	}
	if hasGreatGrandchild(d) {
		return 10 // an older daemon would call the definition invalid, and refuse every change
	}
	for i := range d.ApplicationControllers {
		if d.ApplicationControllers[i].MonitorTimeout != 0 {
			return 10 // an older daemon would restart an application whose monitor is slow
		}
	}
	if slices.ContainsFunc(d.FenceDevices, func(f cluster.FenceDevice) bool { return f.PowerOn }) {
		return 10 // an older leader would leave the node off
	}
	if d.Settings.Tolerance != 0 {
		return 10
	}
	if slices.ContainsFunc(d.Backups, func(j cluster.Backup) bool { return len(j.Encrypt) > 0 || j.Guard != "" }) {
		return 10 // an older daemon would store the image in the clear, and keep other images
	}
	if slices.ContainsFunc(d.Backups, func(j cluster.Backup) bool { return j.TimeZone != "" }) ||
		slices.ContainsFunc(d.FallbackTimers, func(t cluster.FallbackTimer) bool { return t.TimeZone != "" }) {
		return 10 // an older daemon would read the time as UTC
	}
	if slices.ContainsFunc(d.Methods, func(m cluster.Method) bool { return slices.ContainsFunc(m.Events, cluster.NeedsFormat10) }) {
		return 10 // an older daemon would call the definition invalid, and refuse every change
	}
	if len(d.Stores)+len(d.Backups) > 0 {
		return 9
	}
	if slices.ContainsFunc(d.ApplicationMonitors, func(m cluster.ApplicationMonitor) bool { return m.WatchesStart() }) {
		return 9 // an older daemon would consider the application dead and restart it
	}
	if slices.ContainsFunc(d.ServiceIPs, func(s cluster.ServiceIP) bool { return s.NoConnectionReset }) {
		return 9
	}
	if len(d.Settings.AcquisitionOrder)+len(d.Settings.ReleaseOrder) > 0 {
		return 7 // an older leader would start them concurrently
	}
	if len(d.UserEvents) > 0 {
		return 7
	}
	for i := range d.FenceDevices {
		if f := &d.FenceDevices[i]; f.Storage || f.CheckInterval != nil {
			return 7 // an older daemon would mistake disk fencing for a power-off
		}
	}
	if len(d.RawDisks) > 0 || slices.ContainsFunc(d.ResourceGroups, func(g cluster.ResourceGroup) bool { return g.AllFileSystems }) {
		return 7 // an older daemon would call a group released or healthy without probing them
	}
	for i := range d.Methods {
		if d.Methods[i].Type == cluster.MethodNotify {
			return 5
		}
	}
	for i := range d.VolumeGroups {
		if d.VolumeGroups[i].Critical {
			return 5
		}
	}
	if len(d.Events) > 0 {
		return 4
	}
	s := &d.Settings
	if s.ActionPlan != "" || s.NoRepositoryReplacement || s.RepositoryLossTime != 0 {
		return 4
	}
	for i := range d.Repositories {
		if d.Repositories[i].Lost {
			return 4 // an older daemon would put it to use again
		}
	}
	if len(d.FileCollections) > 0 || s.FreeCommands || s.CollectionInterval != 0 {
		return 4
	}
	for i := range d.ResourceGroups {
		if d.ResourceGroups[i].Ordered() {
			return 4 // an older daemon would acquire them in another order
		}
	}
	for i := range d.Networks {
		if cluster.SourceRuleOf(d.Networks[i].Distribution) != cluster.SourceSystem {
			return 4 // an older daemon knows no such preference
		}
	}
	if len(d.VolumeGroups)+len(d.NFSExports)+len(d.Repositories) > 0 {
		return 2
	}
	for i := range d.Nodes {
		if len(d.Nodes[i].Interfaces) > 0 {
			return 2
		}
	}
	for i := range d.Networks {
		if len(d.Networks[i].ProbeTargets) > 0 {
			return 2
		}
	}
	for i := range d.ApplicationControllers {
		if d.ApplicationControllers[i].Agent != "" {
			return 2
		}
	}
	if len(d.Methods)+len(d.Waivers) > 0 || s.VerificationHour != 0 || s.NoDailyVerification || s.VerificationInterval != 0 || s.Changes != "" {
		return 2
	}
	// An older daemon would treat an agent's application as one without scripts. It would also accept each device of a
	// fence level as proof, although none proves anything by itself.
	for i := range d.ApplicationControllers {
		if d.ApplicationControllers[i].OwnTimes() {
			return 2
		}
	}
	for i := range d.ApplicationMonitors {
		if m := &d.ApplicationMonitors[i]; m.Type == "agent" || m.Depth != 0 {
			return 2
		}
	}
	for i := range d.FenceDevices {
		if len(d.FenceDevices[i].Levels) > 0 {
			return 2
		}
	}
	for i := range d.ResourceGroups {
		if d.ResourceGroups[i].RecoveryMethod != "" {
			return 2
		}
	}
	return 1
}

func namesConfig(a cluster.ApplicationController) bool { return len(a.Config) > 0 }

// hasGreatGrandchild reports whether a chain of parents and children has more than three groups. The middle link of
// such a chain has a parent that is also a child, and a child that is also a parent.
func hasGreatGrandchild(d *cluster.Definition) bool {
	isParent, isChild := map[string]bool{}, map[string]bool{}
	for _, x := range d.Dependencies {
		if x.Parent != "" {
			isParent[x.Parent], isChild[x.Child] = true, true
		}
	}
	return slices.ContainsFunc(d.Dependencies, func(x cluster.Dependency) bool { return isChild[x.Parent] && isParent[x.Child] })
}
