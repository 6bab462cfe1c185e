package pacemaker

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer/pacemaker/cib"
)

// A kind says what a primitive becomes.
type kind int

// The kinds up to database are members of groups, in the order in which a group starts them by default.
const (
	mirror kind = iota
	volumeGroup
	address
	fileSystem
	application
	database // a promotable application

	fenceDevice
	reachability // sets a node attribute, which becomes a condition
	watcher      // only reports to Pacemaker, or about it
)

func (k kind) replicated() bool { return k == mirror || k == database }

// The reasons for which resources are refused.
const (
	noRemoteNodes   = "Holdfast has no remote nodes, guest nodes or bundles"
	noClusterFS     = "a cluster file system or shared LVM needs DLM, which needs Corosync"
	noLiveMigration = "Holdfast has no live migration, and would stop and start the machine. To accept that, remove allow-migrate"
	needsPacemaker  = "its agent keeps its state in Pacemaker, or controls it"
)

var (
	lockManagers = strings.Fields("controld dlm o2cb clvm clvmd lvmlockd cmirror cmirrord gfs2 gfs_controld ocfs2 cman EvmsSCC Evmsd")
	migrating    = strings.Fields("VirtualDomain Xen ManageVE")
	watchers     = strings.Fields("ClusterMon SysInfo NodeUtilization lxd-info machine-info")
	// tiedToPacemaker are agents that do not work without its attributes, tickets or notifications.
	tiedToPacemaker = strings.Fields(`attribute rabbitmq-cluster rabbitmq-server-ha conntrackd Stateful
		sg_persist mpathpersist SAPHana SAPHanaController SAPHanaTopology SAPHanaFilesystem azure-events azure-events-az
		openstack-info openstack-cinder-volume openstack-floating-ip openstack-virtual-ip NovaEvacuate nova-compute-wait
		booth-site geostore drbd-attr ovsmonitor ifspeed storage-mon`)
)

// classify returns what a primitive becomes, and why it is refused, if it is.
func classify(r *cib.Resource, properties cib.Values) (k kind, refusal string) {
	standard := r.Class == "ocf" && (r.Provider == "heartbeat" || r.Provider == "pacemaker")
	switch {
	case r.Class == "stonith":
		return fenceDevice, ""
	case standard && slices.Contains([]string{"ping", "pingd", "ethmonitor"}, r.Type):
		return reachability, ""
	case standard && slices.Contains(watchers, r.Type):
		return watcher, ""
	case standard && strings.HasPrefix(r.Type, "Health"):
		if strategy := properties.Text("node-health-strategy"); strategy == "" || strategy == "none" {
			return watcher, ""
		}
		return application, "its rule is the node's health attribute; write a condition with a script instead"
	case r.Top().Promotable:
		return promotable(r)
	case r.Agent() == "ocf:pacemaker:remote" || r.Meta.Text("remote-node", "container") != "":
		return application, noRemoteNodes
	case slices.Contains(lockManagers, r.Type):
		return application, noClusterFS
	case r.Class == "ocf" && r.Type == "galera", standard && (r.Type == "redis" || r.Type == "mariadb"):
		return application, needsPacemaker + "; " + cluster.InsteadOfPromotion
	case r.Class == "ocf" && slices.Contains(tiedToPacemaker, r.Type):
		return application, needsPacemaker
	case r.Meta.Bool("allow-migrate", false) && canMigrate(r):
		return application, noLiveMigration
	case r.Type == "drbddisk":
		return mirror, ""
	case r.Class == "ocf" && r.Type == "drbd":
		return application, "DRBD is never promoted here; put it into a promotable clone"
	case r.Provider == "heartbeat" && r.Class == "ocf":
		return heartbeatAgent(r)
	case !slices.Contains([]string{"ocf", "systemd", "service", "lsb", "heartbeat"}, r.Class):
		return application, "Holdfast has no agents of the class " + r.Class + "; use a systemd unit or scripts"
	}
	return application, ""
}

func canMigrate(r *cib.Resource) bool {
	return slices.Contains(migrating, r.Type) || slices.ContainsFunc(r.Ops, func(op *cib.Op) bool { return op.Name == "migrate_to" })
}

