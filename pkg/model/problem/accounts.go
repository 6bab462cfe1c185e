package problem

// Problems with the machine's users and groups.
var (
	DirectorySilent = declare(Kind{Code: "directory_silent", Severity: Warning, Class: "node",
		Meaning: "A node's directory of users, such as LDAP, does not confirm an account that the cluster uses. Monitors and disks use its last " +
			"known number, and it has no role. An application that needs the name may not start there.",
		Remedy:  "Repair the directory or its client, such as sssd, or stop using the account. To test it, run id NAME on the node.",
		What:    "{object} cannot look up {accounts}",
		Why:     "its directory of users does not answer, or the account was deleted",
		Advice:  "Repair the directory or its client, such as sssd, or stop using the account. To test it, run there",
		Command: "{command}"})
)
