name: parent and child on one node fall over in order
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
      db_rg: {node1: ONLINE, node2: OFFLINE}
      app_rg: {node1: ONLINE, node2: OFFLINE}
  - do: crash node1
    expect:
      db_rg: {node1: OFFLINE, node2: ONLINE}
      app_rg: {node1: OFFLINE, node2: ONLINE}