func promotable(r *cib.Resource) (kind, string) {
	switch agent := r.Agent(); {
	case r.Class == "ocf" && r.Type == "drbd":
		if r.Top().Meta.Int(1, "promoted-max") > 1 {
			return mirror, "DRBD has two primaries here, but a mirrored disk has one. That also rules out a cluster file system on it"
		}
		return mirror, ""
	case agent != cluster.AgentPgsql && agent != cluster.AgentPgsqlms:
		return database, "Holdfast cannot promote " + agent + "; " + cluster.InsteadOfPromotion
	case r.Top().Meta.Int(1, "promoted-max") > 1:
		return database, "Holdfast promotes one instance, not several"
	}
	return database, ""
}

// The parameters that Holdfast's own resources understand or can do without. With any other one the agent is kept.
var (
	addressParams = strings.Fields(`ip ipv6addr nic cidr_netmask netmask broadcast iflabel clusterip_hash flush_routes run_arping
		send_arp_opts monitor_retries`)
	fileSystemParams = strings.Fields(`device directory fstype options run_fsck force_unmount fast_stop statusfile_prefix
		signal_delay term_signals kill_signals notify`)
	volumeGroupParams = strings.Fields("volgrpname vgname exclusive tag vg_access_mode activation_mode partial_activation")
)

// heartbeatAgent classifies the agents of resource-agents, some of which Holdfast has built in.
func heartbeatAgent(r *cib.Resource) (kind, string) {
	p, cloned := r.Params, r.Top().Kind == cib.Clone
	switch r.Type {
	case "IPaddr", "IPaddr2", "IPv6addr":
		switch {
		case strings.HasPrefix(p.Text("nic"), "lo"):
		case cloned && r.Top().Meta.Int(0, "clone-max") != 1:
			return address, "the clone puts an address on several nodes, but an address of Holdfast is on one"
		case builtIn(r, addressParams):
			return address, ""
		}
	case "Filesystem":
		switch {
		case slices.Contains([]string{"gfs", "gfs2", "ocfs2"}, p.Text("fstype")):
			return fileSystem, noClusterFS
		case builtIn(r, fileSystemParams) && mountable(p.Text("device"), p.Text("fstype"), cloned):
			return fileSystem, ""
		}
	case "LVM", "LVM-activate":
		switch {
		case cloned || p.Text("activation_mode") == "shared" || slices.Contains(lockManagers, p.Text("vg_access_mode")):
			return volumeGroup, noClusterFS
		case builtIn(r, volumeGroupParams) && cluster.CheckName(p.Text("volgrpname", "vgname")) == nil:
			return volumeGroup, ""
		}
	case "pgsql", "mysql":
		if mode := p.Text("rep_mode"); mode != "" && mode != "none" || p.Text("replication_user") != "" {
			return application, "it is set up for replication, but is in no promotable clone"
		}
	}
	return application, ""
}

var networkFileSystems = strings.Fields("nfs nfs3 nfs4 gpfs glusterfs ceph cifs lustre")

// mountable reports whether Holdfast's own file systems take such a device.
func mountable(device, fstype string, everywhere bool) bool {
	switch {
	case strings.HasPrefix(device, "//"):
		return false
	case slices.Contains(networkFileSystems, fstype):
		return true
	}
	return !everywhere && (strings.HasPrefix(device, "/") || !strings.ContainsAny(device, ":/") && fstype != "zfs")
}

// builtIn reports whether a primitive asks for nothing that Holdfast's own resource lacks.
func builtIn(r *cib.Resource, known []string) bool {
	for name, v := range r.Params {
		off := v.Text == "" || !cib.ParseBool(v.Text, true) && v.Text != "0"
		if !slices.Contains(known, name) && !off && !cib.IsOption(name) && !strings.HasPrefix(name, "arp_") && !isPositional(name) {
			return false
		}
	}
	return true
}

// isPositional reports whether a parameter is an argument of a script of Heartbeat 1, whose name is its position.
func isPositional(name string) bool { return name != "" && strings.Trim(name, "0123456789") == "" }
