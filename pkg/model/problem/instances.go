package problem

// Instances of an application with scripts that the cluster has not started, and does not end.
var (
	ApplicationSeemsTwice = ApplicationTwice.variant(Kind{Severity: Warning,
		What:   "the application {object} of {group} seems to run twice on {node}",
		Advice: "Another instance needs arguments or a directory of its own. To end this one, run on {node}", Command: "kill {processes}"})

	SeemsToRunOnStandby = RunsTwice.variant(Kind{Severity: Warning,
		What:   "application {object} seems to run on {node}, although another node has {group}",
		Why:    "the cluster does not stop it, because it may be another instance with data of its own",
		Advice: "Another instance needs arguments or a directory of its own. To end this one, run on {node}", Command: "kill {processes}"})
)
