# The controller does the work, in plugins/action/found.py.

DOCUMENTATION = """
module: found
short_description: Creates a cluster on this node
description: "It does not ask whether other machines have one. The role C(holdfast.ha.cluster) does."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
options:
  cluster:
    description: "The cluster file, as text or as a mapping."
    type: raw
    required: true
"""

EXAMPLES = """
- name: Create the cluster
  holdfast.ha.found:
    cluster: "{{ lookup('ansible.builtin.file', 'cluster.yaml') }}"
"""
