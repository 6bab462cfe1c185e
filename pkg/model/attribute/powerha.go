package attribute

import (
	"fmt"
	"slices"
	"strings"
)

// A Foreign is a PowerHA attribute that has no meaning here, or a different one. It is either accepted with a notice
// and ignored, because a script that sets it loses nothing, or refused with advice on what to do instead. None is ever
// accepted silently, and none is accepted if ignoring it could surprise the user, as with a policy, a limit or a disk.
type Foreign struct {
	Scopes []string // classes or actions (online, offline, ...); empty means everywhere
	Name   string
	// Taken means that the attribute is accepted and ignored. If Values is set, only those values are accepted,
	// ignoring case.
	Taken  bool
	Values []string
	Why    string // a clause to follow a colon
	// Later means that the attribute is not from PowerHA, but is planned here.
	Later bool
	// Not gives specific reasons for refused values, as pairs of value and clause.
	Not [][2]string
}

const (
	byProfile  = "use TOLERANCE, the whole time for which a node may be silent, or PROFILE"
	oneTiming  = "all nodes have the same timings, whatever their site; use TOLERANCE"
	noCSPOC    = "it is possible only when clmgr add volume_group creates one on AIX; change an existing one with chvg"
	byDefaults = "it is possible only when clmgr add file_system creates one on AIX; change an existing one with chfs"
	noJFS      = "Holdfast creates only JFS2, which does not have it"
	noKeys     = "each node needs its keys first, so use the system's own commands"
	byMetrics  = "read the processor use from /metrics"
	byProof    = "the majority decides, and with two nodes a witness or the repository volume has the third vote. Groups of the other side start only when it is certain that they have stopped there"
	noNotice   = "the majority decides at a split, and an operator can confirm a failed node with clmgr confirm node_down"
	noNFS      = "use a file on a hard NFS mount as a repository volume (clmgr add repository)"
	noCloud    = "use a third node or a repository volume instead of a tie-breaker in a cloud"
	noReserve  = "use a fence_device with STORAGE=yes for each node to reserve disks, and one without STORAGE to switch nodes off"
	alwaysThat = "Holdfast always works this way"
)

