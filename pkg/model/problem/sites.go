package problem

// The checks of the verification whose waivers also accept the problems of a site.
const (
	CheckSiteMajority = "V1808"
	CheckSiteProof    = "V1809"
	CheckSiteCopy     = "V1810"
	CheckSiteAddress  = "V1813"
)

// Sites.
var (
	SiteDown = declare(Kind{Code: "site_down", Severity: Warning, Class: "site",
		Meaning: "All nodes of a site are down.",
		What:    "site {object} is down",
		Advice:  "Bring back its power or its network; its nodes then join by themselves. To see what is known", Command: "clmgr query site {object}"})
	SiteLeftOut = SiteDown.variant(Kind{What: "site {object} was left out when the configuration was forced",
		Advice: "When its machines run, make a token for each, and run there the command that it prints", Command: "clmgr add token {first}"})

	SiteAwaited = declare(Kind{Code: "site_awaited", Severity: Error, Class: "resource_group",
		Meaning: "No node of a group's site can run it, and SITE_POLICY_FAILURE_ACTION=notify lets only an operator take it to another.",
		What:    "{object} is offline, and waits for your command: clmgr online resource_group {groups} SITE={site}",
		Why:     "no node of its own site can run it, and its SITE_POLICY_FAILURE_ACTION is notify",
		Advice:  "Bring its site back, or change the site", Command: "clmgr online resource_group {groups} SITE={site}"})

	SiteWithoutAddress = declare(Kind{Code: "site_address", Severity: Warning, Class: "resource_group",
		Meaning: "A group runs in a site in which it has none of its service IPs, or one of another site's subnet.",
		What:    "{object} runs in site {site}, where its clients may not reach it",
		Advice:  "Move it to another site, or make an address for this one and add that to its SERVICE_LABEL",
		Command: "clmgr add service_ip NAME ADDRESS=ADDRESS NETWORK=NETWORK SITE={site}"})

	SiteCommandFailed = declare(Kind{Code: "site_command_failed", Severity: Warning, Class: "resource_group",
		Meaning: "A command of the event site_change has failed, such as the update of a name in DNS. The cluster repeats it until it succeeds.",
		What:    "clients may not find {object} in its new site, because the site_change command {path} has failed on {node}",
		Advice:  "Repair the cause; the cluster repeats the command by itself. If you have done its work by hand, end this",
		Command: "clmgr clear resource_group {object}"})

	SiteUnset = declare(Kind{Code: "site_unset", Severity: Warning, Class: "node",
		Meaning: "The cluster has sites, but a node or the repository volume is in none. What the loss of a site would do is then not known.",
		What:    "{object} is in no site, so it is not known with which it would be lost",
		Advice:  "Say where it stands. For a third place, first run clmgr add site NAME", Command: "clmgr modify node {object} SITE=NAME"})

	SiteHasMajority = declare(Kind{Code: "site_majority", Severity: Warning, Class: "site",
		Meaning: "One site has most of the votes, for example because the witness stands there. Without it the other site decides nothing, and stops its groups.",
		What:    "the cluster would stop if site {object} were lost",
		Advice:  "Put a vote into a third place. To see the answers", Command: "clmgr query site {object}"})
	SiteUnprovable = declare(Kind{Code: "site_proof", Severity: Warning, Class: "site",
		Meaning: "Nothing would prove that the nodes of a lost site are dead, for example because they have no watchdog and their fence devices stand beside them.",
		What:    "the groups of site {object} may wait for you if it is lost",
		Advice:  "Give its nodes a watchdog, or a fence device outside the site. To see the answers", Command: "clmgr query site {object}"})
	SiteHasCopies = declare(Kind{Code: "site_data", Severity: Warning, Class: "site",
		Meaning: "Confirmed writes of a group are only in one site, or that is not known.",
		What:    "confirmed writes may be only in site {object}",
		Advice:  "Let them reach another site. To see the answers", Command: "clmgr query site {object}"})
	SiteWithoutTakeover = declare(Kind{Code: "site_takeover", Severity: Warning, Class: "site",
		Meaning: "A group runs, but would run nowhere after the loss of its site.",
		What:    "not every group would run again if site {object} were lost",
		Advice:  "To see the answers", Command: "clmgr query site {object}"})
)
