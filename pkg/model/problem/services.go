package problem

// Faults of the systemd units that a group's processes run in.
var (
	ReloadFailed = declare(Kind{Code: "reload_failed", Severity: Warning, Class: "resource_group",
		Meaning: "The last reload of a group's unit failed. It runs on with its old configuration, but probably could not start again.",
		Remedy:  "Correct the configuration on all nodes, and reload the unit.",
		What:    "{object} may not start again, because the reload of {subject} failed on {node}",
		Advice:  "journalctl -u {subject} says why. Correct the configuration on all nodes, and then run there", Command: "systemctl reload {subject}"})

	NotReloaded = declare(Kind{Code: "not_reloaded", Severity: Warning, Class: "resource_group",
		Meaning: "The process of a condition runs with an old configuration, certificate or address from /etc/hosts, although another node has loaded the new one.",
		Remedy:  "Reload the program on that node. If the warning stays, restart it.",
		What:    "{program} on {node} has not loaded the change of {subject}, which {object} uses",
		Advice:  "Reload {program} on {node}, or restart it. If it has taken up the change by itself, accept this", Command: "{waiver}"})

	StrayServer = NotReloaded.variant(Kind{What: "a second {program} on {node} has an old configuration, and answers some clients of {object} on {subject}",
		Advice: "End that process on {node}; no reload reaches it. If it is meant to run, accept this", Command: "{waiver}"})

	CertificateEnds = declare(Kind{Code: "service_certificate", Severity: Warning, Class: "resource_group",
		Meaning: "A certificate or revocation list that a group's service uses on a node has expired, or is in the last tenth of its life and its last 14 days.",
		Remedy:  "Renew it on that node, and reload the service. Remove it if it is no longer needed.",
		What:    "the certificate {subject} of {object} expires soon on {node}",
		Advice:  "Renew or remove it on {node}, and reload the service. If no client verifies it, accept this", Command: "{waiver}"})
	CertificateEnded   = CertificateEnds.variant(Kind{What: "the certificate {subject} of {object} has expired on {node}"})
	RevocationListEnds = CertificateEnds.variant(Kind{What: "the revocation list {subject} of {object} is overdue on {node}; once it has expired, clients are refused",
		Advice: "Renew it on {node}, and reload the service. If the service ignores its date, accept this", Command: "{waiver}"})

	AccountEnds = declare(Kind{Code: "account_ends", Severity: Warning, Class: "resource_group",
		Meaning: "The account or the password of a user has expired, or will within 14 days, and a group's scripts become that user with su.",
		Remedy:  "Renew it on all nodes of the group, or let it never expire: chage -E -1 -M -1 USER",
		What:    "{object} needs {subject}, whose login ends on {node}",
		Advice:  "Renew it on all nodes, with passwd or chage. If no script logs in as that user, accept this", Command: "{waiver}"})

	NotStartedAtBoot = declare(Kind{Code: "not_started_at_boot", Severity: Warning, Class: "resource_group",
		Meaning: "A group has a condition on a process whose unit is not enabled, or that needs a setting of the kernel which is not saved. The cluster only watches such a process, and does not start it.",
		Remedy:  "Enable the unit, or save the setting, on all nodes of the group.",
		What:    "{object} needs {subject}, which would not start after a boot of {node}",
		Advice:  "If something else starts it, accept this with {waiver}. Otherwise run on all nodes", Command: "systemctl enable {subject}"})
	NotSetAtBoot = NotStartedAtBoot.variant(Kind{What: "{object} needs {subject}, which would not be set after a boot of {node}",
		Advice: "If something else sets it, accept this with {waiver}. Otherwise run on all nodes", Command: "echo {subject}=1 >>/etc/sysctl.d/90-nonlocal-bind.conf"})
)
