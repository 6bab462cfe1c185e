package attribute

import (
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func groupClass() Class {
	type G = cluster.ResourceGroup
	startup := enum(Attribute{Name: "STARTUP", Values: []string{"OHN", "OFAN", "OAAN", "OUDP"}, Default: "OFAN", PowerHA: "OHN",
		Doc: "home node only, first available node, all available nodes, node distribution"}, func(g *G) *cluster.Startup { return &g.Startup }, nil)
	plain := startup.write
	// Policies that the startup policy dictates change with it. FALLOVER and FALLBACK in the same command are set
	// afterwards.
	startup.write = func(d *cluster.Definition, g *G, v string) error {
		if err := plain(d, g, v); err != nil {
			return err
		}
		switch g.Startup {
		case cluster.OnlineOnAllAvailable:
			g.Fallover, g.Fallback = cluster.FalloverBringOffline, cluster.NeverFallback
		case cluster.OnlineUsingDistribution:
			g.Fallback = cluster.NeverFallback
		}
		return nil
	}
	fields := []field[G]{
		names(Attribute{Name: "NODES", Refers: "node", Required: true, Doc: "its nodes in order of priority; the first is the home node"}, func(g *G) *[]string { return &g.Nodes }),
		startup,
		enum(Attribute{Name: "FALLOVER", Aliases: []string{"FAILOVER"}, Values: []string{"FNPN", "FUDNP", "BO"}, Default: "FNPN",
			Doc: "next priority node, dynamic node priority, bring offline"}, func(g *G) *cluster.Fallover { return &g.Fallover }, nil),
		enum(Attribute{Name: "FALLBACK", Values: []string{"NFB", "FBHPN"}, Default: "NFB", PowerHA: "FBHPN", Doc: "never (NFB), or to a node of higher priority when it returns (FBHPN)"},
			func(g *G) *cluster.Fallback { return &g.Fallback }, nil),
		text(Attribute{Name: "FALLBACK_AT", Kind: KindName, Refers: "fallback_timer", Doc: "the timer that decides when it may fall back"},
			func(g *G) *string { return &g.FallbackAt }),
		enum(Attribute{Name: "NODE_PRIORITY_POLICY", Values: []string{"default", "mem", "cpu", "disk", "least", "most"}, Default: "default",
			Doc: "with FALLOVER=FUDNP: the node with the most free memory, the most idle processor, the least busy disk, or the lowest or highest result of the script"},
			func(g *G) *string { return &g.NodePriorityPolicy }, map[string]string{"default": ""}),
		text(Attribute{Name: "NODE_PRIORITY_POLICY_SCRIPT", Aliases: []string{"NODE_PRIORITY_SCRIPT"}, Kind: KindPath, Doc: "the script for the policies least and most"},
			func(g *G) *string { return &g.NodePriorityScript }),
		seconds(Attribute{Name: "NODE_PRIORITY_POLICY_TIMEOUT", Aliases: []string{"NODE_PRIORITY_TIMEOUT"}, Doc: "how long the script may take"},
			func(g *G) *time.Duration { return &g.NodePriorityTimeout }),
		names(Attribute{Name: "SERVICE_LABEL", Aliases: []string{"SERVICE_LABELS", "SERVICE_IP"}, Refers: "service_ip", Doc: "its service IPs"},
			func(g *G) *[]string { return &g.ServiceIPs }),
		names(Attribute{Name: "APPLICATIONS", Aliases: []string{"APPLICATION"}, Refers: "application_controller", Doc: "its applications"},
			func(g *G) *[]string { return &g.Applications }),
		fileSystemsOfGroup(),
		names(Attribute{Name: "VOLUME_GROUP", Aliases: []string{"VOLUME_GROUPS"}, Refers: "volume_group", Doc: "its volume groups"},
			func(g *G) *[]string { return &g.VolumeGroups }),
		names(Attribute{Name: "RAW_DISK", Aliases: []string{"RAW_DISKS", "DISK"}, Refers: "raw_disk", Doc: "disks that its applications use without a file system"},
			func(g *G) *[]string { return &g.RawDisks }),
		names(Attribute{Name: "NFS_EXPORT", Aliases: []string{"NFS_EXPORTS"}, Refers: "nfs_export", Doc: "its NFS exports"},
			func(g *G) *[]string { return &g.NFSExports }),
		boolean(Attribute{Name: "FORCED_VARYON", Default: "false", Doc: "activate volume groups even if half or more of their disks are missing; data may be missing too"},
			func(g *G) bool { return g.ForcedVaryon }, func(g *G, v bool) { g.ForcedVaryon = v }),
		boolean(Attribute{Name: "VG_AUTO_IMPORT", Default: "false", Doc: "import a volume group that the node does not know (LVM: exported, or not in the devices file)"},
			func(g *G) bool { return g.VGAutoImport }, func(g *G, v bool) { g.VGAutoImport = v }),
		boolean(Attribute{Name: "FS_BEFORE_IPADDR", Default: "false", Doc: "mount file systems before the addresses are configured; always so in a group with NFS exports"},
			func(g *G) bool { return g.FSBeforeIP }, func(g *G, v bool) { g.FSBeforeIP = v }),
		enum(Attribute{Name: "RECOVERY_METHOD", Values: []string{cluster.RecoverInParallel, cluster.RecoverSequentially}, Default: cluster.RecoverInParallel,
			Doc: "check and mount file systems at the same time, or one after another"}, func(g *G) *string { return &g.RecoveryMethod },
			map[string]string{cluster.RecoverInParallel: ""}),
		afters(Attribute{Name: "AFTER", Doc: "resources that start after others of the group: LATER:EARLIER,... A resource is written " +
			"class/name if two have the same name"}),
		names(Attribute{Name: "SERIAL", Kind: KindList, Doc: "resources of the group that start one after another, in this order"},
			func(g *G) *[]string { return &g.Serial }),
		names(Attribute{Name: "PARALLEL", Kind: KindList, Doc: "resources of the group that start at the same time, although their class starts one after another"},
			func(g *G) *[]string { return &g.Parallel }),
		text(Attribute{Name: "NETWORK", Kind: KindName, Refers: "network", Doc: "a network that the group needs to run"},
			func(g *G) *string { return &g.Network }),
		integer(Attribute{Name: "PRIORITY", Default: "0", Doc: "when not all groups can run, those with a higher priority start first"},
			math.MinInt, math.MaxInt, func(g *G) *int { return &g.Priority }),
		integer(Attribute{Name: "WEIGHT", Default: "0", Doc: "how much of a node's CAPACITY the group needs"}, 0, 1_000_000, func(g *G) *int { return &g.Weight }),
		enum(Attribute{Name: "ON_RELEASE_FAILURE", Values: []string{"auto", "error", "reset"}, Default: "auto", PowerHA: "error",

			Doc: "if the group cannot be stopped, it waits for you in ERROR (error), or its node is reset: always (reset), or if that ends an outage (auto)"}, func(g *G) *string { return &g.OnReleaseFailure }, nil),
		names(Attribute{Name: "CONDITIONS", Aliases: []string{"CONDITION"}, Refers: "condition", Doc: "what must hold on a node for the group to run there"},
			func(g *G) *[]string { return &g.Conditions }),
		names(Attribute{Name: "MIRRORED_DISK", Aliases: []string{"MIRRORED_DISKS"}, Refers: "mirrored_disk", Doc: "its mirrored disk; the group then has two nodes"},
			func(g *G) *[]string { return &g.MirroredDisks }),
	}
	fields = append(append(fields, siteFieldsOfGroup()...),
		integer(Attribute{Name: "PROBE_PORT", Doc: "a TCP port that answers a load balancer on the node where the group is online"},
			1, 65535, func(g *G) *int { return &g.ProbePort }), nfsStateOfGroup(),
		text(Attribute{Name: "DESCRIPTION", Doc: "what the group is for, and who looks after it"}, func(g *G) *string { return &g.Description }))
	return newClass(Class{Name: "resource_group", Aliases: []string{"rg"}, Doc: "addresses, storage and applications that run and move together"},
		func(d *cluster.Definition) *[]G { return &d.ResourceGroups }, func(g *G) *string { return &g.Name }, fields...)
}

// nfsStateOfGroup stands for the application that moves the group's NFSv4 locks.
func nfsStateOfGroup() field[cluster.ResourceGroup] {
	return field[cluster.ResourceGroup]{Attribute{Name: "NFS_STATE", Kind: KindText, Aliases: []string{"NFSSTATE"},
		Doc: "the directory in which the NFS server records its clients, so that NFSv4 locks survive a move, or none; " +
			"default on Linux: " + cluster.NFSStateDir + " in its first file system"},
		(*cluster.Definition).NFSStateText,
		func(d *cluster.Definition, g *cluster.ResourceGroup, v string) error {
			if strings.EqualFold(v, cluster.NoNFSState) {
				v = cluster.NoNFSState
				d.DropNFSState(g)
			}
			g.NFSState = v
			return nil
		}}
}

// fileSystemsOfGroup is the list of a group's file systems, or ALL: those of its volume groups.
func fileSystemsOfGroup() field[cluster.ResourceGroup] {
	const all = "ALL"
	f := names(Attribute{Name: "FILESYSTEM", Aliases: []string{"FILESYSTEMS", "FILE_SYSTEM", "FILE_SYSTEMS"}, Refers: "file_system",
		Doc: "its file systems; ALL: all of its volume groups that are in the node's own table (/etc/fstab, /etc/filesystems). " +
			"On AIX, ALL is the default with a new VOLUME_GROUP, and NONE turns that off"},
		func(g *cluster.ResourceGroup) *[]string { return &g.FileSystems })
	read, write := f.read, f.write
	f.read = func(d *cluster.Definition, g *cluster.ResourceGroup) string {
		if g.AllFileSystems {
			return all
		}
		return read(d, g)
	}
	f.write = func(d *cluster.Definition, g *cluster.ResourceGroup, v string) error {
		if list := cluster.SplitList(v); len(list) > 1 && slices.Contains(list, all) && d.FileSystem(all) == nil {
			return errors.New("ALL cannot be combined with names of file systems; give the whole list")
		}
		g.AllFileSystems = strings.EqualFold(v, all) && d.FileSystem(v) == nil // a file system with that name takes precedence
		if g.AllFileSystems || strings.EqualFold(v, "NONE") && d.FileSystem(v) == nil {
			v = ""
		}
		return write(d, g, v)
	}
	return f
}

func timerClass() Class {
	type F = cluster.FallbackTimer
	return newClass(Class{Name: "fallback_timer", Aliases: []string{"fa", "timer"}, Doc: "a time at which groups may fall back"},
		func(d *cluster.Definition) *[]F { return &d.FallbackTimers }, func(f *F) *string { return &f.Name },
		enum(Attribute{Name: "REPEATS", Values: []string{"never", "daily", "weekly", "monthly", "yearly"}, Default: "daily", Doc: "how often"},
			func(f *F) *string { return &f.Repeats }, nil),
		integer(Attribute{Name: "YEAR", Doc: "with never"}, 1970, 9999, func(f *F) *int { return &f.Year }),
		integer(Attribute{Name: "MONTH", Doc: "1 to 12; with never and yearly"}, 1, 12, func(f *F) *int { return &f.Month }),
		integer(Attribute{Name: "DAY_OF_MONTH", Doc: "1 to 31; with never, monthly and yearly"}, 1, 31, func(f *F) *int { return &f.DayOfMonth }),
		integer(Attribute{Name: "DAY_OF_WEEK", Doc: "0 (Sunday) to 6; with weekly"}, 0, 6, func(f *F) *int { return &f.DayOfWeek }),
		integer(Attribute{Name: "HOUR", Doc: "0 to 23"}, 0, 23, func(f *F) *int { return &f.Hour }),
		integer(Attribute{Name: "MINUTE", Doc: "0 to 59"}, 0, 59, func(f *F) *int { return &f.Minute }),
		timeZone("these times", func(f *F) *string { return &f.TimeZone }),
	)
}
