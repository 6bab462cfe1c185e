# The controller does the work, in plugins/action/move.py.

DOCUMENTATION = """
module: move
short_description: Moves a resource group to a node
description: "Run it on one node. It waits until the group is online, and changes nothing if the group is there already."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
options:
  group:
    description: "The resource group."
    type: str
    required: true
  node:
    description: "The node."
    type: str
    required: true
  restart_children:
    description: "Stop the groups that depend on it, and start them again."
    type: bool
    default: false
  at:
    description: "Order the move for this time, as AT= of clmgr. The same order is given only once."
    type: str
"""

EXAMPLES = """
- name: Move the database
  holdfast.ha.move:
    group: db
    node: node2
  run_once: true
"""
