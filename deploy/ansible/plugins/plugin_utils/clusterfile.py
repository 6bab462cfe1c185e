"""Passes the cluster file on, and reads from it only who belongs to the cluster. clmgr judges everything else."""

from __future__ import annotations

import json
from collections.abc import Mapping

import yaml
from ansible.parsing.ajson import AnsibleJSONEncoder

from .node import Failed
from .shapes import Outline

YES = ("yes", "true", "enabled", "enable", "on", "y")


def text_of(cluster: object) -> str:
    """The file's text. A mapping becomes JSON, which is a cluster file too."""
    if isinstance(cluster, Mapping):
        return json.dumps(cluster, cls=AnsibleJSONEncoder, vault_to_text=True, indent=1, ensure_ascii=False)
    if not str(cluster or "").strip():
        raise Failed("the cluster file is empty")
    return str(cluster)


def outline(cluster: object) -> Outline:
    """The cluster's name, nodes, witnesses and repository devices."""
    try:
        # This loader keeps every value as text, so a node called 01 or no keeps its name.
        file = yaml.load(text_of(cluster).lstrip("\ufeff").expandtabs(1), Loader=yaml.BaseLoader)  # JSON may have tabs
    except yaml.MarkedYAMLError as fault:  # its text would quote the line, which may have a secret
        raise Failed(f"the cluster file is not valid YAML, in line {fault.problem_mark.line + 1}: {fault.problem}") from None
    except yaml.YAMLError:
        raise Failed("the cluster file is not text in UTF-8") from None
    if isinstance(file, str):
        raise Failed("holdfast_cluster must be the contents of the cluster file, not its name. Use lookup('file', NAME)")
    try:
        nodes = [node if isinstance(node, dict) else {"name": node} for node in file["nodes"]]
        witnesses = [node["name"] for node in nodes if node.get("witness", "").lower() in YES]
        volumes = file["repositories"] if isinstance(file.get("repositories"), list) else []
        return {
            "name": file["name"],
            "nodes": [node["name"] for node in nodes if node["name"] not in witnesses],
            "witnesses": witnesses,
            "repositories": {volume["name"]: volume["device"] for volume in volumes},
        }
    except (KeyError, TypeError, AttributeError):
        raise Failed("the cluster file needs a name and a list of nodes, and each repository a name and a device. "
                     "To see its faults: clmgr verify cluster FILE=cluster.yaml DAEMON=no") from None
