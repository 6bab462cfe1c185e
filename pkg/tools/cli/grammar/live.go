package grammar

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
)

// DiskName is a disk as AIX's commands name it: without its directory.
func DiskName(device string) string { return strings.TrimPrefix(device, "/dev/") }

// A liveAttribute is one that a query shows and that is not part of the definition.
type liveAttribute struct {
	Name string
	Doc  string
	Get  func(st *api.Status, object string) string // nil if package powerha works it out
}

// Appended names, by class, the attributes that a query shows after all others, in this order. Scripts count the fields
// of colon output, so a new live attribute is added to the end of its class's list here. So is a new attribute of the
// definition, if the class has a list.
var Appended = map[string][]string{
	"cluster": {"TOLERANCE", "BEARS", "TAKEOVER", "LOST_SERVER", "PORT_PROBES", "DIALECT", "BAD_LINK", "SITE_POLICY_FAILURE_ACTION"},
	"resource_group": {"COPIES", "EXPORT_FILESYSTEM", "EXPORT_FILESYSTEM_V4", "MOUNT_FILESYSTEM", "NFS_NETWORK", "SITE_POLICY",
		"SECONDARYNODES", "SITE_POLICY_FAILURE_ACTION", "WRITES_REACH", "PROBE_PORT", "NFS_STATE", "DESCRIPTION"},
	"service_ip":    {"IPADDR", "SITE", "ROUTED_BY", "PARAMS", "ROUTED"},
	"persistent_ip": {"IPADDR"},
	"node":          {"LAST_END"},
	"volume_group":  {"RESOURCE_GROUP", "NODES", "PPART_SIZE", "LOGICAL_VOLUMES"},
	"file_system":   {"RESOURCE_GROUP", "VOLUME_GROUP", "LOGICAL_VOLUME"},
}

