from __future__ import annotations

from ..plugin_utils.node import Failed, NodeAction, patiently
from ..plugin_utils.shapes import Json
from ..plugin_utils.systems import identify


class ActionModule(NodeAction):
    def act(self) -> Json:
        system, _ = identify(self)
        witness_of = self.args["witness_of"]
        changed = self.sh(system.running(witness_of)).status != 0
        if self.dry:
            return {"changed": changed}
        if changed:
            self.must("start Holdfast's daemons", system.start(witness_of))
        if patiently(30, lambda: self.status() is None):
            raise Failed("the daemon does not answer. To see why, run on this machine: clstrmgrd --check", changed=changed)
        return {"changed": changed}
