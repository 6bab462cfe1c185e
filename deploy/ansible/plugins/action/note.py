from ..plugin_utils.node import NOTES, NodeAction


class ActionModule(NodeAction):
    ARGUMENTS = {
        "name": {"type": "str", "required": True, "choices": ["unstarted", "patching"]},
        "state": {"type": "str", "default": "present", "choices": ["present", "absent"]},
    }

    def act(self):
        path, wanted = f"{NOTES}/{self.args['name']}", self.args["state"] == "present"
        changed = (self.sh(f"[ -e {path} ]").status == 0) != wanted
        if changed and not self.dry:
            self.must("change " + path, f"umask 022; mkdir -p {NOTES} && : >{path}" if wanted else f"rm {path}")
        return {"changed": changed}
