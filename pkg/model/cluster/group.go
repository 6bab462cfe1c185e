package cluster

import (
	"slices"
	"strings"
	"time"
)

// Startup says on which nodes a group comes online when the cluster starts.
type Startup string

// Fallover says where a group goes when its node fails. The spelling is PowerHA's.
type Fallover string

// Fallback says whether a group returns when a better node comes back.
type Fallback string

// The policies, in PowerHA's abbreviations.
const (
	OnlineOnHomeNode         Startup  = "OHN"  // only on the first node of the list
	OnlineOnFirstAvailable   Startup  = "OFAN" // on the first node that joins, after the settling time
	OnlineOnAllAvailable     Startup  = "OAAN" // on every node (concurrent group)
	OnlineUsingDistribution  Startup  = "OUDP" // at most one such group per node
	FalloverToNextPriority   Fallover = "FNPN"
	FalloverUsingDNP         Fallover = "FUDNP" // dynamic node priority
	FalloverBringOffline     Fallover = "BO"
	NeverFallback            Fallback = "NFB"
	FallbackToHigherPriority Fallback = "FBHPN"
)

// DNP policies: how FUDNP chooses.
const (
	PriorityMemory = "mem"   // most free memory
	PriorityCPU    = "cpu"   // most idle CPU
	PriorityDisk   = "disk"  // least busy disk
	PriorityLeast  = "least" // lowest non-zero answer of the user's script
	PriorityMost   = "most"  // highest answer of the user's script
)

// How the file systems of a group are checked and mounted.
const (
	RecoverInParallel   = "parallel"
	RecoverSequentially = "sequential"
)

// What happens when a group cannot be released.
const (
	OnReleaseFailureAuto  = "auto"  // reset if the service is down and another node is ready for it; otherwise error
	OnReleaseFailureError = "error" // ERROR; nothing starts elsewhere without proof
	OnReleaseFailureReset = "reset" // the node gives up its lease and is reset
)

// A ResourceGroup is a set of addresses, storage and applications that move together. It runs on exactly one node at a
// time, unless its startup policy is OAAN.
type ResourceGroup struct {
	Name string `json:"name"`
	// Nodes in order of priority; the first is the home node.
	Nodes    []string `json:"nodes"`
	Startup  Startup  `json:"startup"`
	Fallover Fallover `json:"fallover"`
	Fallback Fallback `json:"fallback"`

	NodePriorityPolicy  string        `json:"node_priority_policy,omitempty"`
	NodePriorityScript  string        `json:"node_priority_script,omitempty"`
	NodePriorityTimeout time.Duration `json:"node_priority_timeout,omitempty"`
	FallbackAt          string        `json:"fallback_at,omitempty"`

	ServiceIPs   []string `json:"service_ips,omitempty"`
	VolumeGroups []string `json:"volume_groups,omitempty"`
	FileSystems  []string `json:"file_systems,omitempty"`
	// AllFileSystems stands for all file systems of VolumeGroups, instead of a list (FILESYSTEM=ALL). The node that
	// acquires the group looks them up in the system's own table once the volume groups are active there.
	AllFileSystems bool     `json:"all_file_systems,omitempty"`
	RawDisks       []string `json:"raw_disks,omitempty"`
	NFSExports     []string `json:"nfs_exports,omitempty"`
	Applications   []string `json:"applications,omitempty"`
	// Network is the scenario format's shorthand: the group has a service IP on this network.
	Network string `json:"network,omitempty"`
	// FSBeforeIP mounts file systems before the addresses come up. The default is false, as in PowerHA. A group with
	// exports always does so (Phase).
	FSBeforeIP bool `json:"fs_before_ip,omitempty"`
	// RecoveryMethod is "parallel" (the default, stored as empty: independent file systems are checked and mounted
	// concurrently) or "sequential", which is PowerHA's default.
	RecoveryMethod string `json:"recovery_method,omitempty"`

	// After, Serial and Parallel refine the order in which the group's resources are acquired, which otherwise depends
	// on their kinds. Release is in reverse order. See order.go. After maps a resource to those that must precede it. A
	// resource is named as the group lists it, or as class/name (file_system/data) if two in the group share a name.
	After    map[string][]string `json:"after,omitempty"`
	Serial   []string            `json:"serial,omitempty"`   // one after another, in this order
	Parallel []string            `json:"parallel,omitempty"` // concurrently, although their kind is normally serial

	// ForcedVaryon forces the group's volume groups on if a normal varyon fails because disks are missing. The latest
	// data on the missing disks may be lost. The default is false, as in PowerHA.
	ForcedVaryon bool `json:"forced_varyon,omitempty"`
	// VGAutoImport imports a volume group of the group on a node that does not know it, before it is varied on there.
	VGAutoImport bool `json:"vg_auto_import,omitempty"`

	Priority         int    `json:"priority,omitempty"`
	OnReleaseFailure string `json:"on_release_failure,omitempty"` // default "auto"
	Weight           int    `json:"weight,omitempty"`

	// Conditions names what must hold on a node for the group to run there.
	Conditions []string `json:"conditions,omitempty"`
	// MirroredDisks has at most one entry, because a group has at most one replicated resource.
	MirroredDisks []string `json:"mirrored_disks,omitempty"`

	SitePolicy SitePolicy `json:"site_policy,omitempty"`
	// SiteFailure is SiteFailureFallover, SiteFailureNotify, or empty for the cluster's setting.
	SiteFailure string `json:"site_failure,omitempty"`
	// WritesReach is WritesReachOtherSite, or else any standby will do. See SafeDefaults.
	WritesReach string `json:"writes_reach,omitempty"`

	// ProbePort is a TCP port that answers a load balancer where the group is online, or 0.
	ProbePort int `json:"probe_port,omitempty"`

	// NFSState is NoNFSState or empty in a stored definition. SafeDefaults turns a directory into an application.
	NFSState string `json:"nfs_state,omitempty"`
	// Description is for people.
	Description string `json:"description,omitempty"`
}

