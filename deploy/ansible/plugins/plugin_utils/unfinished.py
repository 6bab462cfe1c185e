"""Keeps a run from ending with 0 while a machine that it has taken out is not back.

No task can do that: end_host and end_play skip even an "always", and a rescue hides a failure. So each such machine has a file
in the run's temporary directory, and Ansible's main process looks there when it exits.
"""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path
from typing import NamedTuple, NoReturn

from ansible import constants
from ansible.utils.display import Display

from .shapes import Json

HOSTS_FAILED = 2  # Ansible's exit status


class Machine(NamedTuple):
    cluster: str  # its UUID
    node: str
    witness: bool
    busy: bool  # its turn has not ended, so it may go down even if it is up now

    def path(self) -> Path:
        return Path(constants.DEFAULT_LOCAL_TMP, f"holdfast-{self.cluster}-{self.node}.json")

    def save(self) -> None:
        draft = self.path().with_suffix(".new")  # another worker may be reading
        draft.write_text(json.dumps(self), encoding="utf-8")
        draft.replace(self.path())

    def takes_part(self, status: Json) -> bool:
        if status["cluster"].get("uuid") != self.cluster or not status["cluster"].get("leader"):
            return False
        return any(node["name"] == self.node and node["state"] == "NORMAL" for node in status["nodes"])

    def sentence(self) -> str:
        start = "start its daemon" if self.witness else f"run: clmgr online node {self.node}"
        if self.busy:
            return (f"{self.node} is left out of the cluster, because the patch role did not reach its end there. Your tasks must not use "
                    f"end_host or end_play. Run the playbook again. To give up, run clmgr stop turn {self.node}, and {start}")
        return f"{self.node} is left out of the cluster, because its patch has failed. Run the playbook again. To give up, {start}"


def machines() -> list[Machine]:
    found = []
    for path in sorted(Path(constants.DEFAULT_LOCAL_TMP).glob("holdfast-*.json")):
        try:
            found.append(Machine(*json.loads(path.read_text(encoding="utf-8"))))
        except FileNotFoundError:
            continue  # another worker has seen it return
    return found


def begin(status: Json, witness: bool) -> None:
    """Notes that the machine which gave this status is about to be taken out."""
    Machine(status["cluster"]["uuid"], status["cluster"]["local_node"], witness, busy=True).save()


def end(status: Json) -> None:
    """Notes that the work on the machine which gave this status is over. It may still be out."""
    for machine in machines():
        if (machine.cluster, machine.node) == (status["cluster"].get("uuid"), status["cluster"].get("local_node")):
            machine._replace(busy=False).save()
    forget_returned(status)


def forget_returned(status: Json) -> None:
    for machine in machines():
        if not machine.busy and machine.takes_part(status):
            machine.path().unlink(missing_ok=True)


def guard_exit() -> None:
    """Wraps sys.exit, because an exit handler can neither see nor change the status."""
    process, plain_exit = os.getpid(), sys.exit

    def guarded_exit(status: str | int | None = None) -> NoReturn:
        left = machines() if os.getpid() == process else []
        for machine in left:
            Display().error(machine.sentence(), wrap_text=False)
        plain_exit(status or (HOSTS_FAILED if left else status))

    sys.exit = guarded_exit


# Each strategy imports a task's action in the main process, before it starts the worker.
guard_exit()
