name: a move from the last node leaves the group offline
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: offline node1 move
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online node2
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE}
  - do: online node1
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
