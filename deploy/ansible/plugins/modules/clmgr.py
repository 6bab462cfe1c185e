# The controller does the work, in plugins/action/clmgr.py.

DOCUMENTATION = """
module: clmgr
short_description: Runs one command of clmgr
description: "It reports a change only if clmgr does. Under C(--check) it uses C(--plan), and skips a command that has none."
author: Holdfast developers
extends_documentation_fragment: holdfast.ha.witness
options:
  command:
    description: "The words after C(clmgr), as a list or as one line."
    type: raw
    required: true
  stdin:
    description: "Its standard input. Use it for secrets, together with C(no_log)."
    type: str
  may_stop:
    description: "The groups that may stop or move. Other values than C(true) need a command that has C(--plan)."
    type: raw
    default: true
"""

EXAMPLES = """
- name: Stop the wiki
  holdfast.ha.clmgr:
    command: offline resource_group wiki
  run_once: true
"""

RETURN = """
result:
  description: The output of the command with C(-o json).
  returned: success
  type: raw
code:
  description: The code of the error.
  returned: failure
  type: str
"""