// foreign lists the foreign attributes. Classes that do not exist here have no entries, because the class itself is
// refused.
var foreign = []Foreign{
	{Scopes: []string{"cluster"}, Name: "HEARTBEAT_TYPE", Taken: true, Values: []string{"unicast"}, Why: "heartbeats are unicast"},
	{Scopes: []string{"manage"}, Name: "RSCT_LOGS", Taken: true, Why: "there is no RSCT"},
	{Scopes: []string{"cluster"}, Name: "CLUSTER_IP", Taken: true, Why: "heartbeats are unicast, so there is no group address"},
	{Scopes: []string{"cluster"}, Name: "GRACE_PERIOD", Why: "it works only together with HEARTBEAT_FREQUENCY, and their sum is TOLERANCE"},
	{Scopes: []string{"cluster"}, Name: "NETWORK_FAILURE_DETECTION_TIME", Why: byProfile},
	{Scopes: []string{"cluster"}, Name: "HEARTBEAT_FREQUENCY_DURING_LPM", Why: "clmgr start migration gives a node 120 s, and on AIX each migration runs it"},
	{Scopes: []string{"cluster"}, Name: "SITE_HEARTBEAT_CYCLE", Why: oneTiming},
	{Scopes: []string{"cluster"}, Name: "SITE_GRACE_PERIOD", Why: oneTiming},
	{Scopes: []string{"cluster"}, Name: "SITE_POLICY_NOTIFY_METHOD", Why: "use the event site_down, with clmgr add event_command or clmgr add method TYPE=notify"},
	{Scopes: []string{"cluster"}, Name: "DEFAULT_SURVIVING_SITE", Why: byProof},
	{Scopes: []string{"cluster"}, Name: "APPLY_TO_PPRC_TAKEOVER", Why: "storage replication is not supported yet"},
	{Scopes: []string{"cluster"}, Name: "SPLIT_POLICY", Taken: true, Values: []string{"majority", "tiebreaker"}, Why: byProof, Not: [][2]string{
		{"none", "both halves would continue and take over each other's groups, so two nodes would write to one file system"},
		{"manual", "an operator cannot restart the half without a majority, because it cannot tell whether the other half still runs. The half with the majority " +
			"continues by itself, or waits for clmgr confirm node_down"},
		{"nfs", noNFS},
		{"cloud", noCloud}}},
	{Scopes: []string{"cluster"}, Name: "MERGE_POLICY", Taken: true, Values: []string{"majority", "tiebreaker"}, Why: "the smaller half has already stopped its groups when it is reached " +
		"again, so it takes the newest state and continues; no node is reset", Not: [][2]string{
		{"none", "the halves would stay two clusters; the smaller one always takes the state of the other"},
		{"manual", "there is nothing to decide, because the smaller half has already stopped its groups"},
		{"nfs", noNFS},
		{"cloud", noCloud}}},
	{Scopes: []string{"cluster"}, Name: "TIEBREAKER", Why: "with two nodes the repository volume has the deciding vote"},
	{Scopes: []string{"cluster"}, Name: "NFS_QUORUM_SERVER", Why: "with two nodes the repository volume has the deciding vote"},
	{Scopes: []string{"cluster"}, Name: "LOCAL_QUORUM_DIRECTORY", Why: "with two nodes the repository volume has the deciding vote"},
	{Scopes: []string{"cluster"}, Name: "REMOTE_QUORUM_DIRECTORY", Why: "with two nodes the repository volume has the deciding vote"},
	{Scopes: []string{"cluster"}, Name: "NOTIFY_METHOD", Why: noNotice},
	{Scopes: []string{"cluster"}, Name: "NOTIFY_INTERVAL", Why: noNotice},
	{Scopes: []string{"cluster"}, Name: "MAXIMUM_NOTIFICATIONS", Why: noNotice},
	{Scopes: []string{"cluster"}, Name: "QUARANTINE_POLICY", Taken: true, Values: []string{"node_halt"}, Why: "a node that the others cannot reach is reset by its own deadman before " +
		"its groups start on another node; this holds for every group", Not: [][2]string{
		{"disable", "a node without a lease always stops its groups. With DEADMAN_MODE=event it is not reset, but then its groups start elsewhere only after your confirmation"},
		{"fencing", noReserve},
		{"halt_with_fencing", noReserve}}},
	{Scopes: []string{"cluster"}, Name: "CRITICAL_RG", Why: "the lease protects every group; use PRIORITY to order them"},
	{Scopes: []string{"cluster"}, Name: "TEMP_HOSTNAME", Taken: true, Why: "a node has the name from the configuration, whatever its host name is"},
	{Scopes: []string{"cluster"}, Name: "LPM_POLICY", Why: "announce a live migration with clmgr start migration NODE; on AIX each migration does so by itself"},
	{Scopes: []string{"cluster"}, Name: "CAA_AUTO_START_DR", Taken: true, Why: "there is no CAA to start"},
	{Scopes: []string{"cluster"}, Name: "CAA_CONFIG_TIMEOUT", Taken: true, Why: "there is no CAA to configure"},
	{Scopes: []string{"cluster"}, Name: "CAA_REPOS_MODE", Taken: true, Values: []string{"event"}, Why: "a node never stops because of a lost repository"},
	{Scopes: []string{"cluster"}, Name: "CAA_PVM_WATCHDOG_TIMER", Why: "set the backend of the deadman in node.yaml of each node"},
	{Scopes: []string{"cluster"}, Name: "CRIT_DAEMON_RESTART_GRACE_PERIOD", Why: "PROFILE limits how long the daemon may be away"},
	{Scopes: []string{"cluster"}, Name: "SKIP_EVENT_PROCESSING_MANAGE_NODE", Taken: true, Values: []string{"true", "yes"}, Why: "a node that is managed again takes over its running groups"},
	{Scopes: []string{"cluster"}, Name: "RG_DIST_POLICY", Taken: true, Values: []string{"node"}, Why: "OUDP spreads groups over nodes"},
	{Scopes: []string{"cluster"}, Name: "VERIFICATION_NODE", Taken: true, Why: "the leader always runs the verification"},
	{Scopes: []string{"cluster"}, Name: "VERIFICATION_DEBUGGING", Taken: true, Why: "clverify.log contains every report"},
	{Scopes: []string{"cluster"}, Name: "REPOSITORIES", Why: "use clmgr add repository NAME DEVICE=..., then clmgr format repository NAME"},
	{Scopes: []string{"cluster"}, Name: "SITES", Why: "use clmgr add site NAME NODES=..., and clmgr query site"},
	{Scopes: []string{"cluster", "volume_group"}, Name: "LVM_PREFERRED_READ", Taken: true, Values: []string{"roundrobin"}, Why: "AIX reads from all copies, unless you use chlv -R"},

	{Scopes: []string{"node"}, Name: "RUN_DISCOVERY", Taken: true, Why: "Holdfast needs no discovery"},
	{Scopes: []string{"node"}, Name: "PERSISTENT_IP", Why: "add a persistent_ip with NODE="},
	{Scopes: []string{"node"}, Name: "NETWORK", Why: "use ADDRESSES=network:address/prefix"},
	{Scopes: []string{"node"}, Name: "NETMASK", Why: "use ADDRESSES=network:address/prefix"},
	{Scopes: []string{"node"}, Name: "PREFIX", Why: "use ADDRESSES=network:address/prefix"},
	{Scopes: []string{"node"}, Name: "BROADCAST_ON_START", Taken: true, Why: "Holdfast sends no messages to terminals"},
	{Scopes: []string{"node"}, Name: "CLINFO_ON_START", Taken: true, Why: "the status API is part of the daemon"},
	{Scopes: []string{"node"}, Name: "VERIFY_ON_START", Taken: true, Why: "the cluster verifies itself every VERIFICATION_INTERVAL, and daily"},

	{Scopes: []string{"network"}, Name: "IPALIASING", Taken: true, Values: []string{"true", "yes", "enabled"}, Why: "service IPs are aliases"},
	{Scopes: []string{"service_ip"}, Name: "HWADDR", Why: "the address moves with gratuitous ARP, and hardware addresses do not change"},
	{Scopes: []string{"persistent_ip"}, Name: "SITE", Why: "it is in the site of its node"},
	{Scopes: []string{"site"}, Name: "SITE_IP", Taken: true, Why: "heartbeats are unicast"},
	{Scopes: []string{"site"}, Name: "RECOVERY_PRIORITY", Taken: true, Values: []string{"1", "2"}, Why: byProof,
		Not: [][2]string{{"MANUAL", "use clmgr modify cluster SITE_POLICY_FAILURE_ACTION=notify"}}},
	{Scopes: []string{"site"}, Name: "REPOSITORIES", Why: "a stretched cluster has one repository for all sites; see clmgr add repository"},

	{Scopes: []string{"resource_group"}, Name: "SHARED_TAPE_RESOURCES", Why: "Holdfast does not support tapes"},
	{Scopes: []string{"resource_group"}, Name: "STABLE_STORAGE_PATH", Why: "on Linux, use NFS_STATE to keep the state of NFSv4 clients; see docs/tasks/nfs.md"},
	{Scopes: []string{"resource_group"}, Name: "WPAR_NAME", Why: "Holdfast does not support workload partitions"},
	{Scopes: []string{"resource_group"}, Name: "MIRROR_GROUP", Why: "Holdfast does not control storage replication yet"},
	{Scopes: []string{"resource_group"}, Name: "USERDEFINED_RESOURCES", Why: "use an application controller with AGENT=user:TYPE for your own resource type"},
	{Scopes: []string{"resource_group"}, Name: "DISK_FENCING", Taken: true, Values: []string{"false", "no"}, Why: noReserve},
	{Scopes: []string{"resource_group"}, Name: "FSCHECK_TOOL", Taken: true, Values: []string{"fsck", "logredo"}, Why: "fsck replays the log, and checks more only if that is needed"},
	{Scopes: []string{"resource_group"}, Name: "MISC_DATA", Why: "give it to the scripts as arguments (STARTSCRIPT='/ha/start text'), or to an agent as PARAMS"},

	{Scopes: []string{"application_controller"}, Name: "CPU_USAGE_MONITOR", Taken: true, Values: []string{"no", "false"}, Why: byMetrics},
	{Scopes: []string{"application_controller"}, Name: "PROCESS_TO_MONITOR_CPU_USAGE", Why: byMetrics},
	{Scopes: []string{"application_controller"}, Name: "CPU_USAGE_MONITOR_INTERVAL", Why: byMetrics},
	{Scopes: []string{"application_monitor"}, Name: "MONITOR_RETRY_COUNT", Taken: true, Values: []string{"0"}, Why: "the first failure counts; use RESTARTCOUNT for the restarts after it"},

	{Scopes: []string{"volume_group"}, Name: "NODES", Why: "the volume group is used where its group runs; set NODES of the resource_group"},
	{Scopes: []string{"volume_group"}, Name: "RESOURCE_GROUP", Why: "name the volume group in the resource group: clmgr modify resource_group NAME VOLUME_GROUP=..."},
	{Scopes: []string{"volume_group"}, Name: "TYPE", Why: noCSPOC},
	{Scopes: []string{"volume_group"}, Name: "PPART_SIZE", Why: noCSPOC},
	{Scopes: []string{"volume_group"}, Name: "ACTIVATE_ON_RESTART", Taken: true, Values: []string{"false", "no"}, Why: "a volume group of the cluster is never activated at boot"},
	{Scopes: []string{"volume_group"}, Name: "QUORUM_NEEDED", Taken: true, Values: []string{"false", "no"}, Why: "quorum is off, and the cluster itself checks that a whole copy of the data is there"},
	{Scopes: []string{"volume_group"}, Name: "LTG_SIZE", Why: noCSPOC},
	{Scopes: []string{"volume_group"}, Name: "MIGRATE_FAILED_DISKS", Taken: true, Values: []string{"false", "no"}, Why: "set hot spares with chvg -h"},
	{Scopes: []string{"volume_group"}, Name: "MAX_PHYSICAL_PARTITIONS", Why: noCSPOC},
	{Scopes: []string{"volume_group"}, Name: "MAX_LOGICAL_VOLUMES", Why: noCSPOC},
	{Scopes: []string{"volume_group"}, Name: "STRICT_MIRROR_POOLS", Why: noCSPOC},
	{Scopes: []string{"volume_group"}, Name: "MIRROR_POOL_NAME", Why: noCSPOC},
	{Scopes: []string{"volume_group", "logical_volume"}, Name: "ENABLE_LV_ENCRYPTION", Taken: true, Values: []string{"false", "no"}, Why: noKeys},
	{Scopes: []string{"logical_volume"}, Name: "AUTH_METHOD", Why: noKeys},
	{Scopes: []string{"logical_volume"}, Name: "ALLOCATION_MAP", Why: "name the disks in PHYSICAL_VOLUMES"},
	{Scopes: []string{"logical_volume", "volume_group"}, Name: "NODE", Taken: true, Why: "disks are found by their PVID, so no node is the reference"},
	{Scopes: []string{"mirror_pool"}, Name: "MODE", Taken: true, Values: []string{"sync"}, Why: "mirrors are always written together"},
	{Scopes: []string{"interface"}, Name: "TYPE", Taken: true, Values: []string{"ether"}, Why: "all networks are Ethernet"},
	{Scopes: []string{"volume_group"}, Name: "NOTIFYMETHOD", Why: "add a command for the event: clmgr add event vg_lost NOTIFY=..."},
	{Scopes: []string{"file_system"}, Name: "VOLUME_GROUP", Why: "it is possible only when clmgr add file_system creates a new file system; an existing one has a DEVICE"},
	{Scopes: []string{"file_system"}, Name: "LOGICAL_VOLUME", Why: byDefaults},
	{Scopes: []string{"file_system"}, Name: "UNITS", Why: "it is possible only for a new file system; to enlarge one: clmgr extend file_system NAME SIZE=+10G"},
	{Scopes: []string{"file_system"}, Name: "SIZE_PER_UNIT", Why: "it is possible only for a new file system; to enlarge one: clmgr extend file_system NAME SIZE=+10G"},
	{Scopes: []string{"file_system"}, Name: "PERMISSIONS", Why: "use OPTIONS=rw or OPTIONS=ro"},
	{Scopes: []string{"file_system"}, Name: "BLOCK_SIZE", Why: byDefaults},
	{Scopes: []string{"file_system"}, Name: "LV_FOR_LOG", Why: byDefaults},
	{Scopes: []string{"file_system"}, Name: "EXT_ATTR_FORMAT", Why: byDefaults},
	{Scopes: []string{"file_system"}, Name: "QUOTA", Why: byDefaults},
	{Scopes: []string{"file_system"}, Name: "EFS", Taken: true, Values: []string{"false", "no"}, Why: noKeys},
	{Scopes: []string{"file_system"}, Name: "FRAGMENT_SIZE", Why: noJFS},
	{Scopes: []string{"file_system"}, Name: "BYTES_PER_INODE", Why: noJFS},
	{Scopes: []string{"file_system"}, Name: "ALLOC_GROUP_SIZE", Why: noJFS},
	{Scopes: []string{"file_system"}, Name: "DISK_ACCOUNTING", Why: byDefaults},

	{Scopes: []string{"online", "offline"}, Name: "BROADCAST", Taken: true, Why: "Holdfast sends no messages to terminals"},
	{Scopes: []string{"online"}, Name: "CLINFO", Taken: true, Why: "the status API is part of the daemon"},
	{Scopes: []string{"online"}, Name: "START_CAA", Taken: true, Values: []string{"yes", "no", "true", "false"}, Why: "there is no CAA to start"},
	{Scopes: []string{"online"}, Name: "FORCE", Taken: true, Why: "a start runs no verification, so no errors have to be ignored"},
	{Scopes: []string{"online"}, Name: "FIX", Taken: true, Why: "a start runs no verification; clmgr verify cluster FIX=yes repairs"},
	{Scopes: []string{"offline"}, Name: "STOP_CAA", Taken: true, Values: []string{"no", "false"}, Why: "the daemon stays a member of the cluster; to stop it, stop its systemd unit"},
	{Scopes: []string{"offline"}, Name: "SITE", Why: "name a node, or use clmgr offline site"},
	{Scopes: []string{"move", "online", "offline"}, Name: "SECONDARY", Taken: true, Values: []string{"false"}, Why: "a standby runs by itself on each other node of a group with replicated data"},
	{Scopes: []string{"move"}, Name: "STATE", Taken: true, Values: []string{"online"}, Why: alwaysThat},
	{Scopes: []string{"delete"}, Name: "NODES", Why: "run clmgr delete cluster on each node, after clmgr offline cluster"},
	{Scopes: []string{"event_command"}, Name: "COMMAND", Why: "the work of an event cannot be replaced; use PRECOMMAND and POSTCOMMAND to run commands before and after it"},
	{Scopes: []string{"event_command"}, Name: "FILE", Why: "use PRECOMMAND=/path and so on; for your own event add a user_event with CONDITION=/path"},
	{Scopes: []string{"user", "group"}, Name: "REGISTRY", Taken: true, Values: []string{"local", "files"}, Why: "Holdfast keeps users in the nodes' own files"},
	{Scopes: []string{"user"}, Name: "ROLES", Why: "set the access rights in node.yaml of each node (access)"},
	{Scopes: []string{"group"}, Name: "USERS", Why: "set the groups of each user: clmgr modify user NAME GROUPS=..."},
	{Scopes: []string{"snapshot"}, Name: "METHODS", Why: "Holdfast does not support snapshot methods yet"},
}

