package problem

// CheckAllMounted is the check of a verification whose waiver also ends NotMounted.
const CheckAllMounted = "V0417"

// The disks of volume groups. The object of DiskMissing and DiskStale is the disk's ID, which is the same on all nodes.
var (
	DiskMissing = declare(Kind{Code: "vg_disk_missing", Severity: Warning, Class: "physical_volume", Quiet: true,
		What:    "disk {disk} of volume group {volume_group} is missing on node {node}",
		Advice:  "Repair the array or the paths to it. While the group runs, the cluster then takes the disk back. To see the paths there",
		Command: "lspath -l {disk}",
		Meaning: "AIX's LVM does not use a disk of a volume group. Its copy of the data is getting old."})
	DiskRemoved = DiskMissing.variant(Kind{Why: "its state is removed",
		Advice:  "After a forced varyon, the cluster takes it back when it answers. If somebody has removed it, run there",
		Command: "chpv -v a {disk}"})
	DiskStale = declare(Kind{Code: "vg_disk_stale", Severity: Warning, Class: "physical_volume", Quiet: true,
		What:    "disk {disk} of volume group {volume_group} has stale partitions on node {node}",
		Advice:  "The cluster runs syncvg while the group is online. Keep the other copy available until then. To see the progress there",
		Command: "lsvg -L {volume_group}",
		Meaning: "One copy of a mirror is not current, so the loss of the other would lose data."})
	VolumeGroupDegraded = declare(Kind{Code: "vg_degraded", Severity: Warning, Class: "volume_group", Quiet: true,
		What:    "volume group {object} is degraded on node {node}",
		Advice:  "Check its disks before the next one fails",
		Command: "clmgr query physical_volume",
		Meaning: "A volume group has missing or stale disks."})
	VolumeGroupIncomplete = declare(Kind{Code: "vg_incomplete", Severity: Error, Class: "volume_group", Quiet: true,
		What:    "node {node} cannot reach all data of volume group {object}",
		Advice:  "Bring its disks back. The group does not start on a node that lacks them",
		Command: "clmgr query physical_volume",
		Meaning: "A logical volume has no complete current copy, or its volume group was closed."})
	NotMounted = declare(Kind{Code: "vg_not_mounted", Severity: Warning, Class: "volume_group",
		What: "nobody mounts {points} of volume group {object}", Why: "group {group} does not name it in FILESYSTEM",
		Advice:  "An application may be writing to the system's own disk instead. Stop it and move such files away, then run",
		Command: "clmgr modify resource_group {group} FILESYSTEM=ALL",
		Meaning: "A volume group of a running group has a file system that is not mounted.",
		Remedy:  "Name it in FILESYSTEM of the group, or use FILESYSTEM=ALL. If it is not needed, add a waiver for " + CheckAllMounted + "."})
	MirrorRepairFailed = declare(Kind{Code: "vg_repair_failed", Severity: Warning, Class: "volume_group",
		What:    "node {node} cannot repair the mirrors of volume group {object} now",
		Advice:  "The cluster tries again every minute. Look for disk errors there",
		Command: "errpt",
		Meaning: "Taking back a disk or running syncvg has failed, or waits for another LVM command."})
)
