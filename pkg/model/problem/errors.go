package problem

// Errors that one of our processes sends to another, which acts on their kind.
var (
	FalseOff       = declare(Kind{Code: "false_off", What: "it reports node {object} as off, but that node answers: correct PLUGS"})
	OffFailed      = declare(Kind{Code: "off_failed", What: "it answers, but could not switch node {object} off"})
	VolumeLocked   = declare(Kind{Code: "volume_locked", What: "another process of this machine uses the repository volume in this role"})
	NoPreview      = declare(Kind{Code: "no_preview", What: "there is no preview of the operation {object}"})
	NoStore        = declare(Kind{Code: "no_store", What: "this is not a store, or its file system is not mounted"})
	ImageCorrupt   = declare(Kind{Code: "image_corrupt", What: "the image is damaged"})
	ImageMarked    = declare(Kind{Code: "image_marked", What: "is marked as damaged"})
	ImageEncrypted = declare(Kind{Code: "image_encrypted", What: "the image is encrypted"})
	ImageOpaque    = declare(Kind{Code: "image_opaque", What: "only the program that wrote the image can restore it"})
	ImageUntrusted = declare(Kind{Code: "image_untrusted", What: "it is not known who made the image"})
)

// The log and the deadman word these themselves.
var (
	TokenRefused      = declare(Kind{Code: "token_refused"})
	WatchdogStoppable = declare(Kind{Code: "watchdog_stoppable",
		Advice: "load the driver with nowayout=1: options DRIVER nowayout=1, in /etc/modprobe.d"})
	WatchdogUntested = declare(Kind{Code: "watchdog_untested",
		Advice: "clmgr test deadman {node} shows when it resets the machine; then set --fires-after (docs/reference/timing.md)"})
	WatchdogInSoftware = declare(Kind{Code: "watchdog_in_software",
		Advice: "use a hardware watchdog, or add a fence device for the node (clmgr add fence_device)"})
)

// FeatureStopped is both a problem and the error of each call to the feature.
var FeatureStopped = declare(Kind{Code: "feature_stopped", Severity: Warning, Class: "node",
	What:    "the {feature} feature has stopped on node {object}, so {effect}",
	Advice:  "Groups are not affected. Please report it, with clstrmgr.debug of {object}. {files}To bring it back, restart the daemon on {object}",
	Command: "{restart}",
	Meaning: "A part of the daemon that groups do not need, such as backups, has failed and was stopped.",
	Remedy:  "Please report it, with the node's clstrmgr.debug, and restart the daemon on that node."})