// Foreigners lists the attributes of PowerHA that mean nothing here, in the order of the table. The result must not be changed.
func Foreigners() []Foreign { return foreign }

// FindForeign finds a PowerHA or planned attribute that was typed in one of the scopes (the class, the action). It
// returns nil if there is none.
func FindForeign(name string, scopes ...string) *Foreign {
	for _, table := range [][]Foreign{foreign, notYet} {
		for i := range table {
			f := &table[i]
			if strings.EqualFold(f.Name, name) && slices.ContainsFunc(scopes, func(s string) bool { return slices.Contains(f.Scopes, s) }) {
				return f
			}
		}
	}
	return nil
}

// Takes reports whether the value is accepted and ignored.
func (f *Foreign) Takes(value string) bool {
	return f.Taken && (len(f.Values) == 0 || slices.ContainsFunc(f.Values, func(v string) bool { return strings.EqualFold(v, strings.TrimSpace(value)) }))
}

// Refusal returns the message that refuses the value: "IPALIASING is PowerHA's, and only IPALIASING=true is taken:
// ...".
func (f *Foreign) Refusal(value string) string {
	for _, n := range f.Not {
		if strings.EqualFold(n[0], strings.TrimSpace(value)) {
			return fmt.Sprintf("%s=%s is not available: %s", f.Name, n[0], n[1])
		}
	}
	if f.Taken && len(f.Values) > 0 {
		return fmt.Sprintf("%s is an attribute of PowerHA, and only %s=%s is accepted: %s", f.Name, f.Name, strings.Join(f.Values, " or "+f.Name+"="), f.Why)
	}
	if f.Later {
		return fmt.Sprintf("%s is not available yet: %s", f.Name, f.Why)
	}
	return fmt.Sprintf("%s is an attribute of PowerHA: %s", f.Name, f.Why)
}
