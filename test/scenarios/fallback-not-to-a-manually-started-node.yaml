name: a manual start does not bring a group back
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2]
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: offline node1 move
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: online node1 manual
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
  - do: crash node2
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
