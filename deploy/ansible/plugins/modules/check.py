# The controller does the work, in plugins/action/check.py.

DOCUMENTATION = """
module: check
short_description: Waits until the cluster is well
description: "It fails with the problems that C(clmgr check) still names when the time is up. Under C(--check) it only warns of them."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
options:
  accept:
    description: "The codes of problems that do not count."
    type: list
    elements: str
    default: []
  only_groups:
    description: "Ask only that these groups are online and healthy, and that nothing is CRITICAL."
    type: list
    elements: str
  wait:
    description: "How many seconds to wait."
    type: int
    default: 120
  soak:
    description: "For how many seconds the cluster must then stay well."
    type: int
    default: 0
"""

EXAMPLES = """
- name: Wait for the cluster
  holdfast.ha.check:
  run_once: true
"""
