"""Asks the cluster for the turn to take a machine out, in the name of this run of Ansible."""

from __future__ import annotations

import hashlib
import multiprocessing
import os
import socket
import uuid
from pathlib import Path
from typing import NamedTuple

from . import stops
from .node import ClmgrFailed, NodeAction
from .shapes import Json

PATCH, UPGRADE = "ansible-patch", "ansible-upgrade"

# The codes of clmgr's errors that may pass if one waits.
PASSING = ("refused", "unavailable", "unreachable", "uncertain")


class Owner(NamedTuple):
    """One run. Its text is the OWNER of its turns, and tells an administrator where to look for it."""

    work: str
    controller: str
    process: int
    realm: str  # equal only for runs that see each other's processes

    def __str__(self) -> str:
        return ":".join(str(part) for part in self)

    @classmethod
    def this_run(cls, work: str) -> Owner:
        main = multiprocessing.parent_process() or multiprocessing.current_process()
        return cls(work, socket.gethostname()[:100], main.pid or 0, realm())

    @classmethod
    def parse(cls, text: str) -> Owner | None:
        try:
            work, controller, process, its_realm = text.split(":")
            return cls(work, controller, int(process), its_realm)
        except ValueError:
            return None  # another tool's

    def has_ended(self) -> bool:
        """True only if that is certain."""
        if self.realm != realm() or self.process <= 0:
            return False
        try:
            os.kill(self.process, 0)
        except OSError as error:
            return isinstance(error, ProcessLookupError)
        return False


def realm() -> str:
    try:
        marks = Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii") + os.readlink("/proc/self/ns/pid")
    except OSError:  # not Linux
        marks = str(uuid.getnode())
    return hashlib.sha256((socket.gethostname() + marks).encode()).hexdigest()[:8]


def inheritance(status: Json) -> str:
    """The owner whose turn this run may take over, or "".

    It is an earlier run from this controller that has ended. What its tasks have begun may go on, such as a delayed reboot, so only
    its own machine is continued. An upgrade leaves nothing of that kind.
    """
    turn = status["cluster"].get("turn")
    owner = Owner.parse(turn["owner"]) if turn else None
    if owner and owner.has_ended() and (owner.work == UPGRADE or turn["node"] == status["cluster"]["local_node"]):
        return str(turn["owner"])
    return ""


class Turn:
    """The turn of one run for the machine of an action."""

    def __init__(self, action: NodeAction, work: str) -> None:
        self.action = action
        self.owner = str(Owner.this_run(work))
        self.seen: set[str] = set()  # the owners of other turns
        self.replaces = ""

    def is_held(self, status: Json) -> bool:
        turn = status["cluster"].get("turn") or {}
        return (turn.get("owner"), turn.get("node")) == (self.owner, status["cluster"].get("local_node"))

    def others(self, status: Json | None) -> list[str]:
        """Says whose turn is in the way."""
        if not status or not status["cluster"].get("leader"):
            return []
        turn = status["cluster"].get("turn")
        # Only at an owner's first sight, because a run that dies while this one waits needs a person. A daemon that has just
        # started shows old turns first.
        if turn and turn["owner"] not in self.seen:
            self.seen.add(turn["owner"])
            self.replaces = inheritance(status)
        if not turn or self.is_held(status) or turn["owner"] == self.replaces:
            return []
        return [f"{turn['owner']} has the turn for the maintenance of {turn['node']}. To wait longer, raise holdfast_wait. "
                f"If that work is over, run: clmgr stop turn {turn['node']}"]

    def take(self, status: Json, may_stop: object, force: bool = False) -> list[str]:
        """Asks once, and returns the refusal."""
        if self.action.dry:
            return []
        allowed = stops.groups_of(may_stop)
        groups = [group["name"] for group in status["groups"] or [] if allowed is True or group["name"] in allowed]
        given = {"OWNER": self.owner, "REPLACES": self.replaces, "MAY_STOP": ",".join(groups)}
        try:
            self.action.clmgr(*(["-f"] if force else []), "online", "turn", *(f"{name}={value}" for name, value in given.items() if value))
        except ClmgrFailed as failure:
            if failure.code not in PASSING:
                raise
            return [str(failure)]
        return []

    def end(self, status: Json) -> list[str]:
        """Ends the turn if it is this run's, and returns why that has failed."""
        if self.is_held(status):
            try:
                self.action.clmgr("offline", "turn", status["cluster"]["local_node"], "OWNER=" + self.owner)
            except ClmgrFailed as failure:
                return [str(failure)]
        return []
