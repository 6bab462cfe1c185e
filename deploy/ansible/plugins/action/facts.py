from __future__ import annotations

import shlex

from ..plugin_utils.node import NOTES, NodeAction, patiently, witness_instance
from ..plugin_utils.shapes import Facts, Json
from ..plugin_utils.systems import identify


class ActionModule(NodeAction):
    def act(self) -> Json:
        system, version = identify(self)
        witness_of = self.args["witness_of"]
        state = f"/var/lib/holdfast-witness/{witness_instance(witness_of)}" if witness_of else "/var/lib/holdfast"
        listed = self.must(
            "look at this machine; the play needs become: true",
            f'[ "$(id -u)" = 0 ] || {{ echo "$(id -un) is not root"; exit 1; }}; '
            f"[ ! -e {shlex.quote(state)}/identity/identity.json ] || echo holdfast-has-state; ls {NOTES} 2>/dev/null; :").split()
        status = self.settled_status()
        member = status["cluster"]["state"] != "NOT_CONFIGURED" if status else "holdfast-has-state" in listed
        facts: Facts = {
            "system": system.name,
            "version": version,
            "answers": status is not None,
            "member": member,
            "too_old": status is not None and member and self.has_older_member(status),
            "node": status["cluster"].get("local_node", "") if status else "",
            "status": status if status and member else {},
            "groups": places(status or {}),
            "notes": [note for note in ("unstarted", "patching") if note in listed],
        }
        return {"ansible_facts": {"holdfast": facts}}

    def has_older_member(self, status: Json) -> bool:
        """The packages ask in the same way before they install: deploy/package/preinstall."""
        cluster = status["cluster"]
        return bool(cluster["leader"]) and not cluster.get("knows_turns") and "new_data" not in self.sh("clmgr help confirm").out

    def settled_status(self) -> Json | None:
        """A member that has just started needs a moment to find its leader."""
        status: Json | None = None

        def leaderless() -> bool:
            nonlocal status
            status = self.status()
            return status is not None and status["cluster"]["state"] != "NOT_CONFIGURED" and not status["cluster"]["leader"]

        patiently(10, leaderless)
        return status


def places(status: Json) -> dict[str, list[str]]:
    return {group["name"]: [on["node"] for on in group["instances"] or [] if on["state"] == "ONLINE"] for group in status.get("groups") or []}
