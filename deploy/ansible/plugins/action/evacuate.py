from ..plugin_utils import health, stops
from ..plugin_utils.node import NOTES, Failed, NodeAction, patiently
from ..plugin_utils.values import names


class ActionModule(NodeAction):
    ARGUMENTS = {
        "accept": {"type": "raw", "default": []},
        "may_stop": {"type": "raw", "default": False},
        "wait": {"type": "int", "default": 120},
        "soak": {"type": "int", "default": 10},
    }

    def act(self):
        try:
            return self.evacuate()
        except Failed as failure:
            raise Failed(f"this machine was not patched, because {failure}", **failure.details) from None

    def evacuate(self):
        status = self.status()
        left_empty = own_state(status) == "OFFLINE" and not self.args["witness_of"] and self.stopped_by_us(status["cluster"]["local_node"])
        if obstacles := patiently(0 if self.dry else self.args["wait"], lambda: self.obstacles(left_empty)):
            raise Failed("the cluster cannot do without it now:\n" + "\n".join(obstacles))
        if left_empty or self.args["witness_of"]:
            return {"changed": self.set_note("patching", True)}
        status = self.status()
        node = status["cluster"]["local_node"]
        # A warning against the target is the cheapest way to learn of a bad patch. Whoever accepts problems has overruled it.
        leave = ([] if names(self.args["accept"]) else ["--strict"]) + ["offline", "node", node, "MANAGE=move"]
        plan = self.clmgr("--plan", *leave)
        stranded = [group["group"] for group in plan.get("groups") or [] if serves(group["before"]) and not serves(group["after"])]
        stopping = {"stops": [{"group": name, "sentence": f"group {name} would run on no node"} for name in stranded]}
        if forbidden := stops.forbidden(stopping, self.args["may_stop"]):
            raise Failed(stops.refusal(forbidden), code="would_stop")
        if not self.dry:
            self.leave(leave, node, [group["name"] for group in status["groups"] or [] if serves(group["instances"]) and group["name"] not in stranded])
        return {"changed": True, "diff": {"prepared": "".join(f"{step['op']} {step['group']} on {step['node']}\n" for step in plan.get("steps") or [])}}

    def stopped_by_us(self, node):
        """If somebody has started the node since an earlier run stopped it, its present stop is theirs."""
        noted = self.sh(f"cat {NOTES}/patching")
        return noted.status == 0 and self.last_start(node) in ("", noted.out.strip())  # the history forgets old events

    def last_start(self, node):
        starts = [event["time"] for event in self.clmgr("query", "events", "TAIL=1000") or [] if event["kind"] == "node_up" and event.get("node") == node]
        return starts[-1] if starts else ""

    def obstacles(self, left_empty):
        status = self.status()
        if found := health.indispensable(status):
            return found
        if left_empty:  # check objects to this very node, so only a lost service counts
            return [health.sentence(problem) for problem in status.get("problems", []) if problem["severity"] == "ERROR"]
        if not self.args["witness_of"] and own_state(status) != "NORMAL":
            return [f"it is {own_state(status)}, and the role would start it. To let it: clmgr online node {status['cluster']['local_node']}"]
        return health.problems(self, names(self.args["accept"]))

    def leave(self, command, node, groups):
        """clmgr returns when the moves have ended, so a group that does not serve then gets its node back at once."""
        found = []
        self.must("write a note", f"umask 022; mkdir -p {NOTES} && cat >{NOTES}/patching", self.last_start(node).encode())
        try:
            self.clmgr(*command)
            patiently(self.args["soak"], lambda: not (found.extend(health.unserved(self.status(), groups)) or found))
        except Failed as failure:
            found.append(str(failure))
        if found:
            try:
                self.clmgr("online", "node", node)
                self.set_note("patching", False)
            except Failed as failure:
                found.append(f"Its cluster services did not start again either: {failure}")
            raise Failed("its groups are not well without it:\n" + "\n".join(found), changed=True)


def own_state(status):
    own = [node["state"] for node in (status or {}).get("nodes") or [] if node["name"] == status["cluster"]["local_node"]]
    return own[0] if own else "UNKNOWN"


def serves(places):
    return any(place["state"] == "ONLINE" for place in places or [])