// LiveAttributes lists the live attributes by class. They precede the definition's own, because people look for them
// first; but see Appended.
var LiveAttributes = map[string][]liveAttribute{
	"cluster": {
		{"CLUSTER_ID", "the cluster's short number", func(st *api.Status, _ string) string { return strconv.FormatUint(st.Cluster.ID, 10) }},
		{"CLUSTER_UUID", "the cluster's id", func(st *api.Status, _ string) string { return st.Cluster.UUID }},
		{"STATE", "STABLE, UNSTABLE, ERROR, OFFLINE; UNMANAGED if cluster services are stopped, but groups were left running", clusterState},
		{"LEADER", "the node that leads; UNKNOWN: none is known", func(st *api.Status, _ string) string { return console.OrUnknown(st.Cluster.Leader) }},
		{"QUORUM", "whether the cluster can decide", func(st *api.Status, _ string) string { return quorumText(&st.Cluster) }},
		{"EPOCH", "starts at 1 and grows each time the configuration is forced", func(st *api.Status, _ string) string { return strconv.FormatUint(st.Cluster.Epoch, 10) }},
		{"REPOSITORY", "the repository volume in use, and the node that runs its voter", func(st *api.Status, _ string) string { return repositoryText(&st.Cluster) }},
		{"REPOSITORY_BACKUPS", "the backup repository volumes", func(st *api.Status, _ string) string { return backupsText(&st.Cluster) }},
		{"REPOSITORIES", "the same disks in the form of PowerHA: name (id), the one in use first", func(st *api.Status, _ string) string { return repositories(&st.Cluster) }},
		{"VERSION", "the version of this node's daemon", func(st *api.Status, _ string) string { return st.Cluster.ProductVersion }},
		{"LOCAL_NODE", "this node", func(st *api.Status, _ string) string { return st.Cluster.LocalNode }},
		{"DEFINITION_VERSION", "grows with each change of the definition",
			func(st *api.Status, _ string) string { return strconv.FormatUint(st.Cluster.DefinitionVersion, 10) }},
		{"UNSYNCED_CHANGES", "whether staged changes are waiting for a sync", func(st *api.Status, _ string) string { return strconv.FormatBool(st.Cluster.Unsynced) }},
		{"AGE", "seconds since this node last had current information", func(st *api.Status, _ string) string { return optional(st.Cluster.AgeSeconds) }},
		{"WARNINGS", "warnings for the operator", func(st *api.Status, _ string) string { return strings.Join(st.Cluster.Warnings, "; ") }},
		{"BEARS", "the troubles that cost no group", ofPatience(func(p *api.Patience) string { return p.Bears })},
		{"TAKEOVER", "when the groups of a failed node start on another", ofPatience(func(p *api.Patience) string { return p.Takeover })},
	},
	"condition": {
		{"STATE", "passes or fails if it does so on all nodes that report; mixed; unknown; unused if no group has it", ofCondition(conditionState)},
		{"NODE_STATES", "passes, fails or unknown on each node of its groups", ofCondition(ConditionStates)},
		{"REASON", "why it fails or is unknown on a node, and since when", ofCondition(conditionReasons)},
		{"USED_BY", "the groups that have it", ofCondition(func(c *api.Condition) string { return strings.Join(c.Groups, ",") })},
	},
	"fence_device": {
		{"STATE", "answers, down, or unknown if it was not asked yet", ofFence(func(f *api.FenceDevice) string { return f.State })},
		{"STATE_SINCE", "when this state began", ofFence(func(f *api.FenceDevice) string {
			if f.Since.IsZero() {
				return ""
			}
			return f.Since.UTC().Format(time.RFC3339)
		})},
		{"REASON", "the last answer of the device", ofFence(func(f *api.FenceDevice) string { return f.Sentence })},
	},
	"site": {
		{"STATE", "UP while one of its nodes answers, DOWN when all are dead, or UNKNOWN", ofSite(func(s *api.Site) string { return s.State })},
		{"IF_LOST", "what its loss would do now", ofSite(func(s *api.Site) string {
			if s.Loss == nil {
				return ""
			}
			return s.Loss.Sentence()
		})},
		{"MAJORITY", "whether a majority of the votes would be left", answerOfSite(api.MajorityLeft)},
		{"PROOF", "whether the deaths of its nodes would be proven, and how soon", answerOfSite(api.DeathsProven)},
		{"DATA", "whether a current copy of each group's data would be left", answerOfSite(api.CopyLeft)},
		{"TAKEOVER", "whether each group would find a node", answerOfSite(api.GroupsRestart)},
	},
	"node": {
		{"STATE", "NORMAL, OFFLINE, UNMANAGED, JOINING, LEAVING, SILENT, ISOLATED, DEAD, QUARANTINED", ofNode(func(n *api.Node) string { return console.OrUnknown(n.State) })},
		{"RAW_STATE", "the state as clstrmgrES shows it", ofNode(func(n *api.Node) string { return n.RawState })},
		{"REASON", "the reason of the last change of its state", ofNode(func(n *api.Node) string { return n.Reason })},
		{"VOTER", "whether the node votes", ofNode(func(n *api.Node) string { return strconv.FormatBool(n.Voter) })},
		{"LEADER", "whether the node leads", ofNode(func(n *api.Node) string { return strconv.FormatBool(n.Leader) })},
		{"INCARNATION", "counts the boots of the node", ofNode(func(n *api.Node) string { return strconv.FormatUint(n.Incarnation, 10) })},
		{"RESETS", "boots after a reset by its deadman, counted for the quarantine",
			ofNode(func(n *api.Node) string { return strconv.Itoa(n.Resets) })},
		{"LAST_END", "how its previous boot ended: by its deadman, a fence device, a failed stop, in order, or without a trace",
			ofNode(func(n *api.Node) string { return n.LastEnd })},
		{"VERSION", "the version of the node's daemon", ofNode(func(n *api.Node) string { return n.Version })},
		{"LEASE_AGE", "seconds since the node requested its newest lease", ofLease(func(l *api.Lease) string { return optional(l.AgeSeconds) })},
		{"LEASE_MARGIN", "seconds until the node would release its groups without a new lease", ofLease(func(l *api.Lease) string { return optional(l.MarginSeconds) })},
		{"ARMED", "whether its deadman is armed", ofLease(func(l *api.Lease) string { return strconv.FormatBool(l.Armed) })},
		{"DEADMAN", "the deadman's class and device", ofLease(func(l *api.Lease) string { return strings.TrimSpace(l.Class + " " + l.Backend) })},
		{"NETWORKS", "its networks and their states", ofNode(func(n *api.Node) string {
			var out []string
			for _, w := range n.Networks {
				out = append(out, w.Name+":"+w.State)
			}
			return strings.Join(out, ",")
		})},
	},
	"network": {{"STATE", "UP if it is up on at least one node", func(st *api.Status, o string) string {
		for _, n := range st.Networks {
			if n.Name == o {
				return n.State
			}
		}
		return api.Unknown
	}}},
	"repository": {{"CONDITION", "the state as this node sees it: the node that runs its voter, and whether the volume can be reached", repositoryCondition}},
	"service_ip": {{"CURRENT_NODE", "the node that has it", holder("service_ip")}, {"STATE", "running, stopped, degraded, unknown", held("service_ip")},
		{"IPADDR", "PowerHA's name for ADDRESS", nil}},
	"persistent_ip": {{"IPADDR", "PowerHA's name for ADDRESS", nil}},
	"volume_group": {{"CURRENT_NODE", "the node where it is varied on", holder("volume_group")}, {"STATE", "running, stopped, degraded, unknown", held("volume_group")},
		{"RESOURCE_GROUP", "the group that has it", nil}, {"NODES", "AIX: the nodes that know it", nil},
		{"PPART_SIZE", "AIX: the megabytes of a partition, while it is varied on", nil}, {"LOGICAL_VOLUMES", "AIX: its logical volumes", nil}},
	"raw_disk":      {{"CURRENT_NODE", "the node whose application uses it", holder("raw_disk")}, {"STATE", "running, stopped, degraded, unknown", held("raw_disk")}},
	"mirrored_disk": {{"CURRENT_NODE", "the node that writes to it", holder("mirrored_disk")}, {"STATE", "running, stopped, degraded, unknown", held("mirrored_disk")}},
	"nfs_export":    {{"CURRENT_NODE", "the node that exports it", holder("nfs_export")}, {"STATE", "running, stopped, degraded, unknown", held("nfs_export")}},
	"file_system": {{"CURRENT_NODE", "the node that has it", holder("file_system")}, {"STATE", "running, stopped, degraded, unknown", held("file_system")},
		{"RESOURCE_GROUP", "the group that has it", nil}, {"VOLUME_GROUP", "AIX: its volume group", nil}, {"LOGICAL_VOLUME", "AIX: its logical volume", nil}},
	"application_controller": {{"CURRENT_NODE", "the node that has it", holder("application")}, {"STATE", "the state that clRGinfo -m shows", AppState}},
	"resource_group": {
		{"CURRENT_NODE", "the nodes where it is ONLINE", ofGroup(func(g *api.Group) string { return strings.Join(g.OnlineOn(), ",") })},
		{"STATE", "its most important state", ofGroup(GroupState)},
		{"INSTANCES", "its state on each node", ofGroup(func(g *api.Group) string {
			var out []string
			for i := range g.Instances {
				out = append(out, g.Instances[i].Node+":"+g.Instances[i].Text())
			}
			return strings.Join(out, ",")
		})},
		{"SUSPENDED", "maintenance of single groups", ofGroup(func(g *api.Group) string { return strconv.FormatBool(g.Suspended) })},
		{"PRIORITY_OVERRIDE", "the node that an operator has chosen for it", ofGroup(func(g *api.Group) string {
			if g.Override == nil {
				return ""
			}
			return g.Override.Node
		})},
		{"GENERATION", "counts the acquisitions of the group", ofGroup(func(g *api.Group) string { return strconv.FormatUint(g.Generation, 10) })},
		{"REASON", "the last decision about it, or why it has never started", ofGroup(func(g *api.Group) string { return cmp.Or(g.Sentence, g.Why) })},
		{"PENDING_CHANGES", "changes of the definition that are not yet done where the group runs, or that failed", ofGroup(func(g *api.Group) string {
			return strings.Join(goal.ChangesOf(g, nil), "; ")
		})},
		{"COPIES", "its replicated data on each node: current, stale, kept, none or unknown", ofGroup(func(g *api.Group) string {
			var out []string
			for _, node := range g.Nodes {
				if c := g.Copies.On(node); c != nil {
					out = append(out, node+":"+c.State)
				}
			}
			return strings.Join(out, ",")
		})},
		{"EXPORT_FILESYSTEM", "the directories of its NFS exports", nil}, {"EXPORT_FILESYSTEM_V4", "those that ask for version 4", nil},
		{"MOUNT_FILESYSTEM", "what its nodes mount of them: MOUNT_POINT;DIRECTORY", nil}, {"NFS_NETWORK", "the network of these mounts", nil},
	},
}

