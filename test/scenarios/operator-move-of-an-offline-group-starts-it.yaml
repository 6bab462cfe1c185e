name: a move of a group that is offline starts it there
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: app_rg
      nodes: [node1, node2, node3]
steps:
  - do: online cluster
  - do: offline app_rg
    expect:
      app_rg: {node1: OFFLINE, node2: OFFLINE, node3: OFFLINE}
  - do: move app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE, node3: OFFLINE}
