from __future__ import annotations

from ..plugin_utils.clusterfile import text_of
from ..plugin_utils.node import NodeAction
from ..plugin_utils.shapes import Json


class ActionModule(NodeAction):
    ARGUMENTS = {"cluster": {"type": "raw", "required": True}}

    def act(self) -> Json:
        if not self.dry:
            # The output has the tokens. Nobody uses them, because each node gets a new one when it joins.
            self.clmgr("add", "cluster", "FILE=-", "TTL=1", stdin=text_of(self.args["cluster"]), quiet=True)
        return {"changed": True}
