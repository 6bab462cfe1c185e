class ModuleDocFragment:
    DOCUMENTATION = """
options:
  witness_of:
    description: The name of the cluster, if this machine is its witness.
    type: str
  reason:
    description: Why the task changes the cluster, for its status, events and audit. The default is the variable holdfast_reason.
    type: str
"""
