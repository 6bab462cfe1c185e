name: FUDNP looks at the measures of that moment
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
  - do: measure node2 cpu=90
  - do: measure node3 cpu=10
  - do: measure node4 cpu=5
  - do: measure node2 cpu=1
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE, node4: OFFLINE}
