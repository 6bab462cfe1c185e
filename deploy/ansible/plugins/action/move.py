from __future__ import annotations

from ..plugin_utils.shapes import Json
from . import clmgr


class ActionModule(clmgr.ActionModule):
    ARGUMENTS = {
        "group": {"type": "str", "required": True},
        "node": {"type": "str", "required": True},
        "restart_children": {"type": "bool", "default": False},
        "at": {"type": "str", "default": ""},
    }

    def act(self) -> Json:
        words = ["move", "resource_group", self.args["group"], "NODE=" + self.args["node"]]
        if self.args["at"]:
            words.append("AT=" + self.args["at"])
        return self.carry_out(words + (["CHILDREN=restart"] if self.args["restart_children"] else []), "", True)
