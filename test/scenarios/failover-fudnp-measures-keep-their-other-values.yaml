name: a measure may name some values only and keeps the others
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
  - do: measure node2 mem=100 cpu=5
  - do: measure node3 mem=200
  - do: measure node2 cpu=99
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE, node4: OFFLINE}
