"""Decides whether a plan stops only what a variable allows."""

from __future__ import annotations

from typing import Literal

from ansible.module_utils.parsing.convert_bool import BOOLEANS, boolean

from .shapes import Json
from .values import names


def forbidden(plan: Json, may_stop: object) -> list[str]:
    """The sentences of those stops in a plan that may_stop does not allow. It is true, false, or names groups."""
    stops: list[tuple[str | None, str]] = [(stop["group"], stop["sentence"]) for stop in plan.get("stops", [])]
    if not stops:  # a released daemon names no groups
        stops = [(None, sentence) for sentence in plan.get("disruptive", [])]
    stops += [(None, f"condition {name} has not been tried, and its failure may stop a group") for name in plan.get("untried", [])]
    stops += [(step["group"], f"group {step['group']} stops on node {step['node']}")
              for step in plan.get("steps") or [] if step["op"] != "acquire"]
    allowed = groups_of(may_stop)
    return [] if allowed is True else [sentence for group, sentence in stops if group not in allowed]


def groups_of(may_stop: object) -> Literal[True] | list[str]:
    """True for all groups, or else a list of names."""
    word = str(may_stop).strip().lower()
    if word not in BOOLEANS:
        return names(may_stop)
    return True if boolean(word) else []


def refusal(sentences: list[str]) -> str:
    return "a service would stop:\n" + "\n".join(sentences) + "\nTo allow that, name its group in holdfast_may_stop (of a module: may_stop)"


def steps(plan: Json) -> str:
    """The steps of a plan, for --diff."""
    return "".join(f"{step['op']} {step['group']} on {step['node']}\n" for step in plan.get("steps") or [])
