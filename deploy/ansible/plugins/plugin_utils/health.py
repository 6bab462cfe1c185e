"""Says what is wrong with a cluster, as lists of sentences."""

from __future__ import annotations

from .node import NodeAction, documents
from .shapes import Json

FAILING = ("ONLINE MONITOR FAILED", "ONLINE FAILED")


def sentence(problem: Json) -> str:
    return f"{problem['what']} ({problem['code']})" + (f": {problem['why']}" if problem.get("why") else "")


def problems(action: NodeAction, accept: list[str]) -> list[str]:
    """What clmgr check objects to, apart from the accepted codes."""
    ran = action.sh(action.clmgr_line(["check"]))
    checked = (documents(ran.out) or [{"status": 3, "text": ran.err.strip(), "problems": []}])[-1]
    if checked["status"] == 0:
        return []
    alarms = [problem for problem in checked["problems"] or [] if problem["severity"] not in ("OK", "INFO")]
    if not alarms:
        return [checked["text"]]
    return [sentence(problem) for problem in alarms if problem["code"] not in accept]


def indispensable(status: Json | None) -> list[str]:
    """Why the cluster could not do without the node that gave this status. No code of a problem excuses these.

    The cluster judges that again when it grants a turn, but check mode takes none.
    """
    if not status or not status["cluster"].get("leader"):
        return ["its daemon does not answer, or knows no leader"]
    own, quorum = status["cluster"]["local_node"], status["cluster"]["quorum"]
    others = [node for node in status["nodes"] if node["name"] != own and not node.get("witness")]
    found = [f"{node['name']} is {node['state']}" for node in others if node["state"] != "NORMAL"]
    if not others:
        found.append("there is no other node")
    if quorum["alive"] - 1 < quorum["needed"] or quorum["alive"] < quorum["voters"]:
        found.append(f"{quorum['alive']} of {quorum['voters']} votes are there, and {quorum['needed']} are needed")
    return found


def unserved(status: Json | None, groups: list[str]) -> list[str]:
    """Which of these groups are not online and healthy, with the cluster's reasons."""
    if not status:
        return ["the daemon does not answer"]
    found = []
    for group in status["groups"] or []:
        if group["name"] not in groups:
            continue
        faults = [f"application {app['name']} is {app['state']} on {app['node']}"
                  for app in group.get("applications", []) if app["state"] in FAILING or app.get("restarting")]
        if not any(on["state"] == "ONLINE" for on in group["instances"]):
            faults.append(f"{group['name']} is not online")
        if faults:
            found += faults + [sentence(problem) for problem in status.get("problems", [])
                               if problem.get("group") == group["name"] and problem["severity"] != "INFO"]
    return found
