name: the failover of a child leaves its parent alone
cluster:
  settings: {dialect: powerha}
  name: demo
  nodes: [node1, node2, node3]
  resource_groups:
    - name: db_rg
      nodes: [node1, node2]
    - name: app_rg
      nodes: [node2, node3]
  dependencies:
    - {parent: db_rg, child: app_rg}
steps:
  - do: online cluster
    expect:
      db_rg: {node1: ONLINE, node2: OFFLINE}
      app_rg: {node2: ONLINE, node3: OFFLINE}
  - do: crash node2
    expect:
      db_rg: {node1: ONLINE, node2: OFFLINE}
      app_rg: {node2: OFFLINE, node3: ONLINE}
