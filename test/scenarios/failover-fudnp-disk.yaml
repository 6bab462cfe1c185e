name: FUDNP disk takes the node with the least busy disk
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3, node4]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3, node4]
      fallover: FUDNP
      fallback: NFB
      node_priority_policy: disk
steps:
  - do: online cluster
  - do: measure node2 disk=30
  - do: measure node3 disk=3
  - do: measure node4 disk=80
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE, node4: OFFLINE}