// Concurrent reports whether the group may run on several nodes at once.
func (g *ResourceGroup) Concurrent() bool { return g.Startup == OnlineOnAllAvailable }

// Has reports whether node is in the group's list.
func (g *ResourceGroup) Has(node string) bool { return g.Rank(node) >= 0 }

// Rank returns the node's position in the group's list: 0 for the home node, and -1 if it is not listed.
func (g *ResourceGroup) Rank(node string) int {
	for i, n := range g.Nodes {
		if n == node {
			return i
		}
	}
	return -1
}

// A Dependency is one relation between groups. Exactly one of the forms is filled: Parent and Child; Start and After;
// Stop and After; SameNode; DifferentNodes; Apart; SameSite.
type Dependency struct {
	Parent         string          `json:"parent,omitempty"`
	Child          string          `json:"child,omitempty"`
	Start          string          `json:"start,omitempty"` // the source: starts only when After (the target) is online
	Stop           string          `json:"stop,omitempty"`  // the source: stops only after After (the target) is offline
	After          string          `json:"after,omitempty"`
	SameNode       []string        `json:"same_node,omitempty"`
	DifferentNodes *DifferentNodes `json:"different_nodes,omitempty"`
	// Apart names two groups, the more important one first. They run on different nodes if there are enough.
	Apart []string `json:"apart_if_possible,omitempty"`
	// SameSite names groups that run in one site. Only the first one's policies take them back to another.
	SameSite []string `json:"same_site,omitempty"`
}

// DifferentNodes is a set of groups of which no two run on one node; a higher tier may displace a lower one.
type DifferentNodes struct {
	High         []string `json:"high,omitempty"`
	Intermediate []string `json:"intermediate,omitempty"`
	Low          []string `json:"low,omitempty"`
}

// A FallbackTimer names a recurring moment at which groups may fall back.
type FallbackTimer struct {
	Name       string `json:"name"`
	Repeats    string `json:"repeats"` // never, daily, weekly, monthly, yearly
	Year       int    `json:"year,omitempty"`
	Month      int    `json:"month,omitempty"`
	DayOfMonth int    `json:"day_of_month,omitempty"`
	DayOfWeek  int    `json:"day_of_week,omitempty"` // 0 = Sunday
	Hour       int    `json:"hour"`
	Minute     int    `json:"minute"`
	TimeZone   string `json:"time_zone,omitempty"` // empty: UTC
}

// Empty reports whether the group has no resources, so that nothing shows whether it runs.
func (g *ResourceGroup) Empty() bool {
	return len(g.ServiceIPs)+len(g.VolumeGroups)+len(g.FileSystems)+len(g.RawDisks)+len(g.MirroredDisks)+len(g.NFSExports)+len(g.Applications) == 0
}

// Name returns a dependency's name, derived from its content: parent/db_rg/child/app_rg, start/a/after/b,
// stop/a/after/b, same_node/a/b, different_nodes/p/q. Group names contain no slash, so the name is unambiguous.
func (x *Dependency) Name() string {
	switch {
	case x.Parent != "" || x.Child != "":
		return "parent/" + x.Parent + "/child/" + x.Child
	case x.Start != "":
		return "start/" + x.Start + "/after/" + x.After
	case x.Stop != "":
		return "stop/" + x.Stop + "/after/" + x.After
	case len(x.Apart) > 0:
		return "apart_if_possible/" + strings.Join(x.Apart, "/")
	case len(x.SameSite) > 0:
		return "same_site/" + strings.Join(x.SameSite, "/")
	case x.DifferentNodes != nil:
		return "different_nodes/" + strings.Join(x.DifferentNodes.All(), "/")
	}
	return "same_node/" + strings.Join(x.SameNode, "/")
}

// All lists the set's members, the highest tier first.
func (t *DifferentNodes) All() []string { return slices.Concat(t.High, t.Intermediate, t.Low) }

// Groups lists the groups that the dependency relates, in the order in which it names them.
func (x *Dependency) Groups() []string {
	var out []string
	for _, g := range []string{x.Parent, x.Child, x.Start, x.Stop, x.After} {
		if g != "" {
			out = append(out, g)
		}
	}
	out = slices.Concat(out, x.SameNode, x.Apart, x.SameSite)
	if x.DifferentNodes != nil {
		out = append(out, x.DifferentNodes.All()...)
	}
	return out
}
