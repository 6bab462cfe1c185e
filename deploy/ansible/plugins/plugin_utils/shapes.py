"""The types of what the plugins pass to each other."""

from typing import Any, NamedTuple, TypedDict

# An answer of clmgr, or the result of a task. docs/reference/output.md has the keys of the former.
Json = dict[str, Any]


class Facts(TypedDict):
    """What the module facts says of a machine."""

    system: str
    version: str
    answers: bool
    member: bool
    too_old: bool
    node: str
    status: Json
    groups: dict[str, list[str]]
    notes: list[str]


class Seen(TypedDict):
    """A host of the play: its name in the cluster file, and its facts."""

    node: str
    facts: Facts


class Outline(TypedDict):
    """Who belongs to the cluster of a file. repositories maps each name to its device."""

    name: str
    nodes: list[str]
    witnesses: list[str]
    repositories: dict[str, str]


class Traffic(NamedTuple):
    """A member's addresses or else its name, those of the others, and the ports of its groups, written like 7788/tcp."""

    own: list[str]
    peers: list[str]
    mirror_ports: set[str]
    probe_ports: set[str]
