name: when the parent cannot run the child is brought down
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
  - do: online cluster
    expect:
      db_rg: {node1: ONLINE}
      app_rg: {node2: ONLINE}
  - do: crash node1
    expect:
      db_rg: {node1: OFFLINE}
      app_rg: {node2: OFFLINE}
  - do: join node1
    expect:
      db_rg: {node1: ONLINE}
      app_rg: {node2: ONLINE}
