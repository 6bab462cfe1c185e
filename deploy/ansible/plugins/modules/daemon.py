# The controller does the work, in plugins/action/daemon.py.

DOCUMENTATION = """
module: daemon
short_description: Enables and starts the daemons of Holdfast
description: "It waits until the daemon answers. It does not start cluster services."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
"""

EXAMPLES = """
- name: Start the daemons
  holdfast.ha.daemon:
"""
