name: "FUDNP is for failovers: at start the startup policy decides"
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
  - do: measure node2 cpu=99
  - do: measure node1 cpu=1
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE, node4: OFFLINE}
