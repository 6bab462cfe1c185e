name: FUDNP mem takes the node with the most free memory
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3, node4]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3, node4]
      fallover: FUDNP
      fallback: NFB
      node_priority_policy: mem
steps:
  - do: online cluster
  - do: measure node2 mem=1024
  - do: measure node3 mem=2048
  - do: measure node4 mem=4096
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE, node4: ONLINE}
