name: a child that dynamic node priority had placed stays there when its parent moves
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
    - name: db_rg
      nodes: [node2, node3]
      fallback: NFB
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
  - do: measure node2 cpu=20
  - do: measure node3 cpu=90
  - do: measure node4 cpu=50
  - do: crash node1
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE, node4: OFFLINE}
  - do: crash node2
    expect:
      db_rg: {node2: OFFLINE, node3: ONLINE}
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE, node4: OFFLINE}
  - do: wait 1d
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: ONLINE, node4: OFFLINE}
