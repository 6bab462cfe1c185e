# The controller does the work, in plugins/action/note.py.

DOCUMENTATION = """
module: note
short_description: Notes on a node what a role has begun
description: "Only the roles of this collection use it, so that a later run completes one that broke off."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
options:
  name:
    description: "The work that was begun."
    type: str
    required: true
    choices: [unstarted, patching]
  state:
    description: "Whether the note should exist."
    type: str
    default: present
    choices: [present, absent]
"""

EXAMPLES = """
- name: Give up the patching of this node
  holdfast.ha.note:
    name: patching
    state: absent
"""
