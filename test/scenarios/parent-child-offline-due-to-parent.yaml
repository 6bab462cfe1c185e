name: a child without its parent is OFFLINE due to its parent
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
  - do: crash node1
    expect:
      app_rg: {node2: OFFLINE DUE TO PARENT OFFLINE}
