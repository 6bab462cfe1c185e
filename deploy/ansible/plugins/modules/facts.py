# The controller does the work, in plugins/action/facts.py.

DOCUMENTATION = """
module: facts
short_description: Reads the state of Holdfast on a machine
description: "Sets C(ansible_facts.holdfast). It also works where Holdfast is not installed."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
"""

EXAMPLES = """
- name: Look at the cluster
  holdfast.ha.facts:

- name: Say where the database runs
  ansible.builtin.debug:
    var: ansible_facts.holdfast.groups.db
"""

RETURN = """
ansible_facts:
  description: The fact C(holdfast), with these keys.
  returned: success
  type: dict
  contains:
    system: {description: "C(apt), C(dnf) or C(aix).", type: str}
    version: {description: The installed version. It is empty if there is none., type: str}
    answers: {description: The daemon answers., type: bool}
    member: {description: The machine belongs to a cluster., type: bool}
    too_old: {description: Its cluster has a member that is older than the last release., type: bool}
    node: {description: The name of the node. It is empty if the daemon does not answer., type: str}
    groups: {description: Each group with the nodes on which it is online., type: dict}
    status: {description: The output of C(clmgr query status)., type: dict}
    notes: {description: Work that a role has begun here and not ended., type: list}
"""
