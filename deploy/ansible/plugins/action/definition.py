from __future__ import annotations

from ..plugin_utils import stops
from ..plugin_utils.clusterfile import text_of
from ..plugin_utils.node import Failed, NodeAction
from ..plugin_utils.shapes import Json


class ActionModule(NodeAction):
    ARGUMENTS = {"cluster": {"type": "raw", "required": True}, "may_stop": {"type": "raw", "default": False}}

    def act(self) -> Json:
        text = text_of(self.args["cluster"])
        difference = self.clmgr("diff", "-f", "-", stdin=text)
        if difference["same"]:
            return {"changed": False, "stops": []}
        self.refuse(difference)
        staged = self.clmgr("diff")
        if not staged["same"] and staged["changes"] != difference["changes"]:  # if equal, a run broke off before its sync
            raise Failed("nothing was changed, because somebody has staged other changes. Run clmgr diff, and then clmgr sync cluster or "
                         "clmgr undo", code="conflict")
        plan = self.clmgr("apply", "-f", "-", "--plan", stdin=text)
        result = {"changed": True, "stops": plan.get("stops", []), "diff": {"prepared": shown(plan)}}
        forbidden = stops.forbidden(plan, self.args["may_stop"])
        if self.dry:
            if plan.get("refused"):
                self.warnings.append("unless an earlier task mends it, the nodes will refuse the cluster file: " + plan["refused"])
            if forbidden:
                self.warnings.append("a real run will change nothing, because " + stops.refusal(forbidden))
            return result
        self.refuse(plan)
        if forbidden:
            raise Failed("nothing was changed, because " + stops.refusal(forbidden), code="would_stop", stops=result["stops"])
        conditions = ["--if-version", plan["version"]] + (["--yes"] if plan.get("disruptive") or plan.get("untried") else ["--no-stop"])
        if self.clmgr("apply", "-f", "-", *conditions, stdin=text)["result"] == "staged":
            self.clmgr("sync", "cluster")
        return result

    @staticmethod
    def refuse(plan: Json) -> None:
        if plan.get("refused"):
            raise Failed("the cluster refuses the file: " + plan["refused"], code="refused")


def shown(plan: Json) -> str:
    """The plan as clmgr diff shows it. clmgr has masked its secrets."""
    lines = []
    for change in plan["changes"]:
        line = {"add": "+", "delete": "-"}.get(change["op"], "~") + f" {change['class']} {change['name']} {change.get('attr', '')}".rstrip()
        if change["op"] == "add" and change.get("attr"):
            line += f': "{change.get("to", "")}"'
        elif change["op"] not in ("add", "delete"):
            line += f': "{change.get("from", "")}" -> "{change.get("to", "")}"'
        lines.append(line)
    lines += ["=> " + effect for effect in plan.get("effects", [])]
    lines += ["!! " + stop for stop in plan.get("disruptive", [])] or ["no service stops"]
    return "\n".join(lines) + "\n"
