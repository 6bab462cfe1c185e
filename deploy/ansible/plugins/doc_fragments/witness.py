class ModuleDocFragment:
    DOCUMENTATION = """
options:
  witness_of:
    description: The name of the cluster, if this machine is its witness.
    type: str
"""
