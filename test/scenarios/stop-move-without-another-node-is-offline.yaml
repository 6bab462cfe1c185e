name: move without another node leaves the group offline
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1]
steps:
  - do: online cluster
  - do: offline node1 move
    expect:
      app_rg: {node1: OFFLINE}
  - do: online node1
    expect:
      app_rg: {node1: ONLINE}
