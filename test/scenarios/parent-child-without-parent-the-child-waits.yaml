name: without its parent the child waits
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: db_rg
      nodes: [node1]
    - name: app_rg
      nodes: [node2]
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online node2
    expect:
      db_rg: {node1: OFFLINE}
      app_rg: {node2: OFFLINE}
  - do: online node1
    expect:
      db_rg: {node1: ONLINE}
      app_rg: {node2: ONLINE}
