from ..plugin_utils.node import Failed, NodeAction, documents, patiently

FAILING = ("ONLINE MONITOR FAILED", "ONLINE FAILED")


class ActionModule(NodeAction):
    ARGUMENTS = {
        "accept": {"type": "list", "elements": "str", "default": []},
        "only_groups": {"type": "list", "elements": "str"},
        "wait": {"type": "int", "default": 120},
        "soak": {"type": "int", "default": 0},
    }

    def act(self):
        problems = self.group_problems if self.args["only_groups"] is not None else self.problems
        if self.dry:
            self.warnings += problems()
            return {"changed": False}
        found = patiently(self.args["wait"], problems)
        if not found and self.args["soak"]:
            patiently(self.args["soak"], lambda: not (found.extend(problems()) or found))
        if found:
            raise Failed("the cluster is not well:\n" + "\n".join(found))
        return {"changed": False}

    def problems(self):
        ran = self.sh(self.clmgr_line(["check"]))
        checked = (documents(ran.out) or [{"status": 3, "text": ran.err.strip(), "problems": []}])[-1]
        if checked["status"] == 0:
            return []
        alarms = [problem for problem in checked["problems"] or [] if problem["severity"] not in ("OK", "INFO")]
        if not alarms:
            return [checked["text"]]
        return [sentence(problem) for problem in alarms if problem["code"] not in self.args["accept"]]

    def group_problems(self):
        status = self.status()
        if not status:
            return ["the daemon does not answer"]
        found = [sentence(problem) for problem in status.get("problems", [])
                 if problem["severity"] == "CRITICAL" and problem["code"] not in self.args["accept"]]
        for group in status["groups"] or []:
            if group["name"] in self.args["only_groups"] and not any(on["state"] == "ONLINE" for on in group["instances"]):
                found.append(f"{group['name']} is not online")
            elif group["name"] in self.args["only_groups"]:
                found += [f"application {app['name']} of {group['name']} is {app['state']} on {app['node']}"
                          for app in group.get("applications", []) if app["state"] in FAILING or app.get("restarting")]
        return found


def sentence(problem):
    return f"{problem['what']} ({problem['code']})" + (f": {problem['why']}" if problem.get("why") else "")
