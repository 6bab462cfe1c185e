from __future__ import annotations

from ..plugin_utils.node import NodeAction
from ..plugin_utils.shapes import Json


class ActionModule(NodeAction):
    ARGUMENTS = {
        "name": {"type": "str", "required": True, "choices": ["unstarted", "patching"]},
        "state": {"type": "str", "default": "present", "choices": ["present", "absent"]},
    }

    def act(self) -> Json:
        return {"changed": self.set_note(self.args["name"], self.args["state"] == "present")}