func ofNode(f func(*api.Node) string) func(*api.Status, string) string {
	return func(st *api.Status, name string) string {
		if n := st.Node(name); n != nil {
			return f(n)
		}
		return api.Unknown
	}
}

func ofSite(f func(*api.Site) string) func(*api.Status, string) string {
	return func(st *api.Status, name string) string {
		if s := st.Site(name); s != nil && !st.Cluster.Stale() {
			return f(s)
		}
		return api.Unknown
	}
}

func answerOfSite(q api.SiteQuestion) func(*api.Status, string) string {
	return ofSite(func(s *api.Site) string {
		if a := s.Loss.Answer(q); a != nil {
			return a.Line()
		}
		return ""
	})
}

func ofLease(f func(*api.Lease) string) func(*api.Status, string) string {
	return ofNode(func(n *api.Node) string {
		if n.Witness { // it has no lease, which is not the same as an unknown one
			return ""
		}
		if n.Lease == nil {
			return api.Unknown
		}
		return f(n.Lease)
	})
}

func ofGroup(f func(*api.Group) string) func(*api.Status, string) string {
	return func(st *api.Status, name string) string {
		if g := st.Group(name); g != nil {
			return f(g)
		}
		return api.Unknown
	}
}

func ofCondition(f func(*api.Condition) string) func(*api.Status, string) string {
	return func(st *api.Status, name string) string {
		if c := st.Condition(name); c != nil {
			return f(c)
		}
		return api.ConditionUnknown
	}
}

