package problem

// CheckMTU is the verification's check whose waivers also end PathDropsLarge.
const CheckMTU = "V0604"

// Problems on the way between the nodes and their clients.
var (
	AddressConflict = declare(Kind{Code: "address_conflict", Severity: Warning, Quiet: true,
		Meaning: "Another machine on the network answers for an IPv4 address that a node holds. A move would not help.",
		What:    "another machine ({other}) also has the address {address} of {node}, so clients may reach the wrong machine",
		Advice:  "Find that machine by its hardware address, and remove the address there. Then check again", Command: "clmgr check"})

	RoutingDiffers = declare(Kind{Code: "routing_differs", Severity: Warning, Class: "resource_group",
		Meaning: "A standby and the holder would not answer a group's clients alike: a route, a routing rule or the MTU differs.",
		Remedy:  "Compare ip route, ip rule and ip link on both nodes. If they differ on purpose, add a waiver with the command that clmgr check -v shows.",
		What:    "clients of {object} may get no answer from {node}, because of {subject}",
		Advice:  "Compare ip route, ip rule and ip link on {node} and {holder}. If they differ on purpose, accept it", Command: "{waiver}"})
	HolderLacksRoute = RoutingDiffers.variant(Kind{What: "clients of {object} may get no answer, because {holder} lacks {subject} that {node} has",
		Advice: "Add the route on {holder}, or move the group to {node}. If no client needs it, accept it", Command: "{waiver}"})

	PathLossy = declare(Kind{Code: "path_lossy", Severity: Warning, Class: "node",
		Meaning: "At least every tenth round trip between two members has failed for half a minute or more, between two sites or on an unknown side.",
		What:    "many packets between {node} and {object} are lost",
		Why:     "about {percent} % of the probes from {node} to {address} (network {network}) got no answer",
		Advice: "It is unknown which side loses them, so nothing moves. A probe target or a third member can tell. Check the cables, adapters " +
			"and switch ports. To see the errors, run on both", Command: "netstat -i"})
	SitesLossy = PathLossy.variant(Kind{
		What:    "the link between the sites {sites} loses packets",
		Why:     "about {percent} % of the probes from {node} to {object} (network {network}) got no answer, but {node}'s own link is clean",
		Advice:  "Nothing moves, because no node is better off. Check that link, its switches, and the traffic on it. To measure all paths",
		Command: "clmgr verify cluster"})

	LinkLossy = declare(Kind{Code: "link_lossy", Severity: Warning, Class: "network",
		Meaning: "A node loses packets to all that it asks on a network, while another node has a clean link there.",
		Remedy: "Check the node's cable, adapter and switch port. With BAD_LINK=move its groups leave by themselves if they can. Otherwise move them " +
			"with the command that clmgr check -v shows.",
		What:   "the link of {node} to network {object} loses packets",
		Why:    "about {percent} % of its probes get no answer, but the link of {other} is clean",
		Advice: "Check the cable, adapter and switch port of {node}. To see the errors, run there", Command: "netstat -i"})
	LinkLossyUnderGroups = LinkLossy.variant(Kind{
		Advice:  "Check the cable, adapter and switch port of {node}. Its groups move if this lasts and they can. To move now",
		Command: "clmgr move resource_group {groups} NODE={to}"})
	LinkLossyButStays = LinkLossy.variant(Kind{
		Advice:  "Check the cable, adapter and switch port of {node}. Its groups leave by themselves only with BAD_LINK=move. To move now",
		Command: "clmgr move resource_group {groups} NODE={to}"})
	// LinkBetter is about the node whose link is clean. The planner acts on it.
	LinkBetter = declare(Kind{Code: "link_better", Severity: Info, Class: "node", Quiet: true,
		Meaning: "The link of a node has lost packets for long enough, and its groups may move to another node.",
		What:    "groups on {node} may move to {object}, whose link to network {network} is clean",
		Advice:  "The cluster moves them if it can. To see where they are", Command: "clmgr status"})
	LinkOnTrial = declare(Kind{Code: "link_on_trial", Severity: Info, Class: "network", Quiet: true,
		Meaning: "The link of a node has stopped losing packets. For a while, groups go there only after a failure or by your command.",
		What:    "the link of {node} to network {object} works again, but groups do not return until it has worked for {minutes} minutes",
		Advice:  "Wait, or move a group there yourself. To see where the groups are", Command: "clmgr status"})
	LinkFull = declare(Kind{Code: "link_full", Severity: Warning, Class: "network",
		Meaning: "A node loses packets on a network, but its own traffic may fill the link. That traffic would follow a group, so nothing moves.",
		What:    "the link of {node} to network {object} loses packets, and may be full",
		Why:     "about {percent} % of its probes get no answer, and {traffic}",
		Advice:  "Look for traffic that fills the link. If there is none, move the groups and check the cable. To see the errors, run there", Command: "netstat -i"})
	InterfaceLossy = declare(Kind{Code: "interface_lossy", Severity: Warning, Class: "network",
		Meaning: "One interface of a node loses packets, while another on the same network does not.",
		What:    "interface {interface} of {node} loses packets on network {object}",
		Why:     "about {percent} % of its probes get no answer, but {other} is clean",
		Advice:  "Check its cable, adapter and switch port. Addresses leave it if this lasts. To see the errors, run there", Command: "netstat -i"})
	InterfaceLossyButStays = InterfaceLossy.variant(Kind{
		Advice: "Check its cable, adapter and switch port. To let addresses leave such an interface", Command: "clmgr modify cluster BAD_LINK=move"})

	PathDropsLarge = declare(Kind{Code: "path_drops_large", Severity: Warning, Class: "node",
		Meaning: "Small packets pass between two nodes in one subnet, but those of the interface's full size do not.",
		Remedy:  "Set the same MTU on the nodes and their switch ports. If a firewall drops only large pings, add a waiver for " + CheckMTU + ".",
		What:    "large packets between {node} and {object} are lost",
		Why:     "pings of {size} bytes from {node} to {address} (network {network}) get no answer, but small ones do",
		Advice:  "Set the same MTU on the nodes and their switch ports. If a firewall drops only large pings, accept that",
		Command: `clmgr add waiver mtu_{network} CHECK=` + CheckMTU + ` OBJECT="network {network}" REASON="only large pings are dropped"`})
)
