# The controller does the work, in plugins/action/turn.py.

DOCUMENTATION = """
module: turn
short_description: Asks for the turn to work on this machine, or ends it
description: "Only the roles of this collection use it, so that two runs never take two machines out together."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
options:
  work:
    description: "What the turn is for."
    type: str
    required: true
    choices: [patch, upgrade]
  state:
    description: "Whether this run should have the turn."
    type: str
    default: present
    choices: [present, absent]
  succeeded:
    description: "With C(absent): the patch is complete. Otherwise this run touches no other machine of the cluster."
    type: bool
    default: false
  wait:
    description: "How many seconds to wait for it."
    type: int
    default: 120
"""

EXAMPLES = """
- name: Let the next run begin
  holdfast.ha.turn:
    work: patch
    state: absent
"""
