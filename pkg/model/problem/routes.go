package problem

const findPort = "ss -tlnp sport = :{port}"

// Problems of addresses that a platform routes.
var (
	RouteAwaited = declare(Kind{Code: "route_awaited", Severity: Warning, Class: "resource_group",
		Meaning: "A group has started, and the agent of ROUTED_BY has not finished yet.",
		What:    "{object} runs on {node}, but the platform has not confirmed yet that its address leads there",
		Advice:  "Wait for the platform", Command: "clmgr status"})

	RouteNotSet = declare(Kind{Code: "route_not_set", Severity: Error, Class: "service_ip",
		Meaning: "The agent of ROUTED_BY has not succeeded since the group came to its node, so clients may not reach it.",
		What:    "address {object} could not be routed to {node}, so clients may not reach {group}",
		Advice:  "Check the platform's API, and the rights and parameters of {agent} on {node}. The node keeps trying",
		Command: "clmgr query service_ip {object}"})
	RouteNotSetYet = RouteNotSet.variant(Kind{Class: "resource_group",
		What:   "the addresses of {object} could not be routed to {node}, so clients may not reach it",
		Advice: "The node keeps trying. To see why it has failed", Command: "clmgr query events"})

	RouteUnknown = declare(Kind{Code: "route_unknown", Severity: Warning, Class: "service_ip",
		Meaning: "The agent of ROUTED_BY has succeeded on this node, but fails now. The group runs on, and a planned move needs -f.",
		What:    "it is not known whether address {object} leads to {node}",
		Advice:  RouteNotSet.Advice, Command: RouteNotSet.Command})

	ProbePortClosed = declare(Kind{Code: "probe_port_closed", Severity: Error, Class: "resource_group",
		Meaning: "A group runs, but Holdfast cannot open its probe port, so the load balancer may send it no clients.",
		What:    "the probe port {port} of {object} cannot be opened on {node}",
		Advice:  "Repair the cause on {node}, which keeps trying. To see who has the port there", Command: findPort})

	ProbePortLeft = declare(Kind{Code: "probe_port_left", Severity: Error, Class: "resource_group",
		Meaning: "The listener of a probe port cannot be ended, so the load balancer may send clients to the wrong node.",
		What:    "the probe port of {object} cannot be closed on {node}",
		Advice:  "Take {node} out of the load balancer until it has been rebooted. To see the group", Command: "clmgr status"})

	ProbePortTaken = declare(Kind{Code: "probe_port_taken", Severity: Error, Class: "resource_group",
		Meaning: "Another program listens on a group's probe port on a standby, so the load balancer may send clients there.",
		What:    "another program listens on {node} on port {port}, the probe port of {object}",
		Why:     "the load balancer may send clients to that node",
		Advice:  "Stop that program, or choose another PROBE_PORT. To find it on {node}", Command: findPort})
)
