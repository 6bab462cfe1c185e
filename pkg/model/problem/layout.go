package problem

// A standby's copy of a volume group, compared with the holder's.
var (
	VolumeGroupInUseTwice = declare(Kind{Code: "vg_in_use_twice", Severity: Error,
		Meaning: "A volume group is varied on, or on Linux mounted, at a node that does not have its group. Two nodes that write to it destroy its data.",
		Remedy: "Unmount its file systems on that node and vary it off, with the command that clmgr check -v shows. " +
			"If one was mounted for writing, check it with fsck at the next stop.",
		What:   "volume group {object} is varied on at {node}, although another node has {group}",
		Advice: "{advice}", Command: "{command}"})

	// It blocks nothing, because a start takes over what is active already.
	VolumeGroupActiveTwice = declare(Kind{Code: "vg_active_on_standby", Severity: Warning,
		Meaning: "On Linux, logical volumes of a group are active on a standby. That node misses changes to them, and may mount them.",
		What:    "volume group {object} is active on {node}, although another node has {group}",
		Advice:  "Find out what has activated it. Run on {node}", Command: "vgchange -an {object}"})

	// With FORCED_VARYON the other disks may be enough, so the node stays a standby.
	StandbyLacksMirror = declare(Kind{Code: "standby_lacks_disks", Severity: Warning,
		Meaning: "On AIX, a volume group uses a disk that a standby does not have, for example after extendvg.",
		What:    "{node} lacks disks of volume group {object}, so {group} may not start there",
		Advice: "Map the disks to {node}. If lspv there shows them without a PVID, remove them with rmdev -d -l first. " +
			"Then run there", Command: "cfgmgr"})
	StandbyLacksDisks = StandbyLacksMirror.variant(Kind{})

	TableDiffers = declare(Kind{Code: "table_differs", Severity: Warning,
		Meaning: "On AIX, a standby's /etc/filesystems has an entry that contradicts the holder's, or that mounts a shared file system at boot.",
		What:    "/etc/filesystems of {node} has a wrong entry for volume group {object}",
		Advice:  "Edit that file on {node}, because chfs needs the volume group. To see the entries there", Command: "lsfs"})

	VolumeNameTaken = declare(Kind{Code: "volume_name_taken", Severity: Warning,
		Meaning: "On AIX, a shared volume group has a new logical volume, whose name a standby uses in another volume group.",
		Remedy:  "Unmount the standby's own logical volume, and rename it there with chlv -n.",
		What:    "{node} cannot learn a logical volume of {object}, so {group} would not start there",
		Advice:  "Unmount the standby's own logical volume, and rename it on {node}", Command: "{command}"})

	DisksOutdated = declare(Kind{Code: "disks_outdated", Severity: Warning,
		Meaning: "On AIX, PHYSICAL_VOLUMES names no working disk of its volume group, for example after migratepv. An import would fail.",
		Remedy:  "Set it to the PVIDs that the volume group has now. clmgr check -v shows the command.",
		What:    "PHYSICAL_VOLUMES of volume group {object} names none of its working disks",
		Advice:  "Name the disks that it has now", Command: "{command}"})
)
