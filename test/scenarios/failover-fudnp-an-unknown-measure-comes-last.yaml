name: a node whose measure is not known comes after those that are known
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3, node4]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3, node4]
      fallover: FUDNP
      fallback: NFB
      node_priority_policy: cpu
steps:
  - do: online cluster
  - do: measure node4 cpu=1
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE, node4: ONLINE}