func conditionState(c *api.Condition) string {
	switch passes, fails := len(c.Where(api.ConditionPasses)) > 0, len(c.Where(api.ConditionFails)) > 0; {
	case len(c.Nodes) == 0:
		return "unused"
	case passes && fails:
		return "mixed"
	case passes:
		return api.ConditionPasses
	case fails:
		return api.ConditionFails
	}
	return api.ConditionUnknown
}

// ConditionStates lists a condition's state on each node: "node1:passes,node2:fails".
func ConditionStates(c *api.Condition) string {
	var out []string
	for _, r := range c.Nodes {
		out = append(out, r.Node+":"+r.State)
	}
	return strings.Join(out, ",")
}

func conditionReasons(c *api.Condition) string {
	var out []string
	for _, r := range c.Nodes {
		if r.State == api.ConditionPasses {
			continue
		}
		text := r.State + " on " + r.Node
		if r.Since != nil {
			text += " since " + r.Since.UTC().Format(time.RFC3339)
		}
		out = append(out, text+goal.InBrackets(r.Reason))
	}
	return strings.Join(out, "; ")
}

// optional formats a number of seconds that may be unknown.
func optional(f *float64) string {
	if f == nil {
		return api.Unknown
	}
	return strconv.FormatFloat(math.Round(*f*1000)/1000, 'f', -1, 64)
}

func repositoryText(c *api.Cluster) string {
	r := c.Repository
	if r == nil {
		return "none"
	}
	vote := "it does not vote"
	if r.Voter {
		vote = "it votes"
	}
	return fmt.Sprintf("%s (%s): %s; %s", r.Name, r.Device, vote, r.Sentence)
}

// repositoryCondition returns the condition of the named volume. Its role is the STATE in the definition.
func repositoryCondition(st *api.Status, name string) string {
	if r := st.Cluster.Repository; r != nil && r.Name == name {
		return r.Sentence
	}
	for _, b := range st.Cluster.Backups {
		if b.Name == name {
			return b.State + ": " + b.Sentence
		}
	}
	return api.Unknown
}

func ofFence(get func(*api.FenceDevice) string) func(*api.Status, string) string {
	return func(st *api.Status, name string) string {
		for i := range st.Fences {
			if st.Fences[i].Name == name {
				return get(&st.Fences[i])
			}
		}
		return api.FenceUnknown
	}
}

func backupsText(c *api.Cluster) string {
	var out []string
	for _, b := range c.Backups {
		out = append(out, fmt.Sprintf("%s (%s) %s: %s", b.Name, b.Device, b.State, b.Sentence))
	}
	if len(out) == 0 {
		return "none"
	}
	return strings.Join(out, "; ")
}

// repositories formats the disks like PowerHA's REPOSITORIES.
func repositories(c *api.Cluster) string {
	var out []string
	if r := c.Repository; r != nil {
		out = append(out, DiskName(r.Device)+" ("+r.UUID+")")
	}
	for _, b := range c.Backups {
		if b.State != api.BackupLost {
			out = append(out, DiskName(b.Device)+" ("+b.UUID+")")
		}
	}
	return strings.Join(out, ", ")
}

func quorumText(c *api.Cluster) string {
	have := "no"
	if c.Quorum.Have {
		have = "yes"
	}
	s := fmt.Sprintf("%s: %d of %d voters alive, %d needed", have, c.Quorum.Alive, c.Quorum.Voters, c.Quorum.Needed)
	if c.Quorum.Sentence != "" {
		s += "; " + c.Quorum.Sentence
	}
	return s
}

