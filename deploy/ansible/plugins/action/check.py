from __future__ import annotations

from ..plugin_utils import health
from ..plugin_utils.node import Failed, NodeAction, patiently
from ..plugin_utils.shapes import Json
from ..plugin_utils.values import names


class ActionModule(NodeAction):
    ARGUMENTS = {"accept": {"type": "raw", "default": []}, "wait": {"type": "int", "default": 120}}

    def act(self) -> Json:
        found = patiently(0 if self.dry else self.args["wait"], lambda: health.problems(self, names(self.args["accept"])))
        if self.dry:
            self.warnings += found
        elif found:
            raise Failed("the cluster is not well:\n" + "\n".join(found))
        return {"changed": False}
