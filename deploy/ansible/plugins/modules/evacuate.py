# The controller does the work, in plugins/action/evacuate.py.

DOCUMENTATION = """
module: evacuate
short_description: Empties this machine for a patch, if the cluster can do without it
description: "The role C(holdfast.ha.patch) uses it. If a group is not healthy on its new node, this one takes part again and the task fails."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
options:
  accept:
    description: "The codes of problems that do not count."
    type: list
    elements: str
    default: []
  may_stop:
    description: "The groups that may be down because no other node can take them, or C(true) for all."
    type: raw
    default: false
  wait:
    description: "How many seconds to wait until the cluster is well."
    type: int
    default: 120
  soak:
    description: "For how many seconds the groups must be healthy on the other nodes."
    type: int
    default: 10
  take_turn:
    description: "First ask the cluster for the turn, which C(holdfast.ha.turn) must end. The run fails unless the machine is back by its end."
    type: bool
    default: false
"""

EXAMPLES = """
- name: Empty this node
  holdfast.ha.evacuate:
"""
