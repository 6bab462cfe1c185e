from __future__ import annotations

from ..plugin_utils import turns, unfinished
from ..plugin_utils.node import Failed, NodeAction, patiently
from ..plugin_utils.shapes import Json

# A member whose daemon has just started needs a moment to find its leader.
END_SECONDS = 15


class ActionModule(NodeAction):
    ARGUMENTS = {
        "work": {"type": "str", "required": True, "choices": ["patch", "upgrade"]},
        "state": {"type": "str", "default": "present", "choices": ["present", "absent"]},
        "succeeded": {"type": "bool", "default": False},
        "wait": {"type": "int", "default": 120},
    }

    def act(self) -> Json:
        turn = turns.Turn(self, turns.PATCH if self.args["work"] == "patch" else turns.UPGRADE)
        if self.args["state"] == "present":
            if refusal := patiently(0 if self.dry else self.args["wait"], lambda: self.take(turn)):
                raise Failed("this machine was not touched, because " + "\n".join(refusal))
        elif not self.dry and (refusal := patiently(END_SECONDS, lambda: self.end(turn))):
            raise Failed("the turn of this machine, if it has one, was not ended: " + "\n".join(refusal))
        return {"changed": False}

    def take(self, turn: turns.Turn) -> list[str]:
        status = self.status()
        if not status or not status["cluster"].get("leader"):  # the check that follows decides about such a cluster
            return []
        # An upgrade stops no group, and a cluster that survives no failure needs it too.
        return turn.others(status) or turn.take(status, False, force=self.args["work"] == "upgrade")

    def end(self, turn: turns.Turn) -> list[str]:
        status = self.status()
        if not status:
            return ["its daemon does not answer"]
        unfinished.end(status, self.host, self.args["succeeded"])  # first, because another host may be waiting for the turn
        return turn.end(status)
