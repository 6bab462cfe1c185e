name: services stopped with move take the groups to other nodes
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
    - name: b_rg
      nodes: [node1, node3]
steps:
  - do: online cluster
  - do: offline node1 move
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
      b_rg: {node1: OFFLINE, node3: ONLINE}
