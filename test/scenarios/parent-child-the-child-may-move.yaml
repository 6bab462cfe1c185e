name: a child moves freely
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: db_rg
      nodes: [node1, node2]
    - name: app_rg
      nodes: [node1, node2]
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: move app_rg node2
    expect:
      app_rg: {node1: OFFLINE, node2: ONLINE}
      db_rg: {node1: ONLINE, node2: OFFLINE}
