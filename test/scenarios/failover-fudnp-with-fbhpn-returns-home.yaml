name: "FUDNP with FBHPN: the group returns when its home joins"
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3, node4]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3, node4]
      fallover: FUDNP
      fallback: FBHPN
      node_priority_policy: cpu
steps:
  - do: online cluster
  - do: measure node2 cpu=20
  - do: measure node3 cpu=90
  - do: measure node4 cpu=50
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE, node4: OFFLINE}
  - do: join node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE, node3: OFFLINE, node4: OFFLINE}