// GroupState summarises a group's states on several nodes in one word. States that need attention take precedence, then
// working ones.
func GroupState(g *api.Group) string {
	order := []string{api.GroupError, api.Unknown, api.GroupTempError, api.GroupReleasing, api.GroupAcquiring, api.GroupUnmanaged, api.GroupOnline}
	for _, s := range order {
		for i := range g.Instances {
			if g.Instances[i].State == s {
				return g.Instances[i].Text()
			}
		}
	}
	if len(g.Instances) == 0 {
		return api.Unknown
	}
	text := g.Instances[0].Text()
	for i := range g.Instances {
		if g.Instances[i].Text() != text || g.Instances[i].Secondary != "" {
			return api.GroupOffline
		}
	}
	return text
}

func resource(st *api.Status, kind, name string) *api.Resource {
	var found *api.Resource
	for i := range st.Groups {
		for k := range st.Groups[i].Resources {
			r := &st.Groups[i].Resources[k]
			if r.Kind == kind && r.Name == name && (found == nil || r.State == "running") {
				found = r
			}
		}
	}
	return found
}

func holder(kind string) func(*api.Status, string) string {
	return func(st *api.Status, name string) string {
		if r := resource(st, kind, name); r != nil && r.State == "running" {
			return r.Node
		}
		return ""
	}
}

func held(kind string) func(*api.Status, string) string {
	return func(st *api.Status, name string) string {
		if r := resource(st, kind, name); r != nil {
			return r.State
		}
		return strings.ToLower(api.Unknown)
	}
}

// AppState is the state of an application, as clRGinfo -m shows it.
func AppState(st *api.Status, name string) string {
	state := api.AppOffline
	for i := range st.Groups {
		for _, a := range st.Groups[i].Applications {
			if a.Name == name && a.State != api.AppOffline {
				state = a.State
			}
		}
	}
	return state
}

// AttributeNames lists what a query of the class shows, in order.
func AttributeNames(c *attribute.Class) []string {
	var out []string
	for i, a := range c.Attributes {
		out = append(out, a.Name)
		if i == 0 {
			for _, l := range LiveAttributes[c.Name] {
				out = append(out, l.Name)
			}
		}
	}
	last := Appended[c.Name]
	return append(slices.DeleteFunc(out, func(name string) bool { return slices.Contains(last, name) }), last...)
}

func ofPatience(get func(*api.Patience) string) func(*api.Status, string) string {
	return func(st *api.Status, _ string) string {
		if st.Cluster.Patience == nil {
			return ""
		}
		return get(st.Cluster.Patience)
	}
}

// Canonical returns the name under which a query shows an attribute.
func Canonical(c *attribute.Class, name string) string {
	if a := c.Attribute(name); a != nil {
		return a.Name
	}
	return strings.ToUpper(name)
}

// ChosenAttributes resolves -a, where NAME means the object's own name in every class. Without -a it returns all
// attributes.
func ChosenAttributes(c *attribute.Class, names []string) ([]string, error) {
	all := AttributeNames(c)
	if len(names) == 0 {
		return all, nil
	}
	var out []string
	for _, n := range names {
		can := Canonical(c, n)
		if can == "NAME" && !slices.Contains(all, can) {
			can = all[0]
		}
		if !slices.Contains(all, can) {
			if f := attribute.FindForeign(can, c.Name); f != nil {
				return nil, exit.Fail(exit.NotFound, "%s does not have PowerHA's attribute %s: %s", c.Name, f.Name, f.Why)
			}
			return nil, exit.Fail(exit.NotFound, "%s has no attribute %s%s; it has: %s", c.Name, strings.ToUpper(n),
				cluster.DidYouMean(strings.ToUpper(n), all), strings.Join(all, ", "))
		}
		out = append(out, can)
	}
	return out, nil
}

// clusterState does not call a cluster stable in which no node watches the groups, because a script would not start it.
func clusterState(st *api.Status, _ string) string {
	in := func(state string) bool {
		return slices.ContainsFunc(st.ServingNodes(), func(n *api.Node) bool { return n.State == state })
	}
	if st.Cluster.State == api.ClusterStable && in(api.NodeUnmanaged) && !in(api.NodeNormal) {
		return api.NodeUnmanaged
	}
	return st.Cluster.State
}
