from __future__ import annotations

import shlex

from ..plugin_utils import stops
from ..plugin_utils.node import READING, ClmgrFailed, Failed, NodeAction, action_of
from ..plugin_utils.shapes import Json


class ActionModule(NodeAction):
    ARGUMENTS = {
        "command": {"type": "raw", "required": True},
        "stdin": {"type": "str", "default": ""},
        "may_stop": {"type": "raw", "default": True},
    }

    def act(self) -> Json:
        command = self.args["command"]
        words = [str(word) for word in command] if isinstance(command, list) else shlex.split(command)
        return self.carry_out(words, self.args["stdin"], self.args["may_stop"])

    def carry_out(self, words: list[str], stdin: str, may_stop: object) -> Json:
        if action_of(words) in READING and not any(word.upper().startswith("FIX=") for word in words):
            return {"changed": False, "result": self.clmgr(*words, stdin=stdin)}
        if self.dry or stops.groups_of(may_stop) is not True:
            try:
                plan = self.clmgr("--plan", *words, stdin=stdin)
            except ClmgrFailed as failure:
                if self.dry and failure.code == "invalid":  # also the answer of a command that has no plan
                    return {"skipped": True, "msg": str(failure)}
                raise
            if forbidden := stops.forbidden(plan, may_stop):
                raise Failed("nothing was done, because " + stops.refusal(forbidden), code="would_stop", result=plan)
            if self.dry:
                return {"changed": not plan.get("same") and not plan.get("already"), "result": plan, "diff": {"prepared": stops.steps(plan)}}
        result = self.clmgr(*words, stdin=stdin)
        return {"changed": result.get("changed", True) if isinstance(result, dict) else True, "result": result}
