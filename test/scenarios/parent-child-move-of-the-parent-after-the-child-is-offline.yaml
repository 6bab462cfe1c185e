name: a parent without an online child can be moved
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
  - do: offline app_rg
  - do: move db_rg node2
    expect:
      db_rg: {node1: OFFLINE, node2: ONLINE}
  - do: online app_rg
    expect:
      app_rg: {node1: ONLINE, node2: OFFLINE}
