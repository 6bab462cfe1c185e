"""The decisions of the roles. They depend only on their arguments."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from ansible.errors import AnsibleFilterError

from ..plugin_utils import clusterfile
from ..plugin_utils.node import Failed
from ..plugin_utils.shapes import Facts, Json, Outline, Seen
from ..plugin_utils.values import names, pairs

Hosts = Mapping[str, Seen]

LAST_RELEASE = "0.1.2934"

# A node in one of these states has a daemon that the cluster hears.
HEARD = ("NORMAL", "UNMANAGED", "JOINING", "LEAVING", "ISOLATED")


def outline(cluster: object) -> Outline | Json:
    try:
        return clusterfile.outline(cluster)
    except Failed as failure:
        return {"error": str(failure)}


def survey(hosts: Hosts, file: Outline, may_format: object) -> Json:
    """Decides what the role does next.

    hosts maps each host that is still in the play to its node's name and its facts. The result names the host to ask, or
    the host that founds the cluster, or an error.
    """
    try:
        check_names(hosts, file)
        members = {host: seen for host, seen in hosts.items() if seen["facts"]["member"]}
        if not members:
            return {"ask": founder(hosts, file, may_format), "found": True}
        check_versions({host: seen["facts"] for host, seen in members.items()})
        check_one_cluster(members, file)
        ask = spokesman(members, file)
        check_no_twin(hosts, members[ask]["facts"]["status"])
        return {"ask": ask, "found": False}
    except Failed as failure:
        return {"error": str(failure)}


def check_names(hosts: Hosts, file: Outline) -> None:
    taken: dict[str, str] = {}
    for host, seen in hosts.items():
        node, own = seen["node"], seen["facts"]["node"]
        if node not in file["nodes"] + file["witnesses"]:
            raise Failed(f"the cluster file has no node {node}. Set holdfast_node for the host {host}, or take it out of the play")
        if node in taken:
            raise Failed(f"the hosts {taken[node]} and {host} are both the node {node}. Set holdfast_node for each")
        if own and own != node and (seen["facts"]["member"] or node in file["nodes"]):
            raise Failed(f"the host {host} should be the node {node}, but its daemon is called {own}. Correct the inventory, or set "
                         "name: in /etc/holdfast/node.yaml there and restart the daemon")
        taken[node] = host


def founder(hosts: Hosts, file: Outline, may_format: object) -> str:
    """A machine that was not asked may have the cluster, so all must have said that they have none."""
    by_node = {seen["node"]: host for host, seen in hosts.items()}
    unheard = [node for node in file["nodes"] + file["witnesses"] if node not in by_node]
    if unheard:
        raise Failed(f"no cluster was created, because {', '.join(unheard)} may have one already. Run the play on all machines of the "
                     "file at once: each must be reachable, and the play must have no --limit or serial")
    devices = list(file["repositories"].values())
    if devices and not file["witnesses"] and len(file["nodes"]) == 2 and not set(devices) & set(names(may_format)):
        raise Failed(f"no cluster was created, because its third vote needs the disk {devices[0]} to be formatted. If its data may be "
                     "lost, name it in holdfast_format_disks")
    return by_node[file["nodes"][0]]


def check_versions(hosts: Mapping[str, Facts]) -> None:
    for host, facts in hosts.items():
        if facts["too_old"]:
            versions = ", ".join(f"{node['name']} {node.get('version', 'unknown')}" for node in facts["status"]["nodes"])
            raise Failed(f"nothing was changed, because the cluster of {host} has a member that is older than {LAST_RELEASE}: {versions}. Upgrade to "
                         f"{LAST_RELEASE} first, with the collection of that release. Or stop the cluster, and upgrade all members by hand: see upgrade.md")


def check_one_cluster(members: Hosts, file: Outline) -> None:
    clusters = {host: seen["facts"]["status"]["cluster"] for host, seen in members.items() if seen["facts"]["answers"]}
    for host, cluster in clusters.items():
        if cluster["name"] != file["name"]:
            raise Failed(f"{host} belongs to the cluster {cluster['name']}, not to {file['name']}. Correct the inventory or the file")
    if len({cluster["uuid"] for cluster in clusters.values()}) > 1:
        said = ", ".join(f"{host} in {cluster['uuid']}" for host, cluster in clusters.items())
        raise Failed(f"there are several clusters called {file['name']}: {said}. Remove the wrong one with clmgr delete cluster")


def spokesman(members: Hosts, file: Outline) -> str:
    for host, seen in members.items():
        if seen["node"] in file["nodes"] and seen["facts"]["answers"] and seen["facts"]["status"]["cluster"]["leader"]:
            return host
    raise Failed(f"the cluster {file['name']} exists on {', '.join(members)}, but no node in the play has a leader. Start the other "
                 "nodes and their daemons. If they are lost, see recovery.md")


def check_no_twin(hosts: Hosts, status: Json) -> None:
    """A machine that joins takes the place of the one that had its name."""
    states = {node["name"]: node["state"] for node in status["nodes"] if node["incarnation"]}
    for host, seen in hosts.items():
        node, state = seen["node"], None if seen["facts"]["member"] else states.get(seen["node"])
        if state in HEARD:
            raise Failed(f"{host} cannot join, because another machine runs as the node {node}. Correct the inventory, or switch "
                         "that machine off")
        if state == "SILENT":
            raise Failed(f"{host} cannot join yet, because the former {node} may still run. Try again in a minute. If that does not "
                         f"help, make sure that it is off, and run: clmgr confirm node_down {node}")


def unstarted(hosts: Hosts, file: Outline) -> list[str]:
    """The nodes that this run or an earlier one has made members, and whose cluster services it has yet to start."""
    return [seen["node"] for seen in hosts.values()
            if seen["node"] in file["nodes"] and (not seen["facts"]["member"] or "unstarted" in seen["facts"]["notes"])]


def to_start(hosts: Hosts, file: Outline) -> list[str]:
    """The unstarted nodes, unless somebody has stopped the whole cluster: its first node would start all groups again."""
    new = unstarted(hosts, file)
    others = [node["state"] for seen in hosts.values() for node in seen["facts"]["status"].get("nodes") or []
              if node["name"] in file["nodes"] and node["name"] not in new and node["incarnation"]]
    return new if not others or "NORMAL" in others else []


def upgrades(hosts: Hosts, outdated: list[str], file: Outline) -> dict[str, list[str]]:
    """Splits the outdated hosts into those to upgrade first, and those to upgrade last.

    A member is upgraded only while the cluster is well, and it is not while a machine has yet to join or start.
    """
    whole = not unstarted(hosts, file) and all(seen["facts"]["member"] for seen in hosts.values())
    first = [host for host in outdated if whole or not hosts[host]["facts"]["member"]]
    return {"first": first, "last": [host for host in outdated if host not in first]}


def to_format(volumes: list[Json], may_format: object) -> list[str]:
    """The names of the repositories that are not formatted, and whose very device is allowed."""
    return [volume["NAME"] for volume in volumes if not volume["UUID"] and volume["DEVICE"] in names(may_format)]


def first_starts(status: Json, first_data: object) -> list[list[str]]:
    """The commands that name the source of replicated data for which the cluster knows no copy."""
    sources = pairs(first_data)
    return [["online", "resource_group", group["name"], "NODE=" + sources[group["name"]]]
            for group in status.get("groups") or [] if group.get("copies", {}).get("new") and group["name"] in sources]


def patch_order(hosts: Mapping[str, Facts]) -> list[str]:
    """A node whose patching broke off goes first, because the cluster is not well until it is back. Idle nodes follow."""
    def rank(host: str) -> tuple[bool, int]:
        facts = hosts[host]
        if not facts["member"]:
            raise AnsibleFilterError(f"{host} belongs to no cluster. If it is a witness, set holdfast_witness_of to its cluster's name")
        return "patching" not in facts["notes"], sum(facts["node"] in nodes for nodes in facts["groups"].values())

    try:
        check_versions(hosts)
    except Failed as failure:
        raise AnsibleFilterError(str(failure)) from None
    return sorted(hosts, key=rank)


class FilterModule:
    def filters(self) -> dict[str, Callable[..., object]]:
        offered: list[Callable[..., object]] = [outline, survey, to_start, upgrades, to_format, first_starts, patch_order]
        return {f.__name__: f for f in offered}
