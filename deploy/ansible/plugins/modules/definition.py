# The controller does the work, in plugins/action/definition.py.

DOCUMENTATION = """
module: definition
short_description: Makes a cluster file the active definition
description: "Run it on one node. With C(--diff) it shows the changes and the services that stop."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
options:
  cluster:
    description: "The cluster file, as text or as a mapping."
    type: raw
    required: true
  may_stop:
    description: "The groups that may stop or move, or C(true) for all."
    type: raw
    default: false
"""

EXAMPLES = """
- name: Apply the file
  holdfast.ha.definition:
    cluster: "{{ lookup('ansible.builtin.file', 'cluster.yaml') }}"
    may_stop: [wiki]
  run_once: true
"""

RETURN = """
stops:
  description: What the change interrupts, each with C(group), C(node) and C(sentence).
  returned: success
  type: list
"""
