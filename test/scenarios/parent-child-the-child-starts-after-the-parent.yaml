name: the child starts after its parent, wherever that is
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2]
  resource_groups:
    - name: db_rg
      nodes: [node1, node2]
    - name: app_rg
      nodes: [node2, node1]
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
    expect:
      db_rg: {node1: ONLINE, node2: OFFLINE}
      app_rg: {node2: ONLINE, node1: OFFLINE}
