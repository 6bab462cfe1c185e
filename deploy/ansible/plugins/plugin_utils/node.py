"""Runs clmgr and shell commands on a node.

All logic stays on the controller, so a node needs no Python, which AIX 7.2 lacks.
"""

from __future__ import annotations

import json
import shlex
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple, TypeVar

from ansible.errors import AnsibleActionFail
from ansible.plugins.action import ActionBase

from . import unfinished
from .shapes import Json

# Notes of work that a run has begun, so that the next run can complete it.
NOTES = "/var/lib/holdfast-ansible"

# These actions change nothing, so they also run under --check. The exception is verify with FIX.
READING = ("query", "status", "describe", "explain", "view", "diff", "export", "compare", "check", "verify", "simulate")

Lack = TypeVar("Lack")


class Ran(NamedTuple):
    status: int
    out: str
    err: str


class Failed(Exception):
    """A task cannot go on. details become keys of its result."""

    def __init__(self, message: str, **details: Any) -> None:
        super().__init__(message)
        self.details = details


class ClmgrFailed(Failed):
    """clmgr has failed, with the code of its error."""

    def __init__(self, message: str, code: str, status: int) -> None:
        super().__init__(message, code=code, rc=status)
        self.code = code


def witness_instance(cluster: str) -> str:
    """The instance of holdfast-witness@ for a cluster."""
    return cluster.replace(".", "_")[:27]


def action_of(words: Iterable[object]) -> str:
    """The action of a clmgr command."""
    return next((str(word).lower() for word in words if not str(word).startswith("-")), "")


def documents(text: str) -> list[Any]:
    """The JSON documents in a text. Each starts a line; other lines are skipped."""
    found, at = [], 0
    while at < len(text):
        if text[at] in "{[":
            try:
                document, at = json.JSONDecoder().raw_decode(text, at)
                found.append(document)
            except ValueError:
                pass  # a line of a login script, or of a warning
        at = text.find("\n", at) + 1 or len(text)
    return found


def patiently(seconds: int, missing: Callable[[], Lack]) -> Lack:
    """Calls missing until it returns nothing or the time is up, and returns its last result."""
    deadline = time.monotonic() + seconds
    while (lack := missing()) and time.monotonic() < deadline:
        time.sleep(1)
    return lack


class NodeAction(ActionBase):
    """An action whose subclass declares ARGUMENTS and implements act."""

    ARGUMENTS: Mapping[str, Json] = {}
    TRANSFERS_FILES = False

    def run(self, tmp: None = None, task_vars: Json | None = None) -> Json:
        result: Json = super().run(tmp, task_vars)
        spec = dict(self.ARGUMENTS, witness_of={"type": "str", "default": ""}, reason={"type": "str", "default": ""})
        _, self.args = self.validate_argument_spec(argument_spec=spec)
        self.dry: bool = self._task.check_mode
        self.host = str((task_vars or {}).get("inventory_hostname", ""))
        self.reason = str(self.args["reason"] or self._templar.template((task_vars or {}).get("holdfast_reason", "")))
        self.warnings: list[str] = []
        try:
            result.update(self.act())
        except Failed as failure:
            result.update(failure.details, failed=True, msg=str(failure))
        if any(machine.stage == unfinished.Stage.OUT for machine in unfinished.machines()) and (status := self.status()):
            unfinished.note_returns(status)  # a rescue may have brought it back
        if self.warnings:
            result["warnings"] = self.warnings
        return result

    def act(self) -> Json:
        raise AnsibleActionFail("this action does nothing")

    def sh(self, script: str, stdin: bytes = b"") -> Ran:
        """Runs a script. Secrets belong in stdin, because Ansible logs the script and others can see it in ps."""
        environment = self._compute_environment_string().strip()
        prefix = f"export {environment}; " if environment else ""
        # Without input, ssh would make a terminal, which mixes the two outputs and lets clmgr ask questions.
        ran = self._low_level_execute_command(f"{prefix}export PATH=$PATH:/usr/sbin:/sbin; {script}", in_data=stdin or b"\n")
        return Ran(ran["rc"], ran["stdout"], ran["stderr"])

    def must(self, what: str, script: str, stdin: bytes = b"") -> str:
        """Like sh, but a failure ends the task. It returns the output."""
        ran = self.sh(script, stdin)
        if ran.status != 0:
            said = "\n".join((ran.out + ran.err).strip().splitlines()[-15:])
            raise Failed(f"could not {what}:\n{said}", rc=ran.status)
        return ran.out

    def clmgr_line(self, words: Iterable[object]) -> str:
        line = ["clmgr", "-o", "json/1"]
        if self.args["witness_of"]:
            line += ["--socket", f"/run/holdfast-witness/{witness_instance(self.args['witness_of'])}/clstrmgrd.sock"]
        return shlex.join(line + [str(word) for word in words])

    def clmgr(self, *words: object, stdin: str = "", quiet: bool = False) -> Any:
        """Runs clmgr, and returns its last JSON document. With quiet the output never leaves the node."""
        if self.reason and action_of(words) not in READING and not any(word == "--" or str(word).upper().startswith("REASON=") for word in words):
            words += ("REASON=" + self.reason,)
        ran = self.sh(self.clmgr_line(words) + (" >/dev/null" if quiet else ""), stdin.encode())
        self.warnings += [line[len("WARNING: "):] for line in ran.err.splitlines() if line.startswith("WARNING: ")]
        answer = (documents(ran.out) or [{}])[-1]
        if ran.status == 0:
            return answer
        error = (documents(ran.err) or [{}])[-1]
        failure = ClmgrFailed(error.get("error") or (ran.err + ran.out).strip(), error.get("code", "failed"), ran.status)
        failure.details["result"] = answer
        raise failure

    def status(self) -> Json | None:
        """The answer of clmgr query status, or None if no daemon answers."""
        ran = self.sh(self.clmgr_line(["--timeout", "10", "query", "status"]))
        if ran.status == 0:
            status: Json = documents(ran.out)[-1]
            return status
        if (documents(ran.err) or [{}])[-1].get("code") == "not_configured":
            return {"cluster": {"state": "NOT_CONFIGURED"}}
        return None

    def has_note(self, name: str) -> bool:
        return self.sh(f"[ -e {NOTES}/{name} ]").status == 0

    def set_note(self, name: str, wanted: bool) -> bool:
        """Makes or removes a note, and reports whether that is a change."""
        changed = self.has_note(name) != wanted
        if changed and not self.dry:
            self.must(f"change {NOTES}/{name}", f"umask 022; mkdir -p {NOTES} && : >{NOTES}/{name}" if wanted else f"rm {NOTES}/{name}")
        return changed
