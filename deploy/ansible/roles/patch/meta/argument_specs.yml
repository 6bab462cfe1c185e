---
argument_specs:
  main:
    short_description: Runs your tasks on one node after another, while the services run elsewhere
    options:
      holdfast_patch_tasks:
        description: The file with your tasks. They may reboot the node.
        type: str
        required: true
      holdfast_witness_of:
        description: The name of the cluster, for a host that is its witness.
        type: str
      holdfast_may_stop:
        description: The groups that may be down meanwhile, because no other node can take them.
        type: raw
      holdfast_patch_soak:
        description: For how many seconds the groups must be healthy elsewhere before a node is touched.
        type: int
      holdfast_accepted_problems:
        description: The codes of problems that do not stop the run.
        type: list
        elements: str
      holdfast_wait:
        description: How many seconds the cluster may take to become well.
        type: int
