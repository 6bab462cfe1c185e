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
  wait:
    description: "How many seconds to wait."
    type: int
    default: 120
"""

EXAMPLES = """
- name: Wait for the cluster
  holdfast.ha.check:
  run_once: true
"""
