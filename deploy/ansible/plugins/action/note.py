from ..plugin_utils.node import NodeAction


class ActionModule(NodeAction):
    ARGUMENTS = {
        "name": {"type": "str", "required": True, "choices": ["unstarted", "patching"]},
        "state": {"type": "str", "default": "present", "choices": ["present", "absent"]},
    }

    def act(self):
        return {"changed": self.set_note(self.args["name"], self.args["state"] == "present")}
