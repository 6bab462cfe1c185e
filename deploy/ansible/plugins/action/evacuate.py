from __future__ import annotations

from ..plugin_utils import health, stops, turns, unfinished
from ..plugin_utils.node import NOTES, Failed, NodeAction, patiently
from ..plugin_utils.shapes import Json
from ..plugin_utils.values import names


class ActionModule(NodeAction):
    ARGUMENTS = {
        "accept": {"type": "raw", "default": []},
        "may_stop": {"type": "raw", "default": False},
        "wait": {"type": "int", "default": 120},
        "soak": {"type": "int", "default": 10},
        "take_turn": {"type": "bool", "default": False},
    }

    def act(self) -> Json:
        try:
            return self.evacuate()
        except Failed as failure:
            raise Failed(f"this machine was not patched, because {failure}", **failure.details) from None

    def evacuate(self) -> Json:
        turn = turns.Turn(self, turns.PATCH)
        if obstacles := patiently(0 if self.dry else self.args["wait"], lambda: self.admit(turn)):
            raise Failed("the cluster cannot do without it now:\n" + "\n".join(obstacles))
        status = self.status()  # another run may have changed it during the wait
        if not status:
            raise Failed("its daemon does not answer")
        node = status["cluster"]["local_node"]
        if self.args["take_turn"] and not self.dry:
            unfinished.begin(status, self.host, bool(self.args["witness_of"]))
        if self.args["witness_of"] or self.left_empty(status):
            return {"changed": self.set_note("patching", True), "node": node}
        plan = self.plan(node)
        if not self.dry:
            self.leave(node, [group["name"] for group in status["groups"] or [] if serves(group["instances"]) and group["name"] not in stranded(plan)])
        return {"changed": True, "node": node, "diff": {"prepared": stops.steps(plan)}}

    def admit(self, turn: turns.Turn) -> list[str]:
        """Takes the turn, or says what is in the way."""
        status = self.status()
        if status and (failed := unfinished.failed_beside(status)):  # a rescue or the strategy free lets the other hosts go on
            raise Failed(f"the patch of {', '.join(failed)} has failed")
        if found := turn.others(status) or self.obstacles(status):
            return found
        if not status or not self.args["take_turn"]:
            return []
        refusal = turn.take(status, self.args["may_stop"])
        if refusal and not self.args["witness_of"] and own_state(status) == "NORMAL":
            try:
                self.plan(status["cluster"]["local_node"])
            except Failed:  # waiting will not help, unless another run has just begun
                if not turn.others(self.status()):
                    raise
        return refusal

    def left_empty(self, status: Json) -> bool:
        """Whether an earlier run has stopped the node. If somebody has started it since, its present stop is theirs."""
        if own_state(status) != "OFFLINE" or self.args["witness_of"]:
            return False
        noted = self.sh(f"cat {NOTES}/patching")
        return noted.status == 0 and self.last_start(status["cluster"]["local_node"]) in ("", noted.out.strip())  # the history forgets old events

    def last_start(self, node: str) -> str:
        starts = [event["time"] for event in self.clmgr("query", "events", "TAIL=1000") or [] if event["kind"] == "node_up" and event.get("node") == node]
        return starts[-1] if starts else ""

    def obstacles(self, status: Json | None) -> list[str]:
        if (found := health.indispensable(status)) or not status:
            return found
        if self.left_empty(status):  # check objects to this very node, so only a lost service counts
            return [health.sentence(problem) for problem in status.get("problems", []) if problem["severity"] == "ERROR"]
        if not self.args["witness_of"] and own_state(status) != "NORMAL":
            return [f"it is {own_state(status)}, and the role would start it. To let it: clmgr online node {status['cluster']['local_node']}"]
        return health.problems(self, names(self.args["accept"]))

    def stop_command(self, node: str) -> list[str]:
        # A warning against the target is the cheapest way to learn of a bad patch. Whoever accepts problems has overruled it.
        # The plan has shown that only groups in may_stop end.
        return [*([] if names(self.args["accept"]) else ["--strict"]), "--yes", "offline", "node", node, "MANAGE=move"]

    def plan(self, node: str) -> Json:
        """What the stop would do. It fails if that ends a service which must stay."""
        plan: Json = self.clmgr("--plan", *self.stop_command(node))
        stopping = {"stops": [{"group": name, "sentence": f"group {name} would run on no node"} for name in stranded(plan)]}
        if forbidden := stops.forbidden(stopping, self.args["may_stop"]):
            raise Failed(stops.refusal(forbidden), code="would_stop")
        return plan

    def leave(self, node: str, groups: list[str]) -> None:
        """clmgr returns when the moves have ended, so a group that does not serve then gets its node back at once."""
        found: list[str] = []

        def all_serve() -> bool:
            found.extend(health.unserved(self.status(), groups))
            return not found

        self.must("write a note", f"umask 022; mkdir -p {NOTES} && cat >{NOTES}/patching", self.last_start(node).encode())
        try:
            self.clmgr(*self.stop_command(node))
            patiently(self.args["soak"], all_serve)
        except Failed as failure:
            found.append(str(failure))
        if found:
            try:
                self.clmgr("online", "node", node)
                self.set_note("patching", False)
            except Failed as failure:
                found.append(f"Its cluster services did not start again either: {failure}")
            raise Failed("its groups are not well without it:\n" + "\n".join(found), changed=True)


def own_state(status: Json) -> str:
    own = [node["state"] for node in status.get("nodes") or [] if node["name"] == status["cluster"]["local_node"]]
    return own[0] if own else "UNKNOWN"


def stranded(plan: Json) -> list[str]:
    return [group["group"] for group in plan.get("groups") or [] if serves(group["before"]) and not serves(group["after"])]


def serves(places: list[Json] | None) -> bool:
    return any(place["state"] == "ONLINE" for place in places or [])
