"""Keeps a run from ending with 0 while a machine that it has taken out is not back.

No task can do that: end_host and end_play skip even an "always", and a rescue hides a failure. So each such machine has a file
in the run's temporary directory, and Ansible's main process looks there when it exits.
"""

from __future__ import annotations

import json
import os
import sys
from enum import Enum
from pathlib import Path
from typing import NamedTuple, NoReturn

from ansible import constants
from ansible.utils.display import Display

from .shapes import Json

HOSTS_FAILED = 2  # Ansible's exit status


class Stage(str, Enum):
    BUSY = "busy"  # its turn has not ended, so it may go down even if it is up now
    OUT = "out"  # its patch has failed
    BACK = "back"  # its patch has failed, but it takes part again


class Machine(NamedTuple):
    cluster: str  # its UUID
    node: str
    host: str  # in the inventory
    witness: bool
    stage: Stage

    def path(self) -> Path:
        return Path(constants.DEFAULT_LOCAL_TMP, f"holdfast-{self.cluster}-{self.node}.json")

    def save(self) -> None:
        draft = self.path().with_suffix(f".{os.getpid()}")  # another worker may be reading
        draft.write_text(json.dumps(self), encoding="utf-8")
        draft.replace(self.path())

    def takes_part(self, status: Json) -> bool:
        if status["cluster"].get("uuid") != self.cluster or not status["cluster"].get("leader"):
            return False
        return any(node["name"] == self.node and node["state"] == "NORMAL" for node in status["nodes"])

    def sentence(self) -> str:
        why, steps = "has failed", "start its daemon" if self.witness else f"run: clmgr online node {self.node}"
        if self.stage == Stage.BUSY:
            why = "broke off: the machine did not answer, or a task ended the host or the play"
            steps = f"run clmgr stop turn {self.node}, and {steps}"
        return f"{self.node} is left out of the cluster, because its patch {why}. Run the playbook again with --limit {self.host}. To give up, {steps}"


def machines() -> list[Machine]:
    found = []
    for path in sorted(Path(constants.DEFAULT_LOCAL_TMP).glob("holdfast-*.json")):
        try:
            cluster, node, host, witness, stage = json.loads(path.read_text(encoding="utf-8"))
        except FileNotFoundError:
            continue  # another worker has finished it
        found.append(Machine(cluster, node, host, witness, Stage(stage)))
    return found


def begin(status: Json, host: str, witness: bool) -> None:
    """Notes that the machine which gave this status is about to be taken out."""
    Machine(status["cluster"]["uuid"], status["cluster"]["local_node"], host, witness, Stage.BUSY).save()


def end(status: Json, host: str, succeeded: bool) -> None:
    """Notes that the work on a host is over. It may still be out."""
    for machine in machines():
        if machine.host != host or machine.stage != Stage.BUSY:
            continue
        if succeeded and machine.takes_part(status):
            machine.path().unlink()
        else:
            machine._replace(stage=Stage.OUT).save()
    note_returns(status)


def note_returns(status: Json) -> None:
    for machine in machines():
        if machine.stage == Stage.OUT and machine.takes_part(status):
            machine._replace(stage=Stage.BACK).save()


def failed_beside(status: Json) -> list[str]:
    """The other members of this machine's cluster whose patch has failed in this run."""
    own = status["cluster"]
    return [m.node for m in machines() if m.cluster == own.get("uuid") and m.node != own.get("local_node") and m.stage != Stage.BUSY]


def guard_exit() -> None:
    """Wraps sys.exit, because an exit handler can neither see nor change the status."""
    process, plain_exit = os.getpid(), sys.exit

    def guarded_exit(status: str | int | None = None) -> NoReturn:
        left = [machine for machine in machines() if machine.stage != Stage.BACK] if os.getpid() == process else []
        for machine in left:
            Display().error(machine.sentence(), wrap_text=False)
        plain_exit(status or (HOSTS_FAILED if left else status))

    sys.exit = guarded_exit


# Each strategy imports a task's action in the main process, before it starts the worker.
guard_exit()
